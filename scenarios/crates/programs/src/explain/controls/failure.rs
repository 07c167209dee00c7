//! Executes the review of a violation, and reports its verdict.

use shaketable_core::runtime::cause::NeededFault;
use shaketable_core::runtime::{Cancelled, Driver};
use shaketable_sim::check;
use shaketable_sim::check::Abort;
use shaketable_sim::param::{Args, Value};
use shaketable_sim::plan::Plan;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::remark::{RemarkClass, RemarkKind};
use shaketable_sim::result::table::Finding;
use shaketable_sim::result::{Coverage, Diagnosis, Run};
use shaketable_text::story;
use shaketable_verdicts::Step;
use shaketable_verdicts::controls::Review;
use shaketable_verdicts::controls::failure::{self, Condition, Control, Facts, Verdict};

use super::Examination;
use super::clock_stalls::catch_ups;
use crate::keys::{FILE_SYSTEM, SYNC_STARTUP};
use crate::workload::test_commands::driver;

const CHANGE_ADDRESS: &str = "change-address";
const WITHOUT_CLOCK_FAULTS: Control = Control::Without(Condition::ClockFault);

/// Returns the kind of fault that the violation needs, if a system may be meant to fail that way.
/// If the review of a pass `has_found` the violation, a passing control needs that review too.
pub(super) fn review(run: &mut Examination<'_>, has_found: bool) -> Result<Option<NeededFault>, Cancelled> {
    let check::Verdict::Violation(violation) = run.outcome.verdict.clone() else { return Ok(None) };
    // Clients define the service that a system promises, so a stall remains a violation for them.
    let may_stall = driver(run.program) != Driver::Clients;
    let catch_ups = if may_stall { catch_ups(run.with_injected_faults(), run.outcome, &violation) } else { Vec::new() };
    let missed_milestone = run.outcome.diagnosis.missed_requirement;
    let mut review = Review::new(Facts { missed_milestone, catch_ups: catch_ups.len(), conditions: run.conditions() });
    let mut controls: Vec<(Control, Run<AnyService>)> = Vec::new();
    let verdict = loop {
        let control = match review.step() {
            Step::Run(control) => control,
            Step::Done(verdict) => break verdict,
        };
        let (plan, args) = match control {
            Control::WithoutFaults => (run.without_faults(), run.args()),
            Control::Without(condition) => run.without(condition),
            Control::CatchUp(index) => (catch_ups[index].plan.clone(), run.args()),
        };
        let outcome = if has_found { run.execute_reviewed(&plan, &args)? } else { run.execute(plan, args)? };
        let usual = controls.iter().find(|(known, _)| *known == WITHOUT_CLOCK_FAULTS);
        review.record(match (&outcome.verdict, control, usual) {
            (check::Verdict::Pass, Control::CatchUp(index), Some((_, usual)))
                if catch_ups[index].shows_stall(&outcome, usual) =>
            {
                failure::Outcome::PassedAfterStall
            }
            (check::Verdict::Pass, ..) => failure::Outcome::Passed,
            (check::Verdict::Violation(other), ..) if other.at < violation.at => failure::Outcome::FailedEarlier,
            _ if outcome.verdict.abort() == Some(Abort::CannotSimulate) => failure::Outcome::Aborted,
            _ => failure::Outcome::Other,
        });
        controls.push((control, outcome));
    };
    let outcome_of = |wanted| controls.into_iter().find(|(known, _)| *known == wanted).map(|(_, outcome)| outcome);
    match verdict {
        Verdict::Misconfigured => {
            let control = outcome_of(Control::WithoutFaults).expect("the verdict rests on it");
            if let check::Verdict::Inconclusive(why) = control.verdict {
                run.outcome.record(Finding::Invalid(why));
            }
            run.outcome.diagnosis = control.diagnosis;
        }
        Verdict::Stall(index) => {
            run.report_stall(outcome_of(Control::CatchUp(index)).expect("the verdict rests on it"))
        }
        Verdict::Violation(needed) => {
            let causes: Vec<_> = needed.into_iter().filter_map(|condition| run.report_need(condition)).collect();
            run.report_file_system(outcome_of(Control::Without(Condition::PosixModel)));
            return Ok(causes.first().copied());
        }
    }
    Ok(None)
}

impl Examination<'_> {
    fn conditions(&self) -> Vec<Condition> {
        let (run, diagnosis) = (&*self.outcome, &self.outcome.diagnosis);
        let is_posix = self.setting.args.get(FILE_SYSTEM) != Some(&Value::Choice("ext4"));
        let all = [
            (Condition::ClockFault, diagnosis.clock_suspect.is_some()),
            (Condition::ChangedAddress, run.applied.iter().any(|fault| fault.kind == CHANGE_ADDRESS)),
            (Condition::UnsyncedStartup, diagnosis.after_startup_loss),
            (Condition::PosixModel, diagnosis.after_power_loss && is_posix),
        ];
        all.into_iter().filter_map(|(condition, applies)| applies.then_some(condition)).collect()
    }

    fn without(&self, condition: Condition) -> (Plan, Args) {
        match condition {
            Condition::ClockFault => (
                self.outcome.diagnosis.clock_suspect.as_ref().expect("it has the condition").control.clone(),
                self.args(),
            ),
            Condition::ChangedAddress => (self.with_replaced_faults(CHANGE_ADDRESS, "terminate"), self.args()),
            Condition::UnsyncedStartup => {
                (self.with_injected_faults(), self.args_with(SYNC_STARTUP, Value::Flag(true)))
            }
            Condition::PosixModel => (self.with_injected_faults(), self.args_with(FILE_SYSTEM, Value::Choice("ext4"))),
        }
    }

    fn report_stall(&mut self, control: Run<AnyService>) {
        const REASON: &str = "a service stalls after its clock is set back, until the clock has caught up";
        const REMEDY: &str = "use a monotonic clock for timers, or set `relies-on-clock = true` in [program]";
        // The control run is the result. It lacks the violation, and has the checks after it.
        let own = &mut *self.outcome;
        (own.verdict, own.table) = (control.verdict, control.table);
        own.coverage = Coverage { events: own.coverage.events, ..control.coverage };
        own.diagnosis = Diagnosis { is_restored: own.diagnosis.is_restored, ..control.diagnosis };
        self.remark(RemarkClass::Advice, "clock-stall", REASON, REMEDY);
    }

    /// Reports a condition that the violation needs. Returns its part of the cause.
    fn report_need(&mut self, condition: Condition) -> Option<NeededFault> {
        let (lines, cause) = match condition {
            Condition::ClockFault => {
                const REMEDY: &str = "if the system needs a correct clock, set `relies-on-clock = true` in [program]";
                let faults = self.outcome.diagnosis.clock_suspect.take()?.faults;
                self.remark(RemarkClass::Advice, RemarkKind::ClockFault, "a failure needs a clock fault", REMEDY);
                (
                    vec![format!("the same run passes without its clock faults: {faults}"), REMEDY.to_owned()],
                    NeededFault::Clock,
                )
            }
            // A proxy that resolves a name once fails every such run, and its logs show only that
            // connections are refused.
            Condition::ChangedAddress => {
                const REASON: &str =
                    "a client keeps the old address of a service that has moved, as after a container is recreated";
                const REMEDY: &str = "resolve the name again, and cache it for less than Docker's TTL of 600s; \
                    if addresses never change, use `--exempt SERVICE:terminate` or `faults` of its group";
                self.remark(RemarkClass::Advice, "stale-address", REASON, REMEDY);
                (
                    vec![format!("control run: it passes if the addresses stay the same, so {REASON}")],
                    NeededFault::ChangedAddress,
                )
            }
            // Many servers have this defect, and a hunt finds it in its first run.
            Condition::UnsyncedStartup => {
                const RESULT: &str = "control run: it passes if the writes of the start-up are durable";
                const REMEDY: &str = "sync them before the program is ready, or set `sync-startup = true` in [program]";
                (vec![RESULT.to_owned(), REMEDY.to_owned()], NeededFault::UnsyncedStartup)
            }
            // One bug may need it in some runs and not in others.
            Condition::PosixModel => return None,
        };
        if let check::Verdict::Violation(violation) = &mut self.outcome.verdict {
            story::extend_lead(&mut violation.story, lines);
        }
        Some(cause)
    }

    fn report_file_system(&mut self, on_ext4: Option<Run<AnyService>>) {
        let line = match on_ext4.map(|control| control.verdict) {
            None if !self.outcome.diagnosis.after_power_loss => return,
            None => "ext4 with default options can do this".to_owned(),
            Some(check::Verdict::Pass) => "this needs the POSIX model; the same run passes on ext4".to_owned(),
            Some(other) => format!("found with the POSIX model; the same run on ext4 ends with: {other}"),
        };
        if let check::Verdict::Violation(violation) = &mut self.outcome.verdict {
            violation.story.push(format!("file system: {line}"));
        }
    }
}
