//! Translates the addresses of connections to the published ports of `localhost`.
//!
//! Their packets cross the simulated network, so faults affect them. The sockets keep their
//! loopback addresses, and the id of a connection finds its socket, so this needs no table.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use super::Network;
use crate::model::packet::{Body, Flag, Packet, Segment};
use crate::model::socket::Shared;

const LOCALHOST: [IpAddr; 2] = [IpAddr::V4(Ipv4Addr::LOCALHOST), IpAddr::V6(Ipv6Addr::LOCALHOST)];

impl Network {
    /// Redirects a segment for a published port to its service, unless a local socket takes it.
    pub(super) fn translate_outgoing(&self, packet: Packet) -> Packet {
        match self.published_target(&packet) {
            Some(target) => Packet::new(SocketAddr::new(self.address.into(), packet.from.port()), target, packet.body),
            None => packet,
        }
    }

    fn published_target(&self, packet: &Packet) -> Option<SocketAddr> {
        let port = self.options.published.iter().find(|port| port.local == packet.to.port())?;
        let Body::Tcp(segment) = &packet.body else { return None };
        let from = SocketAddr::new(packet.source, packet.from.port());
        let to = SocketAddr::new(packet.destination, packet.to.port());
        let has_listener = || segment.flag == Flag::Syn && self.receiver(false, from, to).is_some();
        if !LOCALHOST.contains(&to.ip()) || self.owner(from, to, segment).is_some() || has_listener() {
            return None;
        }
        let (_, address) = self.hosts.iter().find(|(name, _)| *name == port.host)?;
        // Docker closes the published ports of a stopped container, so connections are refused.
        (!self.stopped.contains(address)).then(|| SocketAddr::new((*address).into(), port.target))
    }

    /// Returns the socket of a service's segment, if it has connected to a published port.
    pub(super) fn translated_owner(&self, from: SocketAddr, to: SocketAddr, segment: &Segment) -> Option<Shared> {
        let ports = self.options.published.iter().filter(|port| port.target == from.port());
        let mut peers = ports.flat_map(|port| LOCALHOST.map(|ip| SocketAddr::new(ip, port.local)));
        peers.find_map(|peer| self.owner(peer, SocketAddr::new(peer.ip(), to.port()), segment))
    }
}
