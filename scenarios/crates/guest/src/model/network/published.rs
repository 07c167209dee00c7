//! Translates the addresses of connections to the published ports of `localhost`.
//!
//! Their packets cross the simulated network, so faults affect them. The sockets keep their
//! loopback addresses, and the id of a connection finds its socket, so this needs no table.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use super::Network;
use crate::model::packet::{Body, Flag, Packet, Segment};
use crate::model::socket::Shared;
use crate::network::PublishedPort;

const LOCALHOST: [IpAddr; 2] = [IpAddr::V4(Ipv4Addr::LOCALHOST), IpAddr::V6(Ipv6Addr::LOCALHOST)];

impl PublishedPort {
    fn addresses(&self) -> [IpAddr; 2] {
        self.address.map_or(LOCALHOST, |address| [address.into(); 2])
    }
}

impl Network {
    /// Redirects a segment for a published port to its service, unless a local socket takes it.
    pub(super) fn translate_outgoing(&self, packet: Packet) -> Packet {
        match self.published_target(&packet) {
            Some(target) => Packet::new(SocketAddr::new(self.address.into(), packet.from.port()), target, packet.body),
            None => packet,
        }
    }

    fn published_port(&self, to: SocketAddr) -> Option<&PublishedPort> {
        let mut all = self.options.published.iter();
        all.find(|port| port.local.contains(&to.port()) && port.addresses().contains(&to.ip()))
    }

    /// Returns whether a socket reaches a service through a proxy, like `docker-proxy`.
    pub(super) fn has_proxy(&self, service: SocketAddr, socket: &Shared) -> bool {
        let IpAddr::V4(service) = service.ip() else { return false };
        let port = socket.borrow().peer.and_then(|peer| self.published_port(peer));
        port.is_some_and(|port| port.has_proxy) && !service.is_loopback() && !self.unpublished.contains(&service)
    }

    fn published_target(&self, packet: &Packet) -> Option<SocketAddr> {
        let to = SocketAddr::new(packet.destination, packet.to.port());
        let port = self.published_port(to)?;
        let Body::Tcp(segment) = &packet.body else { return None };
        let from = SocketAddr::new(packet.source, packet.from.port());
        let has_listener = || segment.flag == Flag::Syn && self.receiver(false, from, to).is_some();
        if self.owner(from, to, segment).is_some() || has_listener() {
            return None;
        }
        let (_, address) = self.hosts.iter().find(|(name, _)| *name == port.host)?;
        // Docker closes the published ports of a stopped container, so connections are refused.
        (!self.stopped.contains(address))
            .then(|| SocketAddr::new((*address).into(), port.target + (to.port() - port.local.start())))
    }

    /// Returns the socket of a service's segment, if it has connected to a published port.
    pub(super) fn translated_owner(&self, from: SocketAddr, to: SocketAddr, segment: &Segment) -> Option<Shared> {
        self.options.published.iter().find_map(|port| {
            let local = port.local.clone().nth(from.port().checked_sub(port.target)?.into())?;
            // A connection to another loopback address may come from `localhost`.
            let mut ends = port.addresses().into_iter().flat_map(|peer| [(peer, peer), (peer, LOCALHOST[0])]);
            ends.find_map(|(peer, own)| {
                self.owner(SocketAddr::new(peer, local), SocketAddr::new(own, to.port()), segment)
            })
        })
    }
}
