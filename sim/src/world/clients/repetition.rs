//! Makes waiting clients repeat their requests, so that the end of each wait is observed. Also
//! carries out the fault `client-request`.

use super::failures::REDIRECTS;
use crate::base::id::{ClientId, NodeId, OpId};
use crate::base::time::{Instant, Span};
use crate::judge::Party;
use crate::plan::workload::NextRequest;
use crate::result::wait::patience;
use crate::world::Core;

/// The pause before a repeated request.
const PAUSE: Span = Span::millis(100);

impl Core<'_> {
    /// Returns how long a client tries an operation. After the duration, it serves only to
    /// test the recovery, so each failure doubles that time. If the stated time has sufficed for
    /// this cluster before, it grows no further than that of a start-up and of the redirects.
    #[inline]
    pub(super) fn patience(&self, client: ClientId, operation: usize) -> Span {
        let stated = self.plan.clients.give_up;
        if !self.waits.is_closed() || self.hosted.is_some() || self.healed_at().is_none() {
            return stated;
        }
        let cluster = self.cluster();
        let share = Span::nanos(cluster.recovery_bound().as_nanos() / 4);
        if self.judge.borrow().is_auditing() {
            return self.final_patience(client, operation, share);
        }
        let wanted = match self.clients[client.index()].unserved_since {
            Some(since) if self.waits.has_served_each_class() => {
                let round_trip = (self.plan.network.client_delay.longest() + self.plan.longest_distance()).times(2);
                self.now.since(since).min(cluster.startup_time() + round_trip.times(u64::from(REDIRECTS) + 1))
            }
            Some(since) => self.now.since(since),
            None => return stated,
        };
        wanted.min(share).max(stated)
    }

    /// Returns the wait for which a client repeats a request at this time, and whether it is a
    /// read.
    fn repetition(&self, client: ClientId, at: Instant) -> Option<(Party, bool)> {
        let repetition = self.judge.borrow().repetition(client)?;
        let is_overtime = self.judge.borrow().awaits_clients();
        // A bound that ends within the planned run cannot wait for the overtime.
        let is_urgent = !self.cluster().has_lenient_bound()
            && self.plan.clients.until().is_some_and(|until| until <= at)
            && self.final_reads_start().is_none_or(|start| at < start);
        match self.turn(client.index()) {
            NextRequest::Paced => is_overtime || is_urgent,
            NextRequest::At(next) => is_overtime && next.max(at) >= self.clients_until,
            NextRequest::Over => is_overtime,
        }
        .then_some(repetition)
    }

    /// Returns when a client without a regular request from `free` on repeats one, if it does.
    pub(in crate::world) fn repetition_at(&self, client: ClientId, free: Instant) -> Option<Instant> {
        self.repetition(client, free)?;
        Some((free + PAUSE.min(patience(&self.plan.clients))).max(self.end_of_backoff(client, free)))
    }

    pub(in crate::world) fn wake_waiting_clients(&mut self) {
        for client in (0..self.plan.clients.count).map(ClientId::at) {
            if self.clients[client.index()].waits_for().is_none() && self.repetition(client, self.now).is_some() {
                self.wake_at(client, self.now);
            }
        }
    }

    /// Wakes an idle client for each of these nodes, and returns their number.
    pub(in crate::world) fn request_operations(&mut self, nodes: &[NodeId], is_read: Option<bool>) -> u64 {
        let clients = &self.plan.clients;
        let end = self.clients_until.min(Instant::ZERO + self.plan.duration);
        if clients.open || self.hosted.is_some() || !(clients.start..end).contains(&self.now) {
            return 0;
        }
        let is_idle = |index: &usize| {
            let client = &self.clients[*index];
            client.waits_for().is_none() && client.requested.is_none() && self.turn(*index) == NextRequest::Paced
        };
        let idle = Vec::from_iter((0..self.plan.clients.count).filter(is_idle).take(nodes.len()));
        for (&index, &node) in idle.iter().zip(nodes) {
            self.clients[index].requested = Some((node, is_read));
            self.wake_at(ClientId::at(index), self.now);
        }
        idle.len() as u64
    }

    /// Makes a client's next operation the requested one. A workload without operations of that
    /// class continues with its next one.
    #[cold]
    pub(in crate::world) fn prepare_requested(&mut self, client: ClientId) {
        let state = &mut self.clients[client.index()];
        let Some((node, is_read)) = state.requested.take() else { return };
        state.target = node;
        if let Some(is_read) = is_read {
            self.operations.repeat(OpId { client, seq: state.seq + 1 }, is_read, self.now, &mut state.op_rng);
        }
    }

    /// Replaces a client's next operation by a repetition or a final read, if one is due. Returns
    /// whether the client has a next operation.
    #[cold]
    #[inline(never)]
    pub(in crate::world) fn prepare_operation(&mut self, client: ClientId) -> bool {
        if self.prepare_audit_read(client) {
            return true;
        }
        let final_read = self.hosting().and_then(|_| self.prepare_final_read(client));
        while let Some((party, is_read)) = self.repetition(client, self.now) {
            let state = &mut self.clients[client.index()];
            let id = OpId { client, seq: state.seq + 1 };
            if (is_read && final_read == Some(true)) || self.operations.repeat(id, is_read, self.now, &mut state.op_rng)
            {
                return true;
            }
            // A workload may choose the class by the operation's number, or by the last result.
            let has_sequence = self.hosted.is_none() && self.turn(client.index()) == NextRequest::Paced;
            if has_sequence && self.judge.get_mut().allow_detour(party, client) {
                return true;
            }
            self.judge.get_mut().abandon(party, self.now);
        }
        let is_regular = self.now < self.clients_until && self.has_next_operation(client.index());
        if let Some(start) = self.final_reads_start().filter(|_| final_read.is_none() && !is_regular) {
            self.wake_at(client, start);
        }
        final_read.unwrap_or(is_regular || self.has_test_commands())
    }
}
