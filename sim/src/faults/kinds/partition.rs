//! Partitions: the cluster splits into groups that cannot reach each other.
//!
//! ```toml
//! [[fault]]
//! partition = { side = "minority", every = ["1s", "4s"], for = ["300ms", "2s"] }
//! ```

use crate::base::id::{Endpoint, NodeId};
use crate::base::rng::Stream;
use crate::faults::settle::links;
use crate::faults::{Action, FaultType, LinkRule, MessageFilter};
use crate::param::target::{ClusterView, Target};
use crate::param::{Args, DefaultValue, Literal, Param, Shape, Value};

pub(super) const PARTITION: FaultType = FaultType {
    name: "partition",
    doc: "splits the nodes into groups that cannot reach each other; clients can reach all nodes",
    params: &[
        Param {
            name: "side",
            shape: Shape::Nodes,
            default: DefaultValue::Value(Literal::Text("minority")),
            doc: "the nodes of one group; the remaining nodes form the other group",
        },
        Param {
            name: "groups",
            shape: Shape::Groups,
            default: DefaultValue::Absent,
            doc: "explicit groups, instead of `side`; a node in no group is isolated, and a node in several groups \
                 reaches all of them",
        },
    ],
    instantaneous: false,
    resolve,
    action: |args, view| {
        let groups = groups(args);
        let together =
            |one: Endpoint, other: Endpoint| groups.iter().any(|group| group.contains(&one) && group.contains(&other));
        let nodes: Vec<Endpoint> = NodeId::all(view.nodes.len()).map(Endpoint::Node).collect();
        let mut apart = links(&nodes, &nodes, false);
        apart.retain(|&(from, to)| !together(from, to));
        Action::Links { rule: LinkRule::Cut, about: MessageFilter::default(), links: apart }
    },
};

fn resolve(args: &Args, view: &ClusterView<'_>, rng: &mut Stream) -> Option<Args> {
    let mut settled = args.clone();
    let groups: Vec<Vec<Endpoint>> = match args.get("groups") {
        Some(Value::Groups(groups)) => groups.iter().map(|group| group.resolve(view, rng)).collect(),
        _ => {
            let side = args.target("side").resolve(view, rng);
            let rest = NodeId::all(view.nodes.len()).map(Endpoint::Node).filter(|node| !side.contains(node)).collect();
            vec![side, rest]
        }
    };
    if groups.iter().any(Vec::is_empty) {
        return None;
    }
    settled.set("groups", Value::Groups(groups.iter().map(|group| Target::exactly(group)).collect()));
    settled.set("side", Value::Target(Target::Minority)); // The groups override it.
    Some(settled)
}

fn groups(args: &Args) -> Vec<Vec<Endpoint>> {
    match args.get("groups") {
        Some(Value::Groups(groups)) => groups.iter().map(|group| group.named().unwrap_or_default()).collect(),
        _ => Vec::new(),
    }
}
