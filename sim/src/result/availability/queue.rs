//! The arrivals of an open loop that wait for an idle client.

use super::Waits;
use crate::base::id::ClientId;
use crate::base::time::{Instant, Span};

impl Waits {
    /// Returns whether neither a success nor a fault has ended the start-up.
    pub(crate) fn is_starting(&self) -> bool {
        self.is_starting
    }

    pub(crate) fn queue_arrival(&mut self, now: Instant) {
        self.queue.push_back(now);
        self.queued += 1;
    }

    pub(crate) fn has_queue(&self) -> bool {
        !self.queue.is_empty()
    }

    /// Lets the request that a client has just sent count from the oldest queued arrival.
    pub(crate) fn take_arrival(&mut self, client: ClientId) {
        let (_, since) = self.clients[client.index()].current.as_mut().expect("a request is in flight");
        *since = self.queue.pop_front().expect("an arrival waits");
    }

    /// Ends the waits of the arrivals that are still queued. Those above `usual` are lower bounds.
    /// Only the overdue ones remain, and count as failed.
    pub(super) fn measure_queue(&mut self, end: Instant, usual: Span) {
        for length in self.queue.iter().map(|&arrival| end.since(arrival)) {
            self.open.extend((length > usual).then_some(self.lengths.len()));
            self.undecided += u64::from(usual < length && length <= self.timeout);
            self.lengths.push(length);
        }
        self.queue.retain(|&arrival| end.since(arrival) > self.timeout);
        self.attribute(None);
    }
}
