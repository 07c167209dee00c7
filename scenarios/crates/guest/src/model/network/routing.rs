//! Assigns addresses to sockets, and finds the route and the receiver of a packet.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::rc::Rc;

use shaketable_sim::base::digest::digest_of;

use super::interface::{ETHERNET, LOOPBACK, interfaces};
use super::{Network, interface_of};
use crate::model::abi::{EACCES, EADDRINUSE, EADDRNOTAVAIL, EAFNOSUPPORT, EINVAL, ENETUNREACH, ENODEV, Result};
use crate::model::packet::Packet;
use crate::model::socket::message::Outgoing;
use crate::model::socket::{Icmp, Shared, Socket};
use crate::network::Bridge;

const FIRST_EPHEMERAL_PORT: u16 = 32_768;
const EPHEMERAL_PORTS: u32 = 28_232;

/// Returns whether two sockets compete for the same packets, and have not agreed to share them.
pub(super) fn compete(one: &Socket, other: &Socket) -> bool {
    (one.local.port(), one.is_udp(), one.icmp) == (other.local.port(), other.is_udp(), other.icmp)
        && !std::ptr::eq(one, other)
        && (one.covers(other.local.ip()) || other.covers(one.local.ip()))
        && one.options.device.zip(other.options.device).is_none_or(|(one, other)| one == other)
        && !(one.options.reuse_port && other.options.reuse_port)
}

impl Network {
    pub(super) fn is_local(&self, ip: IpAddr) -> bool {
        ip.is_loopback() || ip.is_unspecified() || self.machine_of(ip) == Some(self.address)
    }

    /// Returns the machine that would own an address, if `eth0` has that family.
    fn machine_of(&self, ip: IpAddr) -> Option<Ipv4Addr> {
        self.options.machine_of(ip).filter(|_| ip.is_ipv4() || self.options.has_ipv6())
    }

    pub(super) fn is_reachable(&self, ip: IpAddr) -> bool {
        let has_route = |bridge: &Bridge| match ip {
            IpAddr::V4(ip) => bridge.separated.contains(&ip) || bridge.links.iter().any(|link| link.contains(ip)),
            IpAddr::V6(_) => false,
        };
        self.is_local(ip)
            || self.machine_of(ip).is_some_and(|machine| self.is_host(machine))
            || self.options.bridge.as_ref().is_some_and(has_route)
    }

    /// Names the machines of a packet's static IPv6 addresses, which only the options tell.
    pub(super) fn locate(&self, packet: &mut Packet) {
        for (ip, end) in [(packet.source, &mut packet.from), (packet.destination, &mut packet.to)] {
            if let Some((machine, _)) = self.options.static_ipv6.iter().find(|(_, address)| ip == *address) {
                end.set_ip(*machine);
            }
        }
    }

    /// Returns whether an address is for multicast or broadcast.
    pub(super) fn is_group(&self, ip: IpAddr) -> bool {
        ip.is_multicast()
            || ip == Ipv4Addr::BROADCAST
            || (interfaces(self.address, &self.options).iter().any(|one| ip == one.broadcast())
                && self.hosts.iter().all(|(_, host)| ip != *host))
    }

    pub(crate) fn bind(&mut self, shared: &Shared, address: SocketAddr) -> Result<()> {
        let (ip, socket) = (address.ip(), shared.borrow());
        if !self.is_local(ip) && !self.is_group(ip) && !socket.options.free_bind {
            return Err(EADDRNOTAVAIL);
        } else if socket.icmp == Some(Icmp::Raw) {
            drop(socket);
            shared.borrow_mut().local.set_ip(ip);
            return Ok(());
        } else if socket.local.port() != 0 || (ip.is_ipv4() && socket.options.ipv6_only) {
            return Err(EINVAL);
        }
        drop(socket);
        let port = if address.port() == 0 { self.ephemeral_port()? } else { address.port() };
        let before = std::mem::replace(&mut shared.borrow_mut().local, SocketAddr::new(ip, port));
        let rival = self.find_in_namespace(|other| {
            let socket = shared.borrow();
            compete(&socket, other)
                && !(socket.options.reuse_address && other.options.reuse_address && !other.is_listening())
        });
        let socket = &mut *shared.borrow_mut();
        if rival.is_some() {
            socket.local = before;
            return Err(EADDRINUSE);
        }
        socket.requested = address;
        socket.options.ipv6_only |= ip.is_ipv6() && !ip.is_unspecified();
        Ok(())
    }

    fn ephemeral_port(&mut self) -> Result<u16> {
        for _ in 0..EPHEMERAL_PORTS {
            let port = FIRST_EPHEMERAL_PORT + (self.next_number() % EPHEMERAL_PORTS) as u16;
            if self.find_in_namespace(|socket| socket.local.port() == port).is_none() {
                return Ok(port);
            }
        }
        Err(EADDRINUSE)
    }

    pub(super) fn ensure_bound(&mut self, socket: &Shared) -> Result<()> {
        if socket.borrow().local.port() == 0 {
            let port = self.ephemeral_port()?;
            socket.borrow_mut().local.set_port(port);
        }
        Ok(())
    }

    /// Returns the source, the destination and the interface of packets to an address.
    pub(super) fn route(
        &mut self,
        shared: &Shared,
        mut to: SocketAddr,
        outgoing: &Outgoing,
    ) -> Result<(SocketAddr, SocketAddr, u32)> {
        let socket = shared.borrow();
        let (options, bound) = (&socket.options, outgoing.source.unwrap_or(socket.local.ip()));
        let source = Some(bound).filter(|&ip| !ip.is_unspecified() && !self.is_group(ip));
        if to.ip().is_unspecified() {
            let ipv4 = source.filter(IpAddr::is_ipv4).unwrap_or(Ipv4Addr::LOCALHOST.into());
            to.set_ip(if to.is_ipv4() || bound.is_ipv4() { ipv4 } else { Ipv6Addr::LOCALHOST.into() });
        }
        let (ip, chosen) = (to.ip(), outgoing.interface.or(options.device));
        let index = if ip.is_multicast() || ip == Ipv4Addr::BROADCAST {
            let configured = options.ip(ip).multicast_interface.filter(|_| ip.is_multicast());
            chosen.or(configured).or(source.map(interface_of)).unwrap_or(ETHERNET)
        } else if chosen == Some(LOOPBACK) && !self.is_local(ip) {
            return Err(ENETUNREACH);
        } else {
            interface_of(ip)
        };
        let interface =
            interfaces(self.address, &self.options).into_iter().find(|one| one.index == index).ok_or(ENODEV)?;
        let own = if ip.is_ipv4() { Some(interface.ipv4.into()) } else { interface.ipv6.map(IpAddr::V6) };
        let from = source.or(own).ok_or(ENETUNREACH)?;
        // Programs connect a UDP socket to a public address to learn their own.
        let has_route = self.is_reachable(ip) || (socket.is_udp() && (ip.is_ipv4() || ip.is_multicast()));
        if ip.is_ipv6() && bound.is_ipv4() {
            return Err(EAFNOSUPPORT);
        } else if !has_route || !self.is_local(from) || (ip.is_ipv4() && (options.ipv6_only || from.is_ipv6())) {
            return Err(ENETUNREACH);
        } else if from.is_loopback() && index == ETHERNET && !self.is_local(ip) {
            return Err(EINVAL);
        } else if self.is_group(ip) && !ip.is_multicast() && !options.broadcast {
            return Err(EACCES);
        }
        drop(socket);
        self.ensure_bound(shared)?;
        Ok((SocketAddr::new(from, shared.borrow().local.port()), to, index))
    }

    /// Returns the UDP sockets or the listeners that match a packet, oldest first.
    pub(super) fn receivers(&self, udp: bool, from: SocketAddr, to: SocketAddr, interface: u32) -> Vec<&Shared> {
        let matches = |socket: &Socket| {
            socket.local.port() == to.port()
                && (if udp { socket.is_udp() } else { socket.is_listening() })
                && socket.icmp.is_none()
                && socket.covers(to.ip())
                && socket.peer.is_none_or(|peer| peer == from)
                && socket.options.device.is_none_or(|device| device == interface)
        };
        self.sockets.candidates(to.port(), from).filter(|socket| matches(&socket.borrow())).collect()
    }

    /// Selects the most specific receiver. Among equals, `SO_REUSEPORT` selects by a hash of the
    /// sender, and otherwise the newest wins.
    pub(super) fn receiver(&self, udp: bool, from: SocketAddr, to: SocketAddr) -> Option<Shared> {
        let rank = |socket: &&Shared| {
            let socket = socket.borrow();
            (socket.local == to, socket.peer.is_some(), socket.options.device.is_some(), !socket.ipv6)
        };
        let mut equals = self.receivers(udp, from, to, interface_of(to.ip()));
        let best = equals.iter().copied().max_by_key(rank)?;
        if !best.borrow().options.reuse_port {
            return Some(Rc::clone(best));
        }
        equals.retain(|socket| rank(socket) == rank(&best));
        let hash = digest_of(&(self.options.machine_of(from.ip()).map_or(0, Ipv4Addr::to_bits), from.port()));
        Some(Rc::clone(equals[(hash >> 32) as usize % equals.len()]))
    }
}
