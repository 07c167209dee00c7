//! Decides whether a requested membership change has yet to complete.

use super::Scope;
use crate::base::id::NodeId;
use crate::base::text::first_items;
use crate::base::time::Span;
use crate::facts::{Role, VoterSet};
use crate::judge::health::Health;
use crate::judge::membership::{Membership, change_in_progress, has_open_change, is_reconfigured};
use crate::judge::{Cluster, describe};

/// The maximum number of voter sets that a violation names.
const DESCRIBED: usize = 3;

/// The state of the latest change.
pub(super) enum Change {
    /// There is none, or it needs a node that is skipped.
    NotDemanded,
    /// No node has one in progress. One that only a deposed leader knows of has never begun.
    Settled,
    /// The old and the new voters of a key are in force.
    Voters(Vec<VoterSet>),
    /// These nodes report data to move.
    Data(Vec<NodeId>),
}

impl Change {
    pub(super) fn of(cluster: &Cluster<'_>, scope: &Scope) -> Change {
        if !is_reconfigured(cluster) || cluster.plan.disables("liveness/membership-change") {
            return Change::NotDemanded;
        }
        let core = scope.core(cluster, &scope.select(Health::expected(cluster)));
        let are_healthy = |voters: &VoterSet| voters.members.is_subset(&core);
        let leads = |node: &NodeId| cluster.node(*node).observation.role == Role::Leader;
        let has_leader = core.iter().any(leads);
        if let Some(sets) = change_in_progress(cluster, &|node| core.contains(node) && (!has_leader || leads(node))) {
            return if sets.iter().all(are_healthy) { Change::Voters(sets) } else { Change::NotDemanded };
        }
        let moving = Vec::from_iter(core.iter().copied().filter(|&node| cluster.declared().load(node).is_rebalancing));
        if moving.is_empty() {
            return Change::Settled;
        }
        // The data moves from a quorum of the former voters to all present ones.
        let has_sources = cluster.state.settled_voters().is_some_and(|former| former.have_quorums(&core));
        if has_sources && Membership::of(cluster).voter_sets.iter().flatten().all(are_healthy) {
            Change::Data(moving)
        } else {
            Change::NotDemanded
        }
    }

    /// Describes the part that has yet to finish, if any.
    pub(super) fn describe(&self) -> Option<String> {
        let unfinished = match self {
            Change::NotDemanded | Change::Settled => return None,
            Change::Voters(sets) => {
                let hint = "; if they are separate groups, let `voter_sets` list only those of `cluster.keys`";
                let hint = if sets.len() > 2 { hint } else { "" };
                let sets = Vec::from_iter(sets.iter().map(|voters| describe::names(&voters.members)));
                format!("{} are active configurations{hint}", first_items(&sets, DESCRIBED, " and "))
            }
            Change::Data(nodes) => format!("data has yet to move on {}", describe::names(nodes)),
        };
        Some(format!("a membership change is still in progress: {unfinished}"))
    }

    pub(super) fn is_unfinished(&self) -> bool {
        matches!(self, Change::Voters(_) | Change::Data(_))
    }
}

/// Returns whether a requested change may yet begin, because a fault has held it up. The request
/// may as well be lost, so it gets only the time of a start-up.
pub(super) fn may_begin(cluster: &Cluster<'_>, scope: &Scope) -> bool {
    let time = cluster.startup_time().min(Span::nanos(cluster.recovery_bound().as_nanos() / 2));
    cluster.hosted.is_none() && cluster.now < scope.healed_at() + time && has_open_change(cluster)
}
