//! The network interfaces of nodes, which all connections of a node share.
//!
//! An interface is full duplex. Each connection sends its messages in order, and occupies the
//! outgoing side of its sender and the incoming side of its receiver. The connections that have
//! something to send share these sides max-min fairly. Clients stand for many machines, and have no
//! limit.

use std::collections::VecDeque;

use super::Route;
use crate::base::id::{Endpoint, NodeId};
use crate::base::slab::Handle;
use crate::base::sorted::Map;
use crate::base::time::{Instant, Span};

const NANOS_PER_SECOND: u128 = 1_000_000_000;

/// The interfaces of all nodes.
#[derive(Clone)]
pub(super) struct Interfaces {
    /// In bytes per second. `None` if the bytes are only counted.
    bandwidth: Option<u64>,
    traffic: Vec<Traffic>,
    /// The connections that have something to send, by the index of their link.
    active: Map<usize, Connection>,
    /// The time until which their bytes have moved.
    moved_until: Instant,
}

/// The bytes that a node has sent, and those that the network has carried to it.
#[derive(Clone, Copy, Default)]
pub(crate) struct Traffic {
    pub(crate) sent: u64,
    pub(crate) received: u64,
}

/// A message on its way through the interfaces.
#[derive(Clone, Copy)]
pub(crate) struct Transfer {
    pub(crate) route: Route,
    pub(crate) kind: &'static str,
    pub(crate) size: u64,
    /// Whether it is lost on the way, so that it occupies only its sender.
    pub(super) is_lost: bool,
    /// The arrivals of the message and of its copy, which wait for it.
    pub(crate) arrivals: [Option<Handle>; 2],
}

#[derive(Clone, Default)]
struct Connection {
    queue: VecDeque<Transfer>,
    bytes: u64,
    /// The part of the first message that has been sent, in billionths of a byte.
    progress: u128,
    /// Its present share, in bytes per second.
    rate: u64,
}

/// One direction of a node's interface.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Side {
    Outgoing(NodeId),
    Incoming(NodeId),
}

impl Transfer {
    pub(crate) fn sides(&self) -> impl Iterator<Item = Side> + use<> {
        let node = |end| if let Endpoint::Node(node) = end { Some(node) } else { None };
        let incoming = node(self.route.to).filter(|_| !self.is_lost).map(Side::Incoming);
        node(self.route.from).map(Side::Outgoing).into_iter().chain(incoming)
    }
}

impl Connection {
    fn sides(&self) -> impl Iterator<Item = Side> + use<> {
        self.queue[0].sides()
    }

    /// Returns the part of its first message that has yet to be sent, in the unit of `progress`.
    fn rest(&self) -> u128 {
        (u128::from(self.queue[0].size) * NANOS_PER_SECOND).saturating_sub(self.progress)
    }

    /// Returns the time that this takes at its present rate.
    fn remaining(&self) -> Span {
        Span::nanos(u64::try_from(self.rest().div_ceil(u128::from(self.rate.max(1)))).unwrap_or(u64::MAX))
    }
}

/// Returns the time in which a line of this many bytes per second carries `size` bytes.
pub(super) fn transfer_time(size: u64, rate: u64) -> Span {
    Span::nanos(u64::try_from(u128::from(size) * NANOS_PER_SECOND / u128::from(rate.max(1))).unwrap_or(u64::MAX))
}

impl Interfaces {
    pub(super) fn new(nodes: usize, bandwidth: Option<u64>) -> Interfaces {
        Interfaces {
            bandwidth,
            traffic: vec![Traffic::default(); nodes],
            active: Map::new(),
            moved_until: Instant::ZERO,
        }
    }

    /// Takes a message of the link with this index. Returns whether that was idle, so that the
    /// message begins to move only at the next [`share`](Interfaces::share).
    pub(super) fn send(&mut self, link: usize, transfer: Transfer) -> bool {
        if self.bandwidth.is_none() || transfer.sides().next().is_none() {
            self.count(&transfer);
            return false;
        }
        let connection = self.active.get_or_default(link);
        connection.bytes += transfer.size;
        connection.queue.push_back(transfer);
        connection.queue.len() == 1
    }

    /// Lets an arrival wait for the last message of a link that is not lost.
    pub(super) fn attach(&mut self, link: usize, arrival: Handle) {
        let queue = &mut self.active.get_mut(&link).expect("the message was sent").queue;
        let [first, copy] = &mut queue.iter_mut().rfind(|it| !it.is_lost).expect("the message was sent").arrivals;
        *if first.is_none() { first } else { copy } = Some(arrival);
    }

    fn count(&mut self, transfer: &Transfer) {
        for side in transfer.sides() {
            match side {
                Side::Outgoing(node) => self.traffic[node.index()].sent += transfer.size,
                Side::Incoming(node) => self.traffic[node.index()].received += transfer.size,
            }
        }
    }

    /// Moves bytes until `now`, which is not after the time that `share` has returned. Returns the
    /// messages that are through.
    pub(super) fn advance(&mut self, now: Instant) -> Vec<Transfer> {
        let elapsed = u128::from(now.since(std::mem::replace(&mut self.moved_until, now)).as_nanos());
        let mut finished = Vec::new();
        self.active.retain(|_, connection| {
            connection.progress += elapsed * u128::from(connection.rate);
            while !connection.queue.is_empty() && connection.rest() == 0 {
                let transfer = connection.queue.pop_front().expect("it is not empty");
                (connection.bytes, connection.progress) = (connection.bytes - transfer.size, 0);
                finished.push(transfer);
            }
            !connection.queue.is_empty()
        });
        finished.iter().for_each(|transfer| self.count(transfer));
        finished
    }

    /// Divides the bandwidth again. Returns when the next message will be through.
    pub(super) fn share(&mut self) -> Option<Instant> {
        let bandwidth = self.bandwidth?;
        // The bandwidth that each side has left, and its connections that have no share yet.
        let mut sides = Map::<Side, (u64, u64)>::new();
        for connection in self.active.values_mut() {
            connection.rate = 0;
            connection.sides().for_each(|side| sides.get_or_insert_with(side, || (bandwidth, 0)).1 += 1);
        }
        let share_of = |(side, (left, users)): (&Side, &(u64, u64))| Some((left.checked_div(*users)?.max(1), *side));
        while let Some((share, bottleneck)) = sides.iter().filter_map(share_of).min() {
            for connection in self.active.values_mut() {
                if connection.rate == 0 && connection.sides().any(|side| side == bottleneck) {
                    connection.rate = share;
                    for side in connection.sides() {
                        let (left, users) = sides.get_mut(&side).expect("it was counted");
                        (*left, *users) = (left.saturating_sub(share), *users - 1);
                    }
                }
            }
        }
        Some(self.moved_until + self.active.values().map(Connection::remaining).min()?)
    }

    /// Returns the bytes that wait in the link with this index.
    pub(super) fn queued(&self, link: usize) -> u64 {
        self.active.get(&link).map_or(0, |connection| connection.bytes)
    }

    /// Returns the time that the messages of the selected connections need at the full bandwidth.
    pub(super) fn queue_time(&self, is_selected: impl Fn(Route) -> bool) -> Span {
        let selected = self.active.values().filter(|connection| is_selected(connection.queue[0].route));
        transfer_time(selected.map(|connection| connection.bytes).sum(), self.bandwidth.unwrap_or(1))
    }

    /// Returns the side with the most bytes to carry, and the time that they need.
    pub(super) fn fullest_side(&self) -> Option<(Span, Side)> {
        let mut bytes = Map::<Side, u64>::new();
        for connection in self.active.values() {
            connection.sides().for_each(|side| *bytes.get_or_default(side) += connection.bytes);
        }
        bytes.iter().map(|(side, bytes)| (transfer_time(*bytes, self.bandwidth.unwrap_or(1)), *side)).max()
    }

    pub(super) fn transfers(&self) -> impl Iterator<Item = &Transfer> {
        self.active.values().flat_map(|connection| &connection.queue)
    }

    pub(super) fn traffic(&self, node: NodeId) -> Traffic {
        self.traffic[node.index()]
    }

    /// Does the same, and adds the parts of unfinished messages that have moved until `now`.
    pub(super) fn carried(&self, node: NodeId, now: Instant) -> Traffic {
        let (mut traffic, elapsed) = (self.traffic(node), u128::from(now.since(self.moved_until).as_nanos()));
        for connection in self.active.values() {
            let progress = connection.progress + connection.rest().min(elapsed * u128::from(connection.rate));
            let bytes = (progress / NANOS_PER_SECOND) as u64;
            traffic.sent += if connection.sides().any(|side| side == Side::Outgoing(node)) { bytes } else { 0 };
            traffic.received += if connection.sides().any(|side| side == Side::Incoming(node)) { bytes } else { 0 };
        }
        traffic
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the tenth of a second in which each message is through, at 1,000 bytes per second.
    fn finish(messages: &[(usize, usize, u64)]) -> Vec<u64> {
        let mut interfaces = Interfaces::new(4, Some(1_000));
        for &(from, to, size) in messages {
            let route = Route::nodes(NodeId::at(from), NodeId::at(to));
            interfaces.send(4 * from + to, Transfer { route, kind: "", size, is_lost: false, arrivals: [None; 2] });
        }
        let mut times = Vec::new();
        while let Some(next) = interfaces.share() {
            times.extend(interfaces.advance(next).iter().map(|_| next.as_nanos() / 100_000_000));
        }
        times
    }

    #[test]
    fn the_connections_of_a_node_share_each_direction_fairly() {
        assert_eq!(finish(&[(0, 1, 1_000), (0, 2, 1_000)]), [20, 20]);
        assert_eq!(finish(&[(1, 0, 1_000), (2, 0, 1_000)]), [20, 20]);
        assert_eq!(finish(&[(0, 1, 1_000), (1, 0, 1_000)]), [10, 10]);
        assert_eq!(finish(&[(0, 1, 9_000), (0, 2, 100)]), [2, 91], "a small message passes another's queue");
        assert_eq!(finish(&[(0, 1, 9_000), (0, 1, 100)]), [90, 91], "but not its own");
    }

    #[test]
    fn a_connection_gets_the_share_that_another_cannot_use() {
        // The three connections to n4 get a third each, so that from n1 to n2 gets two thirds.
        assert_eq!(finish(&[(0, 3, 9_000), (1, 3, 9_000), (2, 3, 9_000), (0, 1, 1_334)])[0], 20);
    }
}
