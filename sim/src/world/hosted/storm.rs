//! Detects message storms between hosted nodes, whose events are too slow for the other limits.
//!
//! The volume of traffic does not identify a storm, but its causes do. A *cascade* is a message
//! with all messages that nodes send in direct response to it, transitively. A flood or a round of
//! consensus uses each link a few times in its cascade; a storm keeps using the same links.
//!
//! Timers, clients and TCP acknowledgments start new cascades. So does each further message of
//! one response on the same link, because it may be a separate item of a batch; that cascade
//! inherits the number of uses so far.

use std::cell::RefCell;
use std::rc::Rc;

use crate::base::id::NodeId;
use crate::base::slab::Handle;
use crate::base::sort::CompactSort;
use crate::base::sorted::{Map, Set};
use crate::base::text::and_more;
use crate::base::time::{Instant, Span};
use crate::check::Abort;
use crate::world::Core;

/// A message is *repeated* if its cascade has already used its link this many times.
const USES: u32 = 10;

/// The repeated messages that each node may send in addition to the limit. Replication that is
/// driven by acknowledgments is one endless cascade, whose rate follows the load and the latency.
const PER_OPERATION: u64 = 4;
const PER_LATENCY: u64 = 2;

/// A lower latency counts as this one, because endless cascades would cost too much.
const MIN_LATENCY: Span = Span::millis(8);

/// A hosted node's response takes several events, because its machine runs in slices. It ends after
/// this long without a message, which is more than a slice and less than the default timer slack.
const RESPONSE_GAP: Span = Span::micros(400);

/// Maximum number of nodes that the report names.
const MAX_NAMED: usize = 5;

#[derive(Default)]
struct Cascade {
    /// The uses of a link before this cascade split off.
    inherited: u32,
    uses: RefCell<Map<(NodeId, NodeId), u32>>,
}

/// The messages that a node has sent since it last received one or was idle.
#[derive(Clone, Default)]
struct Response {
    /// When the node last received or sent a message.
    active: Instant,
    /// The cascades of the first, second, … message on each link.
    cascades: Vec<Rc<Cascade>>,
    /// The number of messages to each node.
    sent: Map<NodeId, usize>,
}

/// Hosted nodes cannot be copied, so no two runs share a cascade.
#[derive(Clone, Default)]
pub(super) struct Storm {
    limit: u64,
    /// The cascades of the messages in flight, by handle.
    in_flight: Vec<Option<Rc<Cascade>>>,
    responses: Map<NodeId, Response>,
    /// The cascade of the last message that was sent.
    last: Option<Rc<Cascade>>,
    /// The number of repeated messages, by kind and sender.
    repeated: Map<&'static str, Map<NodeId, u64>>,
    total: u64,
}

impl Storm {
    pub(super) fn new(limit: u64) -> Storm {
        Storm { limit, ..Storm::default() }
    }

    fn receive(&mut self, node: NodeId, now: Instant, cause: Option<Rc<Cascade>>) {
        self.responses.insert(node, Response { active: now, cascades: cause.into_iter().collect(), sent: Map::new() });
    }

    /// Adds a message to a cascade. Returns whether it is repeated.
    fn add(&mut self, from: NodeId, to: NodeId, now: Instant) -> bool {
        let response = self.responses.get_or_default(from);
        if now.since(std::mem::replace(&mut response.active, now)) > RESPONSE_GAP {
            *response = Response { active: now, ..Response::default() };
        }
        let position = *response.sent.get_or_default(to);
        response.sent.insert(to, position + 1);
        if position == response.cascades.len() {
            let uses = |first: &Rc<Cascade>| first.inherited + first.uses.borrow().get(&(from, to)).unwrap_or(&0);
            let inherited = response.cascades.first().map_or(0, uses);
            response.cascades.push(Rc::new(Cascade { inherited, ..Cascade::default() }));
        }
        let cascade = self.last.insert(Rc::clone(&response.cascades[position]));
        let mut uses = cascade.uses.borrow_mut();
        let uses = uses.get_or_default((from, to));
        *uses += 1;
        cascade.inherited + *uses > USES
    }

    /// Records that the last message is in flight with this handle.
    fn queued(&mut self, msg: Handle) {
        let index = msg as usize;
        self.in_flight.resize(self.in_flight.len().max(index + 1), None);
        self.in_flight[index].clone_from(&self.last);
    }

    /// Names the most frequent kind of repeated message, and the nodes that sent most of them.
    fn culprits(&self) -> Option<String> {
        let (kind, senders) = self.repeated.iter().max_by_key(|(_, senders)| senders.values().sum::<u64>())?;
        let mut ranked: Vec<(NodeId, u64)> = senders.iter().map(|(node, count)| (*node, *count)).collect();
        ranked.compact_sort_by_key(|&(node, count)| (std::cmp::Reverse(count), node));
        let named: Set<NodeId> = ranked.iter().take(MAX_NAMED).map(|(node, _)| *node).collect();
        let mut names = named.iter().map(NodeId::to_string).collect::<Vec<_>>().join(", ");
        names.extend(and_more(" ", ranked.len(), MAX_NAMED));
        Some(format!("the most frequent is `{kind}` ({}), sent by {names}", senders.values().sum::<u64>()))
    }
}

impl Core<'_> {
    #[inline]
    pub(in crate::world) fn note_delivery(&mut self, to: NodeId, msg: Handle) {
        if let Some(storm) = self.hosted.as_mut().and_then(|hosted| hosted.storm.as_mut()) {
            let cause = storm.in_flight.get_mut(msg as usize).and_then(Option::take);
            storm.receive(to, self.now, cause);
        }
    }

    /// Adds a duplicate of the last message to its cascade.
    pub(in crate::world) fn note_duplicate(&mut self, copy: Handle) {
        if let Some(storm) = self.hosted.as_mut().and_then(|hosted| hosted.storm.as_mut()) {
            storm.queued(copy);
        }
    }

    /// Ends the run if this message completes a storm.
    #[cold]
    pub(in crate::world) fn note_send(
        &mut self,
        (from, to): (NodeId, NodeId),
        msg: Handle,
        kind: &'static str,
        routine: bool,
    ) {
        let Some(storm) = self.hosted.as_mut().and_then(|hosted| hosted.storm.as_mut()) else { return };
        storm.last = None;
        let is_repeated = !routine && from.max(to).index() < self.plan.nodes && storm.add(from, to, self.now);
        storm.queued(msg);
        if !is_repeated {
            return;
        }
        storm.total += 1;
        *storm.repeated.get_or_default(kind).get_or_default(from) += 1;
        let latencies = self.now.as_nanos() / self.plan.network.delay.typical().max(MIN_LATENCY).as_nanos();
        let per_node = PER_OPERATION * self.operations.len() as u64 + PER_LATENCY * latencies;
        if storm.total > storm.limit.saturating_add(per_node * self.plan.nodes as u64)
            && !self.judge.get_mut().is_over()
        {
            let why = format!(
                "{}: nodes keep responding to each other's messages with further messages\n\
                 by {}, {} such messages had been repeated on the same links; {}\n\
                 if this traffic is intended, raise `storm` in [limits] from {}",
                Abort::MessageStorm,
                self.now,
                storm.total,
                storm.culprits().unwrap_or_default(),
                storm.limit
            );
            self.abort(Abort::MessageStorm, why);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use super::*;

    /// Delivers up to 20,000 messages, starting with one to the first node. `handler` gets the
    /// sender, the receiver and the content, and returns the messages that the receiver sends.
    /// Returns the number of repeated messages.
    fn repeated(mut handler: impl FnMut(usize, usize, u32) -> Vec<(usize, u32)>) -> usize {
        let (mut storm, mut queue, mut repeated) = (Storm::new(0), VecDeque::from([(0, 0, 0, None)]), 0);
        for _ in 0..20_000 {
            let Some((from, to, content, cause)) = queue.pop_front() else { break };
            storm.receive(NodeId::at(to), Instant::ZERO, cause);
            for (next, content) in handler(from, to, content) {
                repeated += usize::from(storm.add(NodeId::at(to), NodeId::at(next), Instant::ZERO));
                queue.push_back((to, next, content, storm.last.take()));
            }
        }
        repeated
    }

    #[test]
    fn flooding_a_batch_with_acknowledgments_repeats_nothing() {
        const ACK: u32 = u32::MAX;
        let mut seen = Set::new();
        let flood = |from, to, value| {
            let values = if value == 0 { 1..=100 } else { value..=value };
            let new = values.filter(|&value| value != ACK && seen.insert((to, value)));
            let forwards = new.flat_map(|value| (0..8).filter(move |&peer| peer != to).map(move |peer| (peer, value)));
            forwards.chain((value != ACK).then_some((from, ACK))).collect()
        };
        assert_eq!(repeated(flood), 0);
        assert_eq!(seen.len(), 800);
    }

    #[test]
    fn endless_forwarding_is_repeated_at_any_growth_rate() {
        assert!(repeated(|_, to, _| vec![((to + 1) % 3, 0)]) > 19_000);
        assert!(repeated(|_, to, _| vec![((to + 1) % 3, 0), ((to + 2) % 3, 0)]) > 19_000);
        assert!(repeated(|_, to, _| vec![(1 - to, 0); 2]) > 19_000);
    }
}
