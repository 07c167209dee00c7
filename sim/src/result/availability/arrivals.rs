//! The arrivals of an open loop that find no idle client. They queue, or are dropped.

use super::{Fate, Wait, Waits};
use crate::base::time::Instant;

impl Waits {
    pub(crate) fn drop_arrival(&mut self, now: Instant) {
        self.dropped.push(now);
        self.counts.dropped += 1;
    }

    pub(crate) fn queue_arrival(&mut self, now: Instant) {
        self.queue.push_back(now);
        self.counts.queued += 1;
    }

    pub(crate) fn has_queue(&self) -> bool {
        !self.queue.is_empty()
    }

    /// Takes the oldest queued arrival.
    pub(crate) fn take_arrival(&mut self) -> Option<Instant> {
        self.queue.pop_front()
    }

    /// Ends the waits of the dropped arrivals that no request has followed.
    pub(super) fn end_dropped(&mut self, end: Instant) {
        for since in self.dropped.drain(..) {
            let until = if since < self.served { self.served } else { end.max(since) };
            self.ended.push(Wait::of_arrival(since, until, Fate::Dropped));
        }
    }

    /// Ends the waits of the arrivals that are still queued. The overdue ones have failed.
    pub(super) fn end_queue(&mut self, end: Instant) {
        while let Some(since) = self.queue.pop_front() {
            let is_overdue = self.is_overdue(since, end);
            self.counts.abandoned += u64::from(is_overdue);
            let wait = Wait::of_arrival(since, end, if is_overdue { Fate::Failed } else { Fate::InFlight });
            self.ended.push(Wait { is_unfinished: is_overdue, ..wait });
        }
    }
}
