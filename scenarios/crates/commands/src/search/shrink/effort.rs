//! The number of seeds to try a change with before giving it up.

/// The number of seeds for a change: as many as give this many events in total, within bounds. So a
/// change gets more seeds if runs are short.
#[derive(Clone, Copy)]
pub(super) struct Effort {
    events: u64,
    least: u64,
    most: u64,
}

/// For kinds of changes with many candidates.
pub(super) const FEW: Effort = Effort { events: 50_000, least: 2, most: 40 };

/// For kinds of changes with few candidates.
pub(super) const MANY: Effort = Effort { events: 500_000, least: 16, most: 400 };

/// For changes that are not worth more than one seed.
pub(super) const ONCE: Effort = Effort { events: 0, least: 1, most: 1 };

impl Effort {
    /// Returns the number of seeds, for runs with this number of events.
    pub(super) fn seeds(self, events: u64) -> u64 {
        (self.events / events.max(1)).clamp(self.least, self.most)
    }

    /// Returns the number of seeds for programs, whose runs are slow even if they are short. Long
    /// runs keep their seed, so that they branch from a snapshot before the change.
    pub(super) fn seeds_of_programs(self, coarse: bool) -> u64 {
        self.least.min(if coarse { 1 } else { 4 })
    }

    /// Reduces the effort as long as other changes still make the case smaller, because all runs
    /// are shorter later.
    pub(super) fn coarse(self) -> Effort {
        Effort { events: self.events.min(200_000), least: 1, most: self.most }
    }
}
