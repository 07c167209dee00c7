//! Plans the control runs that show a service to wait only for a clock that was set back.
//!
//! A timer on the wall clock is late by the size of the step. That is how such timers are defined,
//! so it deserves advice, and no alarm.

use std::ops::Range;

use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::{CheckKind, Violation};
use shaketable_sim::faults::{PlannedFault, Start};
use shaketable_sim::param::Value;
use shaketable_sim::plan::Plan;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_sim::spec::history::Outcome;

use crate::keys::READY_AFTER_HEAL;
use crate::spec::test_commands::operation::Commands;

const STEP: &str = "clock-jump";

/// A test that fails sooner after its start and the heal has not waited for anything.
const MIN_WAIT: Span = Span::secs(5);

/// A command that is delayed by less has not stalled.
const MIN_DELAY: Span = Span::secs(1);

/// A run in which the clocks catch up.
pub(super) struct CatchUp {
    pub(super) plan: Plan,
    stall: Stall,
}

/// What such a run must show besides a pass.
enum Stall {
    /// The recovery lasts until this time.
    OfRecovery(Instant),
    /// A command waits until the steps are undone, at this time.
    OfCommand(Instant),
}

impl CatchUp {
    /// Returns whether its run has waited for the clock. `usual` is the run without clock faults.
    pub(super) fn shows_stall(&self, run: &Run<AnyService>, usual: &Run<AnyService>) -> bool {
        match self.stall {
            Stall::OfRecovery(until) => run.end >= until,
            // A test that merely sleeps takes as long with a correct clock.
            Stall::OfCommand(at) => periods(run).filter(|(_, period)| period.contains(&at)).any(|(command, period)| {
                let mut starts = periods(usual).filter(|(other, _)| *other == command);
                starts.all(|(_, other)| period.end.since(period.start) >= other.end.since(other.start) + MIN_DELAY)
            }),
        }
    }
}

/// Returns each command that has ended, with the period in which it ran.
fn periods(run: &Run<AnyService>) -> impl Iterator<Item = (&String, Range<Instant>)> {
    run.history.iter().filter_map(|operation| {
        let Outcome::Ok { returned, .. } = &operation.outcome else { return None };
        Some((&operation.op.typed::<Commands>()?.command, operation.invoked.at..returned.at))
    })
}

/// Returns how far a fault sets clocks back, if it does.
fn step_back(fault: &PlannedFault) -> Option<Span> {
    match fault.args.get("by") {
        Some(&Value::Shifts(by @ ..0, _)) if fault.kind.name == STEP => Some(Span::nanos(by.unsigned_abs())),
        _ => None,
    }
}

fn set_step(fault: &mut PlannedFault, nanos: i64) {
    fault.args.set("by", Value::Shifts(nanos, nanos));
}

fn nanos(span: Span) -> i64 {
    i64::try_from(span.as_nanos()).unwrap_or(i64::MAX)
}

/// Returns the control runs for a violation that may be a stall, the strictest first. `plan` has
/// the injected faults.
pub(super) fn catch_ups(plan: Plan, run: &Run<AnyService>, violation: &Violation) -> Vec<CatchUp> {
    if plan.faults.iter().find_map(step_back).is_none() {
        return Vec::new();
    }
    match (violation.check, violation.property.as_str()) {
        (CheckKind::Invariant, name) if name == READY_AFTER_HEAL.0 => Vec::from_iter(outlast_steps(plan)),
        (CheckKind::Command, _) => {
            undo_times(&plan, run, violation.at).map(|at| undo_steps(plan.clone(), at)).collect()
        }
        _ => Vec::new(),
    }
}

/// Shortens the steps until a run can wait them out, and gives it that time.
fn outlast_steps(mut plan: Plan) -> Option<CatchUp> {
    let bound = plan.extend_to()?;
    let longest = bound.max(plan.duration.times(2));
    let (mut total, mut stalled_until) = (Span::ZERO, Instant::ZERO);
    for fault in &mut plan.faults {
        let (Some(step), Start::At(at)) = (step_back(fault), &fault.start) else { continue };
        // A shorter step that causes no stall says nothing about the end of this one.
        if step > longest {
            stalled_until = stalled_until.max(*at + Span::nanos(longest.as_nanos() / 2));
            set_step(fault, -nanos(longest));
        }
        total = total + step.min(longest);
    }
    plan.set_extend_to(Some(bound + total));
    Some(CatchUp { plan, stall: Stall::OfRecovery(stalled_until) })
}

/// Returns when to undo the steps for a test, whose own deadlines cannot be extended. The late time
/// preserves the most damage. The early one also meets a shorter deadline of the test.
fn undo_times(plan: &Plan, run: &Run<AnyService>, failed_at: Instant) -> impl Iterator<Item = Instant> {
    let began = run.history.last().zip(plan.heal).map(|(last, heal)| last.invoked.at.max(heal.at));
    let began = began.filter(|began| failed_at >= *began + MIN_WAIT);
    began.into_iter().flat_map(move |began| {
        let late = began + Span::nanos(failed_at.since(began).as_nanos() / 4 * 3);
        let early = Some(began + MIN_WAIT).filter(|early| *early < late);
        [late].into_iter().chain(early)
    })
}

/// Undoes the steps at a time. Any damage until then remains.
fn undo_steps(mut plan: Plan, at: Instant) -> CatchUp {
    let undo = |fault: &PlannedFault| {
        // Only permanent faults follow the heal.
        let mut forward = PlannedFault { start: Start::At(at), until: Instant::MAX, permanent: true, ..fault.clone() };
        set_step(&mut forward, nanos(step_back(fault)?));
        Some(forward)
    };
    let forward: Vec<PlannedFault> = plan.faults.iter().filter_map(undo).collect();
    plan.faults.extend(forward);
    CatchUp { plan, stall: Stall::OfCommand(at) }
}
