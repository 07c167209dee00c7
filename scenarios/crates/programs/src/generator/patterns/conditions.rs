//! The conditions that age or degrade a system, and the restarts that expose their damage.

use shaketable_core::scenario::auto::sample::scale;
use shaketable_sim::base::time::Span;

use super::OUTAGE;
use super::faults::KILL;
use crate::generator::audits::elects_among_three;
use crate::generator::builder::Builder;
use crate::generator::trials::has_peers;
use crate::generator::{exposed_nodes, has_deadlines};

/// Adds faults for a target, from a time on.
pub(super) type AddFaults = fn(&mut Builder<'_>, &str, Span);

pub(super) const DOWNTIME: Span = Span::millis(100);

impl Builder<'_> {
    /// Returns the replica that takes turns with this one.
    fn other_replica(&self, node: &str) -> Option<String> {
        let mut nodes = exposed_nodes(self.scenario, "kill").into_iter().map(|other| other.to_string());
        nodes.find(|other| other != node)
    }
}

/// Each side has declared the other one failed before the action begins.
pub(super) fn isolation(run: &mut Builder<'_>, node: &str, start: Span, action: AddFaults) {
    let isolate = &[(1, "isolate", &[][..])];
    if run.fault(isolate, node, Span::ZERO).is_none() {
        return;
    }
    let aged = start + OUTAGE.min(run.longest_outage);
    action(run, node, aged);
    let end = run.end_of_faults().max(aged) + run.unit;
    run.inject(isolate, node, start, end - start);
}

/// Raises the epoch, which a restart must not forget.
pub(super) fn failovers(run: &mut Builder<'_>, node: &str, mut start: Span, action: AddFaults) {
    let leader = if run.model.leaders { "leader" } else { "random" };
    for _ in 0..3 {
        start = run.inject(KILL, leader, start, run.unit) + run.unit.times(2);
    }
    if !run.faults.is_empty() {
        action(run, node, start);
    }
}

/// A node returns from an absence, and another leaves, so that the first must complete the quorum.
pub(super) fn catch_up(run: &mut Builder<'_>, node: &str, start: Span, action: AddFaults) {
    let (absence, overlap) = (run.units(300, 600), run.units(100, 150));
    let absence = if has_deadlines(run.scenario) { absence.min(scale(run.window, 30)) } else { absence };
    let back = run.inject(KILL, node, start, absence);
    if let Some(other) = run.other_replica(node).filter(|_| !run.faults.is_empty()) {
        run.inject(KILL, &other, back, overlap);
        action(run, node, back + scale(overlap, 40));
    }
}

/// A node misses so many writes that the others have compacted their logs when it returns.
pub(super) fn burst(run: &mut Builder<'_>, node: &str, start: Span, action: AddFaults) {
    let Some(absence) = run.burst else { return };
    let back = run.inject(KILL, node, start, absence);
    if !run.faults.is_empty() {
        let delay = run.units(20, 200);
        action(run, node, back + delay);
    }
}

pub(super) fn restart_of_all(run: &mut Builder<'_>, _: &str, start: Span) {
    if has_peers(run.scenario) {
        run.inject(KILL, "all", start, DOWNTIME);
    }
}

pub(super) fn restart_of_others(run: &mut Builder<'_>, node: &str, start: Span) {
    run.inject(KILL, &format!("not({node})"), start, DOWNTIME);
}

/// All nodes stop, and the target returns after the others have made progress without it. Their
/// leader leaves then, so that the target's stale state takes part in an election.
pub(super) fn staggered_restart(run: &mut Builder<'_>, node: &str, start: Span) {
    if !has_peers(run.scenario) {
        return;
    }
    restart_of_others(run, node, start);
    let back = run.inject(KILL, node, start, run.unit.times(4));
    if elects_among_three(run.scenario) {
        run.inject(KILL, "leader", back - scale(run.unit, 20), run.unit.times(3));
    }
}
