//! The other addresses of a link: the gateway, and those that no machine answers for.
//!
//! A packet to an absent host is lost. `connect` fails only when address resolution does, and that
//! starts only when the host's entry in the neighbour table has expired. The times are the defaults
//! of arp(7).

use std::net::{Ipv4Addr, SocketAddr};

use super::Network;
use crate::model::abi::{Nanos, SECOND};
use crate::model::packet::{Body, Packet};
use crate::model::probe::Probe;
use crate::model::socket::{Role, Socket};
use crate::network::Subnet;

/// How long an entry is used without a check: `base_reachable_time`. Linux varies it by half.
const REACHABLE: Nanos = 30 * SECOND;
/// The check of an older entry: `delay_first_probe_time`, and then `ucast_solicit` probes.
const CHECK: Nanos = (5 + 3) * SECOND;
/// The resolution of an address without an entry: `mcast_solicit` requests.
const RESOLUTION: Nanos = 3 * SECOND;

/// An entry of the neighbour table. Linux keeps an unused one while the table is small.
#[derive(Clone, Copy, Debug)]
pub(super) struct Neighbor {
    last_heard: Nanos,
    /// The time of the first packet since then that has found the host absent.
    first_missed: Option<Nanos>,
}

impl Neighbor {
    /// Notes a packet that finds the host absent. Returns whether it causes an error.
    fn miss(&mut self, now: Nanos) -> bool {
        let first_missed = *self.first_missed.get_or_insert(now);
        now >= first_missed.max(self.last_heard + REACHABLE) + CHECK + RESOLUTION
    }
}

impl Network {
    pub(super) fn note_neighbor(&mut self, packet: &Packet, now: Nanos) {
        let sender = *packet.from.ip();
        if self.options.bridge.is_some() && sender != Subnet::HOST {
            self.neighbors.insert(sender, Neighbor { last_heard: now, first_missed: None });
        }
    }

    /// Handles a packet to another address. Returns it if it must enter the simulated network.
    pub(super) fn resolve_neighbor(&mut self, packet: Packet, now: Nanos) -> Option<Packet> {
        let to = *packet.to.ip();
        let bridge = self.options.bridge.as_ref().filter(|_| !Probe::is_receiver(&packet) && !self.is_host(to));
        let is_unused = match bridge {
            Some(bridge) if bridge.separated.contains(&to) => return None,
            Some(bridge) if bridge.gateway == to => {
                self.answer_as_gateway(&packet);
                return None;
            }
            bridge => bridge.is_some(),
        };
        if !is_unused && !self.stopped.contains(&to) {
            return Some(packet);
        }
        let has_expired = self.neighbors.get_mut(&to).is_none_or(|neighbor| neighbor.miss(now));
        let has_failed = has_expired && self.gives_up(&packet);
        // The simulated network knows only the addresses that a machine has or had.
        (!has_failed && (!is_unused || self.neighbors.contains_key(&to))).then_some(packet)
    }

    pub(super) fn is_host(&self, address: Ipv4Addr) -> bool {
        self.hosts.iter().any(|(_, host)| *host == address)
    }

    /// Fails the connection of a request to an absent host, if it has waited long enough.
    fn gives_up(&mut self, packet: &Packet) -> bool {
        let peer = SocketAddr::new(packet.destination, packet.to.port());
        let is_sender = |socket: &Socket| {
            socket.local.port() == packet.from.port() && socket.peer == Some(peer) && !socket.is_udp()
        };
        let Some(socket) = packet.is_connection_request().then(|| self.find(is_sender)).flatten() else { return false };
        let Role::Stream(stream) = &mut socket.borrow_mut().role else { return false };
        stream.connection.on_missing_host()
    }

    /// The gateway is a host without open ports.
    fn answer_as_gateway(&mut self, packet: &Packet) {
        let (from, to) = (packet.from.into(), packet.to.into());
        match &packet.body {
            Body::Tcp(segment) => self.refuse(from, to, segment),
            Body::Udp(..) => self.reject(from, to, Body::PortUnreachable),
            Body::Icmp(..) => self.answer_echo(packet),
            Body::PortUnreachable => {}
        }
    }
}
