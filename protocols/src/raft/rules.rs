//! The decisions on which Raft's safety rests, each a pure function that cites its paper.
//!
//! §, Figure: Ongaro & Ousterhout, "In Search of an Understandable Consensus Algorithm (Extended
//! Version)", 2014. Thesis: Ongaro, "Consensus: Bridging Theory and Practice", 2014.
//!
//! The default bodies are the paper; [`Paper`] changes none of them. A server holds its rules as
//! `&'static dyn Rules`. Dynamic dispatch is on purpose: a variant of one rule needs neither a copy
//! of the protocol nor another compilation of it, and it runs in the same code as Raft itself. The
//! few calls per event cost next to nothing.

use std::collections::BTreeSet;
use std::fmt::Debug;

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::{Instant, Ppm, Span};

pub use super::members::Standing;
use super::members::{Change, Voters};
use super::types::{EntryId, LogIndex, Round, Term};
use crate::shared::lease;

/// The decisions of Raft. See the [module](self).
pub trait Rules: Debug + Sync {
    /// §5.1: a server that sees a term above its own adopts it, and becomes a follower if it is
    /// anything else.
    ///
    /// Without it, a leader that was deposed while it was cut off goes on for ever, and voters
    /// remember votes for the wrong term.
    fn adopts_term(&self, current: Term, seen: Term) -> bool {
        seen > current
    }

    /// §5.2: the size of a quorum of `nodes` servers: a majority, so that any two quorums share a
    /// server.
    ///
    /// With fewer, two candidates win one term, and an entry counts as committed that the next
    /// leader has never seen.
    fn quorum(&self, nodes: usize) -> usize {
        nodes / 2 + 1
    }

    /// §5.2: a voter votes once a term, for the first candidate that asks; if the same candidate
    /// asks again, it gets the same answer.
    ///
    /// Without it, one voter makes two leaders of one term.
    fn may_vote(&self, vote: Option<NodeId>, candidate: NodeId) -> bool {
        vote.is_none_or(|voted| voted == candidate)
    }

    /// §5.2: a candidate counts only votes of its own term; `vote` is the term of one that was
    /// granted.
    ///
    /// A vote of an earlier term may arrive late, when its voter has already given another one. A
    /// candidate that counts it may become the second leader of this term.
    fn counts_vote(&self, current: Term, vote: Term) -> bool {
        vote == current
    }

    /// §5.4.1: a voter denies its vote if its own log is more up to date: it ends with a later
    /// term, or with the same term and is longer.
    ///
    /// Without it, a candidate wins that lacks committed entries, and overwrites them.
    fn log_up_to_date(&self, candidate: EntryId, voter: EntryId) -> bool {
        candidate >= voter
    }

    /// §5.3: a follower takes entries only if its log contains the one before them, with the same
    /// index and term. `own` is the term of its entry there, if it has one.
    ///
    /// Without it, logs have gaps or differ before entries that they share, and the Log Matching
    /// Property is lost.
    fn log_matches(&self, own: Option<Term>, prev: EntryId) -> bool {
        own == Some(prev.term)
    }

    /// §5.3, Figure 2 (AppendEntries, step 3): a follower deletes an entry, and all that follow it,
    /// only if the leader sends another one with the same index and a different term.
    ///
    /// A message that was overtaken by a later one describes a shorter log. A follower that
    /// truncates its own log to it forgets entries that it has acknowledged, and that may be
    /// committed.
    fn conflicts(&self, own: Term, sent: Term) -> bool {
        own != sent
    }

    /// §5.3, Figure 2 (AppendEntries, step 5): a follower's commit index follows its leader's, but
    /// not beyond the last entry that this very message has shown to be the leader's.
    ///
    /// Beyond it, the follower's log may contain entries of a leader that was deposed, and it would
    /// apply those.
    fn follower_commit(&self, leader: LogIndex, verified: LogIndex) -> LogIndex {
        leader.min(verified)
    }

    /// §5.3: a follower acknowledges the entries up to the last that this very message has shown to
    /// be the leader's, and not up to its own last one, `_last`.
    ///
    /// Behind it, its log may contain entries of a leader that was deposed. The leader would take
    /// them for its own.
    fn acknowledged(&self, verified: LogIndex, _last: LogIndex) -> LogIndex {
        verified
    }

    /// §5.4.2, Figure 8: a leader counts replicas only for entries of its own term; earlier ones
    /// are committed with them.
    ///
    /// A majority may have an entry of an earlier term, and a leader with a later entry in its
    /// place may still overwrite it.
    fn may_commit(&self, entry: Term, current: Term) -> bool {
        entry == current
    }

    /// Thesis §11.7.3, §4.1: when a leader lets a server that has lost its disk begin anew. Returns
    /// the entry from which on the server takes part. Two things are needed:
    /// - The server is a member and no voter, by every configuration that is committed or may yet
    ///   be.
    /// - Something is committed that was not yet in the leader's log when it heard of the loss; the
    ///   log ended at `told` then.
    ///
    /// Otherwise a vote that the server has given counts, and it gives another in the same term; or
    /// an entry that it has acknowledged counts as stored there, and is not.
    fn rejoins_from(&self, standing: Standing, told: LogIndex, commit: LogIndex) -> Option<LogIndex> {
        (standing == Standing::Learner && commit > told).then_some(commit)
    }

    /// Thesis §11.7.3: a server that has begun anew neither votes nor stands for election before
    /// its log reaches the entry `rejoined`.
    ///
    /// A shorter log may lack the change by which the server left the cluster. It would then vote
    /// for a candidate that does not know of that change either, and that counts this vote as one
    /// of the server before the loss.
    fn takes_part(&self, rejoined: LogIndex, last: LogIndex) -> bool {
        last >= rejoined
    }

    /// Thesis §6.3: an operation that is not newer than the last one applied for its client is not
    /// applied again.
    ///
    /// A client that had no answer repeats its request, perhaps to another server. Without this
    /// rule, the operation happens twice.
    fn is_duplicate(&self, last_applied: u32, seq: u32) -> bool {
        seq <= last_applied
    }

    /// Thesis §6.3 has clients retry after a timeout. A leader whose window is full
    /// ignores a retry if an earlier attempt is still in its queue, and answers that attempt. It
    /// also limits the length of that queue.
    ///
    /// Otherwise retries lengthen the queue, which causes more retries, until no write completes
    /// before its client gives up.
    fn limits_request_queue(&self) -> bool {
        true
    }

    /// §7 sends a snapshot to a follower whose entries were discarded. If two are outdated
    /// on arrival, the sender keeps the log after the next one until the receiver has caught up.
    ///
    /// Otherwise a follower whose transfer outlasts the snapshot interval never leaves that state.
    fn retains_log_for_follower(&self) -> bool {
        true
    }

    /// Thesis §6.3: sessions are part of the state that the log has made, and so of every snapshot.
    ///
    /// Without them, a server that was restored from a snapshot applies an operation again that its
    /// client had to repeat.
    fn snapshots_sessions(&self) -> bool {
        true
    }

    /// §7, Figure 13 (steps 6 and 7): what a server takes of a snapshot whose last entry is `last`.
    /// - Nothing, if it has committed that entry itself.
    /// - If its log contains the entry (`own` is the term of its entry there), it keeps the entries
    ///   that follow.
    /// - Otherwise the snapshot replaces its whole log.
    ///
    /// A snapshot that was overtaken describes a shorter log. A server that replaces its own log by
    /// it forgets entries that it has acknowledged, and that may be committed.
    fn take_snapshot(&self, own: Option<Term>, last: EntryId, commit: LogIndex) -> SnapshotAction {
        if last.index <= commit {
            SnapshotAction::Nothing
        } else if own == Some(last.term) {
            SnapshotAction::Prefix
        } else {
            SnapshotAction::Whole
        }
    }

    /// §8, thesis §6.4 (steps 1 and 2): the read index: every entry that may have been committed
    /// when the read arrived is at or before it. It is the leader's commit index, and at least its
    /// first own entry, `first`.
    ///
    /// Before that entry is committed, a new leader does not know how much its predecessors have
    /// committed, and its answer would lack some of it.
    fn read_index(&self, commit: LogIndex, first: LogIndex) -> LogIndex {
        commit.max(first)
    }

    /// Thesis §6.4 (step 3): the round of heartbeats that confirms for a read that the leader still
    /// leads: the next to begin, even if one is in flight, that is, if `begun` is later than
    /// `_confirmed`, the last that a quorum has confirmed.
    ///
    /// Servers may have answered the round in flight before they elected another leader, and that
    /// one may have committed something since.
    fn read_round(&self, begun: Round, _confirmed: Round) -> Round {
        begun.next()
    }

    /// Thesis §6.4: a leader answers a read from its own state on two conditions: a quorum has
    /// confirmed, in a round that began after the read arrived, that it still leads; and it has
    /// applied everything that was committed then.
    ///
    /// Without the first, a leader that was deposed without noticing returns stale data. Without
    /// the second, a new leader does.
    fn may_answer_read(&self, read: Reading) -> bool {
        read.confirmed >= read.round && read.applied >= read.index
    }

    /// Thesis §6.4.1: a leader answers a read without a round of messages while no other server can
    /// lead: for as long as a quorum has promised, less the drift of clocks, counted from when the
    /// round began that the quorum confirmed; and never again once it has told a server to stand
    /// for election.
    ///
    /// If the lease is too long, is counted from the arrival of the answers, or outlives such a
    /// call, another server leads already, and the read returns stale data.
    fn may_read_by_lease(&self, lease: Lease, now: Instant) -> bool {
        !lease.resigned && now >= lease.begun && now < self.lease_end(lease)
    }

    /// Thesis §6.4.1: a lease ends before the promises do, on any clocks within the bound. If it
    /// ends later, another leader may have been elected by then.
    fn lease_end(&self, lease: Lease) -> Instant {
        lease.begun + lease.reliable()
    }

    /// Thesis §3.10: a server that is told to stand for election does so if the call is of its own
    /// term. It then disturbs a leader without a pre-vote, and gets votes even of servers that have
    /// promised to keep to their leader.
    ///
    /// A call from an earlier term is no longer the will of the current leader, which relies on
    /// those promises: its reads would return stale data.
    fn obeys_call(&self, current: Term, call: Term) -> bool {
        call == current
    }

    /// Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage", FAST 2018, §3.3.3:
    /// whether a damaged record may be cut off the journal, with the `behind` records that follow
    /// it. Only the last one can have been torn by a crash, before it was durable.
    ///
    /// Any other was durable, and other servers rely on it and on the records that follow it:
    /// votes, and entries that may be committed.
    fn may_cut(&self, behind: usize) -> bool {
        behind == 0
    }

    /// §5.3 and Figure 2 (`matchIndex`): a heartbeat names the last entry that this server has
    /// acknowledged to its leader. One whose log lacks it (`own` is the term of its entry there)
    /// has lost durable records without a sign: its disk has gone back in time. It takes no part
    /// until it has been added again.
    ///
    /// Without it, the server goes on as the voter that it was, and elects a leader that lacks what
    /// it has forgotten. It never gets that back, since its leader takes it for stored there.
    fn has_forgotten(&self, own: Option<Term>, acknowledged: EntryId) -> bool {
        own != Some(acknowledged.term)
    }

    /// §6, thesis §4.1: a server goes by the latest configuration in its log, whether that is
    /// committed or not. The configuration here is the entry `at`; entries up to `commit` are known
    /// to be committed.
    ///
    /// A server that waits until the configuration is committed elects, or commits, by a quorum
    /// that need not share a server with the quorums of those that did not wait.
    fn takes_effect(&self, at: LogIndex, commit: LogIndex) -> bool {
        let _ = (at, commit);
        true
    }

    /// §6, thesis §4.1: when an entry with a configuration is deleted, the server goes by the
    /// configuration before it again.
    ///
    /// A server that keeps it goes by a configuration that never was, and whose quorums need not
    /// share a server with those of the others.
    fn rolls_back_configurations(&self) -> bool {
        true
    }

    /// §6, thesis §4.2.1, §4.2.2: only voters are counted. Learners are not, nor is a leader that
    /// is about to leave, although both have the log.
    ///
    /// Otherwise fewer voters make a majority, and two majorities need not share a voter.
    fn counts(&self, standing: Standing) -> bool {
        standing == Standing::Voter
    }

    /// Thesis §4.2.1, §4.1: a server votes whatever it is in its own configuration, and whatever
    /// the candidate is: it may not know yet of the configuration in which it is a voter.
    ///
    /// Only a leader can tell a learner of its promotion. If the learner waits for that, it may be
    /// the one without which nobody is elected.
    fn may_vote_as(&self, standing: Standing) -> bool {
        let _ = standing;
        true
    }

    /// Thesis §4.1, and its correction (Ongaro, raft-dev, 2015): a leader appends a configuration
    /// only when the one before it is committed, and an entry of its own term is.
    ///
    /// Without the first, two changes at once add up to one of two servers. Without the second, an
    /// uncommitted configuration of a deposed leader may still be in force on servers that this
    /// leader has not heard from: both differ from the same one, and their quorums need not share a
    /// server.
    fn may_change_configuration(&self, changing: Changing) -> bool {
        changing.commit >= changing.latest && changing.commit >= changing.first_own
    }

    /// Thesis §4.1, §6: the next voters on the way from these to the goal. Either one server joins
    /// or leaves (those that join come first, and the leader leaves last), or old and new voters
    /// must both agree.
    ///
    /// A configuration that differs by more has majorities that share no server with some of the
    /// one before.
    fn next_voters(
        &self,
        change: Change,
        voters: &BTreeSet<NodeId>,
        goal: &BTreeSet<NodeId>,
        leader: NodeId,
    ) -> Voters {
        match change {
            Change::Joint => Voters::Joint { old: voters.clone(), new: goal.clone() },
            Change::SingleServer => {
                let mut next = voters.clone();
                let leaving = || voters.difference(goal).max_by_key(|&&server| server != leader);
                if let Some(&joining) = goal.difference(voters).next() {
                    next.insert(joining);
                } else if let Some(leaving) = leaving() {
                    next.remove(leaving);
                }
                Voters::Simple(next)
            }
        }
    }
}

/// The state of a leader that wants to append a configuration.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Changing {
    /// Index of the latest configuration in its log.
    pub latest: LogIndex,
    /// Index of the first entry of its own term.
    pub first_own: LogIndex,
    /// Index of the last entry that is known to be committed.
    pub commit: LogIndex,
}

/// The part of a received snapshot that a server uses.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SnapshotAction {
    /// Nothing: its own state is newer.
    Nothing,
    /// The snapshot replaces the first entries of its log; it keeps the others.
    Prefix,
    /// The snapshot replaces its whole log.
    Whole,
}

/// The state of a read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Reading {
    /// The read index: every entry that may have been committed when the read arrived is at or
    /// before it. At least the leader's first own entry: before that is committed, the leader does
    /// not know how much its predecessors have committed (§8).
    pub index: LogIndex,
    /// The last entry that the leader has applied.
    pub applied: LogIndex,
    /// The first round that began after the read arrived.
    pub round: Round,
    /// The last round that a quorum has confirmed.
    pub confirmed: Round,
}

/// The lease of a leader: it may answer from its own state while no other can lead. Instants are on
/// its own clock.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Lease {
    /// When the last round that a quorum has confirmed began: nothing of it was sent before.
    pub begun: Instant,
    /// When the last of that quorum's answers arrived.
    pub confirmed: Instant,
    /// How long servers that confirm promise not to vote, on their own clocks.
    pub promise: Span,
    /// The most that a clock runs fast or slow.
    pub bound: Ppm,
    /// Whether this leader has told a server to stand for election: that one need not wait for any
    /// promise to end.
    pub resigned: bool,
}

impl Lease {
    /// Returns how much of the promise a leader can rely on: its own clock may be slow by the
    /// bound, and a voter's fast by as much.
    pub fn reliable(&self) -> Span {
        lease::reliable(self.promise, self.bound)
    }
}

/// The rules as they are in the paper.
#[derive(Clone, Copy, Debug)]
pub struct Paper;

impl Rules for Paper {}
