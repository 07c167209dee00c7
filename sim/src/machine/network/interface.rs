//! The network interfaces of nodes, which all links of a node share.
//!
//! An interface is full duplex. A message occupies its sender's side and then, one latency later,
//! its receiver's. Its first bytes arrive while its last ones leave, so an idle path charges its
//! size once. Clients stand for many machines, and have no limit.

use std::collections::BTreeMap;

use super::Route;
use crate::base::id::{Endpoint, NodeId};
use crate::base::time::{Instant, Span};

/// How long a past transfer is remembered. Retransmissions are reserved ahead of their time.
const MEMORY: Span = Span::secs(2);

/// The interfaces of all nodes.
#[derive(Clone)]
pub(super) struct Interfaces {
    /// In bytes per second. `None` if the bytes are only counted.
    bandwidth: Option<u64>,
    nodes: Vec<Interface>,
}

#[derive(Clone, Default)]
struct Interface {
    outgoing: Reservations,
    incoming: Reservations,
    traffic: Traffic,
}

/// The bytes that a node has sent, and those that the network has carried to it.
#[derive(Clone, Copy, Default)]
pub(crate) struct Traffic {
    pub(crate) sent: u64,
    pub(crate) received: u64,
}

/// The periods in which one side of an interface is busy: the end of each, by its start. No two of
/// them touch.
#[derive(Clone, Default)]
struct Reservations(BTreeMap<Instant, Instant>);

impl Reservations {
    /// Reserves the first free time from `start` on, in parts if necessary. Returns its end.
    fn reserve(&mut self, start: Instant, length: Span, now: Instant) -> Instant {
        while self.0.first_key_value().is_some_and(|(_, &end)| end + MEMORY < now) {
            self.0.pop_first();
        }
        let current = self.0.range(..=start).next_back().filter(|(_, end)| **end >= start);
        let (first, busy_until) = current.map_or((start, start), |(&first, &end)| (first, end));
        let mut end = busy_until + length;
        let mut done = end;
        while let Some((&next, &next_end)) = self.0.range(busy_until..=end).find(|(next, _)| **next > first) {
            self.0.remove(&next);
            let is_interrupted = next < end;
            end += next_end.since(next);
            done = if is_interrupted { end } else { done };
        }
        self.0.insert(first, end);
        done
    }

    /// Returns the reserved time after `now`.
    fn backlog(&self, now: Instant) -> Span {
        let later = self.0.iter().rev().take_while(|(_, end)| **end > now);
        later.fold(Span::ZERO, |total, (&start, &end)| total + end.since(start.max(now)))
    }

    fn end(&self) -> Instant {
        self.0.last_key_value().map_or(Instant::ZERO, |(_, &end)| end)
    }
}

/// Returns the time in which a line of this many bytes per second carries `size` bytes.
pub(super) fn transfer_time(size: u64, rate: u64) -> Span {
    Span::nanos(u64::try_from(u128::from(size) * 1_000_000_000 / u128::from(rate.max(1))).unwrap_or(u64::MAX))
}

fn index(end: Endpoint) -> Option<usize> {
    if let Endpoint::Node(node) = end { Some(node.index()) } else { None }
}

impl Interfaces {
    pub(super) fn new(nodes: usize, bandwidth: Option<u64>) -> Interfaces {
        Interfaces { bandwidth, nodes: vec![Interface::default(); nodes] }
    }

    /// Returns when the last byte of a message has left its sender.
    pub(super) fn send(&mut self, from: Endpoint, size: u64, now: Instant) -> Instant {
        let Some(sender) = index(from).map(|index| &mut self.nodes[index]) else { return now };
        sender.traffic.sent += size;
        self.bandwidth.map_or(now, |rate| sender.outgoing.reserve(now, transfer_time(size, rate), now))
    }

    /// Returns when the receiver has the last byte of a message. An idle one has it at `arrival`.
    pub(super) fn receive(&mut self, route: Route, size: u64, arrival: Instant, now: Instant) -> Instant {
        let Some(receiver) = index(route.to).map(|index| &mut self.nodes[index]) else { return arrival };
        receiver.traffic.received += size;
        let Some(length) = self.bandwidth.map(|rate| transfer_time(size, rate)) else { return arrival };
        let first_byte = if index(route.from).is_some() { arrival - length } else { arrival };
        receiver.incoming.reserve(first_byte, length, now)
    }

    /// Returns when a node has sent all its messages.
    pub(super) fn busy_until(&self, from: Endpoint) -> Instant {
        index(from).map_or(Instant::ZERO, |index| self.nodes[index].outgoing.end())
    }

    /// Returns when all nodes have sent their messages, and could have received them.
    pub(super) fn all_busy_until(&self) -> Instant {
        self.nodes.iter().map(|node| node.outgoing.end().max(node.incoming.end())).max().unwrap_or_default()
    }

    /// Returns the bytes of a node until `now`, without those that still wait for its interface.
    pub(super) fn traffic(&self, node: NodeId, now: Instant) -> Traffic {
        let (Interface { outgoing, incoming, traffic }, rate) =
            (&self.nodes[node.index()], self.bandwidth.unwrap_or(0));
        let waiting =
            |side: &Reservations| (u128::from(side.backlog(now).as_nanos()) * u128::from(rate) / 1_000_000_000) as u64;
        Traffic {
            sent: traffic.sent.saturating_sub(waiting(outgoing)),
            received: traffic.received.saturating_sub(waiting(incoming)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::rng::Seed;

    #[test]
    fn a_reservation_takes_the_first_free_nanoseconds() {
        let rng = &mut Seed(1).stream("reservations");
        for _ in 0..200 {
            let (mut reservations, mut busy) = (Reservations::default(), [false; 400]);
            for _ in 0..20 {
                let (start, length) = (rng.below(150), rng.between(1, 10));
                let free = Vec::from_iter((start as usize..).filter(|&at| !busy[at]).take(length as usize));
                free.iter().for_each(|&at| busy[at] = true);
                let end = reservations.reserve(Instant::nanos(start), Span::nanos(length), Instant::ZERO);
                assert_eq!(end.as_nanos(), free[free.len() - 1] as u64 + 1);
            }
        }
    }

    #[test]
    fn the_links_of_a_node_share_each_direction() {
        let route = |from, to| Route::nodes(NodeId::at(from), NodeId::at(to));
        let seconds = |routes: &[Route]| {
            let mut interfaces = Interfaces::new(3, Some(1_000));
            let deliver = |&route: &Route| {
                let left = interfaces.send(route.from, 1_000, Instant::ZERO);
                interfaces.receive(route, 1_000, left, Instant::ZERO).as_nanos() / 1_000_000_000
            };
            Vec::from_iter(routes.iter().map(deliver))
        };
        assert_eq!(seconds(&[route(0, 1), route(0, 2)]), [1, 2]);
        assert_eq!(seconds(&[route(1, 0), route(2, 0)]), [1, 2]);
        assert_eq!(seconds(&[route(0, 1), route(1, 0)]), [1, 1]);
    }
}
