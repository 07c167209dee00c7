//! Planted bugs of the registry: each replaces a rule.
//!
//! A planted bug is one line in the table below. The correct code does not know about any of them.

use shaketable_protocols::shared::tables::bugs;

use super::Registry;
use super::rules::{Paper, Rules, Standing};
use super::types::{Event, Revision};

bugs! {
    Registry;

    "snapshot-is-silent": Planted::Rules(&SnapshotIsSilent),
        doc: "a server that catches up by installing a snapshot does not notify its watchers of the changes in it",
        source: "etcd #8411",
        caught_by: "invariant/watch-complete";
    "progress-ahead": Planted::Rules(&ProgressAhead),
        doc: "a watch progress notification for a revision overtakes the events up to that revision",
        source: "etcd #15220; kine #731",
        caught_by: "invariant/watch-complete";
    "future-watch-gets-the-past": Planted::Rules(&FutureWatchGetsThePast),
        doc: "a watch that starts at a revision ahead of its server receives older events when the server installs a snapshot",
        source: "etcd #19487",
        caught_by: "invariant/watch-ordered";
    "last-deletion-compacted": Planted::Rules(&LastDeletionCompacted),
        doc: "a compaction at a revision discards the delete event at that same revision",
        source: "etcd #18089",
        caught_by: "invariant/watch-complete";
    "index-goes-back": Planted::Rules(&IndexGoesBack),
        doc: "watchers wait on the highest revision among existing entries, which a deletion does not increase",
        source: "consul #577",
        caught_by: "invariant/watch-complete";
    "lock-of-the-dead": Planted::Rules(&LockOfTheDead),
        doc: "a waiter whose lease has expired is granted the lock when it reaches the front of the queue",
        source: "etcd #11456",
        caught_by: "invariant/owner-lives";
    "waiter-outlives-lease": Planted::Rules(&WaiterOutlivesLease),
        doc: "a waiter whose lease has expired is not notified until all waiters ahead of it have left",
        source: "etcd #22387",
        caught_by: "invariant/waiters-live";
    "old-leader-revokes": Planted::Rules(&OldLeaderRevokes),
        doc: "a deposed leader proposes to expire leases that were renewed with its successor, and the successor accepts the proposal",
        source: "etcd #12528, #15247",
        caught_by: "invariant/lease-kept";
    "old-leader-renews": Planted::Rules(&OldLeaderRenews),
        doc: "a deposed leader confirms lease renewals that its successor never receives",
        source: "etcd #15247",
        caught_by: "invariant/lease-kept";
    "gives-up-renewing": Planted::Rules(&GivesUpRenewing),
        doc: "an agent stops renewing its lease after the first rejection, so it loses its session during an election",
        source: "consul #912",
        caught_by: "invariant/sessions-live";
    "leaver-frees-locks": Planted::Rules(&LeaverFreesLocks),
        doc: "removing a server ends the sessions that were opened through it",
        source: "consul #6793, as reported",
        caught_by: "invariant/lease-kept";
    "token-on-writes-only": Planted::Rules(&TokenOnWritesOnly),
        doc: "the store checks fencing tokens on writes but not on reads, so a delayed write lands between the next lock holder's read and write",
        source: "Chubby §2.4",
        caught_by: "linearizability";
}

#[derive(Debug)]
struct SnapshotIsSilent;

impl Rules for SnapshotIsSilent {
    fn resumes_from(&self, known: Revision, restored: Revision) -> Revision {
        known.max(restored)
    }
}

#[derive(Debug)]
struct ProgressAhead;

impl Rules for ProgressAhead {
    fn tells_progress(&self, _: bool) -> bool {
        true
    }
}

#[derive(Debug)]
struct FutureWatchGetsThePast;

impl Rules for FutureWatchGetsThePast {
    fn resumes_from(&self, known: Revision, restored: Revision) -> Revision {
        known.min(restored)
    }
}

#[derive(Debug)]
struct LastDeletionCompacted;

impl Rules for LastDeletionCompacted {
    fn survives_compaction(&self, event: &Event, compacted: Revision) -> bool {
        event.revision >= compacted + u64::from(event.is_deletion())
    }
}

#[derive(Debug)]
struct IndexGoesBack;

impl Rules for IndexGoesBack {
    fn watch_index(&self, _: Revision, newest_entry: &dyn Fn() -> Revision) -> Revision {
        newest_entry()
    }
}

#[derive(Debug)]
struct LockOfTheDead;

impl Rules for LockOfTheDead {
    fn standing(&self, queued: bool, ahead: usize) -> Standing {
        Paper.standing(queued || ahead == 0, ahead)
    }
}

#[derive(Debug)]
struct WaiterOutlivesLease;

impl Rules for WaiterOutlivesLease {
    fn standing(&self, queued: bool, ahead: usize) -> Standing {
        Paper.standing(queued || ahead > 0, ahead)
    }
}

#[derive(Debug)]
struct OldLeaderRevokes;

impl Rules for OldLeaderRevokes {
    fn takes_expiry(&self, _: u64, _: u64) -> bool {
        true
    }
}

#[derive(Debug)]
struct OldLeaderRenews;

impl Rules for OldLeaderRenews {
    fn confirms_leadership(&self) -> bool {
        false
    }
}

#[derive(Debug)]
struct GivesUpRenewing;

impl Rules for GivesUpRenewing {
    fn renews_after_refusal(&self) -> bool {
        false
    }
}

#[derive(Debug)]
struct LeaverFreesLocks;

impl Rules for LeaverFreesLocks {
    fn ends_session(&self, overdue: bool, server_is_member: bool) -> bool {
        overdue || !server_is_member
    }
}

#[derive(Debug)]
struct TokenOnWritesOnly;

impl Rules for TokenOnWritesOnly {
    fn fences_reads(&self) -> bool {
        false
    }
}
