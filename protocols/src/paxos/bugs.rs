//! The planted bugs of Paxos: each replaces a rule of the papers, or changes the effects of a node.
//!
//! A planted bug is one entry in the table below. The correct code does not know of any.

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::{Instant, Ppm};
use shaketable_sim::spec::any::Any;

use super::Paxos;
use super::lease::Lease;
use super::quorums::Quorums;
use super::rules::{Paper, Reading, Rules};
use super::types::{Ballot, Slot};
use crate::shared::tables::bugs;
use crate::tamper::AcksBeforeSync;

mod members;
mod tampers;

use members::{
    AlphaWindowIgnored, ConfigurationAtOnce, ConfigurationsNotInSnapshot, JoinerPromiseNotAwaited, OldQuorumForNewSlot,
};
use tampers::{AcceptorAmnesia, ForgetsPromise, HeartbeatForgetsResponses};

bugs! {
    Paxos<Any>;

    "acceptor-amnesia": Planted::Effects(&AcceptorAmnesia),
        doc: "an acceptor does not persist accepted values, so it reports none to the next proposer after a restart",
        source: "§2.5; AtlasDB timelock #1504",
        caught_by: "invariant/stability";
    "forgets-promise": Planted::Effects(&ForgetsPromise),
        doc: "an acceptor does not persist its promise, so it accepts lower ballots after a restart",
        source: "§2.5; SwiftPaxos #3",
        caught_by: "invariant/promise-kept";
    "acks-before-sync": Planted::Effects(&AcksBeforeSync),
        doc: "an acceptor responds before its promise or vote is durable, so a power failure loses state that other nodes rely on",
        source: "§2.5 (\"before actually sending the response\")",
        caught_by: "invariant/stability";
    "ignores-accepted-value": Planted::Rules(&IgnoresAcceptedValue),
        doc: "a new leader proposes its own value even when a promise reported an accepted value",
        source: "§2.2, P2c",
        caught_by: "invariant/agreement";
    "picks-any-accepted-value": Planted::Rules(&PicksAnyAcceptedValue),
        doc: "a new leader proposes an accepted value other than the one with the highest ballot",
        source: "§2.2, P2c; EPaxos #20",
        caught_by: "invariant/agreement";
    "accept-does-not-raise-promise": Planted::Rules(&AcceptDoesNotRaisePromise),
        doc: "an acceptor does not raise its promise when it accepts a higher ballot, so it still accepts lower ones",
        source: "an easily missed detail of §2.2; consensus-essence, Cassandra #1327 (which is correct)",
        caught_by: "invariant/stability";
    "accepts-below-promise": Planted::Rules(&AcceptsBelowPromise),
        doc: "an acceptor accepts ballots below its promise, so a value can be chosen without the current proposer's knowledge",
        source: "§2.2, P1a",
        caught_by: "invariant/accepted-below-promise";
    "stale-promise-counted": Planted::Rules(&StalePromiseCounted),
        doc: "a proposer counts promises for one of its earlier ballots",
        source: "§2.2, phase 1; MyPaxos #18",
        caught_by: "invariant/promise-kept";
    "duplicate-ballot": Planted::Rules(&DuplicateBallot),
        doc: "ballots are round numbers without a node ID, so two nodes can propose with the same ballot",
        source: "§2.5 (\"disjoint sets of numbers\"); phxpaxos #145",
        caught_by: "invariant/one-value-per-ballot";
    "learner-mixes-ballots": Planted::Rules(&LearnerMixesBallots),
        doc: "acceptances in a slot are counted together across different ballots",
        source: "§2.3",
        caught_by: "invariant/chosen-by-quorum";
    "learns-from-any-vote": Planted::Rules(&LearnsFromAnyVote),
        doc: "a node that learns that a slot is decided treats its own accepted value as the decision, whichever leader proposed it",
        source: "§2.3; the Paxos counterpart of Raft's Figure 2 (AppendEntries, step 5)",
        caught_by: "invariant/agreement";
    "apply-over-gap": Planted::Rules(&ApplyOverGap),
        doc: "a slot is applied as soon as it is decided, even if an earlier slot is undecided",
        source: "§3",
        caught_by: "invariant/in-order";
    "noop-over-accepted": Planted::Rules(&NoopOverAccepted),
        doc: "a new leader runs phase 1 only for slots after the last one it has seen, and fills earlier gaps with no-ops",
        source: "§3",
        caught_by: "invariant/agreement";
    "noop-over-truncated": Planted::Rules(&NoopOverTruncated),
        doc: "a new leader treats slots without a reported vote as free, even if they were decided and compacted",
        source: "§3 assumes that acceptors never discard state; the snapshots of Paxos Made Live §5.5 combined with phase 1 of §3",
        caught_by: "invariant/agreement";
    "skip-phase1": Planted::Rules(&SkipPhase1),
        doc: "a leader proposes with a new ballot that only it has promised",
        source: "§3; MyPaxos #3",
        caught_by: "invariant/agreement";
    "leader-read-without-lease": Planted::Rules(&LeaderReadWithoutLease),
        doc: "a leader serves reads from local state without confirming its leadership, so a deposed leader returns stale reads",
        source: "Paxos Made Live §5.2",
        caught_by: "linearizability";
    "lease-ignores-clock-bound": Planted::Rules(&LeaseIgnoresClockBound),
        doc: "a leader uses the full lease duration without allowing for clock drift, so it returns stale reads if its clock is slow",
        source: "Paxos Made Live §5.2; every lease depends on bounded clock drift (Gray & Cheriton 1989)",
        caught_by: "linearizability";
    "lease-forgotten-at-restart": Planted::Rules(&LeaseForgottenAtRestart),
        doc: "a restarted node forgets the lease that it granted, so a new leader is elected while the old one still serves lease reads",
        source: "Paxos Made Live §5.2; Gray & Cheriton 1989 (a server must persist its leases or wait for them to expire after a crash)",
        caught_by: "linearizability";
    "lease-survives-transfer": Planted::Rules(&LeaseSurvivesTransfer),
        doc: "a leader keeps serving lease reads after it starts a leadership transfer, although its successor's acceptors no longer honor the lease",
        source: "Paxos Made Live §5.2; the Paxos counterpart of raft-rs #234, etcd #12704 and openraft #1747",
        caught_by: "linearizability";
    "sessions-not-in-snapshot": Planted::Rules(&SessionsNotInSnapshot),
        doc: "snapshots omit client sessions, so a node restored from a snapshot executes a retried operation twice",
        source: "Paxos Made Live §5.5, Ongaro's thesis §6.3; the Paxos counterpart of dragonboat's evicted sessions",
        caught_by: "invariant/same-state";
    "flexible-quorums-do-not-meet": Planted::Rules(&FlexibleQuorumsDoNotMeet),
        doc: "the phase 1 quorum is one promise too small to intersect every phase 2 quorum",
        source: "Flexible Paxos §3",
        caught_by: "invariant/agreement";
    "configuration-at-once": Planted::Rules(&ConfigurationAtOnce),
        doc: "a reconfiguration takes effect in the next slot, although up to α later slots may be in progress under the old configuration",
        source: "§3, last paragraph; Lamport, Malkhi & Zhou 2010 §2 (the reason for α); the Paxos counterpart of applying a membership change while proposals are in flight",
        caught_by: "invariant/servers-of-slots";
    "alpha-window-ignored": Planted::Rules(&AlphaWindowIgnored),
        doc: "a leader proposes, and acceptors accept, in slots whose configuration they do not know yet, using an outdated configuration",
        source: "§3, last paragraph (\"α commands ahead\", and no further)",
        caught_by: "invariant/servers-of-slots";
    "old-quorum-for-new-slot": Planted::Rules(&OldQuorumForNewSlot),
        doc: "acceptances are counted against the configuration that is active when they arrive, instead of their slot's configuration",
        source: "§3, last paragraph; the Paxos counterpart of Raft's disjoint majorities during a membership change (Raft §6)",
        caught_by: "invariant/chosen-by-quorum";
    "joiner-promise-not-awaited": Planted::Rules(&JoinerPromiseNotAwaited),
        doc: "a leader treats its existing promises as a quorum of any configuration, and does not run phase 1 with new members",
        source: "§2.2, phase 1, and §3: each slot is a separate instance with its own acceptors",
        caught_by: "invariant/agreement";
    "configurations-not-in-snapshot": Planted::Rules(&ConfigurationsNotInSnapshot),
        doc: "snapshots omit the configuration of upcoming slots, so a node restored from a snapshot uses the initial configuration",
        source: "§3 with Paxos Made Live §5.5; the Paxos counterpart of membership lost in snapshots in etcd and hashicorp/raft",
        caught_by: "invariant/servers-of-slots";
    "no-session-dedup": Planted::Rules(&NoSessionDedup),
        doc: "a retried client operation is applied once for every slot in which it was decided",
        source: "Ongaro's thesis §6.3",
        caught_by: "linearizability";
    "heartbeat-forgets-responses": Planted::Effects(&HeartbeatForgetsResponses),
        doc: "a leader forgets with each heartbeat which nodes have responded, so it resigns whenever its quorum check precedes their next responses",
        source: "check-quorum, as in Ongaro's thesis §6.2",
        caught_by: "liveness/leader-stability";
    "queues-retries": Planted::Rules(&QueuesRetries),
        doc: "a leader whose window is full queues each retry again, so its queue grows until no write completes in time",
        source: "the retries of Ongaro's thesis §6.3",
        caught_by: "liveness";
    "snapshot-loop": Planted::Rules(&SnapshotLoop),
        doc: "a leader keeps compacting its log while it sends a snapshot, so a follower installs one outdated snapshot after another",
        source: "hashicorp/consul #9609",
        caught_by: "liveness";
    "ignores-backlog": Planted::Effects(&crate::tamper::IgnoresBacklog),
        doc: "a leader resends its open proposals at every heartbeat, even if they still wait for its link, so a short overload never ends",
        source: "Bronson et al., \"Metastable Failures in Distributed Systems\", 2021",
        caught_by: "liveness";
}

#[derive(Debug)]
struct IgnoresAcceptedValue;

impl Rules for IgnoresAcceptedValue {
    fn choose_value(&self, _: &[Ballot]) -> Option<usize> {
        None
    }
}

#[derive(Debug)]
struct PicksAnyAcceptedValue;

impl Rules for PicksAnyAcceptedValue {
    fn choose_value(&self, reported: &[Ballot]) -> Option<usize> {
        (0..reported.len()).min_by_key(|&place| reported[place])
    }
}

#[derive(Debug)]
struct AcceptDoesNotRaisePromise;

impl Rules for AcceptDoesNotRaisePromise {
    fn promise_after_accept(&self, promised: Ballot, _: Ballot) -> Ballot {
        promised
    }
}

#[derive(Debug)]
struct AcceptsBelowPromise;

impl Rules for AcceptsBelowPromise {
    fn may_accept(&self, _: Ballot, _: Ballot) -> bool {
        true
    }
}

#[derive(Debug)]
struct StalePromiseCounted;

impl Rules for StalePromiseCounted {
    fn counts_promise(&self, _: Ballot, _: Ballot) -> bool {
        true
    }
}

#[derive(Debug)]
struct DuplicateBallot;

impl Rules for DuplicateBallot {
    fn next_ballot(&self, seen: Ballot, _: NodeId) -> Ballot {
        Ballot { round: seen.round.next(), node: Ballot::BOTTOM.node }
    }
}

#[derive(Debug)]
struct LearnerMixesBallots;

impl Rules for LearnerMixesBallots {
    fn counts_acceptance(&self, _: Ballot, _: Ballot) -> bool {
        true
    }
}

#[derive(Debug)]
struct LearnsFromAnyVote;

impl Rules for LearnsFromAnyVote {
    fn may_learn(&self, _: Ballot, _: Ballot) -> bool {
        true
    }
}

#[derive(Debug)]
struct ApplyOverGap;

impl Rules for ApplyOverGap {
    fn may_apply(&self, _: Slot, _: Slot) -> bool {
        true
    }
}

#[derive(Debug)]
struct NoopOverAccepted;

impl Rules for NoopOverAccepted {
    fn prepares_from(&self, _: Slot, unseen: Slot) -> Slot {
        unseen
    }
}

#[derive(Debug)]
struct NoopOverTruncated;

impl Rules for NoopOverTruncated {
    fn knows_dropped(&self, _: Slot, _: Slot) -> bool {
        true
    }
}

#[derive(Debug)]
struct SkipPhase1;

impl Rules for SkipPhase1 {
    fn may_propose(&self, _: usize, _: Quorums) -> bool {
        true
    }
}

#[derive(Debug)]
struct LeaderReadWithoutLease;

impl Rules for LeaderReadWithoutLease {
    fn may_answer_read(&self, read: Reading) -> bool {
        read.applied >= read.index
    }
}

#[derive(Debug)]
struct LeaseIgnoresClockBound;

impl Rules for LeaseIgnoresClockBound {
    fn lease_end(&self, lease: Lease) -> Instant {
        Paper.lease_end(Lease { bound: Ppm::new(0), ..lease })
    }
}

#[derive(Debug)]
struct LeaseForgottenAtRestart;

impl Rules for LeaseForgottenAtRestart {
    fn keeps_lease_over_restart(&self) -> bool {
        false
    }
}

#[derive(Debug)]
struct LeaseSurvivesTransfer;

impl Rules for LeaseSurvivesTransfer {
    fn may_read_by_lease(&self, lease: Lease, now: Instant) -> bool {
        Paper.may_read_by_lease(Lease { resigned: false, ..lease }, now)
    }
}

#[derive(Debug)]
struct SessionsNotInSnapshot;

impl Rules for SessionsNotInSnapshot {
    fn snapshots_sessions(&self) -> bool {
        false
    }
}

#[derive(Debug)]
struct FlexibleQuorumsDoNotMeet;

impl Rules for FlexibleQuorumsDoNotMeet {
    fn may_propose(&self, promises: usize, quorums: Quorums) -> bool {
        promises + 1 >= quorums.phase1()
    }
}

#[derive(Debug)]
struct NoSessionDedup;

impl Rules for NoSessionDedup {
    fn is_duplicate(&self, _: u32, _: u32) -> bool {
        false
    }
}

#[derive(Debug)]
struct QueuesRetries;

impl Rules for QueuesRetries {
    fn limits_request_queue(&self) -> bool {
        false
    }
}

#[derive(Debug)]
struct SnapshotLoop;

impl Rules for SnapshotLoop {
    fn retains_log_for_follower(&self) -> bool {
        false
    }
}
