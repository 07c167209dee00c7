//! The size of a cluster, and the sets of nodes that vote in it.

use std::collections::BTreeSet;

use crate::base::id::NodeId;

/// The size of a cluster, and its progress.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Cluster {
    /// Number of nodes, members or not.
    pub nodes: usize,
    /// Number of log entries that some node knows to be decided.
    pub decided: u64,
    /// Number of objects that clients may use: those of the keys from 0 on.
    pub keys: usize,
}

/// Voters, and the number of them that must work for the cluster to serve.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct VoterSet {
    /// The voters.
    pub members: BTreeSet<NodeId>,
    /// The size of the quorum. If an operation needs quorums of several sizes, this is the largest.
    pub quorum: usize,
}

impl VoterSet {
    /// Creates the voter set of these members, with a majority as quorum.
    pub fn majority(members: BTreeSet<NodeId>) -> VoterSet {
        VoterSet { quorum: members.len() / 2 + 1, members }
    }
}
