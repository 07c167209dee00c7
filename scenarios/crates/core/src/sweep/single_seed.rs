//! Judges each run of a sweep on its own, as `replay` does.

use shaketable_sim::check::Verdict;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::{Coverage, NeverStruck, Obstacle, Run};
use shaketable_text::Outcome;

use super::counts::{Counts, Part, Terms};
use super::samples::Sample;
use crate::scenario::{Expected, Scenario, Strategy};

/// The sweep of a single seed of a scenario.
pub(super) struct SingleSeed {
    part: Part,
}

impl SingleSeed {
    /// Returns `None` for saved cases and expected violations, whose passes need no evidence.
    pub(super) fn of(scenario: &Scenario) -> Option<SingleSeed> {
        if !must_pass(scenario) {
            return None;
        }
        // The fresh seeds of `ci` need no evidence together, but each has an outcome.
        let mut scenario = scenario.clone();
        scenario.expect.requires_evidence = true;
        Some(SingleSeed { part: Part { terms: Terms::new(&scenario, 0, 1), counts: Counts::default() } })
    }

    /// Adds to the coverage of a passing run whether it is *nothing tested*.
    pub(super) fn judge(&mut self, coverage: &mut Coverage, counted_ops: u64, samples: &[Sample]) {
        let samples = samples.to_vec();
        self.part.counts = Counts { ran: 1, coverage: coverage.clone(), counted_ops, samples, ..Counts::default() };
        coverage.evidence.nothing_tested += u64::from(self.part.outcome().0 != Outcome::Passed);
    }
}

fn must_pass(scenario: &Scenario) -> bool {
    scenario.recorded.is_none() && matches!(scenario.expect.verdict, Expected::Pass)
}

/// Counts in `total` the stated faults that a run lacks. Returns whether it has run the stated
/// scenario, so that its figures count.
pub fn count_skipped_faults(scenario: &Scenario, run: &Run<AnyService>, total: &mut Coverage) -> bool {
    // Otherwise the stated faults are optional, or replaced by generated ones.
    if !must_pass(scenario) || scenario.strategy != Strategy::File || !scenario.expect.every_fault_strikes {
        return true;
    }
    total.evidence.with_stated_faults += u64::from(!scenario.plan.faults.is_empty());
    let is_skipped = |it: &&NeverStruck| it.number <= scenario.plan.faults.len();
    let skipped = Vec::from_iter(run.coverage.never_struck.iter().filter(is_skipped));
    // A run that has ended early says nothing about the aim of its later faults.
    let was_due = |it: &&&NeverStruck| run.verdict == Verdict::Pass || it.reason > Obstacle::TooLate;
    skipped.iter().filter(was_due).for_each(|fault| *total.evidence.skipped_faults.of((*fault).clone()) += 1);
    skipped.is_empty()
}
