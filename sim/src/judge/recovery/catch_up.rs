//! Decides whether a node has the entries that were committed before the heal.

use std::collections::BTreeSet;

use crate::base::id::NodeId;
use crate::judge::Cluster;
use crate::judge::hosted::indexes;

#[derive(Clone)]
pub(super) struct CatchUp {
    /// The number of those entries.
    commit: u64,
    /// The most entries that each node has applied since the heal, until it has caught up.
    applied: Vec<u64>,
    /// The largest part of a snapshot that each has had since then.
    received: Vec<u64>,
}

impl CatchUp {
    /// Starts at the heal, from the logs of the healthy and connected nodes.
    pub(super) fn new(cluster: &Cluster<'_>, core: &BTreeSet<NodeId>) -> CatchUp {
        let commit = if cluster.hosted.is_some() {
            // A hosted node that restarts has logged no index yet, but the others must reach its
            // last.
            cluster.coverage.commits
        } else {
            core.iter().map(|&node| cluster.node(node).observation.commit).max().unwrap_or(0)
        };
        let applied = cluster.nodes().map(|node| cluster.node(node).observation.applied).collect();
        let received = cluster.nodes().map(|node| cluster.declared().load(node).snapshot_received).collect();
        CatchUp { commit, applied, received }
    }

    pub(super) fn has_entries(&self) -> bool {
        self.commit > 0
    }

    /// Records the entries that a node has applied. Returns whether a lagging node has advanced.
    #[inline]
    pub(super) fn advance(&mut self, node: NodeId, applied: u64) -> bool {
        let Some(known) = self.applied.get_mut(node.index()) else { return false };
        let has_advanced = *known < applied.min(self.commit);
        if has_advanced {
            *known = applied;
        }
        has_advanced
    }

    /// Returns whether the transfer of a snapshot to a node has come further than any before it.
    pub(super) fn advance_transfer(&mut self, cluster: &Cluster<'_>, node: NodeId) -> bool {
        let (known, received) = (&mut self.received[node.index()], cluster.declared().load(node).snapshot_received);
        let has_advanced = received > *known;
        *known = received.max(*known);
        has_advanced
    }

    /// Returns whether a node has yet to catch up. Nothing waits for a disabled property.
    pub(super) fn is_behind(&self, cluster: &Cluster<'_>, node: NodeId) -> bool {
        (!cluster.node(node).is_up || indexes::lacks_entries(cluster, node, self.commit) || cluster.is_lost(node))
            && !cluster.plan.disables("liveness/catch-up")
    }

    /// Describes what a node lacks, if anything.
    pub(super) fn describe(&self, cluster: &Cluster<'_>, node: NodeId) -> Option<String> {
        let state = cluster.node(node);
        if !state.is_up {
            return Some(format!("{node} is down"));
        }
        if cluster.is_lost(node) {
            return Some(format!("{node} has lost its data, and has not been restored"));
        }
        if !indexes::lacks_entries(cluster, node, self.commit) {
            return None;
        }
        let (applied, commit) = (state.observation.applied, indexes::entries_owed(cluster, node, self.commit));
        if indexes::is_silent(cluster, node) {
            return Some(format!(
                "{node} has logged no applied index since its last start, but {commit} had been applied before the \
                 heal; a server must also log its index at start-up and after installing a snapshot"
            ));
        }
        if cluster.hosted.is_some() {
            return Some(format!(
                "{node} has logged the applied index {applied}, but {commit} had been applied before the heal"
            ));
        }
        let cause = match state.observation.leader {
            _ if cluster.declared().load(node).snapshot_received > 0 => "it has part of a snapshot".to_owned(),
            Some(leader) => format!("it is waiting for {leader}"),
            None => "it has no known leader".to_owned(),
        };
        Some(format!("{node} has applied {applied} of the {commit} previously committed entries; {cause}"))
    }
}
