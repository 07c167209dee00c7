//! The properties of the store, and their names in scenario files and verdicts.

use shaketable_sim::check::invariant::Property;

/// Every write has a unique name.
pub const UNIQUE_DOTS: &str = "unique-dots";
/// A write is later than all that it has read.
pub const HAPPENS_BEFORE: &str = "happens-before";
/// Siblings are of different coordinators.
pub const ONE_SIBLING: &str = "one-sibling-an-actor";
/// Acknowledged writes are kept.
pub const KEPT: &str = "acknowledged-writes-kept";
/// Owners agree.
pub const CONVERGENCE: &str = "convergence";
/// Hints reach their owners.
pub const HANDOFF: &str = "hints-delivered";
/// The last write wins.
pub const LAST_WRITE: &str = "last-write-wins";
/// No live node is considered dead.
pub const SEEN_ALIVE: &str = "live-nodes-seen";
/// A ring that was replaced does not come back.
pub const RINGS_ADVANCE: &str = "rings-advance";
/// All nodes have the same ring.
pub const RINGS_AGREE: &str = "rings-agree";
/// Deleted versions do not come back.
pub const DELETED: &str = "deletes-stay-deleted";

/// All properties of the store.
pub static PROPERTIES: &[Property] = &[
    Property {
        name: UNIQUE_DOTS,
        doc: "a write's dot is higher than every dot that other nodes have seen for the same key and coordinator (dotted version vectors §4)",
    },
    Property {
        name: HAPPENS_BEFORE,
        doc: "a write is ordered after every write that its coordinator read for it (Lamport 1978)",
    },
    Property {
        name: ONE_SIBLING,
        doc: "no two siblings have the same actor (one coordinator in one period as owner or fallback), because an actor's later write has read its earlier one (dotted version vectors §3)",
    },
    Property {
        name: KEPT,
        doc: "after the heal, every acknowledged write is live on some node or superseded, directly or transitively, by a live version or a collected tombstone (with last-writer-wins, it is enough that a node knows of it), unless it was lost with at least W disks (Dynamo §4.4 to §4.6)",
    },
    Property {
        name: CONVERGENCE,
        doc: "after the heal, all owners of a key know every write that was acknowledged several anti-entropy rounds ago, and have the same live versions unless the key was written since (Dynamo §4.7)",
    },
    Property {
        name: HANDOFF,
        doc: "after the heal, no hint remains whose writes were all acknowledged several rounds ago (Dynamo §4.6)",
    },
    Property {
        name: LAST_WRITE,
        doc: "with last-writer-wins, an acknowledged write has a later timestamp than every write of the same key that was acknowledged more than the clock bound before it was invoked",
    },
    Property {
        name: SEEN_ALIVE,
        doc: "after the heal, no node considers a live node dead for as long as it takes to probe every node several times (SWIM §4.2)",
    },
    Property {
        name: RINGS_ADVANCE,
        doc: "no node reverts to an earlier ring, even across a restart, and no two rings have the same epoch (Dynamo §4.8.1)",
    },
    Property { name: RINGS_AGREE, doc: "after the heal, all nodes have the same ring (Dynamo §4.8.1)" },
    Property {
        name: DELETED,
        doc: "no node stores a value that was deleted by a garbage-collected tombstone; after the heal, no owner has a live value whose deletion was acknowledged several rounds ago",
    },
];
