//! Milestones: internal steps of nodes that a scenario can require of its runs.

use shaketable_protocols::raft;
use shaketable_protocols::shared::tables::{joined, milestones};
use shaketable_sim::facts::Milestone;

use super::machine::Change;

milestones! {
    LEADER_ELECTED = "partition-leaders-elected", "Times a broker became the leader of a partition.";
    ELECTED_FROM_ELR = "elr-elections", "Times a leader was elected from the eligible leader replicas, because the ISR was empty.";
    FENCED = "brokers-fenced", "Times the session of a broker expired.";
    SHRUNK = "isr-shrinks", "Times a leader removed lagging followers from the ISR.";
    EXPANDED = "isr-expansions", "Times a leader added a follower to the ISR.";
    TRUNCATED = "logs-truncated", "Times a follower truncated a divergent log.";
    DEDUPLICATED = "duplicates-dropped", "Times a leader recognized a record or a marker as a retry.";
    DELETED = "retention-deletions", "Times a broker deleted old records.";
    REBALANCED = "group-rebalances", "Times the consumer group started a new generation.";
    COMMITTED = "transactions-committed", "Times the coordinator started to write the commit markers of a transaction.";
    ABORTED = "transactions-aborted", "Times the coordinator started to write the abort markers of a transaction.";
}

pub(super) const WITH_RAFT: &[Milestone] = joined!(Milestone: ALL, raft::milestones::ALL);

pub(super) fn of(change: Change) -> Milestone {
    match change {
        Change::BrokerFenced => FENCED,
        Change::IsrShrunk => SHRUNK,
        Change::IsrExpanded => EXPANDED,
        Change::ElectedFromElr => ELECTED_FROM_ELR,
        Change::Rebalanced => REBALANCED,
    }
}
