//! The fault model of Dynamo, and the parameters that a swarm may vary.

use shaketable_sim::base::time::Ppm;
use shaketable_sim::param::{Args, Literal, Value};
use shaketable_sim::plan::Plan;
use shaketable_sim::plan::swarm::{FaultModel, TunableParam};

use super::milestones;

/// The kinds of its messages.
pub(super) const MESSAGES: &[&str] = &[
    "Get", "Got", "Put", "Kept", "Repair", "Handoff", "Handed", "Hashes", "Leaf", "Ring", "RingKept", "Vouch",
    "Vouched", "Collect", "Ping", "Ack", "PingReq",
];

/// Parameters worth varying.
pub(super) const DIALS: &[TunableParam] = &[
    TunableParam {
        param: "placement",
        values: &[Literal::Text("ring"), Literal::Text("rendezvous"), Literal::Text("jump")],
    },
    TunableParam { param: "tombstone-grace", values: &[Literal::Text("200ms"), Literal::Text("400ms")] },
    TunableParam { param: "journal-limit", values: &[Literal::Count(4), Literal::Count(8), Literal::Count(20)] },
];

/// Dynamo tolerates:
/// - the loss of fewer disks than a write waits for. A node that never comes back may take with it
///   the only copy of a write that was acknowledged with W = 1, or of one that it kept as a
///   stand-in and has handed to too few others;
/// - any clocks, unless the last writer wins;
/// - messages of any delay that is shorter than the grace of tombstones.
pub(super) fn fault_model(args: &Args, plan: &Plan) -> FaultModel {
    let skew = match args.get("versions") {
        Some(Value::Table(last_writer_wins)) => Some(last_writer_wins.span("clock-bound")),
        _ => None,
    };
    FaultModel {
        disks: (args.count("write-quorum") as usize - 1).min((plan.nodes - 1) / 2),
        // Indirect probes keep an owner alive that a coordinator cannot reach, so none stands in.
        for_ever: !plan.faults.iter().any(|fault| fault.is_permanent_partial_cut()),
        drift: if skew.is_some() { Ppm::ZERO } else { Ppm::percent(20) },
        jumps: skew.is_none(),
        skew,
        under_way: args.get("tombstone-grace").map(|_| args.span("tombstone-grace")),
        overload: true,
        leaders: false,
        patience: args.spans("retry").1.times(3),
        messages: MESSAGES,
        milestones: milestones::ALL,
        commands: &["reconfigure"],
    }
}
