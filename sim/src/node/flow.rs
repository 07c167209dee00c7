//! Flow control: what keeps nodes and clients from overloading a cluster. The simulator and real
//! processes share it.

use std::collections::VecDeque;

use serde::Serialize;

use super::{Ctx, Node};
use crate::base::id::{NodeId, RequestId};
use crate::base::size::Sizes;
use crate::base::time::{Instant, Span};
use crate::machine::network::Backlog;

/// A batch is full when it has this many bytes.
const BATCH_BYTES: u64 = 64 << 10;

/// A node is overloaded if its requests wait for longer than this while it has a backlog.
const TARGET_DELAY: Span = Span::millis(200);

/// A backlog counts once this many requests in a row have found one.
const STANDING_BACKLOG: u32 = 8;

/// A request that has had no response for this long is assumed to get none.
const ABANDONED: Span = Span::secs(2);

/// The shortest and the longest mean pause of a client that has been refused.
const PAUSE: (Span, Span) = (Span::millis(20), Span::secs(10));

/// What a handler can know of the load on its machine.
#[derive(Clone, Copy, Default)]
pub(crate) struct Load<'a> {
    /// By receiver. It is empty if no capacity is limited.
    pub(crate) backlogs: &'a [Backlog],
    /// `None` if values have no size, so that no batch can be large.
    pub(crate) sizes: Option<&'a Sizes>,
    pub(crate) overload: Option<Overload>,
}

/// Where the requests of an overloaded node wait.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Overload {
    /// For its own link or processor.
    Own,
    /// Behind its backlogs to some peers.
    Peers,
}

/// Returns the number of leading items that make one batch.
pub(crate) fn batch_len<T: Serialize>(sizes: Option<&Sizes>, items: impl ExactSizeIterator<Item = T>) -> usize {
    let Some(sizes) = sizes.filter(|_| items.len() > 1) else { return items.len() };
    let (mut count, mut bytes) = (0, 0);
    for item in items {
        (count, bytes) = (count + 1, bytes + sizes.of_data(&item));
        if bytes >= BATCH_BYTES {
            break;
        }
    }
    count
}

/// Flow control.
impl<N: Node> Ctx<'_, N> {
    /// Returns the bytes that earlier events have sent to a peer, and that still wait for the link
    /// or for the peer's processor. It is 0 until some bytes have been waiting for 50 ms without a
    /// break. A message that is only late is no backlog.
    #[inline]
    pub fn backlog(&self, peer: NodeId) -> u64 {
        self.load.backlogs.get(peer.index()).map_or(0, |backlog| backlog.standing_bytes(self.true_time()))
    }

    /// Returns whether there is a [backlog](Ctx::backlog) to any peer.
    #[inline]
    pub fn has_backlog(&self) -> bool {
        self.load.backlogs.iter().any(|backlog| backlog.standing_bytes(self.true_time()) > 0)
    }

    /// Sends a message again, unless there is a [backlog](Ctx::backlog) to the receiver. The first
    /// copy may still be in it, and another would only make it longer.
    #[track_caller]
    pub fn resend(&mut self, to: NodeId, msg: N::Msg) {
        if self.backlog(to) == 0 {
            self.send(to, msg);
        }
    }

    /// Returns how many of these items to put into one message: the first ones that reach 64 KiB
    /// together, or all.
    #[inline]
    pub fn batch_len<T: Serialize>(&self, items: impl IntoIterator<Item = T, IntoIter: ExactSizeIterator>) -> usize {
        batch_len(self.load.sizes, items.into_iter())
    }

    /// Returns whether the node should [refuse](Ctx::refuse) the present request, because it has a
    /// lasting backlog, and earlier requests have waited for over 200 ms. It is `false` outside
    /// [`Node::on_request`].
    #[inline]
    pub fn is_overloaded(&self) -> bool {
        self.load.overload.is_some()
    }

    /// Does the same for a request that needs the answers of `needed` of these nodes. A backlog to
    /// other nodes does not delay it, so a few stalled peers cause no refusals for all keys.
    pub fn is_overloaded_for(&self, nodes: impl IntoIterator<Item = NodeId>, needed: usize) -> bool {
        match self.load.overload {
            None => false,
            Some(Overload::Own) => true,
            Some(Overload::Peers) => nodes.into_iter().filter(|&node| self.backlog(node) == 0).count() < needed,
        }
    }

    /// Returns `false` in a simulation without a limited capacity.
    #[doc(hidden)]
    #[inline]
    pub fn can_have_backlog(&self) -> bool {
        !self.load.backlogs.is_empty()
    }

    /// Hides the backlogs, the sizes and any overload from the rest of this handler.
    #[doc(hidden)]
    pub fn ignore_load(&mut self) {
        self.load = Load::default();
    }
}

/// Follows the requests of a node, to decide whether it is overloaded.
#[derive(Clone, Default)]
pub(crate) struct Admission {
    /// The number of requests in a row that have found a backlog.
    streak: u32,
    /// The operations that have had no response, with their arrivals, oldest first.
    open: VecDeque<(RequestId, Instant)>,
}

impl Admission {
    /// Takes a request, and returns the overload that it finds, if any. `client_queue` is the
    /// time for which requests or responses wait for the node's link or processor.
    pub(crate) fn on_request(
        &mut self,
        id: RequestId,
        has_backlog: bool,
        client_queue: Span,
        now: Instant,
    ) -> Option<Overload> {
        self.streak = if has_backlog || client_queue > Span::ZERO { self.streak.saturating_add(1) } else { 0 };
        while self.open.pop_front_if(|(_, since)| now.since(*since) > ABANDONED).is_some() {}
        let oldest = self.open.front().map_or(Span::ZERO, |(_, since)| now.since(*since));
        if id.attempt == 1 || self.open.iter().all(|(open, _)| open.op != id.op) {
            self.open.push_back((id, now));
        }
        let is_overloaded = self.streak >= STANDING_BACKLOG && oldest.max(client_queue) > TARGET_DELAY;
        is_overloaded.then_some(if client_queue > TARGET_DELAY { Overload::Own } else { Overload::Peers })
    }

    /// The node has sent a result, or has only rejected this attempt.
    pub(crate) fn on_response(&mut self, id: RequestId, is_result: bool) {
        if let Some(index) = self.open.iter().position(|(open, _)| *open == id || (is_result && open.op == id.op)) {
            self.open.remove(index);
        }
    }
}

/// The pause that a client makes before each request while nodes refuse its requests.
///
/// A refusal multiplies it by four, and a success halves it. Under a lasting overload, a third of
/// the requests is therefore refused, and the others keep the cluster busy.
#[derive(Clone, Copy, Default, Debug)]
pub struct Throttle {
    mean: Span,
}

impl Throttle {
    /// Returns the range of the next pause after a refusal.
    pub fn on_refusal(&mut self) -> (Span, Span) {
        self.mean = self.mean.times(4).clamp(PAUSE.0, PAUSE.1);
        self.range()
    }

    /// Returns the range of the next pause after a success, if there is one.
    #[inline]
    pub fn on_success(&mut self) -> Option<(Span, Span)> {
        self.mean = Span::nanos(self.mean.as_nanos() / 2);
        if self.mean < PAUSE.0 {
            self.mean = Span::ZERO;
            return None;
        }
        Some(self.range())
    }

    fn range(self) -> (Span, Span) {
        let half = Span::nanos(self.mean.as_nanos() / 2);
        (half, self.mean + half)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::{ClientId, OpId};

    /// Returns the first of 20 requests, 50 ms apart, that finds the node overloaded.
    fn first_refused(has_backlog: fn(u32) -> bool, responds: bool, client_queue: Span) -> Option<u32> {
        let mut admission = Admission::default();
        (1..=20).find(|&seq| {
            let id = RequestId { op: OpId { client: ClientId::at(0), seq }, attempt: 1 };
            let now = Instant::ZERO + Span::millis(50).times(seq.into());
            let is_overloaded = admission.on_request(id, has_backlog(seq), client_queue, now).is_some();
            if responds {
                admission.on_response(id, true);
            }
            is_overloaded
        })
    }

    #[test]
    fn an_overload_needs_both_a_lasting_backlog_and_waiting_requests() {
        assert_eq!(first_refused(|_| true, false, Span::ZERO), Some(8));
        assert_eq!(first_refused(|_| false, true, Span::secs(1)), Some(8), "the responses wait");
        assert_eq!(first_refused(|_| false, false, Span::ZERO), None, "an outage, or a distant quorum");
        assert_eq!(first_refused(|seq| seq % 5 != 0, false, Span::ZERO), None, "the link has time to spare");
        assert_eq!(first_refused(|_| true, true, Span::ZERO), None, "a transfer that delays no request");
    }

    #[test]
    fn a_batch_ends_with_the_item_that_fills_it() {
        let len = |bytes: usize| batch_len(Some(&Sizes::new(None)), std::iter::repeat_n("x".repeat(bytes), 10));
        assert_eq!([10, 20_000, 1_000_000].map(len), [10, 4, 1]);
    }

    #[test]
    fn two_successes_undo_a_refusal() {
        let mut throttle = Throttle::default();
        assert_eq!(throttle.on_success(), None);
        let first = throttle.on_refusal();
        throttle.on_refusal();
        throttle.on_success();
        assert_eq!((throttle.on_success(), throttle.on_success()), (Some(first), None));
    }
}
