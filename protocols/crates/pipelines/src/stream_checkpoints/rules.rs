//! The safety rules of the checkpointing job. *Concepts* is the page "Stateful Stream Processing"
//! of Flink's documentation, and numbers are pull requests of apache/flink.

use std::fmt::Debug;

use super::ids::TransactionId;
use crate::records::Offset;

/// The state of a job when its job manager stops. A streaming job never finishes by itself.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum JobStatus {
    Suspended,
}

pub(super) trait Rules: Debug + Sync {
    /// Concepts § Barriers: a channel whose barrier has arrived is blocked until the barrier has
    /// arrived on all channels. Its further records belong to the next checkpoint.
    fn blocks_channel(&self, is_past_barrier: bool) -> bool {
        is_past_barrier
    }

    /// Concepts § Snapshotting Operator State: an operator takes its snapshot before it processes
    /// any record that follows the barrier.
    fn snapshots_before_resuming(&self) -> bool {
        true
    }

    /// Concepts § Snapshotting Operator State, #2108: a sink acknowledges a checkpoint only
    /// when all writes before the barrier are durable. The source will not read them again.
    fn may_acknowledge(&self, unacknowledged_writes: u64) -> bool {
        unacknowledged_writes == 0
    }

    /// Concepts § Barriers, #4368: a record that follows a barrier goes into the next
    /// transaction, even while the previous one is being flushed.
    fn writes_to_new_transaction(&self, _is_flushing: bool) -> bool {
        true
    }

    /// Concepts § Checkpointing, #4368: a sink commits only when the checkpoint is complete on
    /// all subtasks. Otherwise the job may restart from an earlier one.
    fn may_commit(&self, is_complete: bool) -> bool {
        is_complete
    }

    /// Concepts § Recovery, #5053: a transaction id is never reused. Each restore of a
    /// checkpoint commits its transactions again, which must not affect any other.
    fn is_same_transaction(&self, requested: TransactionId, open: TransactionId) -> bool {
        requested == open
    }

    /// Concepts § Recovery, #4955, #17019: exactly one subtask finishes the transactions
    /// of each `old` subtask, also after rescaling. It commits before it aborts.
    fn aborts_transactions_of(&self, old: usize, subtask: usize, parallelism: usize) -> bool {
        old % parallelism == subtask
    }

    /// Concepts § Recovery: a source resumes at the offset in the checkpoint.
    fn restored_offset(&self, offset: Offset) -> Offset {
        offset
    }

    /// High Availability § High Availability data lifecycle: checkpoints are kept until the job has
    /// ended. A suspended job continues under another job manager.
    fn discards_checkpoints(&self, status: JobStatus) -> bool {
        status != JobStatus::Suspended
    }
}

#[derive(Debug)]
pub(super) struct Correct;

impl Rules for Correct {}
