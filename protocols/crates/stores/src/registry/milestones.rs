//! Milestones: internal steps of nodes that a scenario can demand of its runs.

use shaketable_protocols::raft;
use shaketable_protocols::shared::tables::{joined, milestones};
use shaketable_sim::facts::Milestone;

milestones! {
    EXPIRED = "leases-expired",
        "Sessions that a leader expired because they were not renewed.";

    INHERITED = "leases-inherited",
        "Sessions that survived an election and were renewed by the new leader.";

    REOPENED = "sessions-reopened",
        "Times an agent lost its session and requested a new one.";

    ELECTED = "primaries-elected",
        "Times an agent was granted the lock `primary`, which passes to the next waiter when its holder's session ends.";

    LOCKED_READ = "reads-under-lock",
        "Times a lock holder had read an object from the store and not yet written it back.";

    FENCED = "tokens-refused",
        "Requests that the store rejected because it had seen a higher fencing token.";

    CACHED_READ = "reads-from-cache",
        "Reads that an agent served from its cache.";

    RELOADED = "caches-reloaded",
        "Times a watch resumed from a compacted revision and reloaded all entries.";

    WATCHED_SNAPSHOT = "watches-through-snapshots",
        "Times a server notified watchers of the changes in a snapshot.";
}

/// Those of the nodes: with what happens inside of the group.
pub(super) const OF_NODES: &[Milestone] = joined!(Milestone: ALL, raft::milestones::ALL);
