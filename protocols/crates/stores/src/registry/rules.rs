//! The decisions on which watches, leases and locks rest, each a pure function that cites its
//! source.
//!
//! - Chubby §: Burrows, "The Chubby lock service for loosely-coupled distributed systems", 2006.
//! - etcd §: etcd's document "API guarantees".

use std::fmt::Debug;

use super::types::{Event, Revision};

/// What has become of a request for a lock.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Standing {
    /// Others come first.
    Waits,
    /// It is granted.
    Owns,
    /// It never will be.
    Lost,
}

/// The decisions of a coordination service. See the [module](self).
pub trait Rules: Debug + Sync {
    /// etcd § Watch APIs, reliable and ordered: a watch goes on from what its owner knows,
    /// whichever revision a snapshot has restored.
    ///
    /// Without it, the watcher misses what the snapshot has changed, or gets old events again.
    fn resumes_from(&self, known: Revision, restored: Revision) -> Revision {
        let _ = restored;
        known
    }

    /// etcd § Watch APIs, bookmarkable: progress is told only to a watcher that has all events.
    ///
    /// Without it, the notice overtakes events, and the watcher goes on from behind them.
    fn tells_progress(&self, lacks_events: bool) -> bool {
        !lacks_events
    }

    /// etcd § Watch APIs, reliable: watchers wait for the revision of the last event to rise.
    ///
    /// Without it, nobody hears of a deletion, which leaves no entry with its revision.
    fn watch_index(&self, last_event: Revision, newest_entry: &dyn Fn() -> Revision) -> Revision {
        let _ = newest_entry;
        last_event
    }

    /// etcd § Watch APIs, resumable: a watch may begin at the revision of a compaction, so the
    /// event of that revision stays.
    ///
    /// Without it, a watch that begins there lacks its first event.
    fn survives_compaction(&self, event: &Event, compacted: Revision) -> bool {
        event.revision >= compacted
    }

    /// Chubby §2.8: locks and requests for them last as long as their session. `queued` is whether
    /// the request is still there, `ahead` the number of earlier ones.
    ///
    /// Without it, a waiter without a session takes itself for the owner, or waits in vain.
    fn standing(&self, queued: bool, ahead: usize) -> Standing {
        match (queued, ahead) {
            (false, _) => Standing::Lost,
            (true, 0) => Standing::Owns,
            (true, _) => Standing::Waits,
        }
    }

    /// After Chubby §2.9: once a new leader keeps the leases, what was decided in an earlier term
    /// ends no session.
    ///
    /// Without it, a deposed leader ends sessions that were renewed with its successor.
    fn takes_expiry(&self, decided_in: u64, keeper: u64) -> bool {
        decided_in == keeper
    }

    /// After Chubby §2.2, without its master lease: a leader confirms a renewal after a
    /// linearizable read has shown that it still keeps the leases.
    ///
    /// Without it, a deposed leader promises time of which its successor knows nothing.
    fn confirms_leadership(&self) -> bool {
        true
    }

    /// Chubby §2.9: a client whose renewal is refused looks for the new leader.
    ///
    /// Without it, every election costs all sessions and their locks.
    fn renews_after_refusal(&self) -> bool {
        true
    }

    /// Chubby §2.8: the end of a lease is never moved back, whatever becomes of the server through
    /// which the session was opened.
    ///
    /// Without it, removing a server takes locks from owners that rely on them.
    fn ends_session(&self, overdue: bool, server_is_member: bool) -> bool {
        let _ = server_is_member;
        overdue
    }

    /// Chubby §2.4: the store compares and remembers the token of every request, of reads too.
    ///
    /// Without it, a former owner's write lands between the next owner's read and its write.
    fn fences_reads(&self) -> bool {
        true
    }
}

/// The rules as their sources state them.
#[derive(Clone, Copy, Debug)]
pub struct Paper;

impl Rules for Paper {}
