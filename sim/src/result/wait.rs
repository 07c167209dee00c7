//! The definition of a wait, from which recovery, outages and latency all derive.
//!
//! A wait begins with a request, and ends with a success. A failure ends nothing. But a long pause
//! after the last failure is not counted, because a request at that time might have succeeded.

use crate::base::time::{Instant, Span};
use crate::plan::ClientPlan;

/// Returns the longest pause that always counts, which is the longest time of one attempt.
pub(crate) fn patience(clients: &ClientPlan) -> Span {
    clients.timeout.min(clients.give_up)
}

/// A client, or a class of operations, and its open wait.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Waiter {
    /// The longest pause that always counts.
    patience: Span,
    /// The number of requests in flight.
    pending: u32,
    /// The start of the open wait.
    since: Option<Instant>,
    /// The last failure in the open wait, or else its start.
    failed: Instant,
    /// The long pause that followed that failure.
    paused: Span,
}

impl Waiter {
    pub(crate) fn new(patience: Span) -> Waiter {
        Waiter { patience, pending: 0, since: None, failed: Instant::ZERO, paused: Span::ZERO }
    }

    /// Returns the start of the open wait.
    pub(crate) fn since(&self) -> Option<Instant> {
        self.since
    }

    /// Returns whether a request has failed during the open wait.
    pub(crate) fn has_failed(&self) -> bool {
        self.since.is_some_and(|since| self.failed > since)
    }

    /// Returns the time of the last failure, if a wait is open and no request is in flight.
    pub(crate) fn idle_since(&self) -> Option<Instant> {
        (self.since.is_some() && self.pending == 0).then_some(self.failed)
    }

    #[inline]
    pub(crate) fn request(&mut self, now: Instant) {
        match self.since {
            None => self.begin(now),
            Some(_) => self.paused = self.pause(now),
        }
        self.pending += 1;
    }

    pub(crate) fn fail(&mut self, now: Instant) {
        self.withdraw();
        (self.failed, self.paused) = (now, Span::ZERO);
    }

    /// Ends the wait, and returns its length. The other requests in flight begin a new one.
    #[inline]
    pub(crate) fn succeed(&mut self, now: Instant) -> Span {
        let length = self.length(now);
        self.withdraw();
        self.restart(now);
        length
    }

    /// Removes a request in flight.
    #[inline]
    pub(crate) fn withdraw(&mut self) {
        self.pending = self.pending.checked_sub(1).expect("a request is in flight");
    }

    /// Discards the open wait. The requests in flight begin a new one.
    #[inline]
    pub(crate) fn restart(&mut self, now: Instant) {
        self.since = None;
        if self.pending > 0 {
            self.begin(now);
        }
    }

    /// Replaces the open wait, if any, by one that begins now.
    #[inline]
    pub(crate) fn begin(&mut self, now: Instant) {
        (self.since, self.failed, self.paused) = (Some(now), now, Span::ZERO);
    }

    /// Excludes the pause after the last failure even if a failure follows it, and returns its
    /// length.
    pub(crate) fn skip_pause(&mut self, now: Instant) -> Span {
        let Some(since) = self.since else { return Span::ZERO };
        let pause = if self.pending > 0 { self.paused } else { now.since(self.failed) };
        (self.since, self.failed, self.paused) = (Some(since + pause), self.failed + pause, Span::ZERO);
        pause
    }

    /// Excludes the time since `start` from the open wait. Returns how much that is.
    pub(crate) fn skip_since(&mut self, start: Instant, now: Instant) -> Span {
        let Some(since) = self.since else { return Span::ZERO };
        let skipped = now.since(start.max(self.failed));
        (self.since, self.failed) = (Some(since + skipped), self.failed + skipped);
        skipped
    }

    /// Returns the length of the open wait.
    #[inline]
    pub(crate) fn length(&self, now: Instant) -> Span {
        self.since.map_or(Span::ZERO, |since| now.since(since + self.pause(now)))
    }

    /// Returns when the open wait reaches this length, unless that needs a further request.
    #[inline]
    pub(crate) fn deadline(&self, length: Span) -> Option<Instant> {
        let deadline = self.since? + self.paused + length;
        (self.pending > 0 || self.failed >= deadline).then_some(deadline)
    }

    #[inline]
    fn pause(&self, now: Instant) -> Span {
        match now.since(self.failed) {
            _ if self.pending > 0 => self.paused,
            idle if idle > self.patience => idle,
            _ => Span::ZERO,
        }
    }
}
