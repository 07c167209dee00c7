//! The messages of the checkpointing job, and the content of a checkpoint.

use serde::Serialize;
use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::node::Message;

use super::channel::{Element, Window};
use super::ids::{Attempt, CheckpointId, TransactionId};
use crate::log_server::Output;
use crate::records::Offset;

/// A checkpoint of the job, or the part of one subtask.
#[derive(Clone, Hash, Debug, Default, Serialize)]
pub(super) struct Checkpoint {
    pub(super) id: CheckpointId,
    /// The state of the sources.
    pub(super) offsets: Map<Key, Offset>,
    /// The state of the `count` operators.
    pub(super) counts: Map<Key, u64>,
    /// The state of the sinks: the transactions that are pre-committed, oldest first.
    pub(super) transactions: Vec<TransactionId>,
}

#[derive(Clone, Hash, Debug, Serialize)]
pub(super) struct Deployment {
    /// The task manager of each subtask, and the incarnation of its process.
    pub(super) slots: Vec<(NodeId, u64)>,
    pub(super) checkpoint: Option<Checkpoint>,
}

#[derive(Clone, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Msg {
    /// A job manager asks for the lease, or renews it.
    Renew,
    /// The holder of the lease, and the current attempt.
    Lease {
        holder: NodeId,
        attempt: Attempt,
    },
    /// A job manager has lost its leadership.
    Resign {
        discard_checkpoints: bool,
    },
    /// Starts the attempt after this one. The nonce identifies the request.
    Restart {
        after: Attempt,
        nonce: u64,
    },
    Restarted {
        attempt: Attempt,
        nonce: u64,
        checkpoint: Option<Box<Checkpoint>>,
    },
    /// A task manager is alive, and runs this attempt.
    Heartbeat {
        incarnation: u64,
        attempt: Attempt,
    },
    Job(Attempt, JobMsg),
}

/// A message that is valid only within its attempt.
#[derive(Clone, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum JobMsg {
    Deploy(Box<Deployment>),
    TriggerCheckpoint(CheckpointId),
    AcknowledgeCheckpoint(Box<Checkpoint>),
    StoreCheckpoint(Box<Checkpoint>),
    /// The response to that, and the notification of the subtasks.
    CheckpointComplete(CheckpointId),
    Fetch {
        partition: Key,
        offset: Offset,
    },
    Fetched {
        partition: Key,
        offset: Offset,
        first: Offset,
        values: Vec<u64>,
    },
    /// From a source to an operator.
    Buffer(Window<Element>),
    /// The receiver of a `Buffer` or a `Write` has this many elements.
    Received(u64),
    /// From a sink to the log server.
    Write(usize, Window<(TransactionId, Output)>),
    /// Commits transactions, then aborts those that these subtasks left open in earlier attempts.
    Commit {
        transactions: Vec<TransactionId>,
        abort: Vec<usize>,
    },
    Committed(Vec<TransactionId>),
}

pub(super) const KINDS: &[&str] = &[
    "Renew",
    "Lease",
    "Resign",
    "Restart",
    "Restarted",
    "Heartbeat",
    "Deploy",
    "TriggerCheckpoint",
    "AcknowledgeCheckpoint",
    "StoreCheckpoint",
    "CheckpointComplete",
    "Fetch",
    "Fetched",
    "Buffer",
    "Received",
    "Write",
    "Commit",
    "Committed",
];

impl Message for Msg {
    fn kind(&self) -> &'static str {
        match self {
            Msg::Renew => "Renew",
            Msg::Lease { .. } => "Lease",
            Msg::Resign { .. } => "Resign",
            Msg::Restart { .. } => "Restart",
            Msg::Restarted { .. } => "Restarted",
            Msg::Heartbeat { .. } => "Heartbeat",
            Msg::Job(_, JobMsg::Deploy(_)) => "Deploy",
            Msg::Job(_, JobMsg::TriggerCheckpoint(_)) => "TriggerCheckpoint",
            Msg::Job(_, JobMsg::AcknowledgeCheckpoint(_)) => "AcknowledgeCheckpoint",
            Msg::Job(_, JobMsg::StoreCheckpoint(_)) => "StoreCheckpoint",
            Msg::Job(_, JobMsg::CheckpointComplete(_)) => "CheckpointComplete",
            Msg::Job(_, JobMsg::Fetch { .. }) => "Fetch",
            Msg::Job(_, JobMsg::Fetched { .. }) => "Fetched",
            Msg::Job(_, JobMsg::Buffer(_)) => "Buffer",
            Msg::Job(_, JobMsg::Received(_)) => "Received",
            Msg::Job(_, JobMsg::Write(..)) => "Write",
            Msg::Job(_, JobMsg::Commit { .. }) => "Commit",
            Msg::Job(_, JobMsg::Committed(_)) => "Committed",
        }
    }

    fn epoch(&self) -> u64 {
        if let Msg::Job(attempt, _) = self { (*attempt).into() } else { 0 }
    }

    fn is_routine(&self) -> bool {
        matches!(self, Msg::Renew | Msg::Lease { .. } | Msg::Heartbeat { .. } | Msg::Job(_, JobMsg::Fetch { .. }))
    }
}
