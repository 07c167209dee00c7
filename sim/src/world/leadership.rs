//! Whether the cluster has a leader, for the failover times.

use super::Core;
use super::nodes::Nodes;
use crate::base::id::NodeId;
use crate::facts::Role;
use crate::judge::membership::Membership;

impl Core<'_> {
    /// Must follow each change of a role, an epoch or the active faults.
    #[cold]
    #[inline(never)]
    pub(super) fn update_leadership(&mut self) {
        self.tell_judge(|judge, cluster| judge.on_leadership_change(cluster));
        self.measure_failover();
        self.measure_returns();
        self.measure_availability();
    }

    /// Marks the nodes that are no longer members. A node that has missed its removal keeps its
    /// role. A change can take effect some time after its last step, so this follows each fault.
    pub(super) fn mark_removed_nodes(&mut self) {
        if self.coverage.reconfigurations == 0 || self.traits.several_logs || self.coverage.leader_changes == 0 {
            return;
        }
        let (views, learners) = (Membership::of(&self.cluster()), self.cluster().learners());
        for (node, machine) in NodeId::all(self.plan.nodes).zip(&mut self.machines) {
            machine.is_removed = !views.includes(node) && !learners.contains(&node);
        }
    }

    /// Marks the nodes that a step of a membership change omits, according to the node that has
    /// taken it.
    pub(super) fn mark_nodes_removed_by(&mut self, nodes: &dyn Nodes, informant: NodeId) {
        if self.traits.several_logs || self.coverage.leader_changes == 0 {
            return;
        }
        let (sets, learners) =
            (nodes.voter_sets(informant, self.cluster().size()).unwrap_or_default(), nodes.learners(informant));
        for (node, machine) in NodeId::all(self.plan.nodes).zip(&mut self.machines) {
            let is_member = learners.contains(&node) || sets.iter().any(|voters| voters.members.contains(&node));
            machine.is_removed = !sets.is_empty() && !is_member;
        }
        self.update_leadership();
        self.measure_availability_of(nodes);
    }

    /// Takes an operation that succeeded although no node seemed able to lead. A quorum can be less
    /// than a majority: it may be flexible, or removed members may still act as voters.
    #[cold]
    #[inline(never)]
    pub(super) fn confirm_leadership(&mut self, operation: usize, responder: NodeId) {
        let operation = self.operations.get(operation);
        if !operation.is_read && self.machines[responder.index()].observation.role == Role::Leader {
            self.waits.failovers.confirm_leader(operation.invoked);
        }
    }
}
