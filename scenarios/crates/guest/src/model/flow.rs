//! TCP connections as a proxy or a firewall between two machines sees them.

use std::net::SocketAddr;

use super::packet::{Body, ConnectionId, Flag, Packet, Segment};

/// One direction of a TCP connection.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Flow {
    id: ConnectionId,
    from: SocketAddr,
    to: SocketAddr,
}

/// What a segment does to its connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SegmentKind {
    /// A client requests it.
    Open,
    /// The server accepts it.
    Accept,
    /// Either end aborts it.
    Reset,
    /// Data or an acknowledgment.
    Transfer {
        /// The position after its data.
        sent: u64,
        /// The position up to which its sender has received the other direction.
        received: u64,
        /// Whether it closes its direction.
        is_last: bool,
    },
}

impl Flow {
    /// Returns the flow and the kind of a TCP segment.
    pub fn of(packet: &Packet) -> Option<(Flow, SegmentKind)> {
        let Body::Tcp(segment) = &packet.body else { return None };
        let from = SocketAddr::new(packet.source, packet.from.port());
        let to = SocketAddr::new(packet.destination, packet.to.port());
        let kind = match segment.flag {
            Flag::Syn => SegmentKind::Open,
            Flag::SynAck => SegmentKind::Accept,
            Flag::Reset => SegmentKind::Reset,
            Flag::Ack | Flag::Probe | Flag::Fin => SegmentKind::Transfer {
                sent: segment.seq + segment.data.len() as u64,
                received: segment.ack,
                is_last: segment.flag == Flag::Fin,
            },
        };
        Some((Flow { id: segment.connection, from, to }, kind))
    }

    /// Returns the other direction.
    #[must_use]
    pub fn reversed(self) -> Flow {
        Flow { id: self.id, from: self.to, to: self.from }
    }

    /// Returns the sender's port.
    pub fn source_port(self) -> u16 {
        self.from.port()
    }

    /// Returns a packet that resets the receiver's end.
    pub fn reset(self) -> Packet {
        let segment = Segment { flag: Flag::Reset, connection: self.id, ..Segment::default() };
        Packet::new(self.from, self.to, Body::Tcp(segment))
    }
}
