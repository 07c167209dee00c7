//! Parameters that several kinds of faults share, and the resolution of their targets.

use super::MessageFilter;
use crate::base::id::{Endpoint, NodeId};
use crate::base::rng::Stream;
use crate::base::sort::CompactSort;
use crate::param::target::ClusterView;
use crate::param::{Args, DefaultValue, Literal, Param, Shape, Value};

/// Declares a parameter for the nodes that a fault is about. [`settle_node`] and [`nodes`] expect
/// the name `node`.
pub const fn whom(name: &'static str, doc: &'static str) -> Param {
    Param { name, shape: Shape::Nodes, default: DefaultValue::Required, doc }
}

/// Declares a parameter for nodes or clients.
pub(super) const fn target(name: &'static str, doc: &'static str) -> Param {
    Param { name, shape: Shape::Target, default: DefaultValue::Required, doc }
}

/// Declares a parameter for one end of the links that a fault is about; all nodes unless written.
pub(super) const fn end(name: &'static str, doc: &'static str) -> Param {
    Param { name, shape: Shape::Target, default: DefaultValue::Value(Literal::Text("all")), doc }
}

/// The kind of message that a link fault applies to.
pub(super) const MESSAGE: Param = Param {
    name: "message",
    shape: Shape::Text,
    default: DefaultValue::Absent,
    doc: "only messages of this type, such as \"AppendEntries\"; all types by default",
};

/// The epoch of the messages that a link fault applies to.
pub(super) const EPOCH: Param = Param {
    name: "epoch",
    shape: Shape::Count(0, u64::MAX),
    default: DefaultValue::Absent,
    doc: "only messages with this term or ballot number; any by default",
};

/// The one message that a link fault applies to.
pub(super) const NTH: Param = Param {
    name: "nth",
    shape: Shape::Count(1, u64::MAX),
    default: DefaultValue::Absent,
    doc: "affect only the n-th message of its type on its link, counted from 1. If `epoch` is set, the count starts \
        in that epoch, and otherwise at the start of the run",
};

/// Returns the messages that [`MESSAGE`], [`EPOCH`] and [`NTH`] select.
pub(super) fn about(args: &Args) -> MessageFilter {
    let count = |name| args.get(name).map(|_| args.count(name));
    MessageFilter {
        kind: args.get("message").map(|_| args.text("message").to_owned()),
        epoch: count("epoch"),
        nth: count("nth"),
    }
}

/// Declares a flag that is off unless written.
pub(super) const fn switch(name: &'static str, doc: &'static str) -> Param {
    Param { name, shape: Shape::Flag, default: DefaultValue::Value(Literal::Flag(false)), doc }
}

/// The number of nodes that may be out of order at once.
pub const MAX_DOWN: Param = Param {
    name: "max-down",
    shape: Shape::Choice(&[
        (
            "minority",
            "inject the fault only if fewer than half of the nodes, including its targets, would be down, paused, \
             wiped or corrupted; node kinds are counted separately",
        ),
        ("any", "always inject the fault, even beyond what the protocol guarantees to tolerate"),
    ]),
    default: DefaultValue::Value(Literal::Text("any")),
    doc: "the limit on nodes that are down, paused, wiped or corrupted at the same time",
};

/// Resolves one target. Returns `None` if nothing matches.
pub fn settle(args: &mut Args, name: &'static str, view: &ClusterView<'_>, rng: &mut Stream) -> Option<Vec<Endpoint>> {
    let ends = args.target(name).resolve(view, rng);
    if ends.is_empty() {
        return None;
    }
    args.set(name, Value::Target(crate::param::target::Target::exactly(&ends)));
    Some(ends)
}

/// Resolves both ends of links. Returns `None` if nothing matches.
pub(super) fn settle_ends(args: &Args, view: &ClusterView<'_>, rng: &mut Stream) -> Option<Args> {
    let mut args = args.clone();
    settle(&mut args, "from", view, rng)?;
    settle(&mut args, "to", view, rng)?;
    Some(args)
}

/// Resolves the target `node`, nodes only. Returns `None` if nothing matches.
pub fn settle_node(args: &Args, view: &ClusterView<'_>, rng: &mut Stream) -> Option<Args> {
    let mut args = args.clone();
    settle(&mut args, "node", view, rng)?;
    (!nodes(&args).is_empty()).then_some(args)
}

/// Resolves the target `node`, as [`settle_node`] does. Returns `None` if more nodes than
/// [`MAX_DOWN`] allows would be out of order.
pub fn settle_within_budget(args: &Args, view: &ClusterView<'_>, rng: &mut Stream) -> Option<Args> {
    let mut args = settle_node(args, view, rng)?;
    if args.choice("max-down") == "minority" {
        let mut out = nodes(&args);
        out.extend(view.troubled());
        out.compact_sort();
        out.dedup();
        if out.len() > (view.nodes.len() - 1) / 2 {
            return None;
        }
    }
    args.set("max-down", Value::Choice("any")); // The budget was checked when it was injected.
    Some(args)
}

/// Returns the nodes of a resolved `node`.
pub fn nodes(args: &Args) -> Vec<NodeId> {
    let node = |endpoint| match endpoint {
        Endpoint::Node(node) => Some(node),
        Endpoint::Client(_) => None,
    };
    ends(args, "node").into_iter().filter_map(node).collect()
}

/// Returns the endpoints of a resolved target.
pub fn ends(args: &Args, name: &str) -> Vec<Endpoint> {
    args.target(name).named().unwrap_or_default()
}

/// Returns all links from some endpoints to others, and back if `both`. Clients do not talk to each
/// other.
pub fn links(from: &[Endpoint], to: &[Endpoint], both: bool) -> Vec<(Endpoint, Endpoint)> {
    let mut links = Vec::with_capacity(from.len() * to.len() * if both { 2 } else { 1 });
    for &from in from {
        for &to in to {
            let clients = matches!((from, to), (Endpoint::Client(_), Endpoint::Client(_)));
            if from != to && !clients {
                links.push((from, to));
                if both {
                    links.push((to, from));
                }
            }
        }
    }
    links.compact_sort();
    links.dedup();
    links
}
