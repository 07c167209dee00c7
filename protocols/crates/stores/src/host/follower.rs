//! Follows the log of a group: invariants look at each entry once, as soon as a node has applied
//! it.

use shaketable_protocols::raft::Raft;
use shaketable_protocols::raft::types::{Entry, LogIndex};
use shaketable_sim::spec::Spec;

/// How far the log of a group was seen.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Follower {
    next: LogIndex,
}

/// What a replica has applied and no other before it.
pub(crate) enum News<'a, S: Spec> {
    /// These entries.
    Entries(&'a [Entry<S::Op>]),
    /// A snapshot has replaced some of them.
    Restored,
}

impl Follower {
    /// Begins with the first entry.
    pub(crate) fn new() -> Self {
        Follower { next: LogIndex::new(1) }
    }

    /// Returns what this replica has applied that was not seen yet.
    pub(crate) fn news<'a, S: Spec>(&mut self, replica: &'a Raft<S>) -> Option<News<'a, S>> {
        let applied = replica.applied();
        if applied < self.next {
            return None;
        }
        let first = std::mem::replace(&mut self.next, applied.next());
        if replica.log().start().index >= first {
            return Some(News::Restored);
        }
        Some(News::Entries(replica.log().slice(first, applied.next().distance(first))))
    }
}
