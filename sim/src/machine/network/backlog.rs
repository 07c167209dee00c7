//! The bytes that each node has sent to each other one, and that the receiver has yet to take.

use crate::base::id::{Endpoint, NodeId};
use crate::base::time::{Instant, Span};

use super::Route;

/// A link that was free within this time holds no message that is old enough to be resent.
const STANDING: Span = Span::millis(50);

/// The backlog of one link.
#[derive(Clone, Copy, Default)]
pub(crate) struct Backlog {
    /// In the interfaces, or in the inbox of a busy processor.
    bytes: u64,
    /// When a narrow link will be free, and its bytes per second.
    narrow: (Instant, u64),
    /// When the link was last free.
    busy_since: Instant,
}

impl Backlog {
    pub(crate) fn bytes(&self, now: Instant) -> u64 {
        let (free, rate) = self.narrow;
        let in_narrow_link = u128::from(free.since(now).as_nanos()) * u128::from(rate);
        self.bytes + in_narrow_link.div_ceil(1_000_000_000) as u64
    }

    /// Returns the bytes, unless they are only passing through. Periodic messages would otherwise
    /// suppress every resend that follows them.
    pub(crate) fn standing_bytes(&self, now: Instant) -> u64 {
        if now.since(self.busy_since) >= STANDING { self.bytes(now) } else { 0 }
    }

    pub(crate) fn set_bytes(&mut self, bytes: u64, now: Instant) {
        self.note_if_free(now);
        self.bytes = bytes;
    }

    fn note_if_free(&mut self, now: Instant) {
        if self.bytes(now) == 0 {
            self.busy_since = now;
        }
    }
}

/// The backlogs of all links between nodes. It is empty until some capacity is limited.
#[derive(Clone)]
pub(crate) struct Backlogs {
    nodes: usize,
    /// By sender and receiver.
    links: Vec<Backlog>,
}

impl Backlogs {
    pub(super) fn new(nodes: usize) -> Backlogs {
        Backlogs { nodes, links: Vec::new() }
    }

    pub(crate) fn enable(&mut self) {
        self.links.resize(self.nodes * self.nodes, Backlog::default());
    }

    #[inline]
    pub(crate) fn is_enabled(&self) -> bool {
        !self.links.is_empty()
    }

    /// Returns those of a sender, by receiver.
    #[inline]
    pub(crate) fn of(&self, sender: NodeId) -> &[Backlog] {
        self.links.get(sender.index() * self.nodes..(sender.index() + 1) * self.nodes).unwrap_or_default()
    }

    fn link(&mut self, route: Route) -> Option<&mut Backlog> {
        let (Endpoint::Node(from), Endpoint::Node(to)) = (route.from, route.to) else { return None };
        self.links.get_mut(from.index() * self.nodes + to.index())
    }

    pub(crate) fn add(&mut self, route: Route, bytes: u64, now: Instant) {
        self.link(route).into_iter().for_each(|link| link.set_bytes(link.bytes + bytes, now));
    }

    pub(crate) fn remove(&mut self, route: Route, bytes: u64) {
        self.link(route).into_iter().for_each(|link| link.bytes -= bytes);
    }

    pub(super) fn set_narrow(&mut self, route: Route, narrow: Option<(Instant, u64)>, now: Instant) {
        if let Some(link) = self.link(route) {
            link.note_if_free(now);
            link.narrow = narrow.unwrap_or_default();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backlog_stands_once_its_link_has_been_busy_without_a_break() {
        let (at, mut backlog) = (|millis| Instant::ZERO + Span::millis(millis), Backlog::default());
        backlog.set_bytes(100, at(1_000));
        assert_eq!((backlog.bytes(at(1_010)), backlog.standing_bytes(at(1_010))), (100, 0));
        backlog.set_bytes(300, at(1_040));
        assert_eq!(backlog.standing_bytes(at(1_050)), 300);
        backlog.set_bytes(0, at(1_060));
        backlog.set_bytes(100, at(1_070));
        assert_eq!(backlog.standing_bytes(at(1_080)), 0);
    }
}
