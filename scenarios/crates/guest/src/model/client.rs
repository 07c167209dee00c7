//! A TCP connection that the simulator opens from the address of a machine, without a process.

use std::net::{Ipv4Addr, SocketAddrV4};

use shaketable_sim::base::time::Instant;

use super::abi::EAGAIN;
use super::options::Options;
use super::packet::{Body, ConnectionId, Packet};
use super::socket::message::Outgoing;
use super::tcp::{Connection, State};

/// The source ports are above the ephemeral ones, which the machine's processes use.
pub(super) const FIRST_PORT: u16 = 61_000;
const PORTS: u32 = 4_000;

/// The client's end of a connection.
pub struct TcpClient {
    from: SocketAddrV4,
    to: SocketAddrV4,
    connection: Connection,
    options: Options,
    unsent: Vec<u8>,
}

/// How the peer has ended a connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TcpEnd {
    /// In the ordinary way.
    Closed,
    /// With a reset, or by refusing it.
    Reset,
}

impl TcpClient {
    /// Starts to connect. The connections of one machine need different numbers.
    pub fn new(from: Ipv4Addr, number: u32, to: SocketAddrV4) -> TcpClient {
        let from = SocketAddrV4::new(from, FIRST_PORT + (number % PORTS) as u16);
        let connection = Connection::new(ConnectionId { client: number, server: None }, State::SynSent);
        TcpClient { from, to, connection, options: Options::new(), unsent: Vec::new() }
    }

    /// Returns whether a packet is for the port of such a connection.
    pub fn is_receiver(packet: &Packet) -> bool {
        matches!(packet.body, Body::Tcp(_)) && packet.to.port() >= FIRST_PORT
    }

    /// Handles a packet. Returns `false` if it belongs to another connection.
    pub fn receive(&mut self, packet: &Packet, now: Instant) -> bool {
        let Body::Tcp(segment) = &packet.body else { return false };
        let is_own = packet.to == self.from && self.connection.owns(segment);
        if is_own {
            self.connection.on_segment(segment.clone(), now.as_nanos(), &self.options);
        }
        is_own
    }

    /// Queues data for sending.
    pub fn write(&mut self, bytes: &[u8]) {
        self.unsent.extend(bytes);
    }

    /// Appends the data that has arrived. Returns the end of the connection, if it has come.
    pub fn read(&mut self, into: &mut Vec<u8>) -> Option<TcpEnd> {
        loop {
            match self.connection.read(usize::MAX, false, &self.options) {
                Ok(bytes) if bytes.is_empty() => return Some(TcpEnd::Closed),
                Ok(bytes) => into.extend(bytes),
                Err(EAGAIN) => return None,
                Err(_) => return Some(TcpEnd::Reset),
            }
        }
    }

    /// Closes the connection as `close` does: data in the send buffer is still delivered.
    pub fn close(&mut self) {
        self.connection.close(false);
    }

    /// Resets the connection.
    pub(super) fn abort(&mut self) {
        self.connection.close(true);
    }

    /// Adds the packets that are due.
    pub fn transmit(&mut self, now: Instant, packets: &mut Vec<Packet>) {
        // A write to a broken connection would take the error that `read` must report.
        if self.connection.state == State::Established && !self.unsent.is_empty() {
            let written = self.connection.write(&self.unsent, &Outgoing::default(), &self.options);
            self.unsent.drain(..written.unwrap_or(0));
        }
        let send = &mut |segment| packets.push(Packet::new(self.from.into(), self.to.into(), Body::Tcp(segment)));
        self.connection.transmit(now.as_nanos(), &self.options, send);
    }

    /// Returns when it must transmit again.
    pub fn deadline(&self) -> Option<Instant> {
        self.connection.deadline(&self.options).map(Instant::nanos)
    }

    /// Returns whether the port has accepted the connection.
    pub fn is_connected(&self) -> bool {
        self.connection.was_established
    }

    /// Returns whether it will neither send nor accept another packet.
    pub fn is_finished(&self) -> bool {
        self.connection.state == State::Closed
    }
}
