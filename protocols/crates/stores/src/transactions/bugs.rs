//! Planted bugs of transactions over several groups: each replaces a rule.
//!
//! A planted bug is one line in the table below. The correct code does not know about any of them.

use shaketable_protocols::raft;
use shaketable_protocols::shared::tables::bugs;
use shaketable_sim::base::id::RequestId;

use super::Transactions;
use super::rules::{Access, Logged, Rules, Why};
use super::store::Group;

bugs! {
    Transactions;

    "absence-not-logged": Planted::Rules(&AbsenceNotLogged),
        doc: "transaction recovery finds no decision and releases the locks without logging an abort, so the slow coordinator can still commit",
        source: "Percolator §2.2; tikv #5673",
        caught_by: "invariant/atomic-commitment";
    "decision-overwritten": Planted::Rules(&DecisionOverwritten),
        doc: "a commit decision overwrites an existing abort decision",
        source: "Commit §2; convex #239",
        caught_by: "invariant/decision-stable";
    "refusals-merged": Planted::Rules(&RefusalsMerged),
        doc: "only the last aborted attempt of an operation is remembered, so a delayed message commits an earlier attempt",
        source: "tikv #7364",
        caught_by: "invariant/decision-stable";
    "lock-before-record": Planted::Rules(&LockBeforeRecord),
        doc: "a group checks its locks but not its finished transactions, so a delayed duplicate reacquires the locks and recovery contradicts the original outcome",
        source: "tidb #43540",
        caught_by: "invariant/once";
    "asks-former-home": Planted::Rules(&AsksFormerHome),
        doc: "each attempt of an operation logs its decision in a different home group, so two attempts can commit",
        source: "tidb #42937",
        caught_by: "invariant/once";
    "frees-anyones-lock": Planted::Rules(&FreesAnyonesLock),
        doc: "finishing a transaction releases the locks on its lists, even if another transaction now holds them",
        source: "delta-rs #440",
        caught_by: "invariant/locks-held";
    "no-answer-is-abort": Planted::Rules(&NoAnswerIsAbort),
        doc: "a coordinator whose commit request times out reports the transaction to the client as aborted",
        source: "cockroach #75601, #48301",
        caught_by: "isolation/G1a";
    "applies-again": Planted::Rules(&AppliesAgain),
        doc: "a group forgets finished transactions, so it executes a delayed duplicate a second time",
        source: "yugabyte #32163",
        caught_by: "invariant/once";
    "old-answer-believed": Planted::Rules(&OldAnswerBelieved),
        doc: "transaction recovery reads a stale local replica, finds no decision and assumes that there is none",
        source: "yugabyte #19535",
        caught_by: "invariant/atomic-commitment";
    "prepared-in-memory": Planted::Rules(&PreparedInMemory),
        doc: "a leader keeps transaction locks in memory and does not replicate them through the log",
        source: "Spanner §4.2.1; vitess #16576",
        caught_by: "invariant/commit-needs-all-prepared";
    "serves-before-locks": Planted::Rules(&ServesBeforeLocks),
        doc: "a new leader serves reads before it has applied its predecessors' locks and commits",
        source: "vitess #16245",
        caught_by: "isolation/G-single-realtime";
    "broken-lock-commits": Planted::Rules(&BrokenLockCommits),
        doc: "an older transaction releases a younger transaction's locks without aborting it",
        source: "ydb #28075",
        caught_by: "invariant/atomic-commitment";
    "read-locks-not-logged": Planted::Rules(&ReadLocksNotLogged),
        doc: "a transaction takes no locks on lists that it only reads, which allows write skew",
        source: "ydb #18234",
        caught_by: "invariant/locks-held";
}

macro_rules! rule {
    ($bug:ident: $($rule:item)*) => {
        #[derive(Debug)]
        struct $bug;

        impl Rules for $bug {
            $($rule)*
        }
    };
}

rule! { AbsenceNotLogged:
    fn is_logged(&self, what: Logged) -> bool {
        what != Logged::Abort
    }
}

rule! { DecisionOverwritten:
    fn stands(&self, _: bool) -> bool {
        false
    }
}

rule! { RefusalsMerged:
    fn keeps_refusals(&self) -> bool {
        false
    }
}

rule! { LockBeforeRecord:
    fn refuses_ended(&self) -> bool {
        false
    }
}

rule! { AsksFormerHome:
    fn home(&self, groups: &[Group], attempt: u16) -> Group {
        groups[attempt as usize % groups.len()]
    }
}

rule! { FreesAnyonesLock:
    fn keeps_lock(&self, _: RequestId, _: RequestId) -> bool {
        false
    }
}

rule! { NoAnswerIsAbort:
    fn may_give_up(&self, _: bool) -> bool {
        true
    }
}

rule! { AppliesAgain:
    fn remembers_ended(&self) -> bool {
        false
    }
}

rule! { OldAnswerBelieved:
    fn asks_home(&self, why: Why) -> bool {
        why != Why::Abandoned
    }
}

rule! { PreparedInMemory:
    fn is_logged(&self, what: Logged) -> bool {
        what != Logged::Prepare
    }
}

rule! { ServesBeforeLocks:
    fn of_groups(&self) -> &'static dyn raft::rules::Rules {
        match raft::bugs::planted("read-before-first-commit") {
            Some(raft::bugs::Planted::Rules(rules)) => rules,
            _ => unreachable!("Raft has this bug"),
        }
    }
}

rule! { BrokenLockCommits:
    fn asks_home(&self, why: Why) -> bool {
        why != Why::Younger
    }
}

rule! { ReadLocksNotLogged:
    fn conflicts(&self, _: Access, held: Access) -> bool {
        held == Access::Append
    }
}
