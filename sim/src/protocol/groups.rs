//! The kinds of hosted nodes, which can be services and can be exempt from faults.

use super::{Protocol, ProtocolType, Service};
use crate::node::Node;
use crate::node::groups::{Duty, GroupRules};

impl<N: Node<Service: Service>> Protocol<N> {
    /// Adds a group of hosted nodes as a node kind.
    #[doc(hidden)]
    #[must_use]
    pub fn group(self, name: &'static str, nodes: usize, duty: Duty, rules: GroupRules) -> Self {
        let mut protocol = self.kind(name, "a group of nodes", nodes..=nodes, duty);
        if let Some(kind) = protocol.recipe.kinds.last_mut() {
            kind.rules = rules;
        }
        protocol
    }
}

impl ProtocolType {
    /// Returns the rules of each node kind, in the order of the nodes.
    pub fn group_rules(&self) -> impl Iterator<Item = GroupRules> {
        self.kinds.iter().map(|kind| kind.rules)
    }
}
