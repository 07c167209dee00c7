//! The servers of a slot and their quorums, as plain data.

use std::collections::BTreeSet;
use std::fmt;

use serde::Serialize;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::facts::VoterSet;

use super::quorums::{Quorums, Sizes};
use crate::shared::node_set::NodeSet;

/// A configuration: some servers, and the sizes of their quorums.
///
/// Guarantee: there is at least one member, and any quorum of phase 1 among the members shares a
/// server with any quorum of phase 2.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct Configuration {
    members: BTreeSet<NodeId>,
    quorums: Quorums,
}

impl Configuration {
    /// Returns these servers with quorums of these sizes. None if there are fewer servers than a
    /// quorum needs, or the quorums need not meet.
    pub fn new(members: BTreeSet<NodeId>, sizes: Sizes) -> Option<Configuration> {
        let quorums = sizes.among(members.len())?;
        Some(Configuration { members, quorums })
    }

    pub(super) fn with_quorums(quorums: Quorums, members: BTreeSet<NodeId>) -> Configuration {
        Configuration { members, quorums }
    }

    /// Returns the servers.
    pub fn members(&self) -> &BTreeSet<NodeId> {
        &self.members
    }

    /// Returns whether this is one of the servers.
    pub fn has(&self, node: NodeId) -> bool {
        self.members.contains(&node)
    }

    /// Counts the members among these nodes.
    pub fn count<'a>(&self, nodes: impl IntoIterator<Item = &'a NodeId>) -> usize {
        nodes.into_iter().filter(|node| self.members.contains(node)).count()
    }

    /// Counts the members in a set of nodes.
    pub(super) fn count_in(&self, nodes: &NodeSet) -> usize {
        self.members.iter().filter(|&&member| nodes.contains(member)).count()
    }

    /// Returns the sizes of the quorums.
    pub fn quorums(&self) -> Quorums {
        self.quorums
    }

    /// Returns the members with the larger of the two quorums: without one of phase 1 there is no
    /// new leader, and without one of phase 2 nothing is chosen.
    pub(super) fn voter_set(&self) -> VoterSet {
        let quorum = self.quorums.phase1().max(self.quorums.phase2());
        VoterSet { members: self.members.clone(), quorum }
    }

    /// Returns the highest value that a phase-2 quorum has reached.
    pub fn reached<T: Ord>(&self, value: impl Fn(NodeId) -> T) -> T {
        let mut values: Vec<T> = self.members.iter().map(|&member| value(member)).collect();
        values.select_nth_unstable_by(self.quorums.phase2() - 1, |one, other| other.cmp(one));
        values.swap_remove(self.quorums.phase2() - 1)
    }
}

impl fmt::Display for Configuration {
    /// As in `n1 n2 n4`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names: Vec<String> = self.members.iter().map(NodeId::to_string).collect();
        f.write_str(&names.join(" "))
    }
}
