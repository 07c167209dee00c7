//! The heal, and the demand for progress after it.
//!
//! - The heal ends every fault in force, except permanent ones.
//! - Permanent faults stay as long as the core, the healthy and connected nodes, is a quorum.
//! - Then, within a bound, every client must be served, and every member that is able to must
//!   catch up with the entries decided before the heal. Clients must be served until the run ends.
//! - A change of the members that an operator has asked for must be over by then, too, or by the
//!   end of the run if it waited for a server that was slow just then.
//!
//! Without a heal, faults that end now and then by themselves would hide a cluster that has
//! deadlocked.

use std::collections::BTreeSet;

use petgraph::algo::tarjan_scc;
use petgraph::graph::DiGraph;

use super::health::{Health, connected};
use super::reachability::CutOff;
use crate::faults::hosted::Control;
use crate::id::{ClientId, Endpoint, NodeId};
use crate::network::Network;
use crate::node::{Cluster, Observation, Role, VoterSet};
use crate::run::Verdict;
use crate::sort::CompactSort;
use crate::time::{Instant, Span};
use crate::world::Core;

/// The demands on the cluster after a heal.
#[derive(Clone)]
pub(in crate::world) struct Healed {
    pub(in crate::world) at: Instant,
    /// When a client was last answered since.
    pub(in crate::world) served: Instant,
    /// When a write last succeeded since.
    pub(in crate::world) written: Option<Instant>,
    /// When a lagging node last applied entries from before the heal.
    pub(super) caught_up: Instant,
    /// When the recovery bound of a Rust protocol was last extended.
    pub(super) extended: Option<Instant>,
    /// The members at the heal.
    members: BTreeSet<NodeId>,
    /// The nodes that had lost data at the heal. Restoring them has no deadline.
    damaged: BTreeSet<NodeId>,
    /// Number of entries that each node had applied at the heal.
    applied: Vec<u64>,
    /// Number of log entries that they must catch up with.
    commit: u64,
    /// Whether a change of the members was still in progress when the bound had passed, although
    /// nothing was in its way.
    pub(in crate::world) changing: bool,
    /// The nodes that had to recover, once they have.
    pub(super) recovered: BTreeSet<NodeId>,
    /// Whether an invariant that is checked after the heal has failed.
    pub(in crate::world) invariant_failed: bool,
    /// Whether permanent cuts left the leader without the other nodes that the service needs.
    pub(in crate::world) service_blocked: bool,
}

impl Healed {
    /// Records that a node has advanced beyond `applied` entries.
    pub(in crate::world) fn note_advance(&mut self, applied: u64, now: Instant) {
        if applied < self.commit {
            self.caught_up = now;
        }
    }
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
        let (health, core) = loop {
            let health = self.expected_health();
            let core = self.core(&health);
            match self.next_to_heal(&health) {
                Some(fault) if views.without_quorum(&core).is_some() || self.lacks_former_quorum(&core) => {
                    self.heal_fault(fault)
                }
                _ => break (health, core),
            }
        };
        self.record("heal", |line| line.debug("core", &core));
        self.release_delayed_work(&health);
        for client in &mut self.clients {
            client.unserved_since = client.waits_for().is_some().then_some(self.now);
            client.attempts_unserved = 0;
        }
        let commit = core.iter().map(|node| self.machines[node.index()].observation.commit).max();
        let nodes = || NodeId::all(self.plan.nodes);
        self.healed = Some(Healed {
            at: self.now,
            served: self.now,
            written: None,
            caught_up: self.now,
            extended: None,
            members: nodes().filter(|&node| views.all_include(node)).collect(),
            damaged: nodes().filter(|&node| self.is_lost(node)).collect(),
            applied: self.machines.iter().map(|machine| machine.observation.applied).collect(),
            commit: commit.unwrap_or(0),
            changing: false,
            recovered: BTreeSet::new(),
            invariant_failed: false,
            service_blocked: false,
        });
        NodeId::all(self.plan.nodes).for_each(|node| self.announce_heal(node));
        self.start_read_back();
    }

    /// Tells a hosted node that the faults have ended, if an enabled invariant needs that.
    pub(in crate::world) fn announce_heal(&mut self, node: NodeId) {
        let invariant =
            self.kinds.iter().find_map(|kind| kind.rules.checked_after_heal.filter(|_| kind.members.contains(&node)));
        if self.healed.is_some() && invariant.is_some_and(|name| self.plan.check.enables(name)) {
            self.send_control(&[node], Control::Healed);
        }
    }

    fn heal_fault(&mut self, fault: usize) {
        if let Some(kind) = self.end_fault(fault) {
            self.note_effect(|| format!("end {kind}"));
        }
    }

    /// Returns the nodes that have been able to work together since the heal.
    pub(super) fn core_since(&self, healed: &Healed, health: &Health) -> BTreeSet<NodeId> {
        connected(&self.fit(health) - &healed.damaged, health.faulty_links().collect())
    }

    /// The bound has passed: fails the run if a client is not served or a member has not caught up.
    #[cold]
    #[inline(never)]
    pub(in crate::world) fn check_recovery(&mut self) {
        self.mark(12, 0, 0);
        let Some(healed) = self.healed.clone() else { return };
        if !self.checks_liveness() {
            return self.check_protocol_after_heal(&|_| true);
        }
        // Asked again, because the voter sets of the heal may have been replaced since.
        let (views, health) = (self.membership_views(), self.observed_health());
        let core = self.core_since(&healed, &health);
        if let Some(voters) = views.without_quorum(&core) {
            return self.on_lost_quorum(&core, voters);
        }
        let cut_off = self.cut_off_from_leaders(&health, &core);
        let unserved = if self.bound_outlasts_workload() {
            Vec::new()
        } else {
            self.unserved(&healed, &core, &cut_off, self.recovery.within)
        };
        let members: BTreeSet<NodeId> =
            healed.members.iter().copied().filter(|&node| views.all_include(node)).collect();
        let mut required = self.required_nodes(&healed, &health, &cut_off, &members);
        let catching_up: BTreeSet<NodeId> =
            members.iter().copied().filter(|&n| self.is_catching_up(&healed, n)).collect();
        required = &required - &catching_up;
        let is_behind = |node: &NodeId| {
            let machine = &self.machines[node.index()];
            let lags = members.contains(node) && machine.observation.applied < healed.commit;
            let needed = members.contains(node) || views.others.iter().any(|set| set.members.contains(node));
            lags || (needed && !machine.up)
        };
        let behind: Vec<NodeId> = required.iter().copied().filter(is_behind).collect();
        if unserved.is_empty() && behind.is_empty() {
            let changing = self.unfinished_change(&healed).is_some();
            let (recovered, service_blocked) = (required.clone(), cut_off.blocks_service);
            self.healed = Some(Healed { changing, recovered, service_blocked, ..healed });
            return self.check_protocol_after_heal(&|node| required.contains(&node));
        }
        if behind.is_empty() && views.without_quorum(&(&core - &catching_up)).is_some() {
            let nodes = names(catching_up.iter());
            let why = format!("a quorum needs {nodes}, whose backlog takes longer to process than `within` in [heal]");
            return self.stop(Verdict::Inconclusive(why));
        }
        let current = core.iter().copied().filter(|node| !behind.contains(node)).collect();
        let lag_explains_all = unserved.is_empty() || views.without_quorum(&current).is_some();
        if !(lag_explains_all && self.wait_for_snapshots(&behind)) {
            self.blame(&healed, &unserved, &behind);
        }
    }

    /// Returns the nodes that must have recovered. Under a stable leader, a member needs only its
    /// link to that leader. Otherwise it needs links to all the other required nodes.
    fn required_nodes(
        &self,
        healed: &Healed,
        health: &Health,
        cut_off: &CutOff,
        members: &BTreeSet<NodeId>,
    ) -> BTreeSet<NodeId> {
        let fit = &self.fit(health) - &healed.damaged;
        let between_nodes = health.faulty_links().filter(|link| matches!(link, (Endpoint::Node(_), Endpoint::Node(_))));
        let mut required = connected(fit.clone(), between_nodes.collect());
        let stable = self.now.since(self.elected).times(2) >= self.now.since(healed.at);
        if cut_off.has_leader && stable {
            required.extend(fit.intersection(members));
        }
        required.retain(|&node| !cut_off.has_node(node));
        required
    }

    /// Returns whether a node lags only because of the size of its backlog: it is still advancing,
    /// and has averaged at least one entry in two round trips since the heal.
    fn is_catching_up(&self, healed: &Healed, node: NodeId) -> bool {
        let machine = &self.machines[node.index()];
        let gained = machine.observation.applied.saturating_sub(healed.applied[node.index()]);
        let round_trip = self.plan.network.delay.longest().times(2) + self.plan.disk.sync.longest();
        let slowest = round_trip + self.added_latency().times(3);
        machine.observation.applied < healed.commit
            && self.now.since(machine.advanced) <= slowest.times(10).max(self.mild_latency().times(20))
            && slowest.times(2).times(gained) >= self.now.since(healed.at)
    }

    /// The core is no quorum of these voters. That is a violation unless faults explain it.
    fn on_lost_quorum(&mut self, core: &BTreeSet<NodeId>, voters: &VoterSet) {
        let (members, gone) = (&voters.members, &voters.members - core);
        let losses = gone.iter().flat_map(|&node| self.loss_faults(node));
        self.evidence.lost_quorum = losses.chain(self.injector.in_force().map(|(index, ..)| index)).collect();
        let (gone, left) = (names(gone.iter()), members.intersection(core).count());
        let rest = format!(
            "the remaining {left} of {} members ({}) do not form a quorum",
            members.len(),
            names(members.iter())
        );
        if self.evidence.lost_quorum.is_empty() {
            let story = format!("{gone} stopped working although no disk lost synced data, and {rest}");
            return self.fail("liveness", "service".to_owned(), vec![story]);
        }
        self.stop(Verdict::AssumptionExceeded(format!(
            "{gone} cannot be relied on (disk lost or corrupted, or never restarted), and {rest}"
        )));
    }

    /// Returns a description of a change of the members that has not come to an end, although an
    /// operator has asked for one and every server that it needs is well. One that only a node
    /// outside the core knows of has never begun for the others.
    pub(in crate::world) fn unfinished_change(&self, healed: &Healed) -> Option<String> {
        self.reconfigured?;
        let core = self.core_since(healed, &self.expected_health());
        let half = Span::nanos(self.now.since(healed.at).as_nanos() / 2);
        // Without new writes, nothing overwrites a deposed leader's abandoned proposal.
        let is_idle = self.plan.clients.until().is_some_and(|until| until <= self.now)
            || core.iter().all(|node| self.now.since(self.machines[node.index()].advanced) >= half);
        let leads = |node: &NodeId| self.machines[node.index()].observation.role == Role::Leader;
        let counts = |node: &NodeId| core.contains(node) && (!is_idle || leads(node) || !core.iter().any(leads));
        // Different keys may have different voters without any change.
        let views = self.views_of(Cluster { keys: 1, ..self.cluster() }, &counts);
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
        let well = needed.all(|node| core.contains(node) && keeps_up(node));
        well.then(|| {
            format!(
                "the faults ended at {}; {} later a membership change is still in progress: both {} and {} are active \
                 configurations",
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
                world.healed.iter_mut().for_each(|healed| healed.invariant_failed = world.verdict.is_some());
            }
        });
    }

    pub(in crate::world) fn describe_unserved(&self, client: ClientId) -> String {
        let state = &self.clients[client.index()];
        match state.waits_for().map(|place| self.operations.get(place)) {
            Some(waiting) => format!(
                "{client} has been waiting for `{}` since {}; it last contacted {}",
                waiting.op,
                waiting.invoked,
                state.target()
            ),
            None => {
                format!(
                    "{client} has received no response since {} and gave up",
                    state.unserved_since.unwrap_or(self.now)
                )
            }
        }
    }

    fn describe_lagging(&self, node: NodeId, commit: u64) -> String {
        let machine = &self.machines[node.index()];
        if !machine.up {
            return self.with_node_names(&format!("{node} is down"));
        }
        let applied = machine.observation.applied;
        match machine.observation.leader {
            _ if self.nodes().has_partial_snapshot(node) => format!(
                "{node} has applied {applied} of the {commit} previously committed entries; it has part of a snapshot"
            ),
            Some(leader) => {
                format!(
                    "{node} has applied {applied} of the {commit} previously committed entries; it is waiting for \
                     {leader}"
                )
            }
            None => format!(
                "{node} has applied {applied} of the {commit} previously committed entries; it has no known leader"
            ),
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
    format!("two-way connectivity: {}", groups.iter().map(show).collect::<Vec<_>>().join(" | "))
}
