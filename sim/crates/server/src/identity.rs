//! The name under which a node owns its journal and greets its peers.

use std::fmt;

use serde::{Deserialize, Serialize};
use shaketable_sim::base::id::NodeId;

/// A node of a certain cluster. It excludes addresses, so that a cluster can move.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Identity {
    pub(crate) cluster: String,
    pub(crate) node: NodeId,
    pub(crate) nodes: usize,
}

impl Identity {
    /// Returns the identity of `node` in a cluster with this name and this many nodes.
    pub fn new(cluster: &str, node: NodeId, nodes: usize) -> Identity {
        Identity { cluster: cluster.to_owned(), node, nodes }
    }
}

impl fmt::Display for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {} in the cluster {:?}", self.node, self.nodes, self.cluster)
    }
}
