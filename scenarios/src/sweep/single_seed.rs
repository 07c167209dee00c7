//! Judges each passing run of a sweep on its own, as `replay` does.

use shaketable_reports::Outcome;
use shaketable_sim::protocol::internal::{EvidenceCounter, count_skipped_fault};
use shaketable_sim::run::{Coverage, Obstacle};

use super::counts::{Counts, Part, Terms};
use crate::scenario::{Expected, Scenario, Strategy};

/// The sweep of a single seed of a scenario.
pub(super) struct SingleSeed {
    part: Part,
    /// Whether the stated faults are part of each run, instead of being optional or replaced.
    needs_each_fault: bool,
}

impl SingleSeed {
    /// Returns `None` for saved cases and expected violations, whose passes need no evidence.
    pub(super) fn of(scenario: &Scenario) -> Option<SingleSeed> {
        if scenario.recorded.is_some() || !matches!(scenario.expect.verdict, Expected::Pass) {
            return None;
        }
        // The fresh seeds of `ci` need no evidence together, but each has an outcome.
        let mut scenario = scenario.clone();
        scenario.expect.requires_evidence = true;
        Some(SingleSeed {
            part: Part { terms: Terms::new(&scenario, 0, 1), counts: Counts::default() },
            needs_each_fault: scenario.strategy == Strategy::File && !scenario.has_optional_faults(),
        })
    }

    /// Adds to the coverage of a passing run whether it is *nothing tested*, and which stated
    /// faults it lacks. Returns whether it has run the stated scenario, so that its figures count.
    pub(super) fn judge(&mut self, coverage: &mut Coverage, operations: u64) -> bool {
        let counts = Counts { ran: 1, coverage: coverage.clone(), counted_ops: operations, ..Counts::default() };
        self.part.counts = counts;
        EvidenceCounter::NothingTested.count_if(self.part.outcome().0 != Outcome::Passed, coverage);
        // A fault for one type of message was in force, even if no such message was sent.
        let absent = self.part.counts.coverage.never_struck.iter();
        let skipped = Vec::from_iter(absent.filter(|it| self.needs_each_fault && it.reason != Obstacle::NoMessage));
        skipped.iter().for_each(|fault| count_skipped_fault(fault, coverage));
        skipped.is_empty()
    }
}
