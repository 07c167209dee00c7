//! Membership changes: an operator sets the members of the cluster.
//!
//! ```toml
//! [[fault]]
//! reconfigure = { node = "leader", members = "some", every = ["300ms", "1s"] }
//! ```

use crate::base::id::Endpoint;
use crate::facts::Command;
use crate::faults::settle::{ends, nodes, settle, settle_node, whom};
use crate::faults::{Action, FaultType};

pub(super) const RECONFIGURE: FaultType = FaultType {
    name: "reconfigure",
    doc: "requests a change of the cluster membership",
    params: &[whom("node", "the nodes that receive the request"), whom("members", "the new members")],
    instantaneous: true,
    resolve: |args, view, rng| {
        let mut args = settle_node(args, view, rng)?;
        settle(&mut args, "members", view, rng)?;
        Some(args)
    },
    action: |args, _| {
        let node = |end| match end {
            Endpoint::Node(node) => Some(node),
            Endpoint::Client(_) => None,
        };
        let members = ends(args, "members").into_iter().filter_map(node).collect();
        Action::Command { nodes: nodes(args), command: Command::Reconfigure(members) }
    },
};
