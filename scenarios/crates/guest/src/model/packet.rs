//! The packets that machines exchange.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, SocketAddrV4};

use super::network::interface::machine_of;
use super::socket::message::Header;

/// A TCP segment, a UDP datagram, or an ICMP message.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Packet {
    /// The sender's port, with the IPv4 address of its machine.
    pub from: SocketAddrV4,
    /// The receiver's port, with the IPv4 address of its machine.
    pub to: SocketAddrV4,
    /// The addresses in its IP header, which differ from the above for IPv6 and for multicast.
    pub(super) source: IpAddr,
    pub(super) destination: IpAddr,
    pub(super) body: Body,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum Body {
    Tcp(Segment),
    Udp(Header, Vec<u8>),
    PortUnreachable,
    Icmp(Header, Vec<u8>),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(super) enum Flag {
    Syn,
    SynAck,
    #[default]
    Ack,
    /// Asks for an acknowledgment: a keep-alive or window probe.
    Probe,
    Fin,
    Reset,
}

/// Distinguishes connections between the same ports, as initial sequence numbers do. The server's
/// part keeps late copies of a SYN and its data from opening the connection a second time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct ConnectionId {
    pub(super) client: u32,
    /// `None` until the server has responded.
    pub(super) server: Option<u32>,
}

/// Positions count the bytes of a direction from zero. Its FIN takes one position.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Segment {
    pub(super) flag: Flag,
    pub(super) connection: ConnectionId,
    pub(super) seq: u64,
    pub(super) ack: u64,
    /// The end of the sender's receive window.
    pub(super) window_end: u64,
    /// The position of an urgent byte in this or a later segment.
    pub(super) mark: Option<u64>,
    pub(super) data: Vec<u8>,
}

impl Packet {
    pub(crate) fn payload_len(&self) -> u64 {
        match &self.body {
            Body::Tcp(Segment { data, .. }) | Body::Udp(_, data) | Body::Icmp(_, data) => data.len() as u64,
            Body::PortUnreachable => 0,
        }
    }

    pub(super) fn new(from: SocketAddr, to: SocketAddr, body: Body) -> Packet {
        let machine =
            |end: SocketAddr| SocketAddrV4::new(machine_of(end.ip()).unwrap_or(Ipv4Addr::LOCALHOST), end.port());
        Packet { from: machine(from), to: machine(to), source: from.ip(), destination: to.ip(), body }
    }

    /// Returns the application's data.
    pub fn payload(&self) -> &[u8] {
        match &self.body {
            Body::Tcp(Segment { data, .. }) | Body::Udp(_, data) => data,
            Body::PortUnreachable | Body::Icmp(..) => &[],
        }
    }

    /// Returns the application's data, to overwrite it in a copy of the packet.
    pub fn payload_mut(&mut self) -> &mut [u8] {
        match &mut self.body {
            Body::Tcp(Segment { data, .. }) | Body::Udp(_, data) => data,
            Body::PortUnreachable | Body::Icmp(..) => &mut [],
        }
    }

    /// Returns whether it only acknowledges data, or asks for an acknowledgment.
    pub fn is_acknowledgment(&self) -> bool {
        matches!(&self.body, Body::Tcp(Segment { flag: Flag::Ack | Flag::Probe, data, .. }) if data.is_empty())
    }
}

impl fmt::Display for Packet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (from, to, len) = (self.from.port(), self.to.port(), self.payload().len());
        let version = if self.source.is_ipv6() { "6" } else { "" };
        match &self.body {
            Body::Icmp(_, data) => write!(f, "icmp{version} type {} len {}", data.first().unwrap_or(&0), data.len()),
            Body::Udp(..) => write!(f, "udp{version} {from}>{to} len {len}"),
            Body::PortUnreachable => write!(f, "udp{version} {from}>{to} unreachable"),
            Body::Tcp(Segment { flag, seq, ack, .. }) => {
                let flag = format!("{flag:?}").to_uppercase();
                write!(f, "tcp{version} {from}>{to} {flag} seq {seq} ack {ack} len {len}")
            }
        }
    }
}
