//! The ring: its members, and the order in which they are preferred for a key.

use std::rc::Rc;

use serde::Serialize;
use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::base::sorted::Map;

use super::config::Config;
pub use super::rules::Epoch;
use crate::quorum_store::placement::{Placement, Point};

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
    replicas: usize,
    placement: Rc<dyn Placement>,
    /// Cache of the preference lists, computed from `placement`.
    lists: Map<Key, Rc<[NodeId]>>,
}

impl Preferences {
    pub(super) fn new(ring: Ring, config: &Config) -> Preferences {
        let placement = config.layout.place(&ring.members);
        Preferences { ring, replicas: config.replicas, placement, lists: Map::new() }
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
    pub(super) fn list(&mut self, key: Key) -> Rc<[NodeId]> {
        let (placement, members) = (&self.placement, self.ring.members.len());
        let list = self.lists.get_or_insert_with(key, || {
            placement.place(&[Point::of(key.index() as u64)], members).into_iter().flatten().collect()
        });
        Rc::clone(list)
    }

    /// Returns the position and the owners of a key, without caching them.
    pub(super) fn locate(&self, key: Key) -> (u64, Vec<NodeId>) {
        let point = Point::of(key.index() as u64);
        (point.place(), self.placement.place(&[point], self.replicas).concat())
    }

    /// Returns the nodes that own a key, the most preferred first.
    pub(super) fn owners(&mut self, key: Key) -> Vec<NodeId> {
        self.list(key).iter().take(self.replicas).copied().collect()
    }

    pub(super) fn owns(&mut self, node: NodeId, key: Key) -> bool {
        self.are_owners(&[node], key)
    }

    /// Returns whether all of these nodes own a key.
    pub(super) fn are_owners(&mut self, nodes: &[NodeId], key: Key) -> bool {
        let list = self.list(key);
        let owners = &list[..self.replicas.min(list.len())];
        nodes.iter().all(|node| owners.contains(node))
    }
}
