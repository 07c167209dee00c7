//! Sends and delivers UDP datagrams.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use super::interface::{ETHERNET, interfaces};
use super::{NAME_SERVER, Network, dns};
use crate::model::abi::{ECONNREFUSED, EDESTADDRREQ, EINVAL, EMSGSIZE, ENETUNREACH, EPIPE, Nanos, Result};
use crate::model::packet::{Body, Packet};
use crate::model::socket::message::{Address, Header, Incoming, Notification, Outgoing};
use crate::model::socket::{DATAGRAM_OVERHEAD, Role, Shared, Socket};

/// The most datagrams into which `UDP_SEGMENT` splits a send.
const MAX_SEGMENTS: usize = 64;

/// The multicast groups of which every interface is a member.
const ALL_HOSTS: [IpAddr; 2] =
    [IpAddr::V4(Ipv4Addr::new(224, 0, 0, 1)), IpAddr::V6(Ipv6Addr::new(0xff02, 0, 0, 0, 0, 0, 0, 1))];

pub(super) fn enqueue(socket: &mut Socket, from: SocketAddr, header: Header, bytes: Vec<u8>, now: Nanos) {
    let from = Some(Address::Inet(socket.shown(from)));
    let Role::Udp(udp) = &mut socket.role else { return };
    if udp.used <= socket.options.receive_buffer {
        udp.used += bytes.len() + DATAGRAM_OVERHEAD;
        udp.queue.push_back(Incoming { from, header: Some(header), time: Some(now), ..bytes.into() });
        udp.edges.read += 1;
    }
}

impl Network {
    pub(super) fn send_datagram(&mut self, shared: &Shared, bytes: &[u8], outgoing: &Outgoing) -> Result<()> {
        if shared.borrow().icmp.is_some() {
            return self.send_icmp(shared, bytes, outgoing);
        }
        let (data, first) = {
            let Socket { role: Role::Udp(udp), peer, .. } = &mut *shared.borrow_mut() else { return Err(EPIPE) };
            udp.error.take().or(udp.write_shut.then_some(EPIPE)).map_or(Ok(()), Err)?;
            let new = || (Vec::new(), Outgoing { to: outgoing.to.or(*peer), ..outgoing.clone() });
            let (held, first) = udp.corked.take().unwrap_or_else(new);
            ([&held, bytes].concat(), first)
        };
        let (from, to, interface) = self.route(shared, first.to.ok_or(EDESTADDRREQ)?, &first)?;
        let Socket { role: Role::Udp(udp), options, .. } = &mut *shared.borrow_mut() else { return Err(EPIPE) };
        let (ip, is_multicast) = (options.ip(to.ip()), to.ip().is_multicast());
        let (max_len, headers) = if to.is_ipv4() { (65_507, 28) } else { (65_527, 48) };
        let size = first.segment_size.or(options.segment_size).filter(|size| (1..data.len()).contains(size));
        let is_fragmented = size.unwrap_or(data.len()) + headers > self.mtu(to.ip());
        if !self.is_reachable(to.ip()) && !self.is_group(to.ip()) {
            return Err(ENETUNREACH);
        } else if data.len() > max_len || (size.is_none() && is_fragmented && ip.dont_fragment) {
            return Err(EMSGSIZE);
        } else if to.port() == 0 || size.is_some_and(|size| is_fragmented || data.len() > size * MAX_SEGMENTS) {
            return Err(EINVAL);
        } else if outgoing.more || options.cork {
            udp.corked = Some((data, first));
            return Ok(());
        }
        let hops = first.hops.unwrap_or(if is_multicast { ip.multicast_hops } else { ip.hops });
        let header = Header { to: to.ip(), interface, hops, class: first.class.unwrap_or(ip.class) };
        let parts = match size {
            Some(size) => data.chunks(size).map(<[u8]>::to_vec).collect(),
            None => vec![data],
        };
        for packet in parts.into_iter().map(|part| Packet::new(from, to, Body::Udp(header, part))) {
            if self.is_group(to.ip()) {
                let stays = ip.multicast_loop || !is_multicast || interface != ETHERNET;
                self.flood(&packet, stays, interface == ETHERNET && hops > 0);
            } else {
                self.outgoing.push_back(packet);
            }
        }
        Ok(())
    }

    /// Sends copies of a packet to this machine, to the others, or to all.
    fn flood(&mut self, packet: &Packet, here: bool, elsewhere: bool) {
        let mut seen = BTreeSet::from([self.address]);
        let others = self.hosts.iter().map(|(_, host)| *host).filter(|&host| elsewhere && seen.insert(host));
        for machine in others.chain(here.then_some(self.address)) {
            let mut copy = packet.clone();
            copy.to.set_ip(machine);
            self.outgoing.push_back(copy);
        }
    }

    /// Sends the datagram that a socket has held back, if it is no longer corked.
    pub(crate) fn uncork(&mut self, socket: &Shared) {
        if matches!(&socket.borrow().role, Role::Udp(udp) if udp.corked.is_some()) {
            let _ = self.send_datagram(socket, &[], &Outgoing::default()); // Linux reports no error.
        }
    }

    pub(crate) fn mtu(&self, to: IpAddr) -> usize {
        interfaces(self.address, &self.options)[usize::from(!self.is_local(to))].mtu as usize
    }

    pub(super) fn receive_datagram(
        &mut self,
        from: SocketAddr,
        to: SocketAddr,
        header: Header,
        data: Vec<u8>,
        now: Nanos,
    ) {
        if self.is_group(to.ip()) {
            let has_joined = |socket: &Socket| socket.options.groups.contains(&(to.ip(), header.interface));
            let any_has_joined = ALL_HOSTS.contains(&to.ip()) || self.find(has_joined).is_some();
            for socket in self.receivers(true, from, to, header.interface) {
                let socket = &mut *socket.borrow_mut();
                let overhears = any_has_joined && socket.options.ip(to.ip()).multicast_all;
                if !to.ip().is_multicast() || has_joined(socket) || overhears {
                    enqueue(socket, from, header, data.clone(), now);
                }
            }
            return;
        }
        if let Some(client) = self.forwarded_client(from, to) {
            return self.answer_query(client, data);
        }
        // Only a socket with exactly the name server's address replaces it.
        let is_query = to == SocketAddr::new(NAME_SERVER.into(), dns::PORT);
        match self.receiver(true, from, to).filter(|socket| !is_query || socket.borrow().local == to) {
            Some(socket) => enqueue(&mut socket.borrow_mut(), from, header, data, now),
            None if is_query => self.resolve(from, data),
            None => self.reject(from, to, Body::PortUnreachable),
        }
    }

    pub(super) fn receive_port_unreachable(&mut self, from: SocketAddr, to: SocketAddr) {
        let Some(socket) = self.receiver(true, from, to) else { return };
        let Socket { role: Role::Udp(udp), options, peer, notifications, .. } = &mut *socket.borrow_mut() else {
            return;
        };
        let queues = options.ip(from.ip()).queue_errors;
        if queues && notifications.len() < options.receive_buffer / DATAGRAM_OVERHEAD {
            notifications.push_back(Notification::PortUnreachable(from));
        }
        if queues || peer.is_some() {
            udp.error = Some(ECONNREFUSED);
            udp.edges.wake_all();
        }
    }
}
