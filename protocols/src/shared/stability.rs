//! The conditions under which heartbeats keep a leader in place.

use shaketable_sim::base::time::{Ppm, Span};
use shaketable_sim::faults::PlannedFault;
use shaketable_sim::plan::Plan;

/// Removes the network's loss and reordering. Returns whether a heartbeat and its response then
/// always arrive before `timeout`, with one round trip to spare.
pub fn make_heartbeats_timely(plan: &mut Plan, heartbeat: Span, timeout: Span) -> bool {
    (plan.network.loss, plan.network.reorder) = (Ppm::ZERO, Ppm::ZERO);
    let round_trip = plan.network.delay.longest().times(2) + plan.disk.sync.longest();
    heartbeat + round_trip.times(2) < timeout
}

/// Removes the faults after which a node keeps campaigning against a working leader, unless the
/// protocol has a pre-vote: permanent link faults, and the node's removal from the cluster.
pub(crate) fn remove_disruptive_nodes(plan: &mut Plan) {
    let disrupts = |fault: &PlannedFault| match fault.kind.name {
        "reconfigure" => true,
        "crash" => false,
        _ => fault.permanent,
    };
    plan.faults.retain(|fault| !disrupts(fault));
}
