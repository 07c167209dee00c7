//! The nodes and clients that must recover after the heal.
//!
//! Only a node that is down, cut off or without its data is skipped. A node or link that a fault
//! degrades is checked like any other, until a check fails. The later checks then omit all degraded
//! parts, so that they can still find a violation among the healthy ones.

use std::collections::BTreeSet;

use crate::base::id::{Endpoint, NodeId};
use crate::base::sorted::Map;
use crate::base::time::Instant;
use crate::check::PropertyId;
use crate::judge::health::{CutOff, Grade, Health, connected};
use crate::judge::membership::{Membership, missing_quorum};
use crate::judge::{Cluster, describe};
use crate::result::reason::{Reason, ReasonKind};
use crate::result::table::Finding;

#[derive(Clone)]
pub(in crate::judge) struct Scope {
    healed_at: Instant,
    has_ended_fault: bool,
    /// The members at the heal, and the hosted nodes that have been added since.
    members: BTreeSet<NodeId>,
    /// The nodes that had lost data at the heal, and that no quorum therefore counts on.
    damaged: BTreeSet<NodeId>,
    /// The faults on the degraded parts, once the checks omit those.
    degrading_faults: Vec<usize>,
    /// The nodes and clients that some check has omitted.
    omitted: Map<Endpoint, ReasonKind>,
    /// Whether permanent cuts have left the leader without the other nodes that the service needs.
    is_service_blocked: bool,
    faults_behind_lost_quorum: Vec<usize>,
}

impl Scope {
    pub(super) fn new(cluster: &Cluster<'_>, has_ended_fault: bool) -> Scope {
        let membership = Membership::of(cluster);
        Scope {
            healed_at: cluster.now,
            has_ended_fault,
            members: cluster.nodes().filter(|&node| membership.all_include(node)).collect(),
            damaged: cluster.nodes().filter(|&node| cluster.is_lost(node)).collect(),
            degrading_faults: Vec::new(),
            omitted: Map::new(),
            is_service_blocked: false,
            faults_behind_lost_quorum: Vec::new(),
        }
    }

    #[inline]
    pub(in crate::judge) fn healed_at(&self) -> Instant {
        self.healed_at
    }

    /// Names the time of the heal, which may have had no fault to end.
    pub(in crate::judge) fn describe_heal(&self) -> String {
        let event = if self.has_ended_fault { "the faults ended" } else { "the check of liveness began" };
        format!("{event} at {}", self.healed_at)
    }

    pub(in crate::judge) fn members(&self) -> &BTreeSet<NodeId> {
        &self.members
    }

    pub(in crate::judge) fn add_member(&mut self, node: NodeId) {
        self.members.insert(node);
    }

    /// Grades the cluster by the faults that have had an effect.
    pub(in crate::judge) fn health(&self, cluster: &Cluster<'_>) -> Health {
        self.select(Health::observed(cluster))
    }

    /// Keeps the parts that the checks omit.
    pub(super) fn select(&self, health: Health) -> Health {
        if self.spares_degraded() { health } else { health.only_failures() }
    }

    pub(in crate::judge) fn spares_degraded(&self) -> bool {
        !self.degrading_faults.is_empty()
    }

    /// Makes the checks omit the degraded parts, if there are any and the others are a quorum.
    /// Returns whether that is a change.
    pub(super) fn spare_degraded(&mut self, cluster: &Cluster<'_>) -> bool {
        let health = Health::observed(cluster);
        if self.spares_degraded()
            || !health.is_degraded()
            || missing_quorum(cluster, &self.core(cluster, &health)).is_some()
        {
            return false;
        }
        self.degrading_faults = health.degrading_faults();
        true
    }

    pub(in crate::judge) fn degrading_faults(&self) -> &[usize] {
        &self.degrading_faults
    }

    pub(in crate::judge) fn is_service_blocked(&self) -> bool {
        self.is_service_blocked
    }

    pub(super) fn set_service_blocked(&mut self, is_blocked: bool) {
        self.is_service_blocked = is_blocked;
    }

    pub(in crate::judge) fn faults_behind_lost_quorum(&self) -> &[usize] {
        &self.faults_behind_lost_quorum
    }

    /// Returns the nodes that have been able to work together since the heal.
    pub(in crate::judge) fn core(&self, cluster: &Cluster<'_>, health: &Health) -> BTreeSet<NodeId> {
        health.core_of(cluster, &health.fit_nodes(cluster) - &self.damaged)
    }

    /// Returns the nodes that must have recovered. Under a stable leader, a member needs only its
    /// link to that leader. Otherwise it needs links to all the other required nodes.
    pub(in crate::judge) fn required_nodes(
        &self,
        cluster: &Cluster<'_>,
        health: &Health,
        cut_off: &CutOff,
        members: &BTreeSet<NodeId>,
    ) -> BTreeSet<NodeId> {
        let mut fit = &health.fit_nodes(cluster) - &self.damaged;
        let is_restorable = |&node: &NodeId| health.node(node) == Grade::Healthy && cluster.must_restore(node);
        fit.extend(cluster.learners().into_iter().filter(is_restorable));
        let between_nodes = health.faulty_links().filter(|link| matches!(link, (Endpoint::Node(_), Endpoint::Node(_))));
        let mut required = connected(fit.clone(), between_nodes.collect());
        let is_stable = || cluster.now.since(cluster.last_election()).times(2) >= cluster.now.since(self.healed_at);
        if cut_off.has_leader && is_stable() {
            required.extend(fit.intersection(members));
        }
        required.retain(|&node| !cut_off.has_node(node));
        required
    }

    /// Returns a finding unless the remaining nodes are a quorum. It is a violation if no fault
    /// explains that. Beyond the assumptions, the clients' waits decide instead.
    pub(super) fn check_quorum(&mut self, cluster: &Cluster<'_>) -> Option<Finding> {
        if cluster.plan.checks_beyond_assumptions() {
            return None;
        }
        let core = self.core(cluster, &Health::observed(cluster).only_failures());
        let members = missing_quorum(cluster, &core)?.members;
        let gone = &members - &core;
        let losses = gone.iter().flat_map(|&node| cluster.loss_faults(node));
        self.faults_behind_lost_quorum = losses.chain(cluster.faults_in_force().map(|(index, ..)| index)).collect();
        let cause = match gone.iter().filter(|&&node| cluster.is_lost(node)).count() {
            0 => "a permanent fault stops or cuts off part of the cluster",
            lost if lost == gone.len() => "disk lost or corrupted",
            _ => "disk lost or corrupted, or a permanent fault",
        };
        let (left, all, names) = (members.len() - gone.len(), members.len(), describe::names(&members));
        let rest = format!("the remaining {left} of {all} members ({names}) do not form a quorum");
        let gone = describe::names(&gone);
        if self.faults_behind_lost_quorum.is_empty() {
            let story = format!("{gone} stopped working although no disk lost synced data, and {rest}");
            return Some(Finding::broken(describe::violation(cluster, PropertyId::SERVICE, vec![story])));
        }
        Some(Finding::LostQuorum(format!("{gone} cannot be relied on ({cause}), and {rest}")))
    }

    /// Records that a check omits a node or a client.
    pub(in crate::judge) fn omit(&mut self, party: Endpoint) {
        let kind = if self.spares_degraded() { ReasonKind::Degraded } else { ReasonKind::Skipped };
        self.omitted.get_or_insert_with(party, || kind);
    }

    pub(in crate::judge) fn omits(&self, party: Endpoint) -> bool {
        self.omitted.contains_key(&party)
    }

    /// Returns the open rows of a property of nodes.
    pub(in crate::judge) fn omitted_nodes(&self, property: &PropertyId) -> Vec<Finding> {
        self.open_rows(property, |party| matches!(party, Endpoint::Node(_)))
    }

    /// Returns those of a property of clients.
    pub(super) fn omitted_clients(&self, property: &PropertyId) -> Vec<Finding> {
        self.open_rows(property, |party| matches!(party, Endpoint::Client(_)))
    }

    fn open_rows(&self, property: &PropertyId, is_included: fn(Endpoint) -> bool) -> Vec<Finding> {
        let row = |(&party, &kind): (&Endpoint, &ReasonKind)| {
            let cause = match kind {
                ReasonKind::Degraded => "a part that a permanent fault degrades has not recovered in time",
                _ => "a permanent fault or lost data exempts a part of the cluster",
            };
            Finding::open(property.clone(), Reason::new(kind, cause, "")).about(party)
        };
        self.omitted.iter().filter(|(party, _)| is_included(**party)).map(row).collect()
    }
}
