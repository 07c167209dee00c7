//! Repeats runs from the start, to confirm their results.

use shaketable_sim::rng::Seed;
use shaketable_sim::run::Verdict;

use super::run_once::{Attempt, Repetition, Subject, is_panic};
use crate::output::terminal::tell;
use crate::registry::{Abort, AnyService, Outcome};

impl Attempt {
    /// A limit on real time may end such a run, so it need not repeat.
    fn is_aborted(&self) -> bool {
        self.abort == Some(Abort::CannotSimulate)
    }
}

impl Subject<'_> {
    /// Runs a seed. Runs it again if it has a violation or if `repeat` is set.
    pub(crate) fn attempt(self, seed: Seed, repeat: bool) -> Attempt {
        self.confirm(self.execute(seed), repeat)
    }

    /// Repeats a run if it has a violation or if `repeat` is set.
    pub(crate) fn confirm(self, outcome: Outcome<AnyService>, repeat: bool) -> Attempt {
        let is_due = match outcome.diagnosis.abort {
            _ if matches!(outcome.run.verdict, Verdict::Violation(_)) => true,
            // A snapshot must not be the reason for which a scenario cannot be simulated.
            Some(Abort::CannotSimulate) => outcome.diagnosis.is_restored,
            _ => repeat,
        };
        if is_due { self.repeat(outcome.into()) } else { Attempt::unrepeated(outcome) }
    }

    /// Runs a seed twice, unless it cannot be simulated.
    pub(crate) fn twice(self, seed: Seed) -> Attempt {
        self.repeat(self.execute(seed).into())
    }

    /// Repeats a run from the start. If it was restored and differs, the repetition replaces it,
    /// and snapshots are disabled.
    pub(crate) fn repeat(self, mut first: Attempt) -> Attempt {
        if first.is_aborted() && !first.relies_on_snapshot {
            return first;
        }
        let again = Attempt::from(if is_panic(&first.run) {
            self.locate_panic(&mut first.run).into()
        } else {
            self.execute_from_start(first.run.seed)
        });
        if Repetition::Seed(&again.run).confirms(&first.run) {
            return Attempt { relies_on_snapshot: false, ..first };
        } else if first.is_aborted() && again.is_aborted() {
            return again;
        } else if !first.relies_on_snapshot {
            first.run.coverage.withdraw_properties();
            return Attempt { deterministic: false, ..first };
        }
        self.scenario.runtime.disable_snapshots();
        let replacement = self.repeat(again);
        if replacement.deterministic {
            self.warn_of_mismatch(first.run.seed);
        }
        replacement
    }

    fn warn_of_mismatch(self, seed: Seed) {
        let causes = self.scenario.runtime.nondeterminism_causes(&|sink| drop(self.run(seed, Some(sink))));
        tell(&format!(
            "warning: seed {seed} ran differently from a snapshot than from the start, so snapshots are now disabled\n  \
             {}\n  if the host is not the cause, this is a bug in shaketable: pass `--snapshot-memory 0`\n",
            causes.unwrap_or_default().join("\n  ")
        ));
    }
}
