//! Planted bugs of the checkpointing job. Each replaces one rule.

use super::ids::TransactionId;
use super::rules::{JobStatus, Rules};
use crate::planted_bugs;
use crate::records::Offset;

planted_bugs! {
    "no-alignment",
        doc: "an operator keeps processing a channel whose barrier has arrived, so its snapshot includes later records",
        source: "by design in Flink's at-least-once mode",
        caught_by: "invariant/consistent-cut",
        fn blocks_channel(&self, _: bool) -> bool { false }
    "snapshot-after-resuming",
        doc: "an operator processes the records that the alignment has held back before it takes its snapshot",
        source: "after apache/flink #12034, which concerns unaligned checkpoints",
        caught_by: "invariant/consistent-cut",
        fn snapshots_before_resuming(&self) -> bool { false }
    "sink-does-not-flush",
        doc: "a sink acknowledges a checkpoint while its writes are still in flight",
        source: "apache/flink #2108, #3278",
        caught_by: "invariant/transactions-match-checkpoint",
        fn may_acknowledge(&self, _: u64) -> bool { true }
    "late-records-in-old-transaction",
        doc: "records that follow a barrier go into the pre-committed transaction until it is flushed",
        source: "mutant",
        caught_by: "invariant/transactions-match-checkpoint",
        fn writes_to_new_transaction(&self, is_flushing: bool) -> bool { !is_flushing }
    "commits-on-own-snapshot",
        doc: "a sink commits once it has acknowledged a checkpoint, before the checkpoint is complete",
        source: "mutant",
        caught_by: "invariant/output-within-checkpoint",
        fn may_commit(&self, _: bool) -> bool { true }
    "transaction-id-reused",
        doc: "a sink alternates between two transaction ids, so the commit of a restored transaction commits a newer one",
        source: "apache/flink #5053",
        caught_by: "invariant/output-within-checkpoint",
        fn is_same_transaction(&self, requested: TransactionId, open: TransactionId) -> bool {
            (requested.subtask, requested.serial % 2) == (open.subtask, open.serial % 2)
        }
    "aborts-other-subtasks",
        doc: "a recovering sink aborts transactions that another subtask is about to commit",
        source: "after apache/flink #4955",
        caught_by: "invariant/transactions-match-checkpoint",
        fn aborts_transactions_of(&self, _: usize, _: usize, _: usize) -> bool { true }
    "lingering-transactions",
        doc: "after a restart with lower parallelism, the transactions of the removed subtasks stay open",
        source: "apache/flink #17019",
        caught_by: "invariant/no-lingering-transactions",
        fn aborts_transactions_of(&self, old: usize, subtask: usize, _: usize) -> bool { old == subtask }
    "empty-partition-resumes-at-end",
        doc: "a partition that was empty at the checkpoint is restored at its current end, which skips records",
        source: "apache/flink-connector-kafka #52",
        caught_by: "invariant/consistent-cut",
        fn restored_offset(&self, offset: Offset) -> Offset { if offset == 0 { Offset::MAX } else { offset } }
    "discards-checkpoints-on-failover",
        doc: "a job manager that loses its leadership deletes the checkpoints, as if the job had ended",
        source: "apache/flink #18296",
        caught_by: "invariant/output-within-checkpoint",
        fn discards_checkpoints(&self, _: JobStatus) -> bool { true }
}
