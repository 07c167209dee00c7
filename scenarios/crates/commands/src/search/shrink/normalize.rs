//! Removes what a run did not need from its scenario: faults that were not injected, operations
//! that were not invoked, and time after the failure.

use shaketable_core::runtime::Driver;
use shaketable_core::scenario::Scenario;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::CheckKind;
use shaketable_sim::check::Verdict;
use shaketable_sim::faults::{PlannedFault, Start};
use shaketable_sim::plan::Heal;

use super::Failing;

/// Extra time in which a changed run may fail: its duration plus the first value, but at most the
/// second.
const EXTRA_TIME: (Span, Span) = (Span::millis(500), Span::millis(2_500));

/// Returns the scenario with only the faults that were injected and the operations that were
/// invoked, ending at the failure.
pub(super) fn normalized(failing: &Failing) -> Scenario {
    let mut scenario = failing.scenario.clone();
    scenario.plan.faults = scenario.as_struck(&failing.run.applied);
    let plan = &mut scenario.plan;
    if let Some(script) = &mut scenario.script {
        let mut asked = vec![0_usize; plan.clients.auditor().index() + 1];
        failing.run.history.iter().for_each(|operation| asked[operation.id.client.index()] += 1);
        script.retain(|line| {
            let left = &mut asked[line.client.index()];
            let keeps = *left > 0;
            *left = left.saturating_sub(1);
            keeps
        });
    }
    let Verdict::Violation(violation) = &failing.run.verdict else { return scenario };
    // Obligations after the heal are checked at the deadline, so the run cannot end earlier.
    let at_deadline =
        plan.heal.is_some_and(|heal| violation.at >= (heal.at + heal.within).min(Instant::ZERO + plan.duration));
    // Test commands need their heal, and may outlast the duration.
    let has_commands = matches!(failing.scenario.runtime.driver(), Driver::Commands(_));
    if !has_commands && violation.check != CheckKind::Liveness && !at_deadline && violation.at > Instant::ZERO {
        plan.duration = violation.at.since(Instant::ZERO);
    }
    cut_to_duration(scenario)
}

/// Gives the scenario time to fail a little later, because a change may delay the failure. The
/// duration does not exceed `longest`.
pub(super) fn with_extra_time(mut scenario: Scenario, longest: Span) -> Scenario {
    if scenario.plan.heals_at_end() {
        return cut_to_duration(scenario);
    }
    let duration = &mut scenario.plan.duration;
    let extra = (*duration + EXTRA_TIME.0).min(EXTRA_TIME.1);
    *duration = (*duration + extra).min(longest.max(*duration));
    cut_to_duration(scenario)
}

/// Removes everything that is planned after the end.
pub(super) fn cut_to_duration(mut scenario: Scenario) -> Scenario {
    let (plan, is_hosted) = (&mut scenario.plan, scenario.protocol.hosted);
    let end = Instant::ZERO + plan.duration;
    // The recovery of a protocol may follow the duration, unless its bound is `within`.
    if is_hosted || plan.heal.is_none_or(|heal| heal.at > end || heal.extend_to.is_none()) {
        let cut = |heal: Heal| Heal { within: heal.within.min(end.since(heal.at)), ..heal };
        plan.heal = plan.heal.filter(|heal| heal.at < end).map(cut).filter(|heal| heal.within > Span::ZERO);
    }
    if plan.clients.start >= end {
        plan.clients.start = Instant::ZERO;
    }
    scenario.script.iter_mut().for_each(|script| script.retain(|line| line.at <= end));
    let healed = plan.heal.map_or(Instant::MAX, |heal| heal.at);
    plan.faults.retain(|fault| {
        let at = strikes_at(fault);
        at <= end && (fault.permanent || at < healed)
    });
    scenario
}

/// Returns when a fault of a case is injected.
pub(super) fn strikes_at(fault: &PlannedFault) -> Instant {
    match fault.start {
        Start::At(at) => at,
        _ => Instant::ZERO,
    }
}
