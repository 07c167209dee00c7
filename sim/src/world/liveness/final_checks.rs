//! Tells a command that checks the cluster after the heal what it can expect of the nodes.

use std::collections::BTreeSet;

use super::health::{Grade, Health};
use super::rule::Party;
use crate::base::id::{Endpoint, NodeId};
use crate::base::time::{Instant, Span};
use crate::facts::Role;
use crate::world::Core;

/// The time in which a program must refuse damaged data after its start, or else is compared.
const VERIFICATION: Span = Span::secs(10);

impl Core<'_> {
    /// Returns the nodes that must recover, and that `asker` can reach. Its requests may be the
    /// first that a fault meets, so every fault in force counts. `None` before the heal.
    pub(in crate::world) fn required_nodes_for(&self, asker: Endpoint) -> Option<BTreeSet<NodeId>> {
        let (healed, health) = (self.healed.as_ref()?, self.expected_health());
        let cut_off = self.cut_off_from_leaders(&health, &self.core_since(healed, &health));
        let mut required = self.required_nodes(healed, &health, &cut_off, &healed.members);
        // A node may refuse damaged data. If it becomes ready instead, it must not serve them.
        let is_linked = |one, other| health.link(Endpoint::Node(one), Endpoint::Node(other)) == Grade::Healthy;
        let serves_despite_loss = |&node: &NodeId| {
            (self.may_serve_damage(node, &health) && self.has_become_ready(node))
                && required.iter().all(|&other| is_linked(node, other) && is_linked(other, node))
        };
        required.extend(Vec::from_iter(NodeId::all(self.plan.nodes).filter(serves_despite_loss)));
        required.retain(|&node| health.link(asker, Endpoint::Node(node)) == Grade::Healthy);
        Some(required)
    }

    fn may_serve_damage(&self, node: NodeId, health: &Health) -> bool {
        let has_refused = self.machines[node.index()].observation.role == Role::Faulty;
        self.is_lost(node) && !has_refused && health.node(node) == Grade::Healthy
    }

    /// Returns whether the final checks must wait for a node that may still refuse damaged data.
    pub(in crate::world) fn awaits_verification(&self, now: Instant) -> bool {
        let is_listing = self.hosting().is_some_and(|hosting| hosting.unlists_exempt_nodes);
        let Some(healed) = self.healed.as_ref().filter(|_| is_listing) else { return false };
        NodeId::all(self.plan.nodes).filter(|&node| self.is_lost(node)).any(|node| {
            // The heal restarts a node that is down.
            let start = self.running_since(node).unwrap_or(healed.at);
            now < start + VERIFICATION && self.may_serve_damage(node, &self.expected_health())
        })
    }

    /// Reports a member as exempt, because a final check omits it.
    pub(in crate::world) fn exempt_from_final_check(&mut self, node: NodeId) {
        let is_member = self.membership_views().includes(node);
        self.healed.iter_mut().for_each(|healed| healed.exempt.extend(is_member.then_some(Endpoint::Node(node))));
    }

    /// Returns whether the rule may still demand the end of a membership change.
    pub(in crate::world) fn may_demand_change(&self) -> bool {
        self.recovery.rule.as_ref().is_some_and(|rule| rule.waits().any(|(party, _)| party == Party::Change))
    }
}
