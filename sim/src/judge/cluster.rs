//! What the checks can see of a run. Nothing here can change it.

use std::collections::BTreeSet;

use super::excuses::FaultLog;
use super::interfaces::{
    ClientState, DataState, Declarations, History, HostedNodes, InForce, NodeState, State, Traits,
};
use crate::base::id::{ClientId, Endpoint, NodeId, OpId};
use crate::base::time::{Instant, Span};
use crate::check::invariant::Now;
use crate::facts::{self, Role};
use crate::machine::network::Network;
use crate::node::Excess;
use crate::node::groups::{Duty, NodeGroup};
use crate::node::hosted::Hosting;
use crate::plan::swarm::FaultModel;
use crate::plan::workload::NextRequest;
use crate::plan::{Heal, Plan};
use crate::result::Coverage;

const STARTUP_TIMEOUTS: u64 = 4;

/// A run at one instant.
#[derive(Clone, Copy)]
pub(crate) struct Cluster<'c> {
    pub(crate) plan: &'c Plan,
    pub(crate) traits: &'c Traits,
    /// The fault model, if the protocol declares one.
    pub(crate) model: Option<&'c FaultModel>,
    /// The nodes of each kind. Empty if the protocol declares no kinds.
    pub(crate) kinds: &'c [NodeGroup],
    pub(crate) now: Instant,
    /// The heal of the plan, at the time to which it has been postponed.
    pub(crate) heal: Option<Heal>,
    /// When the run ends, unless the judge extends it.
    pub(crate) end: Instant,
    /// When clients stop invoking operations.
    pub(crate) clients_until: Instant,
    pub(crate) coverage: &'c Coverage,
    pub(crate) network: &'c Network,
    pub(crate) fault_log: &'c FaultLog,
    pub(crate) state: &'c dyn State,
    pub(crate) history: &'c dyn History,
    /// `None` while a node runs a handler, and after a panic.
    pub(crate) declarations: Option<&'c dyn Declarations>,
    /// `None` unless the nodes are hosted.
    pub(crate) hosted: Option<&'c dyn HostedNodes>,
}

/// A replicated log. Epochs, leaders and indexes are comparable only among its nodes.
///
/// All groups of hosted nodes inherit the log patterns, but the replicas and each group of
/// coordinators have separate logs. A single node replicates nothing, so the coordinators that are
/// declared one by one share one log.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum LogId {
    Replicas,
    SingleCoordinators,
    /// The position of their group.
    Coordinators(usize),
}

impl<'c> Cluster<'c> {
    /// Returns the cluster at a later time, before which nothing happens.
    pub(super) fn at(&self, now: Instant) -> Cluster<'c> {
        Cluster { now, ..*self }
    }

    pub(super) fn present(&self) -> Now {
        Now { at: self.now, event: self.coverage.events }
    }

    pub(crate) fn size(&self) -> facts::Cluster {
        facts::Cluster { nodes: self.plan.nodes, decided: self.coverage.commits, keys: self.plan.clients.keys() }
    }

    pub(super) fn nodes(&self) -> impl Iterator<Item = NodeId> + use<> {
        NodeId::all(self.plan.nodes)
    }

    pub(super) fn clients(&self) -> impl Iterator<Item = ClientId> + use<> {
        (0..self.plan.clients.count).map(ClientId::at)
    }

    pub(super) fn node(&self, node: NodeId) -> NodeState {
        self.state.node(node)
    }

    pub(super) fn client(&self, client: ClientId) -> ClientState {
        self.state.client(client)
    }

    pub(super) fn declared(&self) -> &'c dyn Declarations {
        self.declarations.expect("no node is running a handler")
    }

    pub(super) fn faults_in_force(&self) -> impl Iterator<Item = InForce<'c>> + use<'c> {
        self.state.faults_in_force().into_iter()
    }

    pub(super) fn has_effective_fault(&self) -> bool {
        self.state.faults().iter().any(|fault| fault.acted > 0)
    }

    pub(super) fn hosting(&self) -> Option<&'c Hosting> {
        self.hosted.map(HostedNodes::hosting)
    }

    pub(super) fn has_test_commands(&self) -> bool {
        self.hosted.is_some_and(HostedNodes::has_test_commands)
    }

    /// Returns whether a cluster that does not serve its clients violates liveness.
    pub(super) fn checks_liveness(&self) -> bool {
        self.hosting().is_none_or(|hosting| hosting.checks_liveness)
    }

    /// Replaces the node ids in the simulator's own text by the names that reports use.
    pub(super) fn with_node_names(&self, text: &str) -> String {
        self.hosting().map_or_default(|hosting| hosting.node_names).apply(text)
    }

    /// Returns the node or the client that runs on a machine.
    pub(super) fn endpoint(&self, machine: NodeId) -> Endpoint {
        match machine.index().checked_sub(self.plan.nodes) {
            None => Endpoint::Node(machine),
            Some(client) => Endpoint::Client(ClientId::at(client)),
        }
    }

    /// Returns the time after which a node gives up on another.
    pub(crate) fn protocol_timeout(&self) -> Span {
        self.model.map_or(FaultModel::default().patience, |model| model.patience)
    }

    /// Returns the time that a protocol's start-up may take. Any further wait is an outage.
    pub(crate) fn startup_time(&self) -> Span {
        self.protocol_timeout().times(STARTUP_TIMEOUTS)
    }

    /// Returns when the clients of hosted nodes start to read back all data, if they do.
    pub(super) fn final_reads_start(&self) -> Option<Instant> {
        let hosted = self.hosted?;
        self.history.has_final_reads().then(|| hosted.reads_start())
    }

    /// Returns the longest wait after the heal.
    pub(crate) fn recovery_bound(&self) -> Span {
        self.plan.recovery_bound(self.hosted.is_some()).unwrap_or_default()
    }

    /// Returns whether that bound is longer than the planned time after the heal.
    pub(crate) fn has_lenient_bound(&self) -> bool {
        self.plan.heal.is_some_and(|heal| heal.within < self.recovery_bound())
    }

    /// Returns whether a generated workload continues beyond the end.
    pub(crate) fn has_load(&self) -> bool {
        let Some(client) = self.clients().next() else { return false };
        let next = OpId { client, seq: self.client(client).seq + 1 };
        self.history.turn(next) == NextRequest::Paced && self.end < self.clients_until
    }

    /// Returns the nodes that hold a replica, according to both the node type and the kinds.
    pub(crate) fn replicas(&self) -> BTreeSet<NodeId> {
        let mut replicas = self.declared().replicas();
        for kind in self.kinds.iter().filter(|kind| matches!(kind.duty, Duty::Up | Duty::Nothing)) {
            replicas.retain(|node| !kind.members.contains(node));
        }
        replicas
    }

    /// Returns the learners of the latest leader. A learner may not know that it is one, or that it
    /// has been removed, so its own role proves nothing.
    pub(crate) fn learners(&self) -> Vec<NodeId> {
        let leads = |node: &NodeId| self.node(*node).is_up && self.node(*node).observation.role == Role::Leader;
        let latest = self.nodes().filter(leads).max_by_key(|node| self.node(*node).observation.epoch);
        latest.map_or_default(|leader| self.declared().learners(leader))
    }

    /// Returns when a node last became leader.
    pub(super) fn last_election(&self) -> Instant {
        self.nodes().map(|node| self.node(node).leader_since).max().unwrap_or_default()
    }

    /// Returns whether any node has ever reported an applied entry.
    pub(super) fn has_applied(&self) -> bool {
        self.nodes().any(|node| self.node(node).advanced > Instant::ZERO)
    }

    /// Returns whether a node may lack what others rely on.
    pub(crate) fn has_lost_data(&self, node: NodeId) -> bool {
        match self.node(node).data {
            DataState::Intact => false,
            DataState::Lost => true,
            DataState::Restoring => !self.declared().is_restored(node),
        }
    }

    /// Returns whether a node has lost data, and is not expected to recover it by itself.
    pub(super) fn is_lost(&self, node: NodeId) -> bool {
        self.has_lost_data(node) && self.declared().replaceable_disks().is_none_or(|set| !set.members.contains(&node))
    }

    /// Returns the faults that lost data at this node. A node that is down has also lost the
    /// damaged records that it has yet to read.
    pub(super) fn loss_faults(&self, node: NodeId) -> Vec<usize> {
        let mut faults = self.fault_log.losses.faults_at(node);
        if !self.node(node).is_up {
            faults.extend(self.state.unread_damage(node));
        }
        faults
    }

    /// Returns whether a learner must get its data again if it loses them. It has promised nothing,
    /// so that is possible in any protocol that survives the loss.
    pub(super) fn must_restore(&self, learner: NodeId) -> bool {
        !self.loss_faults(learner).is_empty() && self.declared().tolerates(Excess::LostDisk(learner))
    }

    pub(super) fn log_of(&self, node: NodeId) -> LogId {
        let kinds = if self.hosted.is_some() { self.kinds } else { &[] };
        match kinds.iter().position(|kind| kind.duty == Duty::Up && kind.members.contains(&node)) {
            Some(group) if kinds[group].members.len() > 1 => LogId::Coordinators(group),
            Some(_) => LogId::SingleCoordinators,
            None => LogId::Replicas,
        }
    }

    /// Returns the nodes that share a log with this one, including itself.
    pub(super) fn log_peers(&self, node: NodeId) -> impl Iterator<Item = NodeId> {
        let log = self.log_of(node);
        self.nodes().filter(move |&other| self.log_of(other) == log)
    }

    /// A paused, isolated or superseded node may still claim the role, but has to be replaced.
    pub(crate) fn can_lead(&self, node: NodeId) -> bool {
        let leader = self.node(node);
        leader.observation.role == Role::Leader
            && !leader.is_paused
            && self.reaches_majority(node, leader.observation.epoch)
    }

    /// Returns whether a node has links to a majority of the voters, apart from those in a later
    /// epoch than this.
    pub(crate) fn reaches_majority(&self, node: NodeId, epoch: u64) -> bool {
        self.reaches_majority_over(node, epoch, &|from, to| self.network.is_open(from, to))
    }

    /// Does the same with only these links.
    pub(super) fn reaches_majority_over(
        &self,
        node: NodeId,
        epoch: u64,
        is_open: &dyn Fn(NodeId, NodeId) -> bool,
    ) -> bool {
        let (mut voters, mut followers) = (0, 0);
        for other in self.log_peers(node) {
            let state = self.node(other);
            if matches!(state.last_role, Role::Leader | Role::Candidate | Role::Follower) && !state.is_removed {
                let is_linked = other == node || (is_open(node, other) && is_open(other, node));
                voters += 1;
                followers += usize::from(is_linked && state.observation.epoch <= epoch);
            }
        }
        2 * followers > voters
    }
}
