//! The modes and conditional guarantees of Dynamo, for generated runs.

use shaketable_protocols::quorum_store::hunt::PLACEMENTS;
use shaketable_sim::base::time::Ppm;
use shaketable_sim::param::{Args, Value};
use shaketable_sim::plan::Plan;
use shaketable_sim::protocol::Mode;

pub(super) const MODES: &[Mode] = &[
    Mode::new("hinted-handoff")
        .spare_nodes(1)
        .clients(&[("reads", &["0", "20"])])
        .messages(&["Put", "Kept", "Handoff", "Handed"])
        .milestones(&["hints-kept", "hints-handed-over", "nodes-declared-dead"])
        .faults(&["crash", "isolate", "wipe"]),
    Mode::new("sole-copies")
        .params(&[("replicas", &["1"]), ("read-quorum", &["1"]), ("write-quorum", &["1"]), ("versions", &["dotted"])])
        .clients(&[("reads", &["0", "20"]), ("keys", &["1", "2"])])
        .messages(&["Put", "Handoff", "Handed"])
        .milestones(&["hints-kept", "hints-handed-over"])
        .faults(&["crash"]),
    Mode::new("tombstones")
        .params(&[("tombstone-grace", &["200ms", "400ms"])])
        .spare_nodes(1)
        .clients(&[("cas", &["0"]), ("delete", &["30", "50"]), ("reads", &["0", "20"]), ("keys", &["8", "20", "50"])])
        .messages(&["Vouch", "Vouched", "Collect", "Handoff", "Put"])
        .milestones(&["tombstones-collected", "hints-kept"])
        .faults(&["crash", "isolate", "hold"]),
    Mode::new("ring-changes")
        .params(&[("placement", PLACEMENTS)])
        .spare_nodes(2)
        .clients(&[("reads", &["0", "20"]), ("keys", &["8", "30"])])
        .messages(&["Ring", "RingKept", "Handoff", "Handed", "Put"])
        .milestones(&["rings-changed", "rings-overruled", "keys-resigned", "nodes-left"])
        .faults(&["reconfigure", "crash", "isolate"]),
    Mode::new("siblings")
        .params(&[("versions", &["dotted"]), ("journal-limit", &["4", "8"])])
        .clients(&[("reads", &["10", "30"]), ("keys", &["1", "2"])])
        .messages(&["Put", "Got", "Repair", "Leaf"])
        .milestones(&["siblings-read", "journals-compacted", "leaves-differed"]),
];

/// The conditions of [`strict_quorums`].
pub(super) const STRICT_QUORUMS: &str = "every node owns every key, R + W > N, versions are dotted, no disk is lost, \
    and there is one client whose requests are neither retried nor duplicated";

/// Without fallback nodes, a read quorum includes the last acknowledged write (Dynamo §4.5). A
/// write that is concurrent, abandoned or applied twice would break linearizability.
pub(super) fn strict_quorums(args: &mut Args, plan: &mut Plan) -> bool {
    let nodes = plan.nodes as u64;
    let write_quorum = args.count("write-quorum");
    args.set("replicas", Value::Count(nodes));
    args.set("read-quorum", Value::Count(args.count("read-quorum").max((nodes + 1).saturating_sub(write_quorum))));
    args.set("versions", Value::Choice("dotted"));
    args.remove("members");
    plan.faults.retain(|fault| !["reconfigure", "wipe", "rot", "duplicate"].contains(&fault.kind.name));
    plan.network.duplicate = Ppm::ZERO;
    let clients = &mut plan.clients;
    (clients.count, clients.timeout) = (1, clients.timeout.max(plan.duration));
    clients.give_up = clients.give_up.max(clients.timeout);
    // A fault may name other clients.
    let names_clients = |value: &Value| matches!(value, Value::Target(target) if target.speaks_of_clients());
    plan.faults.retain(|fault| !fault.args.iter().any(|(_, value)| names_clients(value)));
    nodes <= MAX_REPLICAS
}

/// The upper bound of `replicas`.
const MAX_REPLICAS: u64 = 9;
