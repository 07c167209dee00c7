//! Decides when a machine takes snapshots again after one was lost.
//!
//! A rare call costs one run. A program that loses every snapshot would boot twice in each run, so
//! the pause doubles with each loss in a row.

/// The most runs between two attempts.
const MAX_PAUSE: u32 = 64;

#[derive(Default)]
pub(super) struct Backoff {
    /// The runs without snapshots that remain, including the present one.
    remaining: u32,
    /// The length of the last pause.
    pause: u32,
}

impl Backoff {
    pub(super) fn allows_snapshots(&self) -> bool {
        self.remaining == 0
    }

    pub(super) fn on_loss(&mut self) {
        if self.allows_snapshots() {
            self.pause = (2 * self.pause).clamp(1, MAX_PAUSE);
            self.remaining = self.pause;
        }
    }

    /// Ends a run. `was_restored` says whether it has executed anything from a snapshot.
    pub(super) fn on_end(&mut self, was_restored: bool) {
        if self.allows_snapshots() && was_restored {
            self.pause = 0;
        }
        self.remaining = self.remaining.saturating_sub(1);
    }
}

#[cfg(test)]
mod tests {
    use super::Backoff;

    /// Returns which runs may take snapshots, if those with a `!` would lose theirs.
    fn attempts(runs: &str) -> String {
        let mut backoff = Backoff::default();
        let run = |kind| {
            let tries = backoff.allows_snapshots();
            if tries && kind == '!' {
                backoff.on_loss();
            }
            backoff.on_end(tries);
            if tries { 'y' } else { 'n' }
        };
        runs.chars().map(run).collect()
    }

    #[test]
    fn only_repeated_losses_pause_snapshots() {
        assert_eq!(attempts("..!..!.!."), "yyyyyyyyy");
        assert_eq!(attempts("!!!!!!!!!"), "yynynnnyn");
    }
}
