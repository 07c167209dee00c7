//! The planted bugs of Raft: each replaces a rule of the paper, or changes the effects or the state
//! of a server.
//!
//! A planted bug is one entry in the table below. The correct code does not know of any.

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::{Instant, Ppm};
use shaketable_sim::spec::any::Any;

use super::Raft;
use super::lease::Lease;
use super::rules::{Paper, Reading, Rules, SnapshotAction};
use super::types::{EntryId, LogIndex, Round, Term};
use crate::shared::tables::bugs;
use crate::tamper::AcksBeforeSync;

mod members;
mod tampers;

use members::{
    ConfigNotRolledBack, DirectConfigSwap, LearnerRefusesVote, LearnerVotesCounted, RemovedLeaderCountsItself,
    SingleServerChange2015, UsesCommittedConfig, WipedServerVotesAgain,
};
use tampers::{
    AcksDuplicatesBeforeSync, ForgetsVote, PreVoteDeniedSilently, RewritesJournal, SnapshotInOnePiece,
    SnapshotTermRegress, StepdownTruncatesLog,
};

bugs! {
    Raft<Any>;

    "forgets-vote": Planted::Effects(&ForgetsVote),
        doc: "a server persists its term but not its vote, so it votes again in the same term after a restart",
        source: "§5.2, Figure 2; akka-raft #56, NodeDB #161",
        caught_by: "invariant/election-safety";
    "acks-before-sync": Planted::Effects(&AcksBeforeSync),
        doc: "a server acknowledges entries and grants votes before they are durable, so a crash loses state that other servers rely on",
        source: "Figure 2 (\"updated on stable storage before responding to RPCs\"); etcd #14370",
        caught_by: "invariant/leader-completeness";
    "commits-old-term": Planted::Rules(&CommitsOldTerm),
        doc: "a leader commits an entry from an earlier term as soon as a quorum stores it, although a later leader can still overwrite it",
        source: "§5.4.2, Figure 8; LogCabin #44, PySyncObj #169",
        caught_by: "invariant/leader-completeness";
    "local-reads": Planted::Rules(&LocalReads),
        doc: "a leader serves reads from local state without confirming its leadership, so a deposed leader returns stale reads",
        source: "§8, thesis §6.4; etcd 0.4, Consul #54",
        caught_by: "linearizability";
    "votes-shorter-log": Planted::Rules(&VotesShorterLog),
        doc: "a voter does not check that the candidate's log is up to date, so a candidate that lacks committed entries wins and overwrites them",
        source: "§5.4.1; databend #16175 (openraft #1220)",
        caught_by: "invariant/leader-completeness";
    "no-session-dedup": Planted::Rules(&NoSessionDedup),
        doc: "a retried client operation is applied once for every time it appears in the log",
        source: "§8, thesis §6.3; khepri #250, rabbitmq/ra #145",
        caught_by: "linearizability";
    "truncates-always": Planted::Rules(&TruncatesAlways),
        doc: "a follower truncates its log after the previous index of every AppendEntries, even without a conflict, so a reordered message deletes acknowledged entries",
        source: "§5.3, Figure 2 (AppendEntries, step 3); raftos #26, CCF (NSDI 2025)",
        caught_by: "invariant/leader-completeness";
    "stale-snapshot-replaces-log": Planted::Rules(&StaleSnapshotReplacesLog),
        doc: "an installed snapshot replaces the whole log even if the log extends past it, so a reordered snapshot deletes acknowledged entries",
        source: "§7, Figure 13 (step 6); camunda/zeebe #6092, RedisRaft #60",
        caught_by: "invariant/leader-completeness";
    "sessions-not-in-snapshot": Planted::Rules(&SessionsNotInSnapshot),
        doc: "snapshots omit client sessions, so a node restored from a snapshot applies a retried operation twice",
        source: "thesis §6.3; dragonboat's evicted sessions",
        caught_by: "invariant/state-machine-safety";
    "lease-ignores-clock-bound": Planted::Rules(&LeaseIgnoresClockBound),
        doc: "a leader uses the full lease duration without allowing for clock drift, so it returns stale reads if its clock is slow",
        source: "thesis §6.4.1; the warnings in etcd's documentation of lease-based reads",
        caught_by: "linearizability";
    "lease-from-receipt": Planted::Rules(&LeaseFromReceipt),
        doc: "a leader starts its lease when the responses arrive instead of when it sent the request, so the lease lasts too long and it returns stale reads",
        source: "thesis §6.4.1; LeaseGuard (2025) reports this in most implementations",
        caught_by: "linearizability";
    "lease-survives-transfer": Planted::Rules(&LeaseSurvivesTransfer),
        doc: "a leader resumes lease reads after a leadership transfer times out, although the target can still start an election",
        source: "thesis §6.4.1; raft-rs #234, etcd #12704, openraft #1747",
        caught_by: "linearizability";
    "wrong-quorum": Planted::Rules(&WrongQuorum),
        doc: "exactly half of an even-sized cluster counts as a quorum, so two halves elect two leaders in one term",
        source: "§5.2; akka-raft's miscounted majority (DEMi, NSDI 2016)",
        caught_by: "invariant/election-safety";
    "votes-twice": Planted::Rules(&VotesTwice),
        doc: "a server that has already voted also grants its vote to another candidate in the same term",
        source: "§5.2; CCF #5891, zeebe #5356, where a server steps down and forgets its vote",
        caught_by: "invariant/election-safety";
    "votes-by-length": Planted::Rules(&VotesByLength),
        doc: "a voter compares log lengths instead of last terms, so a candidate with a long uncommitted suffix wins",
        source: "§5.4.1, which compares terms first",
        caught_by: "invariant/leader-completeness";
    "commits-unverified": Planted::Rules(&CommitsUnverified),
        doc: "a follower adopts the leader's commit index without capping it, so it applies a log suffix that the leader does not have",
        source: "Figure 2 (AppendEntries, step 5); copycat #265, WRaft (SandTable, EuroSys 2024)",
        caught_by: "invariant/state-machine-safety";
    "stale-vote-reply-counted": Planted::Rules(&StaleVoteReplyCounted),
        doc: "a candidate counts a vote from an earlier term, although that voter has since voted for another candidate",
        source: "§5.2; Xraft #33 (SandTable, EuroSys 2024)",
        caught_by: "invariant/election-safety";
    "matches-by-index": Planted::Rules(&MatchesByIndex),
        doc: "a follower checks only the index of the previous entry and not its term, so logs diverge before entries that they share",
        source: "§5.3, Figure 2 (AppendEntries, step 2)",
        caught_by: "invariant/log-matching";
    "ack-overclaims": Planted::Rules(&AckOverclaims),
        doc: "a follower acknowledges its own last index instead of the last index in the request, so the leader counts a divergent suffix as replicated",
        source: "§5.3; CCF #6001 and #6016 (NSDI 2025)",
        caught_by: "invariant/leader-completeness";
    "stepdown-truncates-log": Planted::Effects(&StepdownTruncatesLog),
        doc: "a leader that steps down deletes entries that it does not know to be committed, although its predecessor may have committed them",
        source: "§5.3, where only conflicting entries are deleted; Nebula #1303, CCF #5674",
        caught_by: "invariant/leader-completeness";
    "read-before-first-commit": Planted::Rules(&ReadBeforeFirstCommit),
        doc: "a new leader serves reads before it commits an entry in its own term, so its commit index can be stale",
        source: "§8, thesis §6.4 (step 1); etcd #12680, Consul #2644, RedisRaft #22",
        caught_by: "linearizability";
    "read-joins-round": Planted::Rules(&ReadJoinsRound),
        doc: "a read joins a heartbeat round that is already in progress, whose responses can predate the election of another leader",
        source: "thesis §6.4 (step 3); etcd-io/raft #397, where two reads share a context",
        caught_by: "linearizability";
    "timeout-now-of-any-term": Planted::Rules(&TimeoutNowOfAnyTerm),
        doc: "a server obeys a leadership transfer request from an earlier term, so it is elected while another leader's lease is still valid",
        source: "thesis §3.10, §6.4.1; hashicorp/raft, raft-rs #234",
        caught_by: "linearizability";
    "torn-tail-for-rot": Planted::Rules(&TornTailForRot),
        doc: "a server treats any corrupt record as a torn write and truncates its journal there, which loses votes and acknowledged entries",
        source: "Alagappan et al. (FAST 2018) on LogCabin and ZooKeeper; Pebble #453",
        caught_by: "invariant/leader-completeness";
    "acks-duplicates-before-sync": Planted::Effects(&AcksDuplicatesBeforeSync),
        doc: "retransmitted entries are acknowledged without a sync, although the original entries are not durable yet",
        source: "Figure 2 (\"updated on stable storage before responding to RPCs\"); YugabyteDB #32875",
        caught_by: "invariant/leader-completeness";
    "snapshot-term-regress": Planted::Effects(&SnapshotTermRegress),
        doc: "a server that saves a snapshot persists the snapshot's last term as its current term, without a vote, so it votes twice in a term after a restart",
        source: "§7, §5.2; willemt/raft #118 (SandTable, EuroSys 2024)",
        caught_by: "invariant/election-safety";
    "pre-vote-denied-silently": Planted::Effects(&PreVoteDeniedSilently),
        doc: "a server rejects a pre-vote without responding, so the candidate with the longer log never learns the higher term and no leader is elected",
        source: "thesis §9.6; etcd #8501, canonical/raft #279",
        caught_by: "liveness";
    "direct-config-swap": Planted::Rules(&DirectConfigSwap),
        doc: "a leader switches to an arbitrary new configuration in one step, so disjoint majorities of the old and new configurations can both decide",
        source: "§6, Figure 10; raft-java #27, akka-raft #49",
        caught_by: "invariant/configuration-overlap";
    "single-server-change-2015": Planted::Rules(&SingleServerChange2015),
        doc: "a new leader changes the configuration before it commits an entry in its own term, so its change and a deposed leader's uncommitted change differ by two servers",
        source: "thesis §4.1 before its correction (Ongaro, raft-dev, 2015)",
        caught_by: "invariant/configuration-change";
    "config-not-rolled-back": Planted::Rules(&ConfigNotRolledBack),
        doc: "a server keeps using a configuration whose entry was truncated from its log, so its quorums later fail to intersect other servers' quorums",
        source: "§6; dqlite's canonical/raft #250",
        caught_by: "invariant/leader-completeness";
    "uses-committed-config": Planted::Rules(&UsesCommittedConfig),
        doc: "a server adopts a configuration only once it knows that it is committed, so it campaigns in an outdated configuration after a restart",
        source: "§6, thesis §4.1; etcd #5004, #7280",
        caught_by: "invariant/leader-completeness";
    "removed-leader-counts-itself": Planted::Rules(&RemovedLeaderCountsItself),
        doc: "a leader that is being removed counts its own replica, so a majority of the remaining servers may lack an entry that it commits",
        source: "§6, thesis §4.2.2",
        caught_by: "invariant/leader-completeness";
    "learner-votes-counted": Planted::Rules(&LearnerVotesCounted),
        doc: "learners' votes and replicas count towards a majority whose size is based on voters only, so two majorities can be disjoint",
        source: "thesis §4.2.1",
        caught_by: "invariant/leader-completeness";
    "learner-refuses-vote": Planted::Rules(&LearnerRefusesVote),
        doc: "a server that believes it is a learner refuses to vote; only a leader could notify it of its promotion, and no leader can be elected without its vote",
        source: "thesis §4.1, §4.2.1; etcd #10998, camunda/zeebe #57386",
        caught_by: "liveness/service";
    "wiped-server-votes-again": Planted::Rules(&WipedServerVotesAgain),
        doc: "a server that lost its disk rejoins as the same voter, so entries that it acknowledged still count as replicated, and it votes for a candidate that lacks them",
        source: "thesis §11.7.3; RethinkDB #5289; the replaced disks of Paxos Made Live §5.1",
        caught_by: "invariant/leader-completeness";
    "forgets-without-notice": Planted::Rules(&ForgetsWithoutNotice),
        doc: "a server whose disk was rolled back keeps running although the leader refers to acknowledged entries that it lacks, and it votes for a candidate that also lacks them",
        source: "camunda/zeebe #14509, where servers were restored from backups of different ages",
        caught_by: "invariant/leader-completeness";
    "rewrites-journal": Planted::Effects(&RewritesJournal),
        doc: "a server rewrites its whole journal for every record, so heartbeats are delayed as the journal grows, until no leader is stable",
        source: "implementations that save all of Figure 2's persistent state at once; camunda/zeebe #6269, where a leader blocks while it reads a whole snapshot",
        caught_by: "liveness";
    "snapshot-in-one-piece": Planted::Effects(&SnapshotInOnePiece),
        doc: "a leader sends a snapshot of any size in one message, so later messages are blocked, presumed lost and retransmitted",
        source: "§7, where the leader sends chunks; canonical/raft #179, where snapshots displace heartbeats; etcd #13913",
        caught_by: "liveness";
    "queues-retries": Planted::Rules(&QueuesRetries),
        doc: "a leader whose window is full queues each retry again, so its queue grows until no write completes in time",
        source: "the retries of Ongaro's thesis §6.3",
        caught_by: "liveness";
    "snapshot-loop": Planted::Rules(&SnapshotLoop),
        doc: "a leader keeps compacting its log while it sends a snapshot, so a follower installs one outdated snapshot after another",
        source: "hashicorp/consul #9609",
        caught_by: "liveness";
    "ignores-backlog": Planted::Effects(&crate::tamper::IgnoresBacklog),
        doc: "a leader takes entries that still wait for its link for lost, and resends them in batches of any size, so a short overload never ends",
        source: "etcd #2531 and #14624",
        caught_by: "liveness";
}

#[derive(Debug)]
struct ForgetsWithoutNotice;

impl Rules for ForgetsWithoutNotice {
    fn has_forgotten(&self, _: Option<Term>, _: EntryId) -> bool {
        false
    }
}

#[derive(Debug)]
struct CommitsOldTerm;

impl Rules for CommitsOldTerm {
    fn may_commit(&self, _: Term, _: Term) -> bool {
        true
    }
}

#[derive(Debug)]
struct LocalReads;

impl Rules for LocalReads {
    fn may_answer_read(&self, read: Reading) -> bool {
        read.applied >= read.index
    }
}

#[derive(Debug)]
struct VotesShorterLog;

impl Rules for VotesShorterLog {
    fn log_up_to_date(&self, _: EntryId, _: EntryId) -> bool {
        true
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
struct TruncatesAlways;

impl Rules for TruncatesAlways {
    fn conflicts(&self, _: Term, _: Term) -> bool {
        true
    }
}

#[derive(Debug)]
struct StaleSnapshotReplacesLog;

impl Rules for StaleSnapshotReplacesLog {
    fn take_snapshot(&self, _: Option<Term>, _: EntryId, _: LogIndex) -> SnapshotAction {
        SnapshotAction::Whole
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
struct LeaseIgnoresClockBound;

impl Rules for LeaseIgnoresClockBound {
    fn lease_end(&self, lease: Lease) -> Instant {
        Paper.lease_end(Lease { bound: Ppm::ZERO, ..lease })
    }
}

#[derive(Debug)]
struct LeaseFromReceipt;

impl Rules for LeaseFromReceipt {
    fn lease_end(&self, lease: Lease) -> Instant {
        Paper.lease_end(Lease { begun: lease.confirmed, ..lease })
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
struct WrongQuorum;

impl Rules for WrongQuorum {
    fn quorum(&self, nodes: usize) -> usize {
        nodes.div_ceil(2)
    }
}

#[derive(Debug)]
struct VotesTwice;

impl Rules for VotesTwice {
    fn may_vote(&self, _: Option<NodeId>, _: NodeId) -> bool {
        true
    }
}

#[derive(Debug)]
struct VotesByLength;

impl Rules for VotesByLength {
    fn log_up_to_date(&self, candidate: EntryId, voter: EntryId) -> bool {
        candidate.index >= voter.index
    }
}

#[derive(Debug)]
struct CommitsUnverified;

impl Rules for CommitsUnverified {
    fn follower_commit(&self, leader: LogIndex, _: LogIndex) -> LogIndex {
        leader
    }
}

#[derive(Debug)]
struct StaleVoteReplyCounted;

impl Rules for StaleVoteReplyCounted {
    fn counts_vote(&self, _: Term, _: Term) -> bool {
        true
    }
}

#[derive(Debug)]
struct MatchesByIndex;

impl Rules for MatchesByIndex {
    fn log_matches(&self, own: Option<Term>, _: EntryId) -> bool {
        own.is_some()
    }
}

#[derive(Debug)]
struct AckOverclaims;

impl Rules for AckOverclaims {
    fn acknowledged(&self, _: LogIndex, last: LogIndex) -> LogIndex {
        last
    }
}

#[derive(Debug)]
struct ReadBeforeFirstCommit;

impl Rules for ReadBeforeFirstCommit {
    fn read_index(&self, commit: LogIndex, _: LogIndex) -> LogIndex {
        commit
    }
}

#[derive(Debug)]
struct ReadJoinsRound;

impl Rules for ReadJoinsRound {
    fn read_round(&self, begun: Round, confirmed: Round) -> Round {
        if begun > confirmed { begun } else { begun.next() }
    }
}

#[derive(Debug)]
struct TimeoutNowOfAnyTerm;

impl Rules for TimeoutNowOfAnyTerm {
    fn obeys_call(&self, _: Term, _: Term) -> bool {
        true
    }
}

#[derive(Debug)]
struct TornTailForRot;

impl Rules for TornTailForRot {
    fn may_cut(&self, _: usize) -> bool {
        true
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
