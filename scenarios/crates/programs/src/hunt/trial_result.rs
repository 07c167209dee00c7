//! Translates between runs, the states of trials, and their names in reports.

use shaketable_core::runtime::Driver;
use shaketable_core::runtime::requests::RequestReport;
use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::generator::OPERATOR_COMMAND;
use shaketable_sim::base::time::Instant;
use shaketable_sim::check::Verdict;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::remark::TO_REVIEW;
use shaketable_sim::result::{Diagnosis, Run};
use shaketable_sim::spec::history::Outcome;
use shaketable_verdicts::Evidence;
use shaketable_verdicts::classes::Classes;
use shaketable_verdicts::trials::{Observation, State};

/// A run with one or more trials.
#[derive(Clone, Copy)]
pub(super) struct TrialRun<'a> {
    pub(super) scenario: &'a Scenario,
    pub(super) run: &'a Run<AnyService>,
    pub(super) diagnosis: &'a Diagnosis,
    /// The known failures in the run, which its verdict omits.
    pub(super) known_failures: &'a [String],
}

/// Returns whether faults of these classes would probably repeat a known failure.
pub(super) fn is_postponed(classes: Classes, failing: &[Classes]) -> bool {
    failing.iter().any(|known| classes.suffices_for(*known))
}

impl TrialRun<'_> {
    /// Returns the time of its violation, or else of its end.
    pub(super) fn end(self) -> Instant {
        if let Verdict::Violation(violation) = &self.run.verdict { violation.at } else { self.run.end }
    }

    /// Returns the observation for a run that has not passed all of its checks. The `ignored`
    /// properties fail even without faults.
    pub(super) fn failure(self, ignored: &[String]) -> Option<Observation> {
        let evidence = &self.run.coverage.evidence;
        let is_complete = evidence.final_checks_completed >= evidence.has_final_checks;
        match &self.run.verdict {
            Verdict::Violation(violation) if violation.signature() == TO_REVIEW => Some(Observation::Saved),
            Verdict::Violation(violation) if !ignored.contains(&violation.signature()) => Some(Observation::Failed),
            _ if self.known_failures.iter().any(|property| !ignored.contains(property)) => Some(Observation::Failed),
            Verdict::Pass if is_complete => None,
            _ => Some(Observation::Undecided),
        }
    }

    /// Returns whether a check has passed after the start of the last effective fault.
    pub(super) fn has_later_check(self) -> bool {
        let faults = self.run.applied.iter().filter(|fault| fault.acted > 0 && fault.kind != OPERATOR_COMMAND);
        let since = faults.map(|fault| fault.at).max().unwrap_or(Instant::ZERO);
        if self.scenario.has_suite() {
            return RequestReport::of(self.diagnosis).is_some_and(|report| !report.cleared.is_empty());
        }
        let mut later = self.run.history.iter().filter(|operation| operation.invoked.at >= since);
        self.run.coverage.evidence.final_checks_completed > 0
            || self.diagnosis.evaluations.iter().any(|(_, at)| *at > since)
            || match self.scenario.runtime.driver() {
                Driver::Clients => later.any(|operation| matches!(operation.outcome, Outcome::Ok { .. })),
                // Without a workload, the only claim is that the programs recover.
                Driver::Programs => self.scenario.plan.heal.is_some(),
                Driver::Commands(_) => false,
            }
    }
}

/// Returns the observation for a trial whose fault was injected. `failure` is that of its run.
pub(super) fn observe(failure: Option<Observation>, fault_acted: bool, check_followed: bool) -> Observation {
    let pass = Evidence { fault_acted, check_followed, check_passed: failure.is_none() }.pass();
    let otherwise = if fault_acted { Observation::Unchecked } else { Observation::Inapplicable };
    failure.or(pass.map(Observation::Tolerated)).unwrap_or(otherwise)
}

/// Returns the result of a pattern or a crash site, as reports and their JSON name it.
pub(super) fn name(state: State) -> &'static str {
    match state {
        _ if state.is_open() => "pending",
        State::Inapplicable => "inapplicable",
        State::Unchecked => "unchecked",
        State::Tolerated => "tolerated",
        State::Failed => "failed",
        // This includes a failure that needs a review.
        _ => "undecided",
    }
}
