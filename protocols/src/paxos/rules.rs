//! The decisions on which the safety of Paxos rests, each a pure function that cites its paper.
//!
//! §: Lamport, "Paxos Made Simple", 2001. Live: Chandra, Griesemer & Redstone, "Paxos Made Live",
//! 2007. Flexible: Howard, Malkhi & Spiegelman, "Flexible Paxos", 2016.
//!
//! The default bodies are the papers; [`Paper`] changes none of them. A node holds its rules as
//! `&'static dyn Rules`, so that a variant of one rule runs in the same code as Paxos itself.

use std::fmt::Debug;

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::{Instant, Ppm, Span};

use super::quorums::Quorums;
use super::types::{Ballot, HeartbeatRound, Slot};
use crate::shared::lease;

/// The decisions of Multi-Paxos. See the [module](self).
pub trait Rules: Debug + Sync {
    /// §2.2, §2.5: the next ballot of a proposer: a round above all seen, and its own name.
    /// Different proposers choose their numbers from disjoint sets, and none uses one twice. The
    /// proposer promises the ballot itself, durably, before any other node hears of it, so it
    /// cannot forget it.
    ///
    /// Without it, two values are proposed with one number, and "the highest-numbered proposal" is
    /// not one.
    fn next_ballot(&self, seen: Ballot, me: NodeId) -> Ballot {
        Ballot { round: seen.round.next(), node: me }
    }

    /// §2.2, P1a: an acceptor promises a ballot that is not below its promise. Asked again for the
    /// same ballot, it gives the same answer: only the ballot's owner asks.
    ///
    /// Without it, an older proposer goes on with phase 2 after a newer one was told what to
    /// propose.
    fn may_promise(&self, promised: Ballot, asked: Ballot) -> bool {
        asked >= promised
    }

    /// §2.2, P1a: an acceptor accepts a proposal iff it has not promised a higher number.
    ///
    /// Without it, a value is chosen although a newer proposer was promised that it would not be.
    fn may_accept(&self, promised: Ballot, proposed: Ballot) -> bool {
        proposed >= promised
    }

    /// §2.2 (in the text after P2c only by implication; "Paxos Made Moderately Complex" §2.2 has
    /// it): an acceptor that accepts a ballot also promises it.
    ///
    /// Without it, an acceptor that missed the prepare accepts a newer proposal and then, in the
    /// same slot, an older one.
    fn promise_after_accept(&self, promised: Ballot, accepted: Ballot) -> Ballot {
        promised.max(accepted)
    }

    /// §2.2, phase 1: a promise counts only for the ballot that it was made for.
    ///
    /// An answer to an earlier attempt tells what its sender had accepted then, and not what it has
    /// accepted since, or may still accept.
    fn counts_promise(&self, promised: Ballot, ballot: Ballot) -> bool {
        promised == ballot
    }

    /// §2.3: acceptances count together only if they are of one proposal, that is, of one ballot.
    ///
    /// A value that a majority has accepted in different ballots is not chosen: a higher ballot may
    /// yet choose another.
    fn counts_acceptance(&self, accepted: Ballot, ballot: Ballot) -> bool {
        accepted == ballot
    }

    /// §2.2, phase 2; Flexible §3: a proposer goes on to phase 2 when a phase-1 quorum has
    /// promised.
    ///
    /// With fewer promises, it may not be told of a value that a phase-2 quorum has chosen.
    fn may_propose(&self, promises: usize, quorums: Quorums) -> bool {
        promises >= quorums.phase1()
    }

    /// §2.2, §3; Live §5.5: an acceptor that has dropped slots tells only that they are decided,
    /// and not what was decided. A proposer goes on when it knows those decisions itself: all up to
    /// `commit`, where `dropped` is the last slot that any of its acceptors has dropped.
    ///
    /// Without it, a slot for which nobody reports a vote passes for a free one, and another value
    /// is chosen in it.
    fn knows_dropped(&self, commit: Slot, dropped: Slot) -> bool {
        commit >= dropped
    }

    /// §2.2, §2.3; Flexible §3: a value is chosen when a phase-2 quorum has accepted it.
    ///
    /// With fewer, the next proposer's quorum may contain none of them.
    fn is_chosen(&self, acceptances: usize, quorums: Quorums) -> bool {
        acceptances >= quorums.phase2()
    }

    /// §3: the state after the command of slot i names the servers that run slot i + α. Returns the
    /// first slot in which a reconfiguration is in force that was decided in `slot`.
    ///
    /// If it is in force sooner, the earlier servers may already be choosing values for those
    /// slots: two sets of servers choose, each on its own.
    fn takes_effect(&self, slot: Slot, alpha: u64) -> Slot {
        slot.plus(alpha)
    }

    /// §3, "to allow a leader to get α commands ahead": a node that has applied the commands up to
    /// `applied` knows the servers of the next α slots. No node proposes or accepts in a slot
    /// before it knows the slot's servers.
    ///
    /// Without it, a value is chosen by servers that were replaced for that slot, and another one
    /// by their successors.
    fn knows_members(&self, slot: Slot, applied: Slot, alpha: u64) -> bool {
        slot.distance(applied) <= alpha
    }

    /// §2.2, phase 1, in each slot; §3: a promise counts only for slots that its sender runs.
    ///
    /// Without it, a leader goes on in slots whose servers it has not asked, and does not learn
    /// what another leader has chosen there.
    fn counts_promise_of(&self, member: bool) -> bool {
        member
    }

    /// §2.2, §2.3, in each slot; §3: acceptances of a slot are counted by the quorums of the
    /// servers that run that slot. Returns the slot whose servers' quorums decide `slot`; `open` is
    /// the first one that is not decided.
    ///
    /// If they are counted by the quorums in force at that moment, a value passes for chosen that
    /// no quorum of the slot's own servers has accepted.
    fn decided_by(&self, slot: Slot, open: Slot) -> Slot {
        let _ = open;
        slot
    }

    /// §3: the servers of the next slots are part of the state that the commands have made, and so
    /// of every snapshot (Live §5.5).
    ///
    /// Without them, a node that was restored from a snapshot goes by earlier servers.
    fn snapshots_configurations(&self) -> bool {
        true
    }

    /// §2.2, P2c: of the accepted proposals that a quorum has reported for a slot, the value of the
    /// highest-numbered one is the only one that may be proposed. Returns its index among them;
    /// none if nothing was reported, and then any value may be proposed.
    ///
    /// Another value, or that of a lower ballot, may differ from one already chosen.
    fn choose_value(&self, reported: &[Ballot]) -> Option<usize> {
        (0..reported.len()).max_by_key(|&place| reported[place])
    }

    /// §3: a new leader runs phase 1 for every slot that it does not know to be decided, gaps
    /// included. It may fill a slot with a no-op only if phase 1 has shown it to be free. `open` is
    /// the first undecided slot, `unseen` the first one with neither vote nor decision.
    ///
    /// A slot that is empty here may have been decided elsewhere.
    fn prepares_from(&self, open: Slot, unseen: Slot) -> Slot {
        open.min(unseen)
    }

    /// §3: slots are applied in order, without gaps.
    ///
    /// Otherwise replicas execute the same commands in different orders, or skip some.
    fn may_apply(&self, slot: Slot, applied: Slot) -> bool {
        slot == applied.next()
    }

    /// §2.3: when a leader announces that a slot is decided, a learner knows the decision if it has
    /// accepted that leader's own proposal there. `leader` is the leader's ballot, `accepted` that
    /// of the accepted proposal.
    ///
    /// A proposal of another leader may have another value, which was never chosen.
    fn may_learn(&self, accepted: Ballot, leader: Ballot) -> bool {
        accepted == leader
    }

    /// Live §5.2 (a master that was replaced without noticing returns stale data): a leader answers
    /// a read from its own state on two conditions: a phase-2 quorum has confirmed, after the read
    /// arrived, that it has promised no higher ballot; and everything is applied that may have been
    /// decided then.
    ///
    /// Without the first, a leader that was deposed without noticing returns stale data. Without
    /// the second, a new leader does.
    fn may_answer_read(&self, read: Reading) -> bool {
        read.confirmed >= read.beat && read.applied >= read.index
    }

    /// Live §5.2: a leader answers a read without a round of messages while no other node can begin
    /// to lead: for as long as a phase-2 quorum has promised, less the drift of clocks, counted
    /// from when the heartbeat round began that the quorum answered; and never again once it has
    /// told a node to take over.
    ///
    /// If the lease is too long, or outlives such a call, another node leads already, and the read
    /// returns stale data.
    fn may_read_by_lease(&self, lease: Lease, now: Instant) -> bool {
        !lease.resigned && now >= lease.begun && now < self.lease_end(lease)
    }

    /// Live §5.2: a lease ends before the promises do, on any clocks within the bound. If it
    /// ends later, another leader may have been elected by then.
    fn lease_end(&self, lease: Lease) -> Instant {
        lease.begun + lease.reliable()
    }

    /// Live §5.2: a node that has promised to follow a leader for a while is freed from that only
    /// by this leader itself. The node follows `leader`, if it remembers; `handed_over` is the
    /// ballot of the leader that has told the proposer to take over, if one has.
    ///
    /// Otherwise another node leads while the lease lasts, and the old leader returns stale data.
    fn frees_from_lease(&self, leader: Option<Ballot>, handed_over: Option<Ballot>) -> bool {
        leader.is_some() && leader == handed_over
    }

    /// Live §5.2: a node that restarts may have granted a lease just before. It keeps to it,
    /// although it does not know whose lease it is.
    ///
    /// Otherwise another node leads while the lease lasts.
    fn keeps_lease_over_restart(&self) -> bool {
        true
    }

    /// Live §5.5, Ongaro's thesis §6.3: sessions are part of the state that the decisions have
    /// made, and so of every snapshot.
    ///
    /// Without them, a node that was restored from a snapshot executes an operation again that its
    /// client had to repeat.
    fn snapshots_sessions(&self) -> bool {
        true
    }

    /// §3 leaves duplicates to the state machine; Ongaro's thesis §6.3 describes them: an operation
    /// that is not newer than the last one of its client is not executed again.
    ///
    /// A client that had no answer repeats its request, perhaps to another node. Without this rule,
    /// the operation happens twice.
    fn is_duplicate(&self, last_applied: u32, seq: u32) -> bool {
        seq <= last_applied
    }

    /// Ongaro's thesis §6.3 has clients retry after a timeout. A leader whose window is full
    /// ignores a retry if an earlier attempt is still in its queue, and answers that attempt. It
    /// also limits the length of that queue.
    ///
    /// Otherwise retries lengthen the queue, which causes more retries, until no write completes
    /// before its client gives up.
    fn limits_request_queue(&self) -> bool {
        true
    }

    /// Live §5.5 sends a snapshot to a replica whose entries were truncated. If two are outdated
    /// on arrival, the sender keeps the log after the next one until the receiver has caught up.
    ///
    /// Otherwise a follower whose transfer outlasts the snapshot interval never leaves that state.
    fn retains_log_for_follower(&self) -> bool {
        true
    }
}

/// The state of a read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Reading {
    /// The last slot that may have been decided when the read arrived: the last that the leader
    /// knew to be decided, or the last of the slots that it took over when it began.
    pub index: Slot,
    /// The last slot that the leader has applied.
    pub applied: Slot,
    /// The first heartbeat round that began after the read arrived.
    pub beat: HeartbeatRound,
    /// The last heartbeat round that a quorum has answered.
    pub confirmed: HeartbeatRound,
}

/// The lease of a leader: it may answer from its own state while no other can lead. Instants are on
/// its own clock.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Lease {
    /// When the last heartbeat round that a quorum has answered began.
    pub begun: Instant,
    /// How long nodes that answer keep their promise, on their own clocks.
    pub promise: Span,
    /// The most that a clock runs fast or slow.
    pub bound: Ppm,
    /// Whether this leader has told a node to take over: nodes that hear of that keep no promise.
    pub resigned: bool,
}

impl Lease {
    /// Returns how much of the promise a leader can rely on: its own clock may be slow by the
    /// bound, and another's fast by as much.
    pub fn reliable(&self) -> Span {
        lease::reliable(self.promise, self.bound)
    }
}

/// The rules as they are in the papers.
#[derive(Clone, Copy, Debug)]
pub struct Paper;

impl Rules for Paper {}

#[cfg(test)]
#[path = "rules_tests.rs"]
mod tests;
