//! The ids of attempts, checkpoints and transactions.

use serde::Serialize;

/// The number of an execution of the job, from 1. It fences all earlier ones.
pub(super) type Attempt = u32;

pub(super) type CheckpointId = u64;

/// The transaction that a sink opened after this many barriers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize)]
pub(super) struct TransactionId {
    pub(super) attempt: Attempt,
    pub(super) subtask: usize,
    pub(super) serial: u64,
}
