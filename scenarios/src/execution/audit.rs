//! Checks the restored runs of a sweep or a hunt against runs from the start.
//!
//! The first one of each scenario shows state that a restore gets wrong. The last one shows state
//! that has leaked from one run into the next, and files of the host that have changed meanwhile.

use shaketable_reports::Side;
use shaketable_sim::sorted::Map;

use super::run_once::{Attempt, Subject};
use crate::output::terminal::tell;
use crate::scenario::Scenario;

#[derive(Default)]
pub(crate) struct Audit {
    /// For each scenario whose first restored run has been checked: the latest one after it.
    latest: Map<usize, Option<(Scenario, Attempt)>>,
    /// A scenario that had snapshots at the beginning. Only a mismatch disables them, for all.
    watched: Option<Scenario>,
}

impl Audit {
    pub(crate) fn new<'a>(mut scenarios: impl Iterator<Item = &'a Scenario>) -> Audit {
        Audit { latest: Map::new(), watched: scenarios.find(|scenario| scenario.runtime.has_snapshots()).cloned() }
    }

    /// Takes a run of the scenario with this index, before it is counted. Returns the run to count.
    pub(crate) fn take(&mut self, lane: usize, scenario: &Scenario, attempt: Attempt) -> Attempt {
        if !attempt.relies_on_snapshot {
            return attempt;
        } else if self.latest.get(&lane).is_none() {
            self.latest.insert(lane, None);
            return Subject { scenario, side: Side::Own }.repeat(attempt);
        }
        self.latest.insert(lane, Some((scenario.clone(), attempt.clone())));
        attempt
    }

    /// Returns whether a restored run was wrong, whichever check has found that.
    pub(crate) fn has_failed(&self) -> bool {
        self.watched.as_ref().is_some_and(|scenario| !scenario.runtime.has_snapshots())
    }

    /// Checks the last restored runs. Returns whether the counts are valid. Otherwise the caller
    /// must repeat its runs, which then use no snapshots.
    #[must_use]
    pub(crate) fn finish(self) -> bool {
        for (scenario, attempt) in self.latest.values().flatten().take_while(|_| !self.has_failed()) {
            Subject { scenario, side: Side::Own }.repeat(attempt.clone());
        }
        if self.has_failed() {
            tell("warning: discarding the runs from snapshots, and starting again without them\n");
        }
        !self.has_failed()
    }
}
