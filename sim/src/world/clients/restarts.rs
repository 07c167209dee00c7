//! The fault `client-restart`.
//!
//! A real client cannot store each sequence number before it uses it, so it reserves them in
//! blocks. After a restart it keeps its id and begins a new block. No [`OpId`] is thus used twice,
//! and restarts exhaust neither the ids of clients nor the memory for their sessions.

use crate::base::id::{ClientId, NodeId, OpId};
use crate::plan::workload::NextRequest;
use crate::world::Core;

/// The sequence numbers that a client reserves at once.
const BLOCK: u32 = 100;

/// No numbers are skipped beyond this one, because the unique values of workloads have room for a
/// million.
const LAST_SKIPPED: u32 = 100_000;

impl Core<'_> {
    /// Makes the clients that wait for these nodes give up at once. Returns their number.
    #[cold]
    pub(in crate::world) fn restart_clients(&mut self, nodes: &[NodeId]) -> u64 {
        let mut restarted = 0;
        for index in 0..self.clients.len() {
            let client = &mut self.clients[index];
            if let Some(pending) = client.pending.as_mut().filter(|_| nodes.contains(&client.target)) {
                (pending.give_up, pending.restarts) = (self.now, true);
                self.wake_at(ClientId::at(index), self.now);
                restarted += 1;
            }
        }
        restarted
    }

    /// Skips the rest of a client's block, unless its operations are scheduled by their numbers.
    pub(super) fn skip_numbers(&mut self, client: ClientId) {
        let last = self.clients[client.index()].seq;
        let end = (last + 1).next_multiple_of(BLOCK);
        let is_paced = |seq| self.operations.turn(OpId { client, seq }) == NextRequest::Paced;
        if end <= LAST_SKIPPED && is_paced(last + 1) && is_paced(end + 1) {
            self.clients[client.index()].seq = end;
        }
    }
}
