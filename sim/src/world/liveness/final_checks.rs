//! Tells a command that checks the cluster after the heal what it can expect of the nodes.

use std::collections::BTreeSet;

use super::health::Grade;
use super::rule::Party;
use crate::id::{Endpoint, NodeId};
use crate::world::Core;

impl Core<'_> {
    /// Returns the nodes that must recover, and that `asker` can reach. Its requests may be the
    /// first that a fault meets, so every fault in force counts. `None` before the heal.
    pub(in crate::world) fn required_nodes_for(&self, asker: Endpoint) -> Option<BTreeSet<NodeId>> {
        let (healed, health) = (self.healed.as_ref()?, self.expected_health());
        let cut_off = self.cut_off_from_leaders(&health, &self.core_since(healed, &health));
        let mut required = self.required_nodes(healed, &health, &cut_off, &healed.members);
        required.retain(|&node| health.link(asker, Endpoint::Node(node)) == Grade::Healthy);
        Some(required)
    }

    /// Returns whether the rule may still demand the end of a membership change.
    pub(in crate::world) fn may_demand_change(&self) -> bool {
        self.recovery.rule.as_ref().is_some_and(|rule| rule.waits().any(|(party, _)| party == Party::Change))
    }
}
