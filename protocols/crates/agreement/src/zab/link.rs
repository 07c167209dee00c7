//! A link: a socket between two nodes, which either of them can close.
//!
//! Zab needs that what arrives is a prefix of what was sent, and from this leadership alone (Zab
//! §II). The simulator's connections keep the order and repeat what is lost. But a node cannot
//! close one, and a fault that holds one kind of messages lets others overtake them. So packets
//! carry the id of their link and a number, and one that is out of turn ends the link.

use shaketable_sim::base::id::NodeId;

use super::Ctx;
use super::messages::{Frame, Msg, Packet};

/// One end of a link.
#[derive(Clone)]
pub(super) struct Link {
    pub(super) peer: NodeId,
    pub(super) id: u32,
    sent: u32,
    received: u32,
    /// Ticks since the last packet.
    silent: u64,
}

impl Link {
    /// Opens a link with its first packet.
    pub(super) fn open(peer: NodeId, first: Packet, ctx: &mut Ctx<'_>) -> Link {
        let mut link = Link { peer, id: ctx.rng().next() as u32, sent: 0, received: 0, silent: 0 };
        link.send(first, ctx);
        link
    }

    /// Returns the other end of a link whose first packet has arrived.
    pub(super) fn accept(peer: NodeId, id: u32) -> Link {
        Link { peer, id, sent: 0, received: 1, silent: 0 }
    }

    #[inline(never)]
    pub(super) fn send(&mut self, packet: Packet, ctx: &mut Ctx<'_>) {
        ctx.send(self.peer, Msg::Frame(Box::new(Frame { packet, link: self.id, number: self.sent })));
        self.sent += 1;
    }

    pub(super) fn carries(&self, from: NodeId, frame: &Frame) -> bool {
        (self.peer, self.id) == (from, frame.link)
    }

    /// Returns the packet of a frame of this link. `None` if the link has ended.
    pub(super) fn receive(&mut self, frame: Frame, ctx: &mut Ctx<'_>) -> Option<Packet> {
        if frame.number != self.received || matches!(frame.packet, Packet::Close) {
            refuse(self.peer, &frame, ctx);
            return None;
        }
        (self.received, self.silent) = (self.received + 1, 0);
        Some(frame.packet)
    }

    /// Counts a tick. Closes the link and returns false after more than `timeout` silent ones.
    pub(super) fn tick(&mut self, timeout: u64, ctx: &mut Ctx<'_>) -> bool {
        self.silent += 1;
        if self.silent > timeout {
            self.send(Packet::Close, ctx);
        }
        self.silent <= timeout
    }
}

/// Tells the sender of a frame that its link has ended.
#[inline(never)]
pub(super) fn refuse(from: NodeId, frame: &Frame, ctx: &mut Ctx<'_>) {
    if !matches!(frame.packet, Packet::Close) {
        Link::accept(from, frame.link).send(Packet::Close, ctx);
    }
}
