//! Each kind of fault in its shortest useful form, so that several fit into one run.

use shaketable_core::runtime::keys::BETWEEN_READINGS;
use shaketable_core::scenario::auto::disruption::fault;
use shaketable_core::scenario::auto::sample::scale;
use shaketable_sim::base::rng::Delay;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::faults::PlannedFault;

use super::faults::{KILL, PAUSE, STALLS};
use crate::generator::audits::POWER_LOSS;
use crate::generator::builder::{Builder, after, planned, with_delay};
use crate::generator::clocks::Direction;
use crate::generator::{has_deadlines, has_services, may_generate};

/// Just beyond the shortest common timeout.
const STALL: Span = Span::millis(1_200);

pub(super) fn restart(run: &mut Builder<'_>, node: &str, start: Span) {
    run.inject(KILL, node, start, scale(run.unit, 40));
}

/// Replicas would hide the losses of one node, so this is an audit if the scenario allows one.
pub(super) fn power_loss(run: &mut Builder<'_>, node: &str, start: Span) {
    // There must be data to lose.
    let start = start + scale(run.unit, 50);
    if run.audit(POWER_LOSS, start) == Span::ZERO {
        run.inject(POWER_LOSS, if node == "all" { "random" } else { node }, start, scale(run.unit, 40));
    }
}

pub(super) fn rolling_restart(run: &mut Builder<'_>, _: &str, start: Span) {
    let lasting = run.unit.times(run.scenario.plan.nodes as u64);
    run.inject(&[(1, "rolling-restart", &[])], "all", start, lasting);
}

/// The nodes of other scenarios than services may be scripts that restart no child.
pub(super) fn killed_child(run: &mut Builder<'_>, node: &str, start: Span) {
    if has_services(run.scenario) {
        run.inject(&[(1, "kill-child", &[])], node, start, Span::ZERO);
    }
}

pub(super) fn pause(run: &mut Builder<'_>, node: &str, start: Span) {
    let lasting = if has_deadlines(run.scenario) { STALLS[1] } else { STALLS[2] };
    run.inject(PAUSE, node, start, lasting);
}

/// It is long enough for an election.
pub(super) fn partition(run: &mut Builder<'_>, node: &str, start: Span) {
    let lasting = if run.model.leaders { scale(run.unit, 250).max(STALL) } else { STALL };
    run.inject(&[(1, "isolate", &[])], node, start, lasting);
}

pub(super) fn lost_response(run: &mut Builder<'_>, node: &str, start: Span) {
    run.inject(&[(1, "lose-response", &[])], node, start, STALLS[0]);
}

pub(super) fn held_link(run: &mut Builder<'_>, node: &str, start: Span) {
    run.inject_link(fault("hold", &[("from", node), ("to", run.neighbors())]), start, STALL);
}

pub(super) fn slow_link(run: &mut Builder<'_>, node: &str, start: Span) {
    let link = fault("slow-link", &[("from", run.neighbors()), ("to", node), ("by", "0s")]);
    run.inject_link(with_delay(link, Delay::Fixed(scale(STALLS[0], 50))), start, STALLS[0]);
}

pub(super) fn dropped_connections(run: &mut Builder<'_>, node: &str, start: Span) {
    run.inject(&[(1, "drop-connection", &[("connections", "all")])], node, start, STALLS[0]);
}

pub(super) fn slow_disk(run: &mut Builder<'_>, node: &str, start: Span) {
    run.inject(&[(1, "slow-disk", &[("by", "0s")])], node, start, STALLS[1]);
}

/// The reset makes the node's clients look it up again.
pub(super) fn failed_lookup(run: &mut Builder<'_>, node: &str, start: Span) {
    run.inject(&[(1, "fail-dns", &[("error", "servfail")])], "all", start, STALLS[0]);
    if !run.faults.is_empty() {
        run.timed(&[(1, "reset-connection", &[("connections", "all")])], node, start + Span::millis(10), Span::ZERO);
    }
}

pub(super) fn earlier_clock(run: &mut Builder<'_>, all: &str, start: Span) {
    step(run, all, Direction::Back, start);
}

pub(super) fn later_clock(run: &mut Builder<'_>, all: &str, start: Span) {
    step(run, all, Direction::Forward, start);
}

/// A step affects a running program only once it has started its periodic work.
fn step(run: &mut Builder<'_>, all: &str, direction: Direction, start: Span) {
    let start = start.max(scale(run.scenario.fault_window(), 65));
    run.make_room(start + run.unit);
    run.step_clocks(all, direction, start);
}

/// Code that reads the clock twice assumes that little time has passed, and none backwards.
pub(super) fn steps_between_readings(run: &mut Builder<'_>, node: &str, start: Span) {
    // At the same reading, the forward step would hide the other.
    let turn = start + STALL;
    step_readings(run, node, &[("2s", start, Instant::ZERO + turn), ("-20ms", turn, Instant::MAX)]);
}

/// Rare readings miss the short period of forward steps above.
pub(super) fn forward_steps_between_readings(run: &mut Builder<'_>, node: &str, start: Span) {
    step_readings(run, node, &[("2s", start + STALL, Instant::MAX)]);
}

/// Adds the steps of each size within their period. One computation may have dozens of readings, so
/// consecutive ones each get a step.
fn step_readings(run: &mut Builder<'_>, node: &str, periods: &[(&'static str, Span, Instant)]) {
    const STEPS: u32 = 24;
    if !planned("clock-jump", node, &[("by", "0s")]).is_some_and(|step| may_generate(run.scenario, &step)) {
        return;
    }
    run.clock_reader = Some(node.to_owned());
    run.make_room(periods[0].1 + STALL.times(3));
    for &(by, since, until) in periods {
        let step =
            planned("clock-jump", "it", &[("by", by)]).map(|step| after(BETWEEN_READINGS, since, Span::ZERO, step));
        run.add(step.map(|step| PlannedFault { times: STEPS, until, ..step }));
    }
}
