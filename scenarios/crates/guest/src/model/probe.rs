//! A TCP client outside all machines, like the host behind a container's published port.

use std::net::SocketAddrV4;

use shaketable_sim::base::time::Instant;

use super::client::{FIRST_PORT, TcpClient};
use super::packet::{Body, Flag, Packet, Segment};
use crate::network::Subnet;

/// The rest of a response is read and discarded.
const MAX_RESPONSE: usize = 1 << 20;

/// One connection, with at most one request.
pub struct Probe {
    client: TcpClient,
    has_request: bool,
    response: Vec<u8>,
    has_ended: bool,
}

impl Probe {
    /// Starts to connect. Concurrent probes need different numbers. Without a request, the probe
    /// resets the connection instead of completing the handshake, so the program never sees it.
    pub fn new(to: SocketAddrV4, number: u32, request: Vec<u8>) -> Probe {
        let mut client = TcpClient::new(Subnet::HOST, number, to);
        client.write(&request);
        Probe { client, has_request: !request.is_empty(), response: Vec::new(), has_ended: false }
    }

    /// Returns whether a packet is for any probe.
    pub fn is_receiver(packet: &Packet) -> bool {
        *packet.to.ip() == Subnet::HOST && packet.to.port() >= FIRST_PORT
    }

    /// Returns the reset for a packet whose probe no longer exists.
    pub fn reject(packet: &Packet) -> Option<Packet> {
        let Body::Tcp(segment) = &packet.body else { return None };
        let reset = Segment { flag: Flag::Reset, connection: segment.connection, ..Segment::default() };
        (segment.flag != Flag::Reset).then(|| Packet::new(packet.to.into(), packet.from.into(), Body::Tcp(reset)))
    }

    /// Handles a packet. Returns `false` if it belongs to another connection.
    pub fn receive(&mut self, packet: &Packet, now: Instant) -> bool {
        let was_connected = self.is_connected();
        if !self.client.receive(packet, now) {
            return false;
        }
        if self.is_connected() && !was_connected && !self.has_request {
            self.client.abort();
        }
        if !self.has_ended && self.client.read(&mut self.response).is_some() {
            self.close();
        }
        self.response.truncate(MAX_RESPONSE);
        true
    }

    /// Closes the connection in the ordinary way.
    pub fn close(&mut self) {
        self.has_ended = true;
        self.client.close();
    }

    /// Adds the packets that are due.
    pub fn transmit(&mut self, now: Instant, packets: &mut Vec<Packet>) {
        self.client.transmit(now, packets);
    }

    /// Returns when it must transmit again.
    pub fn deadline(&self) -> Option<Instant> {
        self.client.deadline()
    }

    /// Returns whether the port has accepted the connection.
    pub fn is_connected(&self) -> bool {
        self.client.is_connected()
    }

    /// Returns whether no more of the response can arrive.
    pub fn has_ended(&self) -> bool {
        self.has_ended
    }

    /// Returns whether the response has reached the size limit, so that its end is discarded.
    pub fn is_truncated(&self) -> bool {
        self.response.len() == MAX_RESPONSE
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
