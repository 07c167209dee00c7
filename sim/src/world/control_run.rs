//! Tests the excuses of a run by repeating it without the faults that they blame.
//!
//! This *control run* injects the other faults exactly as the first run did. If it has a violation,
//! it is the result, and its trace and saved case show a failure within the fault model.

use std::any::Any;
use std::mem::take;
use std::panic::{self, AssertUnwindSafe};

use super::{Blueprint, Core, isolation};
use crate::base::rng::Delay;
use crate::base::time::{Instant, Ppm};
use crate::check::{CheckKind, Indecision, Verdict, Violation};
use crate::faults::protocols::PROTOCOL_FAULTS;
use crate::faults::{FAULTS, InjectedFault, PlannedFault};
use crate::judge::collapse;
use crate::judge::excuses::{Excuse, Remedy, may_exceed_without_faults};
use crate::judge::health::MILD_LOSS;
use crate::param::Value;
use crate::plan::Plan;
use crate::result::table::{Finding, Table};
use crate::result::{ClockSuspect, Diagnosis, ExcusedViolation, Run};
use crate::spec::Spec;
use crate::trace::{LineSink, Sink, json};

/// The built-in faults that may exceed a fault model without being permanent.
const DISK_LOSSES: [&str; 4] = ["wipe", "rot", "misdirected-write", "ignore-sync"];
const CLOCK_FAULTS: [&str; 2] = ["clock-jump", "clock-drift"];

/// A run before its excuses are tested.
pub(super) struct Attempt<S: Spec> {
    run: Run<S>,
    /// The findings that a fault may explain, by their indexes in the table.
    excuses: Vec<(usize, Excuse)>,
    /// For each injected fault, its index in the plan.
    origins: Vec<usize>,
    /// The panic that ended it, if the caller expects it to pass through. An excuse discards it.
    panic: Option<Box<dyn Any + Send>>,
}

impl Core<'_> {
    /// Calls `drive`, which runs the core to its end, and concludes the run.
    pub(super) fn attempt<S: Spec>(mut self, drive: &mut dyn FnMut(&mut Self)) -> Attempt<S> {
        self.report_running();
        // The final checks also call the user's code: specifications and invariants.
        let concluded = panic::catch_unwind(AssertUnwindSafe(|| {
            drive(&mut self);
            self.report_checking();
            self.diagnosis.missed_requirement = self.tell_judge(|judge, cluster| judge.conclude(cluster));
        }));
        let has_panicked = concluded.is_err();
        let panic = concluded.err().and_then(|payload| self.record_panic(payload));
        let excuses = self.tell_judge(|judge, cluster| judge.excuses(cluster));
        if has_panicked {
            self.nodes = None; // Their state may be inconsistent.
        }
        let origins = (0..self.injector.injected().len()).map(|index| self.injector.origin(index)).collect();
        Attempt { run: self.finish(), excuses, origins, panic }
    }

    /// Records a panic as a violation. Returns it if it has to pass through.
    fn record_panic(&mut self, payload: Box<dyn Any + Send>) -> Option<Box<dyn Any + Send>> {
        self.report_checking();
        let (violation, passing) = match self.panic_violation(payload.as_ref()) {
            Some(violation) => (violation, None),
            None => (Violation::new(CheckKind::Panic, "panic", self.now, Vec::new()), Some(payload)),
        };
        self.judge.get_mut().on_panic(self.plan, violation);
        passing
    }

    /// Returns whether this run is likely to be replaced by a repetition.
    fn may_be_excused(&self) -> bool {
        let plan = self.plan;
        if plan.checks_beyond_assumptions() {
            return false;
        }
        let hosted = self.hosting().map_or_default(|hosting| hosting.faults);
        let known = || FAULTS.iter().chain(&PROTOCOL_FAULTS).chain(hosted);
        let custom = |fault: &PlannedFault| known().all(|known| known.name != fault.kind.name);
        // For these hosted nodes, the run without clock faults only explains a violation.
        let tolerates_clocks = self.hosting().is_some_and(|hosting| !hosting.relies_on_clock);
        let is_excessive = |name| DISK_LOSSES.contains(&name) || (CLOCK_FAULTS.contains(&name) && !tolerates_clocks);
        // A suite's fault is permanent only to wait for its request, and rarely excuses a failure.
        let lasts = |fault: &PlannedFault| fault.permanent && fault.args.get("after-test").is_none();
        plan.faults.iter().any(|fault| lasts(fault) || is_excessive(fault.kind.name) || custom(fault))
            || may_exceed_without_faults(&self.cluster())
    }
}

/// Returns an excuse, with the property that it is for.
fn describe(excuse: &Excuse, finding: &Finding) -> String {
    match finding.failure().map(|failure| &failure.violation) {
        // The property of a panic is only its location.
        Some(violation) if violation.check == CheckKind::Panic => format!("{} ({})", excuse.why, violation.check),
        Some(violation) => format!("{} ({})", excuse.why, violation.property),
        None => excuse.why.clone(),
    }
}

impl<S: Spec> Attempt<S> {
    fn into_run(mut self) -> Run<S> {
        if let Verdict::Violation(violation) = &mut self.run.verdict {
            violation.story.extend(self.run.table.describe_others(&violation.property_id()));
        }
        self.panic.map_or(self.run, |panic| panic::resume_unwind(panic))
    }

    /// Returns the excuse of the finding that decides the verdict, with its index.
    fn main_excuse(&self) -> Option<&(usize, Excuse)> {
        let deciding = self.run.table.deciding()?;
        self.excuses.iter().find(|(index, _)| *index == deciding)
    }

    /// Leaves an excuse that only explains the violation to the caller's control runs.
    fn suspect_clocks(&mut self, plan: &Plan) {
        if let Some((_, excuse)) = self.main_excuse().filter(|(_, excuse)| excuse.only_explains) {
            let control = remedied(plan, &self.run.applied, &excuse.remedies);
            self.run.diagnosis.clock_suspect = Some(Box::new(ClockSuspect { faults: excuse.why.clone(), control }));
        }
        self.excuses.retain(|(_, excuse)| !excuse.only_explains);
    }

    /// Returns the plan without the faults that its excuses blame.
    fn control_plan(&self, plan: &Plan) -> Plan {
        let remedies = Vec::from_iter(self.excuses.iter().flat_map(|(_, excuse)| excuse.remedies.iter().copied()));
        remedied(plan, &self.run.applied, &remedies)
    }

    /// Returns the violation that decides the verdict, with the planned faults that it is blamed
    /// on.
    fn suspect(&self, plan: &Plan) -> Option<Box<ExcusedViolation>> {
        let (index, excuse) = self.main_excuse()?;
        let signature = self.run.table.findings()[*index].failure()?.violation.signature();
        let faults = excuse.remedies.iter().filter_map(|remedy| remedy.fault());
        let faults = faults.map(|fault| plan.faults[self.origins[fault]].clone()).collect();
        Some(Box::new(ExcusedViolation { signature, faults }))
    }

    /// Excuses the violations that a control run does not have.
    fn apply_control(&mut self, control: &Table) {
        let doubt = match control.verdict() {
            Verdict::Inconclusive(Indecision { why, .. }) => Some(why),
            _ => None,
        };
        for (index, excuse) in take(&mut self.excuses) {
            let finding = &self.run.table.findings()[index];
            if finding.failure().is_some_and(|failure| control.is_broken(&failure.violation.property_id())) {
                continue;
            }
            let why = describe(&excuse, finding);
            self.run.update_table(|table| {
                if let Some(doubt) = &doubt {
                    table.add(Finding::Unconfirmed(format!(
                        "{why}; the rerun without that fault is inconclusive: {doubt}"
                    )));
                }
                table.excuse(index, why);
            });
        }
    }

    /// Drops what only described its violation, which is excused.
    fn forget_violation(&mut self) {
        let old = take(&mut self.run.diagnosis);
        self.panic = None;
        self.run.diagnosis = if self.run.verdict == Verdict::Pass {
            Diagnosis { symptom: None, after_power_loss: false, after_startup_loss: false, ..old }
        } else {
            let Diagnosis { waits, heal, figures, dropped_commands, outline, .. } = old;
            Diagnosis { waits, heal, figures, dropped_commands, outline, ..Diagnosis::default() }
        };
    }
}

impl<S: Spec> Blueprint<'_, S> {
    /// See [`run`](crate::world::run).
    pub(crate) fn run(&self, trace: Option<Sink<'_>>) -> Run<S> {
        match trace {
            Some(sink) => self.run_with_lines(Some(&mut |line| sink(json::parse(&line.to_json())))),
            None => self.run_with_lines(None),
        }
    }

    #[inline(never)]
    pub(crate) fn run_with_lines(&self, mut trace: Option<LineSink<'_>>) -> Run<S> {
        // A trace must show the run that is reported, which is known only after the control run.
        let late_trace = trace.take_if(|_| self.build().may_be_excused());
        let (mut result, plan) = self.test_excuses(self.attempt(self.plan, trace), self.plan);
        if late_trace.is_some() {
            self.attempt(plan.as_ref().unwrap_or(self.plan), late_trace);
            result.run.diagnosis.repetitions += 1;
        }
        result.into_run()
    }

    /// Concludes a continuation of a fork. `plan` is equivalent to it.
    pub(super) fn conclude(&self, mut attempt: Attempt<S>, plan: &Plan) -> Run<S> {
        attempt.suspect_clocks(plan);
        self.test_excuses(attempt, plan).0.into_run()
    }

    fn attempt(&self, plan: &Plan, trace: Option<LineSink<'_>>) -> Attempt<S> {
        let mut attempt = isolation::isolate(self.hooks, self.seed, trace, |mut trace| {
            Blueprint { plan, ..*self }.build().attempt(&mut |core| core.run(trace.take()))
        });
        attempt.suspect_clocks(plan);
        attempt
    }

    /// Excuses a collapse if the same load saturates the cluster without any trigger, as one does
    /// whose responses keep growing.
    fn test_trigger(&self, first: &mut Attempt<S>, plan: &Plan) {
        let table = &first.run.table;
        let Some(index) = table.deciding().filter(|index| table.findings()[*index].is_about(&collapse::PROPERTY))
        else {
            return;
        };
        let triggers = first.run.applied.iter().enumerate().filter(|(_, fault)| collapse::is_trigger(fault));
        let mut control =
            remedied(plan, &first.run.applied, &Vec::from_iter(triggers.map(|(index, _)| Remedy::Remove(index))));
        (control.heal, control.duration) = (None, first.run.end.since(Instant::ZERO));
        first.run.diagnosis.repetitions += 1;
        if self.attempt(&control, None).run.diagnosis.is_saturated {
            let why = "the load saturates the cluster even without a fault (collapse)".to_owned();
            first.run.update_table(|table| table.excuse(index, why));
            first.forget_violation();
        }
    }

    /// Returns the run to report, with its plan if it is the control run.
    fn test_excuses(&self, mut first: Attempt<S>, plan: &Plan) -> (Attempt<S>, Option<Plan>) {
        if first.excuses.is_empty() {
            self.test_trigger(&mut first, plan);
            return (first, None);
        }
        let mut control_plan = first.control_plan(plan);
        let mut control = self.attempt(&control_plan, None);
        let mut repetitions = 1;
        // Each round removes or limits at least one fault.
        while control.main_excuse().is_some() {
            control_plan = control.control_plan(&control_plan);
            control = self.attempt(&control_plan, None);
            repetitions += 1;
        }
        let why = first.main_excuse().map(|(index, excuse)| describe(excuse, &first.run.table.findings()[*index]));
        let suspect = first.suspect(plan);
        first.apply_control(&control.run.table);
        if let (Some(why), Verdict::Violation(violation)) = (&why, &mut control.run.verdict) {
            let note =
                format!("this run repeats the seed within the fault model, and still fails; in the first run {why}");
            violation.story.push(note);
            for excused in first.run.table.findings().iter().filter(|finding| finding.is_excused()) {
                control.run.table.add(excused.clone());
            }
            // The figures describe the stated run.
            let Diagnosis { waits, figures, .. } = first.run.diagnosis;
            control.run.diagnosis = Diagnosis { waits, figures, repetitions, ..control.run.diagnosis };
            return (control, Some(control_plan));
        }
        if why.is_some() {
            first.forget_violation();
        }
        if let Verdict::AssumptionExceeded(_) = first.run.verdict {
            first.run.diagnosis.excused = suspect;
        }
        first.run.diagnosis.repetitions = repetitions;
        (first, None)
    }
}

/// Returns the plan that injects these faults again, with the remedies applied.
fn remedied(plan: &Plan, injected: &[InjectedFault], remedies: &[Remedy]) -> Plan {
    let again = |fault| PlannedFault::again(fault, plan.faults.iter().map(|planned| planned.kind));
    let mut faults: Vec<Option<PlannedFault>> = injected.iter().map(again).collect();
    let mut plan = plan.clone();
    for &remedy in remedies {
        match remedy {
            Remedy::LimitDrift(index, limit) if injected[index].kind == "clock-drift" && limit > Ppm::ZERO => {
                faults[index].iter_mut().for_each(|fault| fault.args.set("by", Value::Odds(limit)));
            }
            Remedy::EndAtHeal(index) if injected[index].permanent => {
                faults[index].iter_mut().for_each(|fault| fault.permanent = false);
                faults[index].take_if(|_| plan.heal.is_none_or(|heal| heal.at <= injected[index].at));
            }
            Remedy::Remove(index) | Remedy::EndAtHeal(index) | Remedy::LimitDrift(index, _) => faults[index] = None,
            Remedy::LimitBaseDrift(limit) => plan.clock.drift = limit,
            Remedy::SynchronizeClocks => (plan.clock.offset, plan.clock.drift) = ((0, 0), Ppm::ZERO),
            Remedy::LimitBaseDelay(limit) => {
                let delays = [&mut plan.network.delay, &mut plan.network.client_delay, &mut plan.disk.sync];
                for delay in delays.into_iter().filter(|delay| delay.typical() > limit) {
                    *delay = Delay::Fixed(limit);
                }
            }
            Remedy::UnpadValues => plan.clients.value_size = None,
            Remedy::LimitBaseLoss => plan.network.loss = MILD_LOSS,
        }
    }
    plan.faults = faults.into_iter().flatten().collect();
    plan.remove_sequence();
    plan.remove_bounds();
    plan
}
