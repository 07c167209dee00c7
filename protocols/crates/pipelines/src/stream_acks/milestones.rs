//! Milestones: internal steps of nodes that a scenario can require of its runs.

use shaketable_protocols::shared::tables::milestones;

milestones! {
    COMPLETED = "trees-completed", "Times the spout learned that a tuple tree is complete.";
    REPLAYED = "tuples-replayed", "Times the spout emitted a record again after a timeout.";
    FLUSHED = "batches-flushed", "Times a sink bolt sent a batch to the log server.";
}
