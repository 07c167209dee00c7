//! The ring: its members, and the order in which they are preferred for a key.

use std::rc::Rc;

use serde::Serialize;
use shaketable_sim::base::id::{Key, NodeId};

use super::config::Config;
pub use super::rules::Epoch;
use shaketable_protocols::quorum_store::layout::Table;

/// A ring, as nodes send it to each other.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct Ring {
    /// Its version.
    pub epoch: Epoch,
    /// Its members, in ascending order.
    pub members: Vec<NodeId>,
}

impl Ring {
    /// Returns the first ring of a cluster, before any change: its first `members` nodes.
    pub(super) fn first(members: usize) -> Ring {
        Ring { epoch: Epoch { number: 0, by: NodeId::at(0) }, members: NodeId::all(members).collect() }
    }
}

/// A ring, and the preference list of each key by it.
#[derive(Clone, Debug)]
pub(super) struct Preferences {
    ring: Ring,
    pub(super) table: Rc<Table>,
    /// That of the ring before, if this one has replaced it since the node booted.
    former: Option<Rc<Table>>,
}

impl Preferences {
    pub(super) fn new(ring: Ring, config: &Config) -> Preferences {
        Preferences { table: config.layout.table(&ring.members), ring, former: None }
    }

    /// Returns those of the next ring.
    pub(super) fn followed_by(&self, ring: Ring, config: &Config) -> Preferences {
        Preferences { former: Some(Rc::clone(&self.table)), ..Preferences::new(ring, config) }
    }

    pub(super) fn ring(&self) -> &Ring {
        &self.ring
    }

    pub(super) fn epoch(&self) -> Epoch {
        self.ring.epoch
    }

    /// Returns whether a node is in the ring.
    pub(super) fn has(&self, node: NodeId) -> bool {
        self.ring.members.contains(&node)
    }

    /// Returns all members, the most preferred for a key first (Dynamo §4.3). The first N own it.
    pub(super) fn list(&self, key: Key) -> Rc<[NodeId]> {
        self.table.preferences(key)
    }

    /// Returns the nodes that own a key, the most preferred first.
    pub(super) fn owners(&self, key: Key) -> Vec<NodeId> {
        self.table.replicas(key).to_vec()
    }

    pub(super) fn owns(&self, node: NodeId, key: Key) -> bool {
        self.are_owners(&[node], key)
    }

    /// Returns whether all of these nodes own a key.
    pub(super) fn are_owners(&self, nodes: &[NodeId], key: Key) -> bool {
        let owners = self.table.replicas(key);
        nodes.iter().all(|node| owners.contains(node))
    }

    /// Returns whether the last change has taken a key from this node.
    pub(super) fn has_lost(&self, node: NodeId, key: Key) -> bool {
        !self.owns(node, key) && self.former.as_ref().is_some_and(|former| former.replicas(key).contains(&node))
    }

    /// Returns whether the last change has given a key to this owner.
    pub(super) fn has_gained(&self, owner: NodeId, key: Key) -> bool {
        self.former.as_ref().is_some_and(|former| !former.replicas(key).contains(&owner))
    }
}
