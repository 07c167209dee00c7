//! Executes the control runs that [`shaketable_verdicts::controls`] asks for.

mod clock_stalls;
mod failure;
mod pass;

use shaketable_core::runtime::cause::NeededFault;
use shaketable_core::runtime::{Cancelled, ControlRun, RunControl};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::Verdict;
use shaketable_sim::faults::{FAULTS, PlannedFault};
use shaketable_sim::param::{Args, Value};
use shaketable_sim::plan::Plan;
use shaketable_sim::protocol::{AnyService, Setting};
use shaketable_sim::result::Run;
use shaketable_sim::result::remark::{Remark, RemarkClass, RemarkKind};

use super::requests::applications;
use crate::faults::PROGRAM_FAULTS;
use crate::machine::suite::Observed;
use crate::spec::program::Program;

pub(super) struct Examination<'a> {
    pub(super) program: &'a Program,
    pub(super) setting: Setting<'a>,
    pub(super) outcome: &'a mut Run<AnyService>,
    pub(super) run_control: RunControl<'a>,
}

/// Applies all controls to a run. Returns the kind of fault that its violation needs, if a system
/// may be meant to fail that way. Such a failure must not hide the others.
pub(crate) fn apply<'a>(
    program: &'a Program,
    setting: Setting<'a>,
    outcome: &'a mut Run<AnyService>,
    RunControl { execute, is_saved_case, recorded_cause }: RunControl<'_>,
) -> Result<Option<NeededFault>, Cancelled> {
    let run_control = RunControl { execute, is_saved_case, recorded_cause };
    let has_passed = outcome.verdict == Verdict::Pass;
    let mut run = Examination { program, setting, outcome, run_control };
    if has_passed {
        pass::review(&mut run)?;
    }
    failure::review(&mut run, has_passed)
}

impl Examination<'_> {
    pub(super) fn execute(&mut self, plan: Plan, args: Args) -> Result<Run<AnyService>, Cancelled> {
        self.execute_seed(plan, args, self.setting.seed)
    }

    pub(super) fn execute_seed(&mut self, plan: Plan, args: Args, seed: Seed) -> Result<Run<AnyService>, Cancelled> {
        // Nothing learns from a control run, and recording states is expensive.
        let plan = Plan { states: false, ..plan };
        (self.run_control.execute)(ControlRun { plan, args, seed })
    }

    /// Executes a control, and reviews its pass.
    fn execute_reviewed(&mut self, plan: &Plan, args: &Args) -> Result<Run<AnyService>, Cancelled> {
        let mut outcome = self.execute(plan.clone(), args.clone())?;
        if outcome.verdict == Verdict::Pass {
            let RunControl { execute, is_saved_case, recorded_cause } = &mut self.run_control;
            pass::review(&mut Examination {
                program: self.program,
                setting: Setting { plan, args, ..self.setting },
                outcome: &mut outcome,
                run_control: RunControl { execute, is_saved_case: *is_saved_case, recorded_cause: *recorded_cause },
            })?;
        }
        Ok(outcome)
    }

    pub(super) fn args_with(&self, key: &'static str, value: Value) -> Args {
        let mut args = self.args();
        args.set(key, value);
        args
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
        let faults = self.outcome.applied.iter().filter_map(|fault| PlannedFault::again(fault, kinds()));
        Plan { faults: faults.collect(), ..self.setting.plan.clone() }
    }

    /// The same, with another type in place of each fault of one type.
    pub(super) fn with_replaced_faults(&self, old: &str, new: &str) -> Plan {
        let kind = PROGRAM_FAULTS.iter().find(|kind| kind.name == new).expect("programs have this fault");
        let mut plan = self.with_injected_faults();
        for fault in plan.faults.iter_mut().filter(|fault| fault.kind.name == old) {
            fault.kind = kind;
        }
        plan
    }

    /// The same, with a restart of the application's services at the heal, if any are known.
    pub(super) fn with_restart(&self, observed: &Observed, heal: Instant) -> Option<Plan> {
        let kill = PROGRAM_FAULTS.iter().find(|kind| kind.name == "kill").expect("programs can be killed");
        let services = applications(&observed.requests, self.setting.plan.nodes);
        let just_before = heal.as_nanos().checked_sub(1).filter(|_| !services.is_empty())?;
        let mut plan = self.with_injected_faults();
        for service in services {
            let fault = PlannedFault::of(kill, &[("node", &service.to_string())]);
            plan.faults.push(fault.expect("the fault is valid").at(Span::nanos(just_before)));
        }
        Some(plan)
    }

    pub(super) fn remark(&mut self, class: RemarkClass, kind: impl Into<RemarkKind>, reason: &str, remedy: &str) {
        Remark::new(class, kind, reason, remedy).add_to(&mut self.outcome.coverage);
    }
}
