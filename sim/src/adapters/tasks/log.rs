//! The log of a node of tasks, which is in the state that they share.

use std::ops::RangeInclusive;

use super::{AsyncNode, Tasks};
use crate::base::id::NodeId;
use crate::facts::log::{Entry, Log, Purpose, Quorums};
use crate::facts::view::Cell;

impl<A: AsyncNode> Tasks<A> {
    fn with_log<T>(&self, read: impl FnOnce(&dyn Log) -> T) -> T {
        read(A::LOG.expect("only a node that declares a log is asked for it")(&self.state()))
    }
}

impl<A: AsyncNode> Log for Tasks<A> {
    fn indexes(&self) -> RangeInclusive<u64> {
        self.with_log(|log| log.indexes())
    }

    fn entry(&self, index: u64) -> Option<Entry<'_>> {
        self.with_log(|log| log.entry(index).map(Entry::detached))
    }

    fn state(&self) -> Option<u64> {
        self.with_log(|log| log.state())
    }

    fn vote(&self) -> Option<NodeId> {
        self.with_log(|log| log.vote())
    }

    fn quorums(&self, purpose: Purpose, quorums: &mut Quorums) {
        self.with_log(|log| log.quorums(purpose, quorums));
    }

    fn relays(&self) -> bool {
        self.with_log(|log| log.relays())
    }

    fn changes_since(&self, revision: u64) -> (u64, RangeInclusive<u64>) {
        self.with_log(|log| log.changes_since(revision))
    }

    fn has_slots(&self) -> bool {
        self.with_log(|log| log.has_slots())
    }

    fn cell(&self, index: u64) -> Option<Cell> {
        self.with_log(|log| log.cell(index))
    }
}
