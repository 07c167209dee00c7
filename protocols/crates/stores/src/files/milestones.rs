//! Milestones: internal steps of nodes that a scenario can demand of its runs.

use shaketable_protocols::raft;
use shaketable_protocols::shared::tables::{joined, milestones};
use shaketable_sim::facts::Milestone;

milestones! {
    /// GFS §4.3.
    RESTORED = "copies-restored",
        "Replicas that a server copied from another server because the chunk was under-replicated.";

    /// GFS §4.4.
    COLLECTED = "garbage-removed",
        "Replicas that a server deleted because they were no longer referenced.";

    /// GFS §4.3.
    EVICTED = "copies-evicted",
        "Replicas that a server deleted because the chunk was over-replicated.";

    /// GFS §2.7.1.
    LOOKED_AGAIN = "names-looked-up-again",
        "Times a reader found that no server had the requested version because it had been replaced.";

    /// GFS §3.1.
    ABANDONED = "writers-ended",
        "Times a leader ended a write that had been open for too long.";
}

/// Those of the nodes: with what happens inside of the group.
pub(super) const OF_NODES: &[Milestone] = joined!(Milestone: ALL, raft::milestones::ALL);
