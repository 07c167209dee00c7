//! Decides what a variation of a case says about its bug.

use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::CheckKind;
use shaketable_sim::check::{Abort, Verdict};
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_sim::result::properties::split_property;
use shaketable_sim::result::reason::ReasonKind;
use shaketable_sim::result::remark::{Remark, RemarkClass, RemarkKind, TO_REVIEW};
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::history::Outcome;
use shaketable_text::PropertyResult;
use shaketable_verdicts::fix::{Observation, Variation};
use shaketable_verdicts::{Evidence, trials};

use super::timing::postpone_heal;
use super::unshrunk;
use super::variations::Variations;
use crate::execution::failure::{FailureKey, has_signature};
use crate::execution::repetition::Attempt;
use crate::execution::run_once::Subject;
use crate::runtime::Driver;
use crate::runtime::cause::SuiteCause;
use crate::runtime::keys::NO_UNPLANNED_EXIT;
use crate::runtime::requests::{RequestReport, SUITE};
use crate::scenario::Scenario;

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
        let is_renamed = || {
            has_signature(&attempt.run, &self.recorded.signature)
                && attempt.cause().is_some_and(|cause| self.is_renamed_cause(cause))
        };
        (attempt.shows(&FailureKey::recorded(self.recorded)) || is_renamed()) && !(is_anonymous && precedes_faults)
    }

    /// Returns the observation for a run of this scenario, if it has failed or was aborted.
    pub(super) fn failure(self, scenario: &Scenario, attempt: &Attempt) -> Option<Observation> {
        if self.is_reproduced_by(attempt) {
            return Some(Observation::Reproduced);
        }
        // A shrunk scenario may be too small for a required milestone, whatever the build.
        let is_too_small = attempt.run.diagnosis.missed_requirement && unshrunk::has_cuts(scenario, self.recorded);
        if attempt.run.verdict.abort() == Some(Abort::CannotSimulate) && !is_too_small {
            return Some(Observation::Aborted);
        }
        attempt.failure().map(|_| Observation::OtherFailure)
    }

    /// Returns whether a protocol serves the case's workload without faults. A correct one may have
    /// to refuse the few operations of a script under them, so the variations do not require it.
    pub(super) fn is_served_without_faults(self) -> bool {
        const WARM_UP: Span = Span::secs(5);
        if self.case.protocol.hosted {
            return true;
        }
        let Some(mut calm) = unshrunk::with_workload(self.case, self.recorded) else { return true };
        calm.plan.faults.clear();
        postpone_heal(&mut calm, WARM_UP);
        let run = Subject::own(&calm).run(Seed(self.recorded.seed), None);
        [true, false].into_iter().all(|is_read| has_success(&run, is_read, Instant::ZERO))
    }

    /// Returns what a run of a variation shows. `report` is that of its requests.
    pub(super) fn observe(
        self,
        variation: Variation,
        scenario: &Scenario,
        attempt: &Attempt,
        report: Option<&RequestReport>,
    ) -> Observation {
        let run = &attempt.run;
        if variation == Variation::Patterns && !self.is_reproduced_by(attempt) {
            // Its harsher faults may show another defect, or the recorded one in a new form, such
            // as a hang instead of an exit.
            if attempt.failure().is_some() {
                return Observation::Unclear;
            }
            let evidence = Evidence {
                fault_acted: effective_faults(run) > 0,
                check_followed: is_served(scenario, run) && is_evaluated(&self.recorded.signature, run),
                check_passed: run.verdict == Verdict::Pass,
            };
            return evidence.pass().map_or(Observation::Ineffective, Observation::Passed);
        }
        let is_late = matches!(&run.verdict, Verdict::Violation(violation) if violation.check == CheckKind::Liveness);
        match self.failure(scenario, attempt) {
            // A protocol's case keeps deadlines that were set for its own workload and faults.
            Some(Observation::OtherFailure) if is_late && !self.case.protocol.hosted => {
                return Observation::Ineffective;
            }
            Some(failure) => return failure,
            None => {}
        }
        if self.case.race().is_some() {
            let race = report.and_then(|report| report.race.as_ref());
            return race.map_or(Observation::Ineffective, |race| race.result.for_fix(run.verdict == Verdict::Pass));
        }
        // After an edit of the suite, the recorded fault may hit another test.
        let is_on_target = !self.case.is_request_trial() || variation.visits_sites();
        // The case of a crash may not judge tests, but a crash that became a failed test is no fix.
        let is_doubtful =
            |it: &trials::Observation| matches!(it, trials::Observation::Unclear | trials::Observation::Failed);
        if is_on_target && report.is_some_and(|report| report.observations.iter().any(is_doubtful)) {
            return Observation::Unclear;
        }
        // Such a run may have the bug. Without it, only the runs that miss the bug would count.
        let has_failed_test =
            |gap: &Remark| [RemarkKind::UnclearRecovery, RemarkKind::UnrepeatableTest].contains(&gap.kind);
        if Remark::all(RemarkClass::Gap, &run.coverage).iter().any(has_failed_test) {
            return Observation::Unclear;
        }
        let has_missed_aim = variation.needs_aims() && run.applied.len() < self.case.plan.faults.len();
        let is_cleared = |cause: SuiteCause| {
            // A run without its fault is a baseline.
            report.is_some_and(|report| report.baseline.is_none() && report.clears(&cause.test))
        };
        let evidence = Evidence {
            fault_acted: is_on_target && !has_missed_aim && self.have_faults_acted(run),
            check_followed: is_served(scenario, run)
                && is_evaluated(&self.recorded.signature, run)
                && self.suite_cause().is_none_or(is_cleared),
            check_passed: run.verdict == Verdict::Pass,
        };
        evidence.pass().map_or(Observation::Ineffective, Observation::Passed)
    }
}

/// A system that serves nothing violates no safety property.
fn is_served(scenario: &Scenario, run: &Run<AnyService>) -> bool {
    let assertions = run.coverage.properties();
    let mut assertions =
        assertions.iter().filter(|row| matches!(split_property(row.name), Some((CheckKind::Assertion, _))));
    let has_assertions = assertions.clone().any(|row| !row.disabled);
    if has_assertions && !assertions.any(|row| PropertyResult::of(row) == PropertyResult::Held) {
        return false;
    }
    match (scenario.runtime.driver(), &scenario.script) {
        (Driver::Programs, _) => true,
        (Driver::Commands(_), Some(script)) => script.is_empty() || run.coverage.completed_ops > 0,
        (Driver::Commands(_), None) => scenario.runtime.completion(run).workload != Some(false),
        // Invariants see the damage without a read, and a correct protocol may have to refuse the
        // few operations of a script.
        (Driver::Clients, script) if !scenario.protocol.hosted => {
            script.is_some() || has_success(run, false, Instant::ZERO)
        }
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
    if signature == "liveness/service" {
        return !run.coverage.evidence.results.reasons().any(|(_, it, _)| it.kind == ReasonKind::UnobservedRecovery);
    }
    let signature = if signature == TO_REVIEW { SUITE } else { signature };
    let is_reported = split_property(signature).is_some();
    !is_reported || run.coverage.property(signature).is_some_and(|row| PropertyResult::of(&row) == PropertyResult::Held)
}
