//! Finds the nodes and clients that a link fault separates from a working leader.
//!
//! The core excludes only one end of a faulty link. If that end leads and still reaches a quorum,
//! the protocol has no reason to replace it, and the other end cannot make progress.

use std::collections::BTreeSet;

use crate::faults::{Action, LinkRule};
use crate::id::{ClientId, Endpoint, NodeId};
use crate::node::Role;
use crate::world::Core;

/// The endpoints of which no progress is required.
pub(super) struct CutOff {
    endpoints: Vec<Endpoint>,
    /// Whether they include too many of the nodes that serve clients, such as all agents.
    pub(super) blocks_service: bool,
}

impl CutOff {
    pub(super) fn has_node(&self, node: NodeId) -> bool {
        self.endpoints.contains(&Endpoint::Node(node))
    }

    pub(super) fn has_client(&self, client: ClientId) -> bool {
        self.blocks_service || self.endpoints.contains(&Endpoint::Client(client))
    }
}

impl Core<'_> {
    pub(super) fn cut_off_from_leaders(&self, core: &BTreeSet<NodeId>) -> CutOff {
        let mut cut_off = CutOff { endpoints: Vec::new(), blocks_service: false };
        let all = || NodeId::all(self.plan.nodes);
        let runs = |node: &NodeId| self.machines[node.index()].up && !self.machines[node.index()].is_paused();
        if all().filter(runs).all(|node| core.contains(&node)) {
            return cut_off;
        }
        let (views, group_leaders) = (self.membership_views(), self.nodes().named(self, "leader"));
        let leads = |node: &NodeId| {
            self.machines[node.index()].observation.role == Role::Leader || group_leaders.contains(node)
        };
        for leader in all().filter(runs).filter(leads) {
            let separated = self.separated_from(leader);
            let follows = |node: &&NodeId| {
                runs(node) && !self.is_doubtful(**node) && !separated.contains(&Endpoint::Node(**node))
            };
            // A leader without a quorum has to be replaced, so it excuses nothing.
            if views.voter_sets.iter().flatten().all(|set| set.members.iter().filter(follows).count() >= set.quorum) {
                cut_off.endpoints.extend(separated);
            }
        }
        cut_off.blocks_service = views.others.iter().any(|set| {
            let remaining = set.members.intersection(core).filter(|node| !cut_off.has_node(**node));
            !set.members.is_empty() && remaining.count() < set.quorum
        });
        cut_off
    }

    /// Returns the other ends of a node's links that are cut or held, in either direction.
    fn separated_from(&self, node: NodeId) -> Vec<Endpoint> {
        let (node, mut ends) = (Endpoint::Node(node), Vec::new());
        for (_, _, action) in self.injector.in_force() {
            if let Action::Links { rule: LinkRule::Cut | LinkRule::Hold, links, .. } = action {
                ends.extend(links.iter().filter(|(from, _)| *from == node).map(|(_, to)| *to));
                ends.extend(links.iter().filter(|(_, to)| *to == node).map(|(from, _)| *from));
            }
        }
        ends
    }
}
