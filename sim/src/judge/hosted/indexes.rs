//! Decides from the applied indexes that hosted nodes log whether one of them lags.
//!
//! A hosted node's observed index is 0 until it logs one, so that value alone proves nothing.
//! A server that logs an index only when it applies an entry is silent after a restart, unless it
//! has missed an entry or a further one follows.

use crate::base::id::NodeId;
use crate::judge::Cluster;
use crate::result::reason::{Reason, ReasonKind};

/// The indexes in a node's log, across its restarts.
#[derive(Clone, Copy, Default)]
struct Logged {
    highest: u64,
    highest_before_heal: u64,
    /// The latest, unless the node has since joined with an empty disk.
    last: Option<u64>,
}

/// What each node has logged as its applied index.
#[derive(Clone)]
pub(crate) struct AppliedIndexes(Vec<Logged>);

impl AppliedIndexes {
    pub(crate) fn new(nodes: usize) -> AppliedIndexes {
        AppliedIndexes(vec![Logged::default(); nodes])
    }

    pub(crate) fn add(&mut self, node: NodeId, index: u64, is_healed: bool) {
        let logged = &mut self.0[node.index()];
        logged.last = Some(index);
        logged.highest = logged.highest.max(index);
        if !is_healed {
            logged.highest_before_heal = logged.highest;
        }
    }

    pub(crate) fn forget(&mut self, node: NodeId) {
        self.0[node.index()].last = None;
    }
}

fn logged(cluster: &Cluster<'_>, node: NodeId) -> Logged {
    cluster.hosted.map_or_default(|hosted| hosted.indexes().0[node.index()])
}

fn of_peers(cluster: &Cluster<'_>, node: NodeId) -> impl Iterator<Item = Logged> {
    cluster.log_peers(node).map(|peer| logged(cluster, peer))
}

/// Returns whether a node is hosted, and has logged no index since it started.
pub(in crate::judge) fn is_silent(cluster: &Cluster<'_>, node: NodeId) -> bool {
    cluster.hosted.is_some() && cluster.node(node).observation.applied == 0 && logged(cluster, node).last != Some(0)
}

/// Returns the number of committed entries in a node's log.
pub(crate) fn commits_in_log_of(cluster: &Cluster<'_>, node: NodeId) -> u64 {
    if cluster.hosted.is_none() {
        return cluster.coverage.commits;
    }
    of_peers(cluster, node).map(|peer| peer.highest).max().unwrap_or(0)
}

/// Returns whether a silent hosted node had applied every entry before its restart.
fn has_nothing_to_log(cluster: &Cluster<'_>, node: NodeId) -> bool {
    let is_complete = |last| of_peers(cluster, node).all(|peer| peer.highest <= last);
    is_silent(cluster, node) && logged(cluster, node).last.is_some_and(is_complete)
}

/// Returns how many entries a node must apply, if `commit` were committed before the heal.
pub(in crate::judge) fn entries_owed(cluster: &Cluster<'_>, node: NodeId, commit: u64) -> u64 {
    if cluster.hosted.is_none() {
        return commit;
    }
    of_peers(cluster, node).map(|peer| peer.highest_before_heal).max().unwrap_or(0).min(commit)
}

/// Returns whether a node has shown that it lacks some of those entries.
pub(in crate::judge) fn lacks_entries(cluster: &Cluster<'_>, node: NodeId, commit: u64) -> bool {
    cluster.node(node).observation.applied < entries_owed(cluster, node, commit) && !has_nothing_to_log(cluster, node)
}

/// Returns why it is unknown whether a hosted node has caught up: it has not shown its state since
/// a restart.
pub(in crate::judge) fn doubt(cluster: &Cluster<'_>, node: NodeId) -> Option<Reason> {
    if !cluster.node(node).is_up || !is_silent(cluster, node) || logged(cluster, node).last.is_none() {
        return None;
    }
    let cause = cluster.with_node_names(&format!("{node} has logged no applied index since its restart"));
    Some(Reason::new(ReasonKind::NoAppliedIndex, cause, "a server must also log its index at start-up"))
}
