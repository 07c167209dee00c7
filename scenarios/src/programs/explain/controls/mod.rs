//! The control runs of programs. Each repeats a run with one condition changed, to decide its
//! verdict or to explain it.

use shaketable_sim::faults::{FAULTS, PlannedFault};
use shaketable_sim::param::{Args, Value};
use shaketable_sim::plan::Plan;
use shaketable_sim::protocol::internal::{EvidenceCounter, HOSTED_FAULTS, Remark, RemarkClass};
use shaketable_sim::rng::Seed;
use shaketable_sim::run::{Coverage, Verdict, Violation};

use super::clock_stalls::catch_ups;
use crate::programs::keys::search::SUSPECT;
use crate::programs::keys::{CLOCK_FAULT_ADVICE, FILE_SYSTEM, NO_UNPLANNED_EXIT, SYNC_STARTUP};
use crate::programs::machine::overtime::CONTROL_WAIT;
use crate::programs::spec::execution_model::Feature;
use crate::programs::spec::program::Program;
use crate::programs::workload::test_commands::{driver, has_passed};
use crate::registry::{Abort, AnyService, Diagnosis, Outcome, Setting};
use crate::runtime::{Cancelled, ControlRun, Driver, RunControl, story};

struct Control {
    /// Executes the control run if it applies, and updates the outcome.
    examine: fn(&mut Examination<'_>) -> Result<(), Cancelled>,
    decides_verdict: bool,
}

/// In the order of their application. A later one sees the verdict that the earlier ones have left.
const CONTROLS: [Control; 9] = [
    Control { examine: early_exit, decides_verdict: true },
    Control { examine: super::suite::judge, decides_verdict: true },
    Control { examine: stuck_driver, decides_verdict: true },
    Control { examine: missed_milestone, decides_verdict: true },
    Control { examine: clock_stall, decides_verdict: true },
    Control { examine: clock_fault, decides_verdict: false },
    Control { examine: changed_address, decides_verdict: false },
    Control { examine: unsynced_startup, decides_verdict: false },
    Control { examine: file_system, decides_verdict: false },
];

pub(super) struct Examination<'a> {
    pub(super) program: &'a Program,
    pub(super) setting: Setting<'a>,
    pub(super) outcome: &'a mut Outcome<AnyService>,
    pub(super) run_control: RunControl<'a>,
    /// That of the control in progress.
    decides_verdict: bool,
    needed_fault: Option<&'static str>,
}

/// Applies all controls to a run. Returns the kind of fault that its violation needs, if a system
/// may be meant to fail that way. Such a failure must not hide the others.
pub(in crate::programs) fn apply<'a>(
    program: &'a Program,
    setting: Setting<'a>,
    outcome: &'a mut Outcome<AnyService>,
    RunControl { execute, is_saved_case }: RunControl<'_>,
) -> Result<Option<&'static str>, Cancelled> {
    let run_control = RunControl { execute, is_saved_case };
    let mut run = Examination { program, setting, outcome, run_control, decides_verdict: false, needed_fault: None };
    for Control { examine, decides_verdict } in CONTROLS {
        run.decides_verdict = decides_verdict;
        examine(&mut run)?;
    }
    Ok(run.needed_fault)
}

impl Examination<'_> {
    pub(super) fn execute(&mut self, plan: Plan, args: Args) -> Result<Outcome<AnyService>, Cancelled> {
        self.execute_seed(plan, args, self.setting.seed)
    }

    pub(super) fn execute_seed(
        &mut self,
        plan: Plan,
        args: Args,
        seed: Seed,
    ) -> Result<Outcome<AnyService>, Cancelled> {
        // Nothing learns from a control run, and recording states is expensive.
        let plan = Plan { states: false, ..plan };
        (self.run_control.execute)(ControlRun { plan, args, seed, decides_verdict: self.decides_verdict })
    }

    fn passes(&mut self, plan: Plan, args: Args) -> Result<bool, Cancelled> {
        Ok(self.execute(plan, args)?.run.verdict == Verdict::Pass)
    }

    pub(super) fn args(&self) -> Args {
        self.setting.args.clone()
    }

    pub(super) fn without_faults(&self) -> Plan {
        Plan { faults: Vec::new(), ..self.setting.plan.clone() }
    }

    /// Returns the plan with the faults that were injected. A run and its saved case thus have the
    /// same control runs.
    pub(super) fn with_injected_faults(&self) -> Plan {
        let kinds = || self.setting.plan.faults.iter().map(|fault| fault.kind).chain(FAULTS);
        let faults = self.outcome.run.applied.iter().filter_map(|fault| PlannedFault::again(fault, kinds()));
        Plan { faults: faults.collect(), ..self.setting.plan.clone() }
    }

    /// The same, with another type in place of each fault of one type.
    pub(super) fn with_replaced_faults(&self, old: &str, new: &str) -> Plan {
        let kind = HOSTED_FAULTS.iter().find(|kind| kind.name == new).expect("programs have this fault");
        let mut plan = self.with_injected_faults();
        for fault in plan.faults.iter_mut().filter(|fault| fault.kind.name == old) {
            fault.kind = kind;
        }
        plan
    }

    fn has_failed(&self) -> bool {
        matches!(self.outcome.run.verdict, Verdict::Violation(_))
    }

    fn extend_lead(&mut self, lines: Vec<String>) {
        if let Verdict::Violation(violation) = &mut self.outcome.run.verdict {
            story::extend_lead(&mut violation.story, lines);
        }
    }

    fn add_line(&mut self, line: String) {
        if let Verdict::Violation(violation) = &mut self.outcome.run.verdict {
            violation.story.push(line);
        }
    }
}

/// Fails a passing run in which a service has exited with code 0, if it keeps running without the
/// faults. That distinguishes a worker that gives up from a job that completes.
fn early_exit(run: &mut Examination<'_>) -> Result<(), Cancelled> {
    if run.outcome.run.verdict != Verdict::Pass || !run.setting.plan.check.enables(NO_UNPLANNED_EXIT) {
        return Ok(());
    }
    for exit in run.outcome.diagnosis.clean_exits.clone() {
        let mut args = run.args();
        args.set(SUSPECT, Value::Count(exit.node.index() as u64));
        if run.passes(run.without_faults(), args)? {
            let mut story: Vec<String> = exit.story.lines().map(str::to_owned).collect();
            story.push(format!(
                "control run: without faults, it is still running {CONTROL_WAIT} after the end of the run"
            ));
            story.push("if this exit is intended, add the node to `may-exit` in [program.discovery]".to_owned());
            run.outcome.run.verdict =
                Verdict::Violation(Violation::new("invariant", NO_UNPLANNED_EXIT, exit.at, story));
            run.outcome.diagnosis.symptom = Some(exit.symptom);
            break;
        }
    }
    Ok(())
}

/// Withdraws a pass if a driver never ended, although it does without the faults. The system may be
/// deadlocked.
fn stuck_driver(run: &mut Examination<'_>) -> Result<(), Cancelled> {
    let Some(tests) = run.program.tests.as_ref().filter(|_| run.outcome.run.verdict == Verdict::Pass) else {
        return Ok(());
    };
    let stuck = tests.stuck_drivers(&run.outcome.run);
    if stuck.is_empty() {
        return Ok(());
    }
    let control = run.execute(run.without_faults(), run.args())?.run;
    if let Some((_, story)) = stuck.iter().find(|(command, _)| has_passed(&control, command)) {
        run.outcome.run.verdict =
            Verdict::Inconclusive(format!("{story}\ncontrol run: without faults, the command ends"));
    }
    Ok(())
}

/// Withdraws a violation if a required milestone is missed without the faults too. The scenario is
/// wrong then.
fn missed_milestone(run: &mut Examination<'_>) -> Result<(), Cancelled> {
    if run.has_failed() && run.outcome.diagnosis.missed_requirement {
        let control = run.execute(run.without_faults(), run.args())?;
        if control.diagnosis.abort == Some(Abort::CannotSimulate) {
            (run.outcome.run.verdict, run.outcome.diagnosis) = (control.run.verdict, control.diagnosis);
        }
    }
    Ok(())
}

/// Withdraws a violation if a service only stalls until its clock has caught up with a step.
/// Clients define the service that a system promises, so a stall remains a violation for them.
fn clock_stall(run: &mut Examination<'_>) -> Result<(), Cancelled> {
    const REASON: &str = "a service stalls after its clock is set back, until the clock has caught up";
    const REMEDY: &str = "use a monotonic clock for timers, or set `relies-on-clock = true` in [program]";
    let Outcome { run: failed, diagnosis } = &*run.outcome;
    let (Verdict::Violation(violation), Some(suspect)) = (&failed.verdict, &diagnosis.clock_suspect) else {
        return Ok(());
    };
    let applies = run.program.model.has(Feature::ClockStalls) && driver(run.program) != Driver::Clients;
    let plans = if applies { catch_ups(run.with_injected_faults(), failed, violation) } else { Vec::new() };
    let failed_at = violation.at;
    if plans.is_empty() || !run.passes(suspect.control.clone(), run.args())? {
        return Ok(());
    }
    for catch_up in plans {
        let control = run.execute(catch_up.plan, run.args())?;
        if control.run.verdict == Verdict::Pass && control.run.end >= catch_up.stalled_until {
            // The counts of the control run lack the violation, and have the checks after it.
            let Outcome { run: own, diagnosis } = &mut *run.outcome;
            own.verdict = Verdict::Pass;
            own.coverage = Coverage { events: own.coverage.events, ..control.run.coverage };
            *diagnosis = Diagnosis { is_restored: diagnosis.is_restored, ..control.diagnosis };
            Remark::new(RemarkClass::Advice, "clock-stall", REASON, REMEDY).add_to(&mut own.coverage);
            break;
        }
        // Only an earlier failure shows that the clock has ended a wait.
        if !matches!(&control.run.verdict, Verdict::Violation(other) if other.at < failed_at) {
            break;
        }
    }
    Ok(())
}

/// Says whether a violation needs its clock faults.
fn clock_fault(run: &mut Examination<'_>) -> Result<(), Cancelled> {
    let Some(suspect) = run.outcome.diagnosis.clock_suspect.take() else { return Ok(()) };
    if run.passes(suspect.control, run.args())? {
        EvidenceCounter::NeedsClockFault.count_if(true, &mut run.outcome.run.coverage);
        const REMEDY: &str = "if the system needs a correct clock, set `relies-on-clock = true` in [program]";
        let control = format!("the same run passes without its clock faults: {}", suspect.faults);
        run.extend_lead(vec![control, REMEDY.to_owned()]);
        let remark = Remark::new(RemarkClass::Advice, CLOCK_FAULT_ADVICE, "a failure needs a clock fault", REMEDY);
        remark.add_to(&mut run.outcome.run.coverage);
        run.needed_fault = Some("a clock fault");
    }
    Ok(())
}

/// Says whether a violation needs a changed address. A proxy that resolves a name once fails every
/// such run, and its logs show only that connections are refused.
fn changed_address(run: &mut Examination<'_>) -> Result<(), Cancelled> {
    const CHANGE: &str = "change-address";
    const REASON: &str =
        "a client keeps the old address of a service that has moved, as after a container is recreated";
    const REMEDY: &str = "resolve the name again, and cache it for less than Docker's TTL of 600s; \
                          if addresses never change, use `--exempt SERVICE:terminate` or `faults` of its group";
    if !run.has_failed() || run.outcome.run.applied.iter().all(|fault| fault.kind != CHANGE) {
        return Ok(());
    }
    if run.passes(run.with_replaced_faults(CHANGE, "terminate"), run.args())? {
        run.extend_lead(vec![format!("control run: it passes if the addresses stay the same, so {REASON}")]);
        Remark::new(RemarkClass::Advice, "stale-address", REASON, REMEDY).add_to(&mut run.outcome.run.coverage);
        run.needed_fault.get_or_insert("a changed address");
    }
    Ok(())
}

/// Says whether a violation needs the loss of what the programs wrote during their start-up. Many
/// servers have that defect, and a hunt finds it in its first run.
fn unsynced_startup(run: &mut Examination<'_>) -> Result<(), Cancelled> {
    const RESULT: &str = "control run: it passes if the writes of the start-up are durable";
    const REMEDY: &str = "sync them before the program is ready, or set `sync-startup = true` in [program]";
    let applies = run.program.model.has(Feature::StartupControl) && run.outcome.diagnosis.after_startup_loss;
    if !applies || !run.has_failed() {
        return Ok(());
    }
    let mut args = run.args();
    args.set(SYNC_STARTUP, Value::Flag(true));
    if run.passes(run.with_injected_faults(), args)? {
        run.extend_lead(vec![RESULT.to_owned(), REMEDY.to_owned()]);
        run.needed_fault.get_or_insert("an unsynced start-up");
    }
    Ok(())
}

/// Says which file-system model a violation after a power loss needs.
fn file_system(run: &mut Examination<'_>) -> Result<(), Cancelled> {
    if !run.has_failed() || !run.outcome.diagnosis.after_power_loss {
        return Ok(());
    }
    let mut args = run.args();
    args.set(FILE_SYSTEM, Value::Choice("ext4"));
    let line = if args == *run.setting.args {
        "ext4 with default options can do this".to_owned()
    } else {
        match run.execute(run.with_injected_faults(), args)?.run.verdict {
            Verdict::Pass => "this needs the POSIX model; the same run passes on ext4".to_owned(),
            other => format!("found with the POSIX model; the same run on ext4 ends with: {other}"),
        }
    };
    run.add_line(format!("file system: {line}"));
    Ok(())
}
