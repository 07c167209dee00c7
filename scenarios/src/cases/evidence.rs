//! Decides what a variation of a case says about its bug.

use shaketable_reports::PropertyResult;
use shaketable_sim::history::Outcome;
use shaketable_sim::protocol::internal::{TO_REVIEW, split_property};
use shaketable_sim::run::{Run, Verdict};
use shaketable_sim::spec::Spec;
use shaketable_sim::time::Instant;

use super::variations::Variations;
use crate::execution::failure::FailureKey;
use crate::execution::repetition::Attempt;
use crate::programs::keys::NO_UNPLANNED_EXIT;
use crate::registry::AnyService;
use crate::runtime::Driver;
use crate::runtime::requests::SUITE;
use crate::scenario::Scenario;
use crate::scenario::failure_rate::Variation;

pub(super) fn effective_faults(run: &Run<AnyService>) -> u64 {
    run.applied.iter().filter(|fault| fault.acted > 0).count() as u64
}

impl Variations<'_> {
    /// Returns the number of faults that took effect in the recorded run.
    pub(super) fn recorded_faults(self) -> u64 {
        let acted = self.recorded.meaning.iter().flat_map(|meaning| &meaning.acted);
        acted.filter(|acted| acted.times > 0).count() as u64
    }

    /// Many faults rarely all act again at other times. Unless each is necessary, half of them
    /// suffice, if those are of all recorded types.
    fn have_faults_acted(self, run: &Run<AnyService>) -> bool {
        let recorded = self.recorded_faults();
        let needed =
            if self.recorded.has_minimal_faults { recorded } else { recorded.div_ceil(2).max(recorded.min(2)) };
        let has_acted = |kind: &str| run.applied.iter().any(|fault| fault.acted > 0 && fault.kind == kind);
        let acted = self.recorded.meaning.iter().flat_map(|meaning| &meaning.acted);
        effective_faults(run) >= needed && acted.filter(|acted| acted.times > 0).all(|acted| has_acted(&acted.kind))
    }

    /// Returns whether a run has the recorded failure.
    pub(super) fn is_reproduced_by(self, attempt: &Attempt) -> bool {
        // Nothing but its time distinguishes an exit without a message from a build that cannot
        // start.
        let is_anonymous =
            self.recorded.cause.is_none() && self.recorded.signature == format!("invariant/{NO_UNPLANNED_EXIT}");
        let precedes_faults = attempt.run.applied.is_empty() && self.recorded_faults() > 0;
        attempt.shows(&FailureKey::recorded(self.recorded)) && !(is_anonymous && precedes_faults)
    }

    /// Returns whether a run passes although its faults, its workload and its check all did their
    /// work.
    pub(super) fn is_evidence(self, variation: Variation, scenario: &Scenario, run: &Run<AnyService>) -> bool {
        let has_missed_aim = variation.needs_aims() && run.applied.len() < self.case.plan.faults.len();
        run.verdict == Verdict::Pass
            && !has_missed_aim
            && self.have_faults_acted(run)
            && is_served(scenario, run)
            && is_evaluated(&self.recorded.signature, run)
    }
}

/// A system that serves nothing violates no safety property.
fn is_served(scenario: &Scenario, run: &Run<AnyService>) -> bool {
    let assertions = run.coverage.properties();
    let mut assertions = assertions.iter().filter(|row| matches!(split_property(row.name), Some(("assertion", _))));
    let has_assertions = assertions.clone().any(|row| !row.is_disabled);
    if has_assertions && !assertions.any(|row| PropertyResult::of(row) == PropertyResult::Held) {
        return false;
    }
    match (scenario.runtime.driver(), &scenario.script) {
        (Driver::Programs, _) => true,
        (Driver::Commands(_), Some(script)) => script.is_empty() || run.coverage.completed_ops > 0,
        (Driver::Commands(_), None) => scenario.runtime.completion(run).workload != Some(false),
        (Driver::Clients, _) => {
            // Only a read after the faults can show their damage.
            let last_fault = run.applied.last().map_or(Instant::ZERO, |fault| fault.at);
            has_success(run, false, Instant::ZERO) && has_success(run, true, last_fault)
        }
    }
}

/// Returns whether a read, or a write, has succeeded since a time. It is true if the run has none.
fn has_success(run: &Run<AnyService>, is_read: bool, since: Instant) -> bool {
    let mut all = run.history.iter().filter(|one| AnyService::is_read(&one.op) == is_read).peekable();
    all.peek().is_none() || all.any(|one| one.invoked.at >= since && matches!(one.outcome, Outcome::Ok { .. }))
}

/// A property that programs report can vanish from a build. A passing run has had all other checks.
fn is_evaluated(signature: &str, run: &Run<AnyService>) -> bool {
    let signature = if signature == TO_REVIEW { SUITE } else { signature };
    let is_reported = split_property(signature).is_some();
    !is_reported || run.coverage.property(signature).is_some_and(|row| PropertyResult::of(&row) == PropertyResult::Held)
}
