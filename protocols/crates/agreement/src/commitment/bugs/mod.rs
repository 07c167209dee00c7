//! Planted bugs of atomic commitment: each replaces a rule, or changes the effects of a node.
//!
//! A planted bug is one line in the tables below. The correct code does not know about any of them.

use shaketable_sim::base::id::{NodeId, RequestId};

use super::AtomicCommit;
use super::rules::{Access, Memory, Rules};

mod tampers;

/// The bugs of two-phase commit.
pub mod two_phase {
    use shaketable_protocols::shared::tables::bugs;

    use super::tampers::{AbortsOnError, NeverAsks, SyncsTooLate};
    use super::*;

    bugs! {
        AtomicCommit;

        "vote-before-sync": Planted::Effects(&SyncsTooLate::Votes),
            doc: "a participant votes yes before its prepare record is durable, so it forgets the transaction after a power failure",
            source: "Commit §3; convex #101",
            caught_by: "invariant/commit-needs-all-prepared";
        "commits-before-record": Planted::Effects(&SyncsTooLate::Decisions),
            doc: "the coordinator announces its decision before it is durable; after a power failure there is no record, so the transaction is presumed aborted",
            source: "Commit §3; convex #101",
            caught_by: "invariant/decision-stable";
        "answers-while-voting": Planted::Rules(&AnswersWhileVoting),
            doc: "the coordinator reports an undecided transaction as aborted when queried, and later commits it",
            source: "citus #1030",
            caught_by: "invariant/atomic-commitment";
        "forgets-decision": Planted::Rules(&ForgetsDecision),
            doc: "the coordinator forgets a commit after a timeout, even if some participants have not received it",
            source: "convex #151",
            caught_by: "invariant/atomic-commitment";
        "error-means-abort": Planted::Effects(&AbortsOnError),
            doc: "the coordinator aborts when it fails to sync its decision record, but recovers that record after a restart",
            source: "orleans #10123",
            caught_by: "invariant/decision-stable";
        "locks-lost-at-restart": Planted::Rules(&LocksLostAtRestart),
            doc: "a restarted participant recovers its prepared transactions but does not reacquire their locks",
            source: "cubrid #7554",
            caught_by: "invariant/locks-held";
        "reads-past-doubt": Planted::Rules(&ReadsPastDoubt),
            doc: "reads do not wait for in-doubt transactions, so they return stale data after an acknowledged commit",
            source: "citus #3780",
            caught_by: "invariant/locks-held";
        "refuses-after-yes": Planted::Rules(&RefusesAfterYes),
            doc: "a participant that voted yes aborts unilaterally when it times out waiting for the decision",
            source: "btm #59",
            caught_by: "invariant/atomic-commitment";
        "never-asks": Planted::Effects(&NeverAsks),
            doc: "an in-doubt participant never queries the coordinator, so it blocks forever if the coordinator has forgotten the transaction",
            source: "atomix #360",
            caught_by: "invariant/no-orphans";
        "counts-messages": Planted::Rules(&CountsMessages),
            doc: "the coordinator counts vote messages instead of voters, so a duplicated vote counts twice",
            source: "Commit §3: an easy implementation error",
            caught_by: "invariant/commit-needs-all-prepared";
        "reader-releases-early": Planted::Rules(&ReaderReleasesEarly),
            doc: "a participant releases a transaction's read locks as soon as it votes, which allows write skew",
            source: "Recovery §3: an easy implementation error",
            caught_by: "invariant/locks-held";
        "repeats-committed": Planted::Rules(&RepeatsCommitted),
            doc: "nodes deduplicate by transaction instead of by client operation, so the appends of a retried operation are applied twice",
            source: "Commit §2: an easy implementation error",
            caught_by: "isolation/duplicate-append";
    }
}

/// The bugs of three-phase commit.
pub mod three_phase {
    use shaketable_protocols::shared::tables::bugs;

    use super::*;

    bugs! {
        AtomicCommit;

        "skips-pre-commit": Planted::Rules(&SkipsPreCommit),
            doc: "the coordinator commits once all participants have voted, without waiting for them to acknowledge the pre-commit",
            source: "Skeen 1981; Recovery §7: an easy implementation error",
            caught_by: "invariant/atomic-commitment";
        "decides-alone": Planted::Rules(&DecidesAlone),
            doc: "an in-doubt participant that times out decides from its local state alone and ignores the other participants",
            source: "Skeen 1981; Recovery §7: an easy implementation error",
            caught_by: "invariant/decision-stable";
    }
}

#[derive(Debug)]
struct AnswersWhileVoting;

impl Rules for AnswersWhileVoting {
    fn presumes_abort(&self, memory: Memory) -> bool {
        memory != Memory::Committed
    }
}

#[derive(Debug)]
struct ForgetsDecision;

impl Rules for ForgetsDecision {
    fn may_forget(&self, done: usize, _: usize) -> bool {
        done > 0
    }
}

#[derive(Debug)]
struct LocksLostAtRestart;

impl Rules for LocksLostAtRestart {
    fn keeps_lock(&self, _: Access, recovered: bool) -> bool {
        !recovered
    }
}

#[derive(Debug)]
struct ReadsPastDoubt;

impl Rules for ReadsPastDoubt {
    fn conflicts(&self, asked: Access, _: Access) -> bool {
        asked == Access::Append
    }
}

#[derive(Debug)]
struct RefusesAfterYes;

impl Rules for RefusesAfterYes {
    fn may_abort_alone(&self, _: bool) -> bool {
        true
    }
}

#[derive(Debug)]
struct CountsMessages;

impl Rules for CountsMessages {
    fn counts_vote(&self, _: &[NodeId], _: NodeId) -> bool {
        true
    }
}

#[derive(Debug)]
struct ReaderReleasesEarly;

impl Rules for ReaderReleasesEarly {
    fn keeps_lock(&self, held: Access, _: bool) -> bool {
        held == Access::Append
    }
}

#[derive(Debug)]
struct RepeatsCommitted;

impl Rules for RepeatsCommitted {
    fn is_same_operation(&self, committed: RequestId, asked: RequestId) -> bool {
        committed == asked
    }
}

#[derive(Debug)]
struct SkipsPreCommit;

impl Rules for SkipsPreCommit {
    fn may_commit_after_pre_commit(&self, _: usize, _: usize, _: bool) -> bool {
        true
    }
}

#[derive(Debug)]
struct DecidesAlone;

impl Rules for DecidesAlone {
    fn takes_over(&self, _: NodeId, _: &[NodeId]) -> bool {
        true
    }

    fn must_commit(&self, own: bool, _: &[bool]) -> bool {
        own
    }
}
