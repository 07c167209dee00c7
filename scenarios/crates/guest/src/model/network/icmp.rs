//! ICMP sockets, and the replies to echo requests (RFC 792, RFC 4443).

use std::net::{IpAddr, SocketAddr};

use super::Network;
use super::udp::enqueue;
use crate::model::abi::{EDESTADDRREQ, EINVAL, EMSGSIZE, ENETUNREACH, Nanos, Result};
use crate::model::packet::{Body, Packet};
use crate::model::socket::message::{Header, Outgoing};
use crate::model::socket::{Icmp, Shared};
use crate::model::wire::checksum;

const HEADER_LEN: usize = 8;
const PROTOCOL_V4: u8 = 1;
const PROTOCOL_V6: u8 = 58;

fn echo_request(ip: IpAddr) -> u8 {
    if ip.is_ipv4() { 8 } else { 128 }
}

fn echo_reply(ip: IpAddr) -> u8 {
    if ip.is_ipv4() { 0 } else { 129 }
}

/// Returns the checksum of a message. That of an intact one is zero.
fn sum(from: IpAddr, to: IpAddr, message: &[u8]) -> [u8; 2] {
    let (IpAddr::V6(from), IpAddr::V6(to)) = (from, to) else { return checksum(message) };
    let len = (message.len() as u16).to_be_bytes();
    checksum(&[&from.octets()[..], &to.octets(), &len, &[0, PROTOCOL_V6], message].concat())
}

fn set_checksum(from: IpAddr, to: IpAddr, message: &mut [u8]) {
    message[2..4].fill(0);
    let sum = sum(from, to, message);
    message[2..4].copy_from_slice(&sum);
}

fn packet(from: IpAddr, header: Header, message: Vec<u8>) -> Packet {
    Packet::new(SocketAddr::new(from, 0), SocketAddr::new(header.to, 0), Body::Icmp(header, message))
}

/// Returns what a raw socket reads, which includes the header only for IPv4.
fn raw(from: IpAddr, header: Header, message: &[u8]) -> Vec<u8> {
    let (IpAddr::V4(from), IpAddr::V4(to)) = (from, header.to) else { return message.to_vec() };
    let [high, low] = (message.len() as u16 + 20).to_be_bytes();
    let start = [0x45, header.class, high, low, 0, 0, 0, 0, header.hops, PROTOCOL_V4];
    let addresses = [from.octets(), to.octets()].concat();
    [&start[..], &checksum(&[&start[..], &addresses].concat()), &addresses, message].concat()
}

impl Network {
    pub(crate) fn icmp_socket(&mut self, kind: Icmp, ipv6: bool) -> Shared {
        let shared = self.socket(true, ipv6);
        shared.borrow_mut().icmp = Some(kind);
        if kind == Icmp::Raw {
            // Linux reports the protocol in place of a port.
            shared.borrow_mut().local.set_port(if ipv6 { PROTOCOL_V6 } else { PROTOCOL_V4 }.into());
        }
        shared
    }

    pub(super) fn send_icmp(&mut self, shared: &Shared, bytes: &[u8], outgoing: &Outgoing) -> Result<()> {
        let to = outgoing.to.or(shared.borrow().peer).ok_or(EDESTADDRREQ)?;
        let (from, to, interface) = self.route(shared, to, outgoing)?;
        let socket = shared.borrow();
        let to = to.ip();
        let options = socket.options.ip(to);
        let is_echo = socket.icmp == Some(Icmp::Echo);
        let is_request = bytes.len() >= HEADER_LEN && bytes.starts_with(&[echo_request(to), 0]);
        let len = bytes.len() + if socket.ipv6 { 40 } else { 20 };
        if to.is_ipv6() != socket.ipv6 || (is_echo && !is_request) || (socket.ipv6 && bytes.len() < 4) {
            return Err(EINVAL);
        } else if len > if options.dont_fragment { self.mtu(to).min(0xffff) } else { 0xffff } {
            return Err(EMSGSIZE);
        } else if self.is_group(to) {
            return Ok(()); // `icmp_echo_ignore_broadcasts` is the default.
        } else if !self.is_reachable(to) {
            return Err(ENETUNREACH);
        }
        let mut message = bytes.to_vec();
        if is_echo {
            message[4..6].copy_from_slice(&from.port().to_be_bytes());
        }
        if is_echo || socket.ipv6 {
            set_checksum(from.ip(), to, &mut message);
        }
        let hops = outgoing.hops.unwrap_or(options.hops);
        let header = Header { to, interface, hops, class: outgoing.class.unwrap_or(options.class) };
        self.outgoing.push_back(packet(from.ip(), header, message));
        Ok(())
    }

    /// Replies to a packet if it is an intact echo request.
    pub(super) fn answer_echo(&mut self, request: &Packet) {
        let Body::Icmp(header, message) = &request.body else { return };
        let peer = request.source;
        if message.len() >= HEADER_LEN && message[0] == echo_request(peer) && sum(peer, header.to, message) == [0; 2] {
            let mut reply = message.clone();
            reply[0] = echo_reply(peer);
            set_checksum(header.to, peer, &mut reply);
            self.outgoing.push_back(packet(header.to, Header { to: peer, hops: 64, ..*header }, reply));
        }
    }

    pub(super) fn receive_icmp(&mut self, from: IpAddr, header: Header, message: &[u8], now: Nanos) {
        let Some(&[kind, _, _, _, high, low, _, _]) = message.first_chunk::<HEADER_LEN>() else { return };
        for socket in self.sockets.iter() {
            let socket = &mut *socket.borrow_mut();
            let is_blocked = socket.options.icmp_filter[usize::from(kind / 8)] & 1 << (kind % 8) != 0;
            let is_own_reply = kind == echo_reply(from) && socket.local.port().to_be_bytes() == [high, low];
            let bytes = match socket.icmp {
                _ if socket.ipv6 != from.is_ipv6() || !socket.covers(header.to) => continue,
                _ if socket.options.device.is_some_and(|device| device != header.interface) => continue,
                Some(Icmp::Raw) if !is_blocked && socket.peer.is_none_or(|peer| peer.ip() == from) => {
                    raw(from, header, message)
                }
                Some(Icmp::Echo) if is_own_reply && sum(from, header.to, message) == [0; 2] => message.to_vec(),
                _ => continue,
            };
            enqueue(socket, SocketAddr::new(from, 0), header, bytes, now);
        }
    }
}
