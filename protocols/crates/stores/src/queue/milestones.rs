//! Milestones: internal steps of nodes that a scenario can demand of its runs.

use shaketable_protocols::raft;
use shaketable_protocols::shared::tables::{joined, milestones};
use shaketable_sim::facts::Milestone;

milestones! {
    DELIVERED = "first-deliveries",
        "Times a consumer started to process a message on its first delivery.";

    REDELIVERED = "redeliveries",
        "Times a consumer started to process a redelivered message.";

    REJECTED = "deliveries-rejected",
        "Times a consumer rejected a message.";

    SUSPECTED = "consumers-suspected",
        "Times a leader proposed to requeue deliveries that no consumer appeared to be processing.";

    DEAD = "dead-letters",
        "Messages that were dead-lettered because they reached the delivery limit.";
}

/// Those of the nodes: with what happens inside of the group.
pub(super) const OF_NODES: &[Milestone] = joined!(Milestone: ALL, raft::milestones::ALL);
