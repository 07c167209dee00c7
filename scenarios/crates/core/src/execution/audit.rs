//! Checks the restored runs of a sweep or a hunt against runs from the start.
//!
//! The first one of each scenario shows state that a restore gets wrong. The last one shows state
//! that has leaked from one run into the next, and files of the host that have changed meanwhile.
//! A run that is repeated for another reason counts as such a sample.

use shaketable_sim::base::sorted::Map;
use shaketable_sim::check::Verdict;

use super::repetition::{Attempt, Restore};
use super::run_once::Subject;
use super::runner::{Outputs, Runner};
use crate::output::terminal::tell;
use crate::runtime::Cancelled;
use crate::scenario::Scenario;

/// The confirmation of a failure replaces the last check if at most this many restored runs follow
/// it. The scenario cannot pass then, whatever these runs show.
const RUNS_AFTER_CONFIRMATION: u64 = 15;

#[derive(Default)]
pub struct Audit {
    /// The scenarios of which a restored run has been checked, by their index.
    lanes: Map<usize, Lane>,
    /// A scenario that had snapshots at the beginning. Only a mismatch disables them, for all.
    watched: Option<Scenario>,
    skips_first: bool,
}

#[derive(Default)]
struct Lane {
    /// The number of further runs that the latest check covers.
    covered: u64,
    /// The latest run that no check covers.
    unchecked: Option<(Scenario, Attempt)>,
}

impl Audit {
    pub fn new<'a>(mut scenarios: impl Iterator<Item = &'a Scenario>) -> Audit {
        Audit {
            lanes: Map::new(),
            watched: scenarios.find(|scenario| scenario.runtime.has_snapshots()).cloned(),
            skips_first: false,
        }
    }

    /// Leaves the first check to the periodic repetitions, so that it delays no early failure.
    pub fn without_first_check(self) -> Audit {
        Audit { skips_first: true, ..self }
    }

    /// Takes a run of the scenario with this index, before it is counted. A check may replace it.
    pub fn take(
        &mut self,
        runner: Runner<'_>,
        index: usize,
        scenario: &Scenario,
        attempt: &mut Attempt,
    ) -> Result<(), Cancelled> {
        // A suite's preparation can cost as much as ten trials, and it has few. Its last check also
        // finds what the first would, only later.
        let checks_first = !self.skips_first && !scenario.has_suite();
        if attempt.restore == Restore::Unchecked && checks_first && !self.lanes.contains_key(&index) {
            *attempt = runner.repeat(Subject::own(scenario), attempt.clone(), Outputs::NONE)?;
            self.lanes.insert(index, Lane::default());
        }
        if attempt.restore == Restore::None {
            return Ok(());
        }
        let lane = self.lanes.get_or_default(index);
        if attempt.restore == Restore::Checked {
            let has_failed = matches!(attempt.run.verdict, Verdict::Violation(_));
            *lane = Lane { covered: if has_failed { RUNS_AFTER_CONFIRMATION } else { 0 }, unchecked: None };
        } else if lane.covered > 0 {
            lane.covered -= 1;
        } else {
            lane.unchecked = Some((scenario.clone(), attempt.clone()));
        }
        Ok(())
    }

    /// Returns whether a restored run was wrong, whichever check has found that.
    pub fn has_failed(&self) -> bool {
        self.watched.as_ref().is_some_and(|scenario| !scenario.runtime.has_snapshots())
    }

    /// Checks the last restored runs, unless the runner cancels that. Returns `false` if the counts
    /// are invalid. The caller must then repeat its runs, which use no snapshots.
    #[must_use]
    pub fn finish(self, runner: Runner<'_>) -> bool {
        for (scenario, attempt) in self.lanes.values().filter_map(|lane| lane.unchecked.as_ref()) {
            if self.has_failed() || runner.repeat(Subject::own(scenario), attempt.clone(), Outputs::NONE).is_err() {
                break;
            }
        }
        if self.has_failed() {
            tell("warning: discarding the runs from snapshots, and starting again without them\n");
        }
        !self.has_failed()
    }
}
