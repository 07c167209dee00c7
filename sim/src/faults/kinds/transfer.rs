//! Leadership transfer: an operator asks the leader to hand over.
//!
//! ```toml
//! [[fault]]
//! transfer = { node = "leader", to = "random", every = ["500ms", "3s"] }
//! ```

use crate::base::id::Endpoint;
use crate::facts::Command;
use crate::faults::settle::{ends, nodes, settle, settle_node, whom};
use crate::faults::{Action, FaultType};

pub(super) const TRANSFER: FaultType = FaultType {
    name: "transfer",
    doc: "requests a leadership transfer",
    params: &[whom("node", "the nodes that receive the request"), whom("to", "the new leader")],
    instantaneous: true,
    resolve: |args, view, rng| {
        let mut args = settle_node(args, view, rng)?;
        let to = settle(&mut args, "to", view, rng)?;
        matches!(to[..], [Endpoint::Node(_)]).then_some(args)
    },
    action: |args, _| {
        let to = ends(args, "to").into_iter().find_map(|end| match end {
            Endpoint::Node(node) => Some(node),
            Endpoint::Client(_) => None,
        });
        Action::Command { nodes: nodes(args), command: Command::Transfer(to.expect("settled to one node")) }
    },
};
