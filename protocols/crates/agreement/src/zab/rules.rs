//! The decisions on which Zab and its sessions rest, each a pure function that cites its source.
//!
//! - Zab §: Junqueira, Reed & Serafini, "Zab: High-performance broadcast for primary-backup
//!   systems", DSN 2011.
//! - ZooKeeper §: Hunt, Konar, Junqueira & Reed, "ZooKeeper: Wait-free coordination for
//!   Internet-scale systems", ATC 2010.

use std::fmt::Debug;

use shaketable_sim::node::DiskError;

use super::types::{Epoch, Rank, Stage, Vote, Zxid};

/// The decisions of servers. See the [module](self).
pub trait Rules: Debug + Sync {
    /// After Zab §V, as ZooKeeper does it: the election looks for the latest history. Votes are
    /// ordered by epoch, then by the last transaction, then by the server's number.
    ///
    /// Without a total order, servers prefer each other for ever.
    fn prefers(&self, new: Vote, held: Vote) -> bool {
        (new.rank, new.leader) > (held.rank, held.leader)
    }

    /// Zab §IV, discovery: only a follower that had not accepted this epoch before counts for the
    /// leader's quorum.
    ///
    /// Without it, two leaders that have chosen the same epoch may both be established.
    fn is_promise(&self, before: Epoch, epoch: Epoch) -> bool {
        before < epoch
    }

    /// Zab §IV, discovery: an epoch begins with the latest history of a quorum.
    ///
    /// Without it, a leader that was elected by outdated votes removes committed transactions.
    fn may_lead(&self, own: Rank, follower: Rank) -> bool {
        own >= follower
    }

    /// Zab §IV, synchronisation: the leader's history replaces the follower's. `common` is the last
    /// transaction that both have; `follower` and `leader` are the last of each.
    ///
    /// Without it, a former leader keeps a proposal that no other server has.
    fn truncates(&self, follower: Zxid, common: Zxid, leader: Zxid) -> bool {
        let _ = leader;
        follower != common
    }

    /// After Zab §V, as ZooKeeper does it: a leader sends a follower what it lacks. So the recent
    /// commits that a server keeps in memory for this are all of them, however they came.
    ///
    /// Without it, a server that has lagged hands on a history with a hole.
    fn remembers(&self, by_synchronisation: bool) -> bool {
        let _ = by_synchronisation;
        true
    }

    /// After Zab §V, as ZooKeeper does it: what a follower is sent has no gap. What was read from
    /// the log must reach the transaction after which the recent commits begin; otherwise the
    /// follower gets a snapshot.
    ///
    /// Without it, the follower never gets what lies between the two.
    fn log_meets_memory(&self, read_until: Zxid, recent_after: Zxid) -> bool {
        read_until == recent_after
    }

    /// Zab §IV, synchronisation: a server stores the whole history that it acknowledges. That
    /// includes an unsaved snapshot, whichever leader has sent it.
    ///
    /// Without it, later transactions are written behind a log that ends long before them.
    fn saves_snapshot(&self, from_this_leader: bool) -> bool {
        let _ = from_this_leader;
        true
    }

    /// Zab §IV, broadcast: a follower that joins gets every proposal after the history that it was
    /// sent, also before it has acknowledged that.
    ///
    /// Without it, what is proposed in between is missing from its log.
    fn gets_proposals(&self, stage: Stage) -> bool {
        stage >= Stage::Synchronising
    }

    /// Zab §IV, broadcast: a follower that has joined learns of everything that is committed by
    /// now, because it was sent no `Commit` so far.
    ///
    /// Without it, the follower lags until there is another write.
    fn up_to_date(&self, acknowledged: Zxid, committed: Zxid) -> Zxid {
        let _ = acknowledged;
        committed
    }

    /// ZooKeeper §4.1: a leader computes transactions from a future state, which includes its open
    /// proposals. That state ends with its leadership.
    ///
    /// Without it, a former leader serves what was never committed.
    fn discards_future_state(&self) -> bool {
        true
    }

    /// ZooKeeper §4.3: a snapshot is written while the tree changes, so recovery replays all
    /// transactions since it *began*.
    ///
    /// Without it, changes to paths that were copied already are lost.
    fn replays_after(&self, began: Zxid, ended: Zxid) -> Zxid {
        let _ = ended;
        began
    }

    /// Zab §II: a process recovers from its stable storage. After a disk error it must do so,
    /// because its memory has what the disk lacks.
    ///
    /// Without it, it rejoins with the history in its memory, and its log has a hole.
    fn stops_after(&self, error: DiskError) -> bool {
        let _ = error;
        true
    }

    /// ZooKeeper §4.4: a server takes a session only if it has all that the session has seen.
    ///
    /// Without it, a session that moves goes back in time.
    fn takes_session(&self, delivered: Zxid, seen: Zxid) -> bool {
        delivered >= seen
    }

    /// ZooKeeper §2.3: a client is notified of a change before it sees later data. So a watch that
    /// comes with a session fires at once if its entry has changed since the session last saw the
    /// tree. `modified` is `None` if the entry does not exist now.
    ///
    /// Without it, a change between two connections is never told.
    fn has_missed(&self, existed: bool, modified: Option<Zxid>, seen: Zxid) -> bool {
        modified.map_or(existed, |modified| modified > seen)
    }
}

/// The rules as the papers have them.
#[derive(Clone, Copy, Debug)]
pub struct Paper;

impl Rules for Paper {}
