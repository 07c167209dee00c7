//! Tests an excuse by repeating the run without the faults that it blames.
//!
//! The repetition injects the other faults exactly as the first run did. If it has a violation,
//! that run is the result, and its trace and saved case show a failure within the fault model.

use std::any::Any;
use std::mem::take;
use std::panic::{self, AssertUnwindSafe};

use crate::check::{Indecision, Verdict, Violation};
use crate::faults::hosted::HOSTED_FAULTS;
use crate::faults::protocols::PROTOCOL_FAULTS;
use crate::faults::{FAULTS, InjectedFault, PlannedFault};
use crate::param::Value;
use crate::plan::Plan;
use crate::plan::guarantee::{CONVERGENCE, EVENTUAL};
use crate::result::findings::{self, Findings};
use crate::result::{ClockSuspect, Diagnosis, ExcusedViolation, Run};
use crate::spec::Spec;

use super::{Excuse, RECONFIGURE, Remedy, excludes_membership_changes};
use crate::base::rng::Delay;
use crate::base::time::Ppm;
use crate::trace::{LineSink, Sink, json};
use crate::world::liveness::MILD_LOSS;
use crate::world::{Blueprint, Core, isolation};

/// The built-in faults that may exceed a fault model without being permanent.
const DISK_LOSSES: [&str; 4] = ["wipe", "rot", "misdirected-write", "ignore-sync"];
const CLOCK_FAULTS: [&str; 2] = ["clock-jump", "clock-drift"];

/// A run before its excuse is tested.
pub(in crate::world) struct Attempt<S: Spec> {
    run: Run<S>,
    findings: Findings,
    excuse: Option<Excuse>,
    /// The violation that the excuse is for, as the verdict names it.
    suspect: Option<String>,
    /// The property that has not held, if an assumption may be to blame.
    broken: Option<Box<ExcusedViolation>>,
    /// The panic that ended it, if the caller expects it to pass through. An excuse discards it.
    panic: Option<Box<dyn Any + Send>>,
}

impl Core<'_> {
    /// Calls `drive`, which runs the core to its end, and concludes the run.
    pub(in crate::world) fn attempt<S: Spec>(mut self, drive: &mut dyn FnMut(&mut Self)) -> Attempt<S> {
        let (verdict, excuse, panic) = self.verdict_after(drive);
        let is_stalled = self.evidence.is_stalled_without_quorum;
        let has_invariant = self.nodes.as_ref().is_some_and(|nodes| nodes.doc(CONVERGENCE).is_some());
        let faults = if verdict == Verdict::Pass { Vec::new() } else { self.blamed_faults(excuse.as_ref()) };
        let (mut run, findings) = self.finish();
        let suspect = match &verdict {
            // The property of a panic is only its location.
            Verdict::Violation(violation) if violation.check == "panic" => Some(violation.check.to_owned()),
            Verdict::Violation(violation) => Some(violation.property.clone()),
            _ => None,
        };
        let broken = match &verdict {
            Verdict::Violation(violation) if excuse.is_some() => Some(violation.signature()),
            // The run has ended before the recovery bound, so the clients might still be served.
            Verdict::AssumptionExceeded(_) if is_stalled => {
                *run.coverage.evidence.undecided.of("liveness/service".to_owned()) += 1;
                None
            }
            // The checks of a history give up only on the convergence of the replicas.
            Verdict::AssumptionExceeded(_) if excuse.is_none() => {
                let signature = match has_invariant {
                    true => format!("invariant/{CONVERGENCE}"),
                    false => format!("consistency/{EVENTUAL}"),
                };
                *run.coverage.evidence.broken.of(signature.clone()) += 1;
                Some(signature)
            }
            _ => None,
        };
        let broken = broken.map(|signature| Box::new(ExcusedViolation { signature, faults }));
        Attempt { run, findings, excuse, suspect, broken, panic }
    }

    /// Returns the planned faults that an excuse blames. The checks of a history have no excuse,
    /// and give up only because of permanent faults.
    fn blamed_faults(&self, excuse: Option<&Excuse>) -> Vec<PlannedFault> {
        let planned = &self.plan.faults;
        let Some(excuse) = excuse else { return planned.iter().filter(|fault| fault.permanent).cloned().collect() };
        let blamed = |remedy: &Remedy| match *remedy {
            Remedy::Remove(index) | Remedy::LimitDrift(index, _) => Some(planned[self.injector.origin(index)].clone()),
            Remedy::LimitBaseDrift(_)
            | Remedy::SynchronizeClocks
            | Remedy::LimitBaseDelay(_)
            | Remedy::LimitBaseLoss => None,
        };
        excuse.remedies.iter().filter_map(blamed).collect()
    }

    fn verdict_after(
        &mut self,
        drive: &mut dyn FnMut(&mut Self),
    ) -> (Verdict, Option<Excuse>, Option<Box<dyn Any + Send>>) {
        self.report_running();
        // The final checks also call the user's code: specifications and invariants.
        let concluded = panic::catch_unwind(AssertUnwindSafe(|| {
            drive(self);
            self.report_checking();
            self.conclude()
        }));
        let has_panicked = concluded.is_err();
        let (mut verdict, panic) = match concluded {
            Ok(verdict) => (verdict, None),
            Err(payload) => {
                self.report_checking();
                match self.panic_violation(payload.as_ref()) {
                    Some(violation) => (Verdict::Violation(violation), None),
                    None => (Verdict::Violation(Violation::new("panic", "panic", self.now, Vec::new())), Some(payload)),
                }
            }
        };
        let excuse = self.find_excuse(&mut verdict);
        let mut findings = take(&mut self.findings);
        findings.revise(verdict.clone());
        findings.excuse_others(|violation| {
            let excuse = self.find_excuse(&mut Verdict::Violation(violation.clone()))?;
            (!excuse.only_explains).then_some(excuse.why)
        });
        self.findings = findings;
        if has_panicked {
            self.nodes = None; // Their state may be inconsistent.
        }
        (verdict, excuse, panic)
    }
}

impl<S: Spec> Attempt<S> {
    fn into_run(mut self) -> Run<S> {
        self.run.verdict = self.findings.explained_verdict();
        self.findings.count(&mut self.run.coverage.evidence);
        if let Verdict::AssumptionExceeded(_) = self.run.verdict {
            self.run.diagnosis.excused = self.broken;
        }
        self.panic.map_or(self.run, |panic| panic::resume_unwind(panic))
    }

    /// Leaves an excuse that only explains the violation to the caller's control runs.
    fn suspect_clocks(&mut self, plan: &Plan) {
        if let Some(excuse) = self.excuse.take_if(|excuse| excuse.only_explains) {
            let control = remedied(plan, &self.run.applied, &excuse.remedies);
            self.run.diagnosis.clock_suspect = Some(Box::new(ClockSuspect { faults: excuse.why, control }));
        }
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
        // A trace must show the run that is reported, which is known only after the experiment.
        let late_trace = trace.take_if(|_| self.build().may_be_excused());
        let (mut result, plan) = self.test_excuse(self.attempt(self.plan, trace), self.plan);
        if late_trace.is_some() {
            self.attempt(plan.as_ref().unwrap_or(self.plan), late_trace);
            result.run.diagnosis.repetitions += 1;
        }
        result.into_run()
    }

    /// Concludes a continuation of a fork. `plan` is equivalent to it.
    pub(in crate::world) fn conclude(&self, mut attempt: Attempt<S>, plan: &Plan) -> Run<S> {
        attempt.suspect_clocks(plan);
        self.test_excuse(attempt, plan).0.into_run()
    }

    fn attempt(&self, plan: &Plan, trace: Option<LineSink<'_>>) -> Attempt<S> {
        let mut attempt = isolation::isolate(self.hooks, self.seed, trace, |mut trace| {
            Blueprint { plan, ..*self }.build().attempt(&mut |core| core.run(trace.take()))
        });
        attempt.suspect_clocks(plan);
        attempt
    }

    /// Returns the run to report, with its plan if it is a repetition.
    fn test_excuse(&self, mut first: Attempt<S>, plan: &Plan) -> (Attempt<S>, Option<Plan>) {
        let Some(excuse) = first.excuse.take() else { return (first, None) };
        let mut plan = remedied(plan, &first.run.applied, &excuse.remedies);
        let mut repetitions = 0;
        // Each round removes or limits at least one fault.
        let mut again = loop {
            let again = self.attempt(&plan, None);
            repetitions += 1;
            match &again.excuse {
                Some(next) => plan = remedied(&plan, &again.run.applied, &next.remedies),
                None => break again,
            }
        };
        again.run.diagnosis.repetitions = repetitions;
        let why = match &first.suspect {
            Some(property) => format!("{} ({property})", excuse.why),
            None => excuse.why,
        };
        first.findings.excuse(&match &again.run.verdict {
            Verdict::Inconclusive(Indecision { why: budget, .. }) => {
                findings::Excuse::Unconfirmed(format!("{why}; the rerun without that fault is inconclusive: {budget}"))
            }
            _ => findings::Excuse::Accepted(why.clone()),
        });
        if let Verdict::Violation(mut violation) = again.findings.verdict() {
            violation.story.push(format!(
                "this run repeats the seed within the fault model, and still fails; in the first run {why}"
            ));
            again.findings.revise(Verdict::Violation(violation));
            first.findings.count_excused(&mut again.run.coverage.evidence);
            return (again, Some(plan));
        }
        let (waits, dropped_commands) =
            (first.run.diagnosis.waits.take(), take(&mut first.run.diagnosis.dropped_commands));
        let (figures, unchecked_from) = (first.run.diagnosis.figures.take(), first.run.diagnosis.unchecked_from);
        let (outline, rest) = (first.run.diagnosis.outline.take(), Diagnosis::default());
        (first.panic, first.run.diagnosis) =
            (None, Diagnosis { repetitions, waits, figures, dropped_commands, unchecked_from, outline, ..rest });
        (first, None)
    }
}

impl Core<'_> {
    /// Returns whether this run is likely to be replaced by a repetition.
    fn may_be_excused(&self) -> bool {
        let plan = self.plan;
        if plan.checks_beyond_assumptions() {
            return false;
        }
        let known =
            || FAULTS.iter().chain(&PROTOCOL_FAULTS).chain(HOSTED_FAULTS.iter().filter(|_| self.hosted.is_some()));
        let custom = |fault: &PlannedFault| known().all(|known| known.name != fault.kind.name);
        // For these programs, the run without clock faults only explains a violation.
        let tolerates_clocks = self.hosting().is_some_and(|hosting| !hosting.relies_on_clock);
        let is_excessive = |name| DISK_LOSSES.contains(&name) || (CLOCK_FAULTS.contains(&name) && !tolerates_clocks);
        // A suite's fault is permanent only to wait for its request, and rarely excuses a failure.
        let lasts = |fault: &PlannedFault| fault.permanent && fault.args.get("after-test").is_none();
        plan.faults.iter().any(|fault| lasts(fault) || is_excessive(fault.kind.name) || custom(fault))
            || (excludes_membership_changes(&self.traits, self.model)
                && plan.faults.iter().any(|fault| fault.kind.name == RECONFIGURE))
            || self.traits.clock_bound.is_some_and(|bound| plan.clock.drift > bound)
            || self.model.is_some_and(|model| model.skew.is_some())
            || self.slowness_excuse().is_some()
            || plan.is_too_lossy_to_recover()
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
            Remedy::Remove(index) | Remedy::LimitDrift(index, _) => faults[index] = None,
            Remedy::LimitBaseDrift(limit) => plan.clock.drift = limit,
            Remedy::SynchronizeClocks => (plan.clock.offset, plan.clock.drift) = ((0, 0), Ppm::ZERO),
            Remedy::LimitBaseDelay(limit) => {
                let delays = [&mut plan.network.delay, &mut plan.network.client_delay, &mut plan.disk.sync];
                for delay in delays.into_iter().filter(|delay| delay.typical() > limit) {
                    *delay = Delay::Fixed(limit);
                }
            }
            Remedy::LimitBaseLoss => plan.network.loss = MILD_LOSS,
        }
    }
    plan.faults = faults.into_iter().flatten().collect();
    plan.remove_sequence();
    plan.remove_bounds();
    plan
}
