//! The voter sets of a cluster, for the liveness checks and for `max-down`.

mod change;

use std::collections::BTreeSet;

use super::Cluster;
use crate::base::id::NodeId;
use crate::facts::{self, Role, VoterSet};
use crate::node::groups::Duty;
pub(crate) use change::VotersOfKeys;

/// Voter sets, as each node reports them.
///
/// - A node counts if its log reaches everything decided; a crashed node counts with what it knew
///   before, unless its disk was wiped. Any of them may come to lead, and a change that is not
///   decided yet may still be decided.
/// - So the cluster needs a quorum in every set reported. Too strict, and a permanent fault is
///   ended for nothing; too lax, and a cluster is blamed that cannot serve.
/// - Only a node that is in all sets must catch up: it is a member whatever becomes of a change.
pub(crate) struct Membership {
    pub(crate) voter_sets: Vec<Vec<VoterSet>>,
    /// Voter sets of nodes that hold no replica. A node need not be in them to be a member.
    pub(crate) others: Vec<VoterSet>,
}

impl Membership {
    /// Asks every node for the voter sets that it knows.
    pub(crate) fn of(cluster: &Cluster<'_>) -> Membership {
        Membership::ask(cluster, cluster.size(), &|_| true)
    }

    /// Asks these nodes. If none reports a set, every replica may be a member.
    pub(crate) fn ask(cluster: &Cluster<'_>, size: facts::Cluster, asked: &dyn Fn(&NodeId) -> bool) -> Membership {
        let declared = cluster.declared();
        let mut others = declared.other_quorums();
        let required = cluster.kinds.iter().filter(|kind| kind.duty == Duty::Up);
        others.extend(required.map(|kind| VoterSet::majority(kind.members.iter().copied().collect())));
        if let Some(sets) = cluster.hosted.and_then(|hosted| hosted.operated_voter_sets()) {
            return Membership { voter_sets: vec![sets], others };
        }
        let mut asked = Vec::from_iter(cluster.nodes().filter(asked));
        // Each node of a large ring would list the same hundreds of sets.
        asked.dedup_by(|one, other| declared.share_voter_sets(*one, *other));
        let mut voter_sets = Vec::from_iter(asked.into_iter().filter_map(|node| declared.voter_sets(node, size)));
        voter_sets.retain(|sets| !sets.is_empty());
        if voter_sets.is_empty() {
            voter_sets = last_known_voters(cluster);
        }
        let replicas = cluster.replicas();
        if replicas.len() < size.nodes {
            // A protocol that does not override the default reports all nodes as members.
            for voters in voter_sets.iter_mut().flatten().filter(|voters| voters.members.len() == size.nodes) {
                *voters = VoterSet::majority(replicas.clone());
            }
        }
        if voter_sets.is_empty() {
            voter_sets.push(vec![VoterSet::majority(replicas)]);
        }
        Membership { voter_sets, others }
    }

    /// Returns the voter sets that these nodes work with, if none of them knows the latest members.
    /// Without consensus, a node can decide a change on its own, and then stay away or forget it.
    fn former(cluster: &Cluster<'_>, core: &BTreeSet<NodeId>) -> Option<Membership> {
        let size = cluster.size();
        let knows = |node: &NodeId| cluster.declared().voter_sets(*node, size).is_some_and(|sets| !sets.is_empty());
        if !is_reconfigured(cluster) || core.iter().any(knows) {
            return None;
        }
        let decided = core.iter().map(|node| cluster.node(*node).observation.commit).max().unwrap_or(0);
        Some(Membership::ask(cluster, facts::Cluster { decided, ..size }, &|node| core.contains(node)))
    }

    /// Returns a voter set in which these nodes are no quorum, if there is one. A set without
    /// members belongs to a kind of nodes that this cluster does not have.
    pub(crate) fn without_quorum(&self, core: &BTreeSet<NodeId>) -> Option<&VoterSet> {
        let lacks = |voters: &&VoterSet| {
            !voters.members.is_empty() && voters.members.intersection(core).count() < voters.quorum
        };
        self.voter_sets.iter().flatten().chain(&self.others).find(lacks)
    }

    /// Returns whether a node is in some voter set: whether anybody may rely on it.
    pub(crate) fn includes(&self, node: NodeId) -> bool {
        self.voter_sets.iter().flatten().chain(&self.others).any(|voters| voters.members.contains(&node))
    }

    /// Returns whether a node is in every voter set.
    pub(crate) fn all_include(&self, node: NodeId) -> bool {
        self.voter_sets.iter().flatten().all(|voters| voters.members.contains(&node))
    }
}

/// Returns a voter set in which these nodes are no quorum, be it a present or a former one.
pub(super) fn missing_quorum(cluster: &Cluster<'_>, core: &BTreeSet<NodeId>) -> Option<VoterSet> {
    let present = Membership::of(cluster).without_quorum(core).cloned();
    present.or_else(|| Membership::former(cluster, core)?.without_quorum(core).cloned())
}

/// Returns the latest voter sets among those of the nodes that have lost their disks.
fn last_known_voters(cluster: &Cluster<'_>) -> Vec<Vec<VoterSet>> {
    let mut known = Vec::from_iter(cluster.nodes().map(|node| cluster.state.forgotten_voters(node)));
    known.retain(|(_, sets)| !sets.is_empty());
    let latest = known.iter().map(|(decided, _)| *decided).max();
    known.into_iter().filter(|(decided, _)| Some(*decided) == latest).map(|(_, sets)| sets.to_vec()).collect()
}

/// Returns whether an operator has requested a membership change.
pub(super) fn is_reconfigured(cluster: &Cluster<'_>) -> bool {
    cluster.state.settled_voters().is_some()
}

/// Asks these nodes for the voter sets of each key.
pub(crate) fn voters_of_keys(cluster: &Cluster<'_>, asked: &dyn Fn(&NodeId) -> bool) -> VotersOfKeys {
    let size = cluster.size();
    VotersOfKeys::new(size.keys, &|keys| Membership::ask(cluster, facts::Cluster { keys, ..size }, asked).voter_sets)
}

/// Returns the old and the new voters of a requested change that these nodes have in progress.
pub(crate) fn change_in_progress(cluster: &Cluster<'_>, asked: &dyn Fn(&NodeId) -> bool) -> Option<Vec<VoterSet>> {
    let settled = cluster.state.settled_voters()?;
    voters_of_keys(cluster, asked).in_change(settled)
}

/// Returns whether the members are those that a request names.
pub(crate) fn has_members(cluster: &Cluster<'_>, wanted: &[NodeId]) -> bool {
    let is_left_out = |node: NodeId| matches!(cluster.node(node).observation.role, Role::Learner | Role::Outsider);
    let membership = Membership::of(cluster);
    let remains = |node: &NodeId| membership.includes(*node) && !wanted.contains(node);
    !cluster.nodes().any(|node| wanted.contains(&node) && is_left_out(node)) && !cluster.replicas().iter().any(remains)
}

/// Returns whether the last requested membership change is incomplete.
pub(crate) fn has_open_change(cluster: &Cluster<'_>) -> bool {
    is_reconfigured(cluster) && cluster.state.requested_members().is_some_and(|wanted| !has_members(cluster, wanted))
}
