//! Tracks which nodes of a run are up, and which are clients of which.

use std::collections::{BTreeMap, BTreeSet};

use shaketable_guest::Packet;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::Instant;
use shaketable_sim::node::hosted::Outages;

use super::traffic::Series;

/// The state of a node's program.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(crate) enum Phase {
    #[default]
    Down,
    /// It is busy with its start, or has failed its health check since.
    Starting,
    Up,
    /// It has passed its health check, if it has one.
    Healthy,
    Completed,
}

/// The traffic of a client with one server. The times are on the client's clock.
#[derive(Default)]
pub(crate) struct Contact {
    awaits_response: bool,
    /// Whether the client has met an outage, and has had no regular response since.
    is_disrupted: bool,
    /// Whether the server has stopped while the client was paused. The end of their connection then
    /// arrives after the outage.
    has_missed_stop: bool,
    /// The arrivals of data from the server.
    pub(crate) responses: Option<Series>,
}

#[derive(Default)]
pub(crate) struct Peers {
    outages: Outages,
    phases: BTreeMap<NodeId, Phase>,
    /// The nodes whose programs run, and how often that has changed.
    attached: BTreeSet<NodeId>,
    pub(super) endpoint_changes: u64,
    /// Whether each program was restarted a few seconds ago.
    restarting: BTreeMap<NodeId, bool>,
    /// By client and server. The client has opened a connection.
    contacts: BTreeMap<(NodeId, NodeId), Contact>,
    /// The clients and servers that share sockets, and whether the server has stopped since the
    /// client started. Their traffic is not visible.
    local: BTreeMap<(NodeId, NodeId), bool>,
    /// The clients and servers between which an application fault has acted since the client
    /// started. A response does not end that: a pool may still hold a broken connection.
    disturbed: BTreeSet<(NodeId, NodeId)>,
    /// The sum of the steps of each node's wall clock, in nanoseconds.
    clock_steps: BTreeMap<NodeId, i64>,
    /// The nodes whose clocks were set back while their present programs ran.
    set_back: BTreeSet<NodeId>,
    /// Whether a program has asked for a period without faults.
    pub(super) has_quiet_periods: bool,
    /// How often a fault has begun or ended, or a program has exited, since time 0.
    pub(crate) disruptions: u64,
}

impl Peers {
    pub(super) fn set_outages(&mut self, outages: Outages) {
        self.phases.retain(|node, phase| *phase == Phase::Completed || !outages.stopped.contains(node));
        self.local.iter_mut().for_each(|((_, server), has_stopped)| *has_stopped |= outages.stopped.contains(server));
        for ((client, server), contact) in &mut self.contacts {
            contact.has_missed_stop |= outages.stalled.contains(client) && outages.stopped.contains(server);
        }
        let had_outage = self.has_outage();
        self.outages = outages;
        self.disruptions += u64::from(had_outage || self.has_outage());
        let pairs = self.contacts.keys().filter(|&&(client, server)| self.is_unavailable(client, server));
        for pair in pairs.copied().collect::<Vec<_>>() {
            self.contacts.entry(pair).and_modify(|contact| contact.is_disrupted |= contact.awaits_response);
        }
    }

    pub(super) fn has_outage(&self) -> bool {
        let Outages { stopped, stalled, disks, disturbed, links } = &self.outages;
        disturbed.len() + stopped.len() + stalled.len() + disks.len() + links.len() > 0
    }

    pub(crate) fn phase(&self, node: NodeId) -> Phase {
        self.phases.get(&node).copied().unwrap_or_default()
    }

    pub(super) fn set_phase(&mut self, node: NodeId, phase: Phase, is_restarting: bool) {
        self.restarting.insert(node, is_restarting);
        self.phases.insert(node, phase);
    }

    pub(super) fn is_attached(&self, node: NodeId) -> bool {
        self.attached.contains(&node)
    }

    pub(super) fn set_attached(&mut self, node: NodeId, is_attached: bool) {
        let has_changed = if is_attached { self.attached.insert(node) } else { self.attached.remove(&node) };
        self.endpoint_changes += u64::from(has_changed);
    }

    /// Notes that a client has not found a stopped server, which is like a refused connection.
    pub(super) fn on_failed_lookup(&mut self, client: NodeId, server: NodeId) {
        if self.phase(server) != Phase::Completed {
            self.contacts.entry((client, server)).or_default().is_disrupted = true;
        }
    }

    pub(super) fn set_clock_step(&mut self, node: NodeId, step: i64) {
        let before = self.clock_steps.insert(node, step).unwrap_or(0);
        if step < before {
            self.set_back.insert(node);
        }
    }

    /// Returns whether a node may wait for deadlines that a step of its clock has postponed.
    pub(super) fn was_set_back(&self, node: NodeId) -> bool {
        self.set_back.contains(&node)
    }

    /// Forgets what an earlier process of this node has met.
    pub(super) fn on_start(&mut self, node: NodeId) {
        self.set_back.remove(&node);
        self.disturbed.retain(|(client, _)| *client != node);
        self.local.iter_mut().for_each(|((client, _), has_stopped)| *has_stopped &= *client != node);
        for (_, contact) in self.contacts.iter_mut().filter(|((client, _), _)| *client == node) {
            contact.is_disrupted = false;
            contact.has_missed_stop = false;
            contact.awaits_response = false;
        }
    }

    /// Notes that a fault has failed a client's use of a server. The client may pass the error on.
    pub(super) fn disturb(&mut self, client: NodeId, server: NodeId) {
        self.disturbed.insert((client, server));
        self.disturb_clients(client);
    }

    /// Notes that a fault may fail the requests of a server's direct and indirect clients.
    pub(super) fn disturb_clients(&mut self, server: NodeId) {
        self.disruptions += 1;
        let mut visited = BTreeSet::from([server]);
        let mut pending = vec![server];
        while let Some(server) = pending.pop() {
            for &(client, _) in self.contacts.keys().chain(self.local.keys()).filter(|(_, used)| *used == server) {
                self.disturbed.insert((client, server));
                if visited.insert(client) {
                    pending.push(client);
                }
            }
        }
    }

    fn disturbed_dependency(&self, node: NodeId) -> Option<NodeId> {
        let mut servers = self.disturbed.iter().filter(|(client, _)| *client == node).map(|(_, server)| *server);
        servers.find(|server| !self.contacts.contains_key(&(*server, node)))
    }

    pub(super) fn on_local_connection(&mut self, client: NodeId, server: NodeId) {
        self.local.entry((client, server)).or_default();
    }

    fn local_servers(&self, node: NodeId) -> impl Iterator<Item = NodeId> {
        self.local.keys().filter(move |(client, _)| *client == node).map(|(_, server)| *server)
    }

    pub(super) fn on_send(&mut self, client: NodeId, server: NodeId, packet: &Packet) {
        let is_request = !packet.payload().is_empty() && self.contacts.contains_key(&(client, server));
        if is_request || packet.is_connection_request() {
            let is_unavailable = self.is_unavailable(client, server);
            let contact = self.contacts.entry((client, server)).or_default();
            contact.awaits_response = true;
            contact.is_disrupted |= is_unavailable;
        }
    }

    pub(super) fn on_receive(&mut self, client: NodeId, server: NodeId, packet: &Packet, now: Instant) {
        if packet.is_acknowledgment() || !self.contacts.contains_key(&(client, server)) {
            return;
        }
        // If both restart together, the response may only say that the server is not ready.
        let are_racing = [client, server].iter().all(|node| self.restarting.get(node) == Some(&true));
        let is_unavailable = are_racing || self.is_unavailable(client, server);
        let contact = self.contacts.entry((client, server)).or_default();
        // Some servers close with a reset after their response.
        contact.is_disrupted |= is_unavailable || (packet.is_reset() && contact.awaits_response);
        if packet.payload().is_empty() {
            contact.is_disrupted |= std::mem::take(&mut contact.has_missed_stop);
        } else {
            Series::extend(&mut contact.responses, now);
            contact.awaits_response = false;
            contact.is_disrupted = is_unavailable;
        }
    }

    /// Returns the nodes that a node connects to, unless they also connect to it. The members of a
    /// cluster must tolerate each other's outages, so they are not dependencies.
    pub(crate) fn servers(&self, node: NodeId) -> impl Iterator<Item = (NodeId, &Contact)> {
        let own = self.contacts.range((node, NodeId::at(0))..).take_while(move |((client, _), _)| *client == node);
        let all = own.map(|((_, server), contact)| (*server, contact));
        all.filter(move |(server, _)| !self.contacts.contains_key(&(*server, node)))
    }

    pub(crate) fn has_clients(&self, node: NodeId) -> bool {
        self.contacts.keys().chain(self.local.keys()).any(|(_, server)| *server == node)
    }

    /// Returns a dependency that is down, or that was when the node last used it.
    pub(crate) fn failed_dependency(&self, node: NodeId, declared: &[NodeId]) -> Option<NodeId> {
        let disrupted = self.servers(node).find(|(_, contact)| contact.is_disrupted);
        let is_down = |server: &NodeId| !self.contacts.contains_key(&(*server, node)) && self.is_down(node, *server);
        // The connections of a machine without an interface count as those of its owner.
        let has_failed = |&server: &NodeId| {
            self.local[&(node, server)]
                || self.is_unavailable(node, server)
                || self.servers(server).any(|(_, contact)| contact.is_disrupted)
        };
        disrupted
            .map(|(server, _)| server)
            .or_else(|| declared.iter().copied().find(is_down))
            .or_else(|| self.local_servers(node).find(has_failed))
            .or_else(|| self.disturbed_dependency(node))
    }

    /// Returns whether a server is down, or one that it uses.
    fn is_unavailable(&self, client: NodeId, server: NodeId) -> bool {
        let mut visited = BTreeSet::from([client]);
        let mut pending = vec![(client, server)];
        while let Some((from, to)) = pending.pop() {
            if to != client && self.is_down(from, to) {
                return true;
            } else if visited.insert(to) {
                pending.extend(self.local_servers(to).map(|next| (to, next)));
                pending.extend(self.servers(to).map(|(next, _)| (to, next)));
            }
        }
        false
    }

    fn is_down(&self, client: NodeId, server: NodeId) -> bool {
        let Outages { stopped, stalled, disks, links, .. } = &self.outages;
        let has_fault = [stopped, stalled, disks].iter().any(|nodes| nodes.contains(&server));
        let is_cut = links.contains(&(client, server)) || links.contains(&(server, client));
        let is_cut = is_cut && !self.local.contains_key(&(client, server));
        let phase = self.phase(server);
        phase != Phase::Completed && (phase < Phase::Up || has_fault || is_cut)
    }
}
