//! Finds the faults that a failure needs, by runs without the others.
//!
//! Removing a fault shifts later events, which can hide a failure that does not depend on it. So a
//! fault is *necessary* only by a comparison of other seeds with and without it.

mod procedure;
#[cfg(test)]
mod tests;

use procedure::Procedure;

/// The size of the comparison that shows faults to be necessary.
#[derive(Clone, Copy, Debug)]
pub struct Rigor {
    /// The failures with the faults that must precede any failure without one. For an irrelevant
    /// fault, each comes first with a probability of at most a half.
    pub failures: u64,
    /// The most seeds.
    pub seeds: u64,
}

/// A fault of a failing run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Fault {
    /// Whether it had an effect.
    pub has_acted: bool,
    /// Whether it directly followed an event, for which it can wait again.
    pub is_aimed: bool,
    /// The number of ways to give it fewer targets.
    pub narrowings: usize,
}

/// When the faults of an experiment are injected.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Timing {
    /// At their recorded times.
    Recorded,
    /// The kept faults from this position on wait for their events, near their recorded times.
    AimedFrom(usize),
    /// They wait for their events from time 0.
    FirstEvent,
}

/// One run without some of the current faults, or without some targets of one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Experiment {
    /// The indexes of the faults that stay.
    pub kept: Vec<usize>,
    /// Their times.
    pub timing: Timing,
    /// Selects the seed; 0 is that of the current run.
    pub attempt: u64,
    /// The index of a fault, and that of one of its narrowings.
    pub narrowed: Option<(usize, usize)>,
}

/// The next experiments. They can execute in parallel, but only the first failing one counts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Batch {
    /// Never empty.
    pub experiments: Vec<Experiment>,
    /// Whether a failing run becomes the current one. Otherwise it is only counted.
    pub is_reduction: bool,
}

/// The first experiment of a batch that has the failure.
#[derive(Clone, Debug)]
pub struct Reproduced {
    /// Its position in the batch.
    pub index: usize,
    /// The faults that were injected in it.
    pub faults: Vec<Fault>,
}

/// What the experiments have shown about the faults of the current run.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Conclusion {
    /// Whether each is necessary.
    pub is_minimal: bool,
    /// The seeds that were compared. None has failed without one of the faults.
    pub seeds: u64,
    /// Those that have failed with all faults.
    pub failures: u64,
    /// Whether a fault has lost a target.
    pub has_narrowed: bool,
    /// Whether the comparison is incomplete.
    pub is_cut_short: bool,
}

/// A search for the necessary faults.
#[derive(Clone, Debug)]
pub struct Necessity {
    faults: Vec<Fault>,
    rigor: Rigor,
    /// One for each batch so far.
    results: Vec<Option<Reproduced>>,
}

impl Necessity {
    /// Takes the faults of the failing run.
    pub fn new(faults: Vec<Fault>, rigor: Rigor) -> Necessity {
        Necessity { faults, rigor, results: Vec::new() }
    }

    /// Returns `None` once the search has ended.
    pub fn next(&self) -> Option<Batch> {
        Procedure::replay(self).1
    }

    /// Takes the result of the [next](Necessity::next) batch: `None` if all its experiments have
    /// run without the failure.
    ///
    /// # Panics
    /// If there is no such batch.
    pub fn record(&mut self, result: Option<Reproduced>) {
        assert!(self.next().is_some(), "a search that has ended takes no result");
        self.results.push(result);
    }

    /// Returns what is established so far, so a budget can end the search at any step.
    pub fn conclusion(&self) -> Conclusion {
        Procedure::replay(self).0
    }
}
