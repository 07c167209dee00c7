//! Milestones: internal steps of nodes that a scenario can demand of its runs.

use shaketable_protocols::shared::tables::milestones;

milestones! {
    /// A stand-in wrote a hint.
    HINT_KEPT = "hints-kept", "Writes that a fallback node stored as hints for owners that it considered dead.";
    /// A hint reached its owners.
    HINT_HANDED = "hints-handed-over", "Hints that all of their owners acknowledged.";
    /// A get found siblings.
    SIBLINGS_READ = "siblings-read", "Gets that found more than one live version.";
    /// A comparison found a difference.
    LEAF_DIFFERED = "leaves-differed", "Merkle tree leaves that differed between two owners.";
    /// A node declared another dead.
    DECLARED_DEAD = "nodes-declared-dead", "Suspected nodes that were declared dead because they did not refute the suspicion.";
    /// A node refuted a suspicion.
    REFUTED = "suspicions-refuted", "Times a node refuted a suspicion about itself.";
    /// A newer ring came into force.
    RING_CHANGED = "rings-changed", "Times a node adopted a newer ring.";
    /// Two rings were made at once.
    RING_OVERRULED = "rings-overruled", "Times a node replaced its ring with a concurrently created one.";
    /// A node no longer owns a key.
    RESIGNED = "keys-resigned", "Keys that a node stored but no longer owned after a ring change.";
    /// A node has left the ring.
    LEFT = "nodes-left", "Nodes outside the ring that finished handing off their data.";
    /// A tombstone was collected.
    COLLECTED = "tombstones-collected", "Tombstones that a node garbage-collected because no node held another version of the key.";
    /// A journal was compacted.
    COMPACTED = "journals-compacted", "Journals that were compacted to the shortest equivalent journal.";
}
