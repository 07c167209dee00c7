//! Milestones: internal steps of nodes that a scenario can demand of its runs.

use shaketable_protocols::raft;
use shaketable_protocols::shared::tables::{joined, milestones};
use shaketable_sim::facts::Milestone;

milestones! {
    /// Spanner §4.2.1.
    DECISION_LOGGED = "decisions-logged",
        "Transaction decisions that were written to a group's log.";

    /// Recovery §3, wound-wait.
    WOUNDED = "transactions-wounded",
        "Times an older transaction aborted a younger one that held a lock.";

    /// Percolator §2.2.
    ABANDONED_ENDED = "abandoned-ended",
        "Abandoned transactions that another node recovered.";

    /// Commit §2.
    ANSWERED_AGAIN = "answered-again",
        "Responses to a retry whose earlier attempt had committed.";
}

/// Those of the nodes: with what happens inside of their groups.
pub(super) const OF_NODES: &[Milestone] = joined!(Milestone: ALL, raft::milestones::ALL);
