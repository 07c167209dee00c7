//! The safety rules of tuple trees. *Guarantees* is the page "Guaranteeing Message Processing" of
//! Storm's documentation.

use std::fmt::Debug;

use crate::records::Offset;

pub(super) trait Rules: Debug + Sync {
    /// Guarantees § What is Storm's reliability API?: a bolt anchors the tuples that it emits to
    /// their input. Otherwise their loss causes no replay.
    fn anchors_children(&self) -> bool {
        true
    }

    /// Guarantees § What is Storm's reliability API?: a bolt acks a tuple when it has finished with
    /// it. For a sink, that is when the write is durable.
    fn may_ack(&self, is_written: bool) -> bool {
        is_written
    }

    /// Guarantees § How does Storm implement reliability in an efficient way?: each id enters the
    /// XOR once when its tuple is emitted and once when it is acked.
    fn is_complete(&self, xor: u64, is_initialized: bool) -> bool {
        xor == 0 && is_initialized
    }

    /// Guarantees § What does it mean for a message to be "fully processed"?: a tree that is not
    /// complete within the message timeout has failed, and its record is replayed.
    fn replays(&self, has_timed_out: bool) -> bool {
        has_timed_out
    }

    /// Guarantees § What happens if a message is fully processed or fails to be fully processed?:
    /// the source keeps a record until its tree is complete, for a spout that restarts.
    fn offset_to_commit(&self, first_pending: Option<Offset>, next: Offset) -> Offset {
        first_pending.unwrap_or(next)
    }
}

#[derive(Debug)]
pub(super) struct Correct;

impl Rules for Correct {}
