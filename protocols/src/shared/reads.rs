//! Reads that a leader answers from its own state once a quorum has confirmed that it still leads.
//!
//! The leader confirms in rounds. A read needs a round that begins after the read has arrived.
//! Reads that arrive during a round share the next one, so at most one round is in flight, however
//! many reads there are.

use std::collections::VecDeque;

use shaketable_sim::base::id::RequestId;

/// A read that waits for a round to be confirmed.
#[derive(Clone, Debug)]
pub(crate) struct PendingRead<O, Index, Round> {
    pub(crate) id: RequestId,
    pub(crate) op: O,
    /// The read index: the leader must have applied everything up to here before it answers.
    pub(crate) index: Index,
    /// The first round that begins after the read has arrived.
    pub(crate) round: Round,
}

/// The pending reads of a leader, oldest first. Invariant: neither their rounds nor their indexes
/// fall.
#[derive(Clone, Debug)]
pub(crate) struct PendingReads<O, Index, Round>(VecDeque<PendingRead<O, Index, Round>>);

impl<O, Index, Round: Ord> PendingReads<O, Index, Round> {
    pub(crate) fn new() -> Self {
        PendingReads(VecDeque::new())
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn push(&mut self, read: PendingRead<O, Index, Round>) {
        self.0.push_back(read);
    }

    /// Removes the oldest read if it may be answered.
    pub(crate) fn pop_if(
        &mut self,
        may_answer: impl FnOnce(&PendingRead<O, Index, Round>) -> bool,
    ) -> Option<PendingRead<O, Index, Round>> {
        self.0.pop_front_if(|read| may_answer(read))
    }

    /// Returns whether a new round must begin: the current one is confirmed, and a read waits for a
    /// later one.
    pub(crate) fn need_next_round(&self, current: &Round, confirmed: &Round) -> bool {
        confirmed >= current && self.0.back().is_some_and(|read| read.round > *current)
    }

    /// Returns the requests of all pending reads, for a leader that turns them away.
    pub(crate) fn into_ids(self) -> impl Iterator<Item = RequestId> {
        self.0.into_iter().map(|read| read.id)
    }
}
