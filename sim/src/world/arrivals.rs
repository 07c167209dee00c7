//! The open loop: operations arrive at their own pace, whether or not earlier ones have returned.

use super::{Core, Event};
use crate::base::rng::{Seed, Stream};
use crate::base::time::{Instant, Span};

/// Random stream for the arrival times of operations in an open loop.
#[derive(Clone)]
pub(super) struct Arrivals(Stream);

impl Arrivals {
    pub(super) fn new(seed: Seed) -> Arrivals {
        Arrivals(seed.stream("arrivals"))
    }

    pub(super) fn reseed(&mut self, seed: Seed) {
        self.0.reseed(seed);
    }
}

impl Core<'_> {
    pub(super) fn start_arrivals(&mut self, start: Instant) {
        let first = start + self.plan.clients.pause.sample(&mut self.arrivals.0);
        self.push_arrival(first);
    }

    /// Returns when an open loop becomes a closed one, because final reads cannot wait for
    /// arrivals.
    pub(super) fn end_of_arrivals(&self) -> Instant {
        self.final_reads_start().filter(|_| self.assignment.round_robin).unwrap_or(Instant::MAX)
    }

    pub(super) fn push_arrival(&mut self, at: Instant) {
        self.push(at.min(self.end_of_arrivals()).max(self.now), Event::Arrival);
    }

    /// An operation of an open loop arrives, and an idle client takes it.
    #[inline(never)]
    pub(super) fn on_arrival(&mut self) {
        self.mark(7, 0, 0);
        if self.now >= self.end_of_arrivals() {
            return self.wake_idle_clients(self.now);
        }
        if self.now >= self.clients_until {
            self.wake_waiting_clients();
            match self.final_reads_start() {
                Some(start) if self.now >= start => {}
                Some(start) => return self.push(start, Event::Arrival),
                None => return,
            }
        }
        if let Some(client) = self.next_idle_client() {
            self.invoke(client);
        } else if (0..self.clients.len()).any(|client| self.has_next_operation(client)) {
            self.waits.drop_arrival(self.now);
        }
        let pause = self.plan.clients.pause.sample(&mut self.arrivals.0).max(Span::nanos(1));
        self.push_arrival(self.now + pause);
    }
}
