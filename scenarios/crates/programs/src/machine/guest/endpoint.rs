//! Takes a container off its networks while its program does not run.
//!
//! Docker deletes the endpoint and its names at every exit (moby, `daemon/start.go`, `Cleanup`).
//! Clients and test commands stand for the host, so they keep the names, and their connections are
//! refused, as on a published port.

use std::net::Ipv4Addr;

use shaketable_guest::Packet;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::node::hosted::HostedEvent;
use shaketable_sim::result::remark::{Remark, RemarkClass};

use super::Guest;
use crate::machine::io::{Action, Io};

/// The time that the deletion takes. Until then, the kernel completes the closed connections.
const CLEANUP: Span = Span::millis(100);

/// The state of a machine's network endpoint, and its resolver's list of stopped peers.
#[derive(Default)]
pub(super) struct Endpoint {
    /// When its program ended, or [`Instant::ZERO`] if it has not started.
    stopped_at: Option<Instant>,
    /// The stopped containers that its resolver knows.
    stopped_peers: Vec<NodeId>,
    /// The number of starts and stops in the cluster at the last update of that list.
    known_changes: Option<u64>,
    /// The stopped containers that its present program has failed to look up.
    reported: Vec<NodeId>,
}

impl Guest {
    fn has_endpoint(&self, node: NodeId) -> bool {
        self.config.program.has_endpoint(node.index(), self.config.nodes)
    }

    pub(super) fn attach_endpoint(&mut self) {
        self.endpoint.stopped_at = None;
        self.endpoint.reported.clear();
        self.cluster.peers.borrow_mut().set_attached(self.me, true);
    }

    pub(super) fn detach_endpoint(&mut self, at: Instant) {
        if self.has_endpoint(self.me) {
            self.endpoint.stopped_at.get_or_insert(at);
            self.cluster.peers.borrow_mut().set_attached(self.me, false);
        }
    }

    fn is_outside(&self, address: Ipv4Addr) -> bool {
        self.config.is_client(self.config.machine_at(address))
    }

    /// A command may still run in a service that has completed.
    pub(super) fn exchanges_packets_with(&self, peer: Ipv4Addr) -> bool {
        self.endpoint.stopped_at.is_none_or(|at| {
            self.now < at + CLEANUP || self.is_outside(peer) || !self.jobs.is_empty() || !self.tests.is_idle()
        })
    }

    pub(super) fn accepts(&self, packet: &Packet) -> bool {
        let sender = *packet.from.ip();
        if self.endpoint.stopped_at.is_some() && packet.is_connection_request() {
            return self.is_outside(sender);
        }
        self.exchanges_packets_with(sender)
    }

    /// Tells the machine which containers have stopped or started since it last ran.
    pub(super) fn update_stopped_peers(&mut self) {
        let peers = self.cluster.peers.borrow();
        if self.endpoint.known_changes.replace(peers.endpoint_changes) == Some(peers.endpoint_changes)
            || (self.config.is_client(self.me) && !self.config.has_proxies(self.me))
        {
            return;
        }
        let is_stopped = |node: &NodeId| *node != self.me && !peers.is_attached(*node) && self.has_endpoint(*node);
        let stopped: Vec<NodeId> = NodeId::all(self.config.nodes).filter(is_stopped).collect();
        drop(peers);
        if stopped != self.endpoint.stopped_peers {
            self.endpoint.reported.retain(|node| stopped.contains(node));
            self.endpoint.stopped_peers = stopped;
            self.update_addressing();
        }
    }

    pub(super) fn update_addressing(&mut self) {
        let addressing = self.cluster.faults.borrow().addressing(self.me, &self.endpoint.stopped_peers, &self.config);
        self.probes.address = addressing.address;
        self.host.machine.borrow_mut().set_addressing(&addressing);
    }

    /// Gives advice on an exit that a restart policy hides, if it follows a failed lookup.
    pub(super) fn advise_on_lookup(&self, io: &mut Io<'_>) {
        let Some(server) = self.endpoint.reported.first().filter(|_| self.restarted_at.is_some()) else { return };
        let [name, server] =
            [self.me, *server].map(|node| self.config.program.group_of(node.index(), self.config.nodes).name);
        let reason = format!("{name} cannot start while {server} is stopped, because that name does not resolve");
        let remark = Remark::new(RemarkClass::Advice, "start-needs-name", &reason, "resolve the name when it is used");
        io.actions.push(Action::Program(HostedEvent::Remark(Box::new(remark))));
    }

    pub(super) fn on_lookup_of_stopped(&mut self, server: NodeId, io: &mut Io<'_>) {
        if !self.endpoint.stopped_peers.contains(&server) || self.config.is_client(self.me) {
            return;
        }
        self.cluster.peers.borrow_mut().on_failed_lookup(self.me, server);
        if !self.endpoint.reported.contains(&server) {
            self.endpoint.reported.push(server);
            let name = self.config.name(server);
            io.actions.push(Action::Log(format!("(a lookup of {name} fails, because it does not run)")));
        }
    }
}
