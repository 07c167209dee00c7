//! The heal, and the demand for progress after it.
//!
//! - The heal ends every fault in force, except permanent ones.
//! - Permanent faults stay as long as a quorum can work without the nodes that they affect. The
//!   remaining nodes are the core.
//! - Then, within a bound, every client must be served, and every member in the core must catch up
//!   with everything that was decided before the heal. Clients must be served until the run ends.
//! - A change of the members that an operator has asked for must be over by then, too, or by the
//!   end of the run if it waited for a server that was slow just then.
//!
//! Without a heal, faults that end now and then by themselves would hide a cluster that has
//! deadlocked.

use std::collections::BTreeSet;

use petgraph::algo::tarjan_scc;
use petgraph::graph::DiGraph;

use crate::faults::{Action, LinkRule};
use crate::id::{ClientId, Endpoint, NodeId};
use crate::network::Network;
use crate::node::{Observation, Role};
use crate::sort::CompactSort;
use crate::sorted::Map;
use crate::time::{Instant, Span};
use crate::world::Core;
use crate::world::assumptions::lost_quorum;

/// The demands on the cluster after a heal.
#[derive(Clone)]
pub(in crate::world) struct Healed {
    pub(in crate::world) at: Instant,
    /// When a client was last answered since.
    pub(in crate::world) served: Instant,
    /// The nodes that no permanent fault affects and whose disks can be trusted.
    pub(in crate::world) core: BTreeSet<NodeId>,
    /// The nodes of the core that were members at the heal.
    members: BTreeSet<NodeId>,
    /// Number of log entries that they must catch up with.
    commit: u64,
    /// Whether a change of the members was still in progress when the bound had passed, although
    /// nothing was in its way.
    pub(in crate::world) changing: bool,
}

impl Core<'_> {
    #[cold]
    #[inline(never)]
    pub(in crate::world) fn heal(&mut self) {
        self.mark(11, 0, 0);
        self.check_progress();
        self.progress = None;
        let passing = self.injector.in_force().filter(|(_, fault, _)| !fault.permanent);
        let passing: Vec<usize> = passing.map(|(index, ..)| index).collect();
        passing.into_iter().for_each(|fault| self.heal_fault(fault));
        // A quorum must be able to work: permanent faults are ended, the latest first, until one
        // can.
        let views = self.membership_views();
        let core = loop {
            let core = self.core();
            let latest = self.injector.in_force().map(|(index, ..)| index).max();
            match latest {
                Some(fault) if views.without_quorum(&core).is_some() => self.heal_fault(fault),
                _ => break core,
            }
        };
        self.record("heal", |line| line.debug("core", &core));
        for client in &mut self.clients {
            client.unserved_since = client.waits_for().is_some().then_some(self.now);
            client.attempts_unserved = 0;
        }
        let commit = core.iter().map(|node| self.machines[node.index()].observation.commit).max();
        let members = core.iter().copied().filter(|&node| views.all_include(node)).collect();
        self.healed = Some(Healed {
            at: self.now,
            served: self.now,
            core,
            members,
            commit: commit.unwrap_or(0),
            changing: false,
        });
    }

    fn heal_fault(&mut self, fault: usize) {
        if let Some(kind) = self.end_fault(fault) {
            self.note_effect(|| format!("end {kind}"));
        }
    }

    /// Returns the nodes that no fault in force affects and whose disks can be trusted.
    pub(in crate::world) fn core(&self) -> BTreeSet<NodeId> {
        let affected = affected_nodes(self.injector.in_force().map(|(_, _, action)| action));
        let trusted = |node: &NodeId| !self.is_doubtful(*node);
        NodeId::all(self.plan.nodes).filter(|node| !affected.contains(node) && trusted(node)).collect()
    }

    pub(in crate::world) fn is_doubtful(&self, node: NodeId) -> bool {
        self.machines[node.index()].is_doubtful(|| self.nodes().is_restored(node))
    }

    /// The bound has passed: fails the run if a client is not served or a member has not caught up.
    #[cold]
    #[inline(never)]
    pub(in crate::world) fn check_recovery(&mut self) {
        self.mark(12, 0, 0);
        let Some(healed) = self.healed.clone() else { return };
        // Asked again, because the voter sets of the heal may have been replaced since.
        let views = self.membership_views();
        if let Some(voters) = views.without_quorum(&healed.core) {
            return self.stop(lost_quorum(&healed.core, voters));
        }
        let cut_off = self.cut_off_from_leaders(&healed.core);
        let unserved = self.unserved(&healed, &cut_off);
        let behind = |node: &&NodeId| {
            let machine = &self.machines[node.index()];
            !machine.up || (machine.observation.applied < healed.commit && !cut_off.has_node(**node))
        };
        let members: BTreeSet<NodeId> =
            healed.members.iter().copied().filter(|&node| views.all_include(node)).collect();
        let others = views.others.iter().flat_map(|voters| &voters.members);
        let down = others.filter(|node| healed.core.contains(node) && !self.machines[node.index()].up);
        let behind: Vec<NodeId> = members.iter().filter(behind).chain(down).copied().collect();
        if unserved.is_empty() && behind.is_empty() {
            let changing = self.unfinished_change(&healed).is_some();
            self.healed = Some(Healed { changing, ..healed.clone() });
            return self.check_protocol_after_heal(&|node| healed.core.contains(&node) && !cut_off.has_node(node));
        }
        self.blame(&healed, &unserved, &behind);
    }

    /// Returns a description of a change of the members that has not come to an end, although an
    /// operator has asked for one and every server that it needs is well. One that only a node
    /// outside the core knows of has never begun for the others.
    pub(in crate::world) fn unfinished_change(&self, healed: &Healed) -> Option<String> {
        let views = self.views_of(&|node| healed.core.contains(node));
        let half = Span::nanos(self.now.since(healed.at).as_nanos() / 2);
        let stuck = self.reconfigured.is_some_and(|at| self.now.since(at) >= half);
        let (one, other) = views.in_progress().filter(|_| stuck)?;
        // A node that is sent snapshots may need time without end, if the log grows as fast as it
        // learns. One that keeps up lacks no more than what clients have just asked for.
        let keeps_up = |node: &NodeId| {
            let Observation { role, applied, .. } = self.machines[node.index()].observation;
            let just_asked = if role == Role::Learner { 0 } else { self.plan.clients.count as u64 };
            self.coverage.commits.saturating_sub(applied) <= just_asked
        };
        let mut needed = views.voter_sets.iter().flatten().flat_map(|voters| &voters.members);
        let well = needed.all(|node| healed.core.contains(node) && keeps_up(node));
        well.then(|| {
            format!(
                "the faults ended at {}; {} later a change of the members is still in progress: {} and {} both count",
                healed.at,
                self.now.since(healed.at),
                names(one.members.iter()),
                names(other.members.iter())
            )
        })
    }

    /// Fails the run, because these clients are not served or these nodes have not caught up.
    pub(in crate::world) fn blame(&mut self, healed: &Healed, unserved: &[ClientId], behind: &[NodeId]) {
        let property = if unserved.is_empty() { "catch-up" } else { "service" };
        let mut story = vec![format!(
            "the faults ended at {}; {} later the cluster has not recovered",
            healed.at,
            self.now.since(healed.at)
        )];
        story.extend(unserved.iter().take(3).map(|&client| self.describe_unserved(client)));
        story.extend(behind.iter().take(3).map(|&node| self.describe_lagging(node, healed.commit)));
        let up: Vec<NodeId> = NodeId::all(self.plan.nodes).filter(|node| self.machines[node.index()].up).collect();
        story.push(describe_reachability(&up, &self.network));
        self.fail("liveness", property.to_owned(), story);
    }

    /// The cluster has recovered: checks what the protocol itself demands after a heal. Not all
    /// nodes of the core need be members.
    fn check_protocol_after_heal(&mut self, included: &dyn Fn(NodeId) -> bool) {
        self.with_nodes(|nodes, world| {
            if let Err(breach) = nodes.after_heal(world, included) {
                world.on_invariant_violation(nodes, None, breach);
            }
        });
    }

    pub(in crate::world) fn describe_unserved(&self, client: ClientId) -> String {
        let state = &self.clients[client.index()];
        match state.waits_for().map(|place| self.operations.get(place)) {
            Some(waiting) => format!(
                "{client} waits for `{}` since {}; it asked {} last",
                waiting.op,
                waiting.invoked,
                state.target()
            ),
            None => {
                format!("{client} was not answered since {}, and gave up", state.unserved_since.unwrap_or(self.now))
            }
        }
    }

    fn describe_lagging(&self, node: NodeId, commit: u64) -> String {
        let machine = &self.machines[node.index()];
        if !machine.up {
            return format!("{node} is down");
        }
        let applied = machine.observation.applied;
        match machine.observation.leader {
            Some(leader) => {
                format!("{node} has applied {applied} of the {commit} entries decided before; it waits for {leader}")
            }
            None => format!("{node} has applied {applied} of the {commit} entries decided before; it knows no leader"),
        }
    }
}

/// Returns the names of these nodes: `n1, n2`.
pub(in crate::world) fn names<'a>(nodes: impl Iterator<Item = &'a NodeId>) -> String {
    nodes.map(NodeId::to_string).collect::<Vec<_>>().join(", ")
}

/// Returns which of these nodes can reach each other in both directions: `n1 n2 n3 | n4`.
pub(in crate::world) fn describe_reachability(up: &[NodeId], network: &Network) -> String {
    let mut graph = DiGraph::<NodeId, ()>::new();
    let places: Vec<_> = up.iter().map(|&node| graph.add_node(node)).collect();
    for (from, &sender) in up.iter().enumerate() {
        for (to, &receiver) in up.iter().enumerate() {
            if from != to && network.is_open(sender, receiver) {
                graph.add_edge(places[from], places[to], ());
            }
        }
    }
    let mut groups: Vec<Vec<NodeId>> = tarjan_scc(&graph)
        .into_iter()
        .map(|group| {
            let mut nodes: Vec<NodeId> = group.into_iter().map(|place| graph[place]).collect();
            nodes.compact_sort();
            nodes
        })
        .collect();
    groups.compact_sort();
    let show = |group: &Vec<NodeId>| group.iter().map(NodeId::to_string).collect::<Vec<_>>().join(" ");
    format!("who reaches whom, there and back: {}", groups.iter().map(show).collect::<Vec<_>>().join(" | "))
}

/// Returns the nodes that faults keep from working.
///
/// - Of the links between nodes that faults affect, whichever fault it is: a small set of nodes
///   that covers all of them.
/// - Of the links between nodes and clients: the nodes.
fn affected_nodes<'a>(faults: impl Iterator<Item = &'a Action>) -> BTreeSet<NodeId> {
    let (mut affected, mut cut) = (BTreeSet::new(), Vec::new());
    for action in faults {
        match action {
            // Messages that are duplicated, reordered or wait their turn keep no node from working.
            Action::Links { rule: LinkRule::Duplicate(..) | LinkRule::Reorder(..) | LinkRule::Narrow(_), .. } => {}
            Action::Links { links, .. } => cut.extend(links),
            Action::Crash { nodes, .. }
            | Action::Pause { nodes }
            | Action::PauseBetweenEffects { nodes, .. }
            | Action::Disk { nodes, .. }
            | Action::Drift { nodes, .. } => affected.extend(nodes),
            // A slow processor, like a narrow link, is a world in which the protocol has to live.
            Action::Processor { .. } | Action::Upgrade { .. } => {}
            Action::Rot { .. } | Action::Misdirect { .. } | Action::Jump { .. } | Action::Command { .. } => {}
        }
    }
    // A broken link to a node that does not work anyway makes nothing worse.
    cut.retain(|(from, to)| {
        ![from, to].into_iter().any(|end| matches!(end, Endpoint::Node(node) if affected.contains(node)))
    });
    affected.extend(vertex_cover(&cut));
    affected
}

/// Returns a vertex cover of these links. It is greedy: always the node with the most links that
/// are not covered yet, the first of several.
fn vertex_cover(links: &[(Endpoint, Endpoint)]) -> Vec<NodeId> {
    let mut cover = BTreeSet::new();
    let mut between = Vec::new();
    for &link in links {
        match link {
            (Endpoint::Node(from), Endpoint::Node(to)) => between.push((from, to)),
            (Endpoint::Node(node), Endpoint::Client(_)) | (Endpoint::Client(_), Endpoint::Node(node)) => {
                cover.insert(node);
            }
            (Endpoint::Client(_), Endpoint::Client(_)) => {}
        }
    }
    loop {
        between.retain(|(from, to)| !cover.contains(from) && !cover.contains(to));
        let mut degrees = Map::<NodeId, usize>::new();
        for node in between.iter().flat_map(|&(from, to)| [from, to]) {
            *degrees.get_or_default(node) += 1;
        }
        match degrees.iter().max_by_key(|&(node, degree)| (degree, std::cmp::Reverse(node))) {
            Some((&node, _)) => cover.insert(node),
            None => return cover.into_iter().collect(),
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(number: usize) -> Endpoint {
        Endpoint::Node(NodeId::at(number - 1))
    }

    fn covered(links: &[(Endpoint, Endpoint)]) -> Vec<String> {
        vertex_cover(links).iter().map(NodeId::to_string).collect()
    }

    #[test]
    fn a_cut_strikes_as_few_nodes_as_explain_it() {
        let both = |one, other| [(node(one), node(other)), (node(other), node(one))];
        let isolated: Vec<_> = [1, 2, 4, 5].into_iter().flat_map(|other| both(3, other)).collect();
        assert_eq!(covered(&isolated), ["n3"]);
        let deaf: Vec<_> = [1, 2, 4, 5].map(|other| (node(other), node(3))).to_vec();
        assert_eq!(covered(&deaf), ["n3"]);
        let partition: Vec<_> =
            [1, 2].into_iter().flat_map(|one| [3, 4, 5].into_iter().flat_map(move |other| both(one, other))).collect();
        assert_eq!(covered(&partition), ["n1", "n2"]);
        assert_eq!(covered(&[(node(2), Endpoint::Client(ClientId::at(0)))]), ["n2"]);
        assert_eq!(covered(&[]), [] as [&str; 0]);
    }
}
