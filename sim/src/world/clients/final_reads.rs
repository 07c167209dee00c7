//! Sends the final reads that the judge requests, however impatient the workload's clients are.

use crate::base::id::ClientId;
use crate::base::time::{Instant, Span};
use crate::world::Core;

/// The longest wait for the first attempt at a final read.
const FIRST_TIMEOUT: Span = Span::millis(500);

impl Core<'_> {
    /// Returns whether a client is not the simulator's own.
    #[inline]
    pub(in crate::world) fn is_of_workload(&self, client: ClientId) -> bool {
        client.index() < self.plan.clients.count
    }

    /// Makes a final read the next operation of a client. Returns whether one is due.
    pub(super) fn prepare_audit_read(&mut self, client: ClientId) -> bool {
        let Some((read, node)) = self.judge.get_mut().take_audit_read(client, self.plan.nodes) else { return false };
        if self.clients[client.index()].seq == 0 {
            // The workload has already found a node that serves.
            self.clients[client.index()].target = self.clients[0].target;
        }
        self.clients[client.index()].requested = node.map(|node| (node, None));
        self.operations.prepare_audit_read(read);
        true
    }

    /// Returns whether a client may send an operation again after a timeout. If the stated clients
    /// never repeat a write, the service may not tolerate that.
    fn may_repeat(&self, operation: usize) -> bool {
        self.plan.clients.timeout < self.plan.clients.give_up || self.operations.get(operation).is_read
    }

    /// Returns how long a client tries a final read, given a share of the recovery bound. One that
    /// it cannot repeat, such as a dequeue, is soon replaced by another.
    pub(super) fn final_patience(&self, client: ClientId, operation: usize, share: Span) -> Span {
        let stated = self.plan.clients.give_up;
        if self.may_repeat(operation) {
            return stated.max(share);
        }
        let since = self.clients[client.index()].unserved_since.unwrap_or(self.now);
        stated.min(share).max(attempt_time(FIRST_TIMEOUT, self.now.since(since)))
    }

    /// Returns how long a client waits for an attempt after the heal or the duration, when its
    /// [patience](Core::patience) may exceed the stated one.
    #[cold]
    pub(super) fn late_timeout(&self, client: ClientId, operation: usize, invoked: Instant) -> Span {
        let stated = self.plan.clients.timeout;
        if !self.may_repeat(operation) {
            return Span::MAX;
        }
        if self.judge.borrow().is_auditing() {
            return attempt_time(stated.min(FIRST_TIMEOUT), self.now.since(invoked));
        }
        // A flood of attempts must not prevent the recovery. A measured request keeps its stated
        // timeout for a quarter of the bound.
        let waited = self.now.since(self.clients[client.index()].unserved_since.unwrap_or(self.now));
        let is_measured = invoked < Instant::ZERO + self.plan.duration;
        let is_early = self.healed_at().is_none() || waited.times(4) < self.cluster().recovery_bound();
        if self.hosted.is_some() || (is_measured && is_early) {
            return stated;
        }
        attempt_time(stated, waited).min(FIRST_TIMEOUT).max(stated)
    }
}

/// Returns the time for an attempt of a client that has waited this long. Lost messages must not
/// use up the recovery bound, and a slow cluster must not drown in attempts.
fn attempt_time(first: Span, waited: Span) -> Span {
    first.max(Span::nanos(waited.as_nanos() / 4))
}
