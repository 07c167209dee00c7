//! A TCP client outside all machines, like the host behind a container's published port.

use std::net::{Ipv4Addr, SocketAddrV4};

use shaketable_sim::time::Instant;

use super::abi::EAGAIN;
use super::options::Options;
use super::packet::{Body, ConnectionId, Flag, Packet, Segment};
use super::socket::message::Outgoing;
use super::tcp::{Connection, State};

const ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 0, 255, 254);

/// The source ports are above the ephemeral ones, in case a machine has the same address.
const FIRST_PORT: u16 = 61_000;
const PORTS: u32 = 4_000;

/// The rest of a response is read and discarded.
const MAX_RESPONSE: usize = 16 << 10;

/// One connection, with at most one request.
pub struct Probe {
    from: SocketAddrV4,
    to: SocketAddrV4,
    connection: Connection,
    request: Vec<u8>,
    response: Vec<u8>,
    has_ended: bool,
}

impl Probe {
    /// Starts to connect. Concurrent probes need different numbers. Without a request, the probe
    /// resets the connection instead of completing the handshake, so the program never sees it.
    pub fn new(to: SocketAddrV4, number: u32, request: Vec<u8>) -> Probe {
        let from = SocketAddrV4::new(ADDRESS, FIRST_PORT + (number % PORTS) as u16);
        let connection = Connection::new(ConnectionId { client: number, server: None }, State::SynSent);
        Probe { from, to, connection, request, response: Vec::new(), has_ended: false }
    }

    /// Returns whether a packet is for any probe.
    pub fn is_receiver(packet: &Packet) -> bool {
        *packet.to.ip() == ADDRESS && packet.to.port() >= FIRST_PORT
    }

    /// Returns the reset for a packet whose probe no longer exists.
    pub fn reject(packet: &Packet) -> Option<Packet> {
        let Body::Tcp(segment) = &packet.body else { return None };
        let reset = Segment { flag: Flag::Reset, connection: segment.connection, ..Segment::default() };
        (segment.flag != Flag::Reset).then(|| Packet::new(packet.to.into(), packet.from.into(), Body::Tcp(reset)))
    }

    /// Handles a packet. Returns `false` if it belongs to another connection.
    pub fn receive(&mut self, packet: &Packet, now: Instant) -> bool {
        let Body::Tcp(segment) = &packet.body else { return false };
        if packet.to != self.from || !self.connection.owns(segment) {
            return false;
        }
        let options = Options::new();
        let was_connected = self.is_connected();
        self.connection.on_segment(segment.clone(), now.as_nanos(), &options);
        if self.is_connected() && !was_connected {
            let written = self.connection.write(&self.request, &Outgoing::default(), &options);
            if !matches!(written, Ok(1..)) {
                self.connection.close(now.as_nanos(), true);
            }
        }
        while !self.has_ended {
            match self.connection.read(usize::MAX, false, &options) {
                Ok(bytes) if !bytes.is_empty() => {
                    let room = MAX_RESPONSE - self.response.len();
                    self.response.extend(bytes.into_iter().take(room));
                }
                Err(EAGAIN) => break,
                _ => self.close(now),
            }
        }
        true
    }

    /// Closes the connection in the ordinary way.
    pub fn close(&mut self, now: Instant) {
        self.has_ended = true;
        self.connection.close(now.as_nanos(), false);
    }

    /// Adds the packets that are due.
    pub fn transmit(&mut self, now: Instant, packets: &mut Vec<Packet>) {
        let send = &mut |segment| packets.push(Packet::new(self.from.into(), self.to.into(), Body::Tcp(segment)));
        self.connection.transmit(now.as_nanos(), &Options::new(), send);
    }

    /// Returns when it must transmit again.
    pub fn deadline(&self) -> Option<Instant> {
        self.connection.deadline(&Options::new()).map(Instant::nanos)
    }

    /// Returns whether the port has accepted the connection.
    pub fn is_connected(&self) -> bool {
        self.connection.was_established
    }

    /// Returns whether no more of the response can arrive.
    pub fn has_ended(&self) -> bool {
        self.has_ended
    }

    /// Returns the start of the response.
    pub fn response(&self) -> &[u8] {
        &self.response
    }
}

impl Packet {
    /// Returns whether it opens a TCP connection.
    pub fn is_connection_request(&self) -> bool {
        matches!(&self.body, Body::Tcp(Segment { flag: Flag::Syn, .. }))
    }

    /// Returns whether it resets or refuses a TCP connection.
    pub fn is_reset(&self) -> bool {
        matches!(&self.body, Body::Tcp(Segment { flag: Flag::Reset, .. }))
    }
}
