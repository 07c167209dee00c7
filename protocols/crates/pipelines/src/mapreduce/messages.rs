//! The messages of MapReduce, besides those of the file system.

use std::fmt;

use serde::Serialize;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::node::{Message, Node};
use shaketable_sim::spec::files;
use shaketable_stores::files::FileSystem;

use super::jobs::{Counts, JobId};

/// The id of a task attempt.
pub(super) type AttemptId = u64;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum TaskId {
    Map(usize),
    Reduce(usize),
}

#[derive(Clone, Hash, Debug, Serialize)]
pub(super) struct Launch {
    pub(super) attempt: AttemptId,
    pub(super) job: JobId,
    pub(super) task: TaskId,
    /// The number of earlier attempts of the task.
    pub(super) retry: usize,
    /// For a reduce task: the committed attempt of each map task, and its worker.
    pub(super) inputs: Vec<Option<(AttemptId, NodeId)>>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Status {
    Running,
    Succeeded,
    /// The attempt is running, but cannot fetch the output of this map attempt.
    FetchFailed(AttemptId),
}

#[derive(Clone, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Msg {
    /// An operation for the file system, to a metadata server. The tag identifies the request.
    FileRequest {
        tag: u32,
        op: files::Op,
    },
    FileResponse {
        tag: u32,
        ret: files::Ret,
    },
    /// Starts an attempt. It is repeated as a heartbeat until the attempt ends.
    Launch(Box<Launch>),
    Status {
        job: JobId,
        attempt: AttemptId,
        status: Status,
    },
    Kill(AttemptId),
    /// A reduce attempt asks for its partition of a map attempt's output.
    Shuffle {
        reducer: AttemptId,
        map: AttemptId,
        partition: usize,
    },
    /// `None` if the worker does not have that output.
    Shuffled {
        reducer: AttemptId,
        map: AttemptId,
        counts: Option<Counts>,
    },
    #[serde(untagged)]
    Files(<FileSystem as Node>::Msg),
}

pub(super) const KINDS: &[&str] = &["FileRequest", "FileResponse", "Launch", "Status", "Kill", "Shuffle", "Shuffled"];

impl Message for Msg {
    fn kind(&self) -> &'static str {
        match self {
            Msg::Files(msg) => msg.kind(),
            Msg::FileRequest { .. } => "FileRequest",
            Msg::FileResponse { .. } => "FileResponse",
            Msg::Launch(_) => "Launch",
            Msg::Status { .. } => "Status",
            Msg::Kill(_) => "Kill",
            Msg::Shuffle { .. } => "Shuffle",
            Msg::Shuffled { .. } => "Shuffled",
        }
    }

    fn epoch(&self) -> u64 {
        if let Msg::Files(msg) = self { msg.epoch() } else { 0 }
    }

    fn is_routine(&self) -> bool {
        match self {
            Msg::Files(msg) => msg.is_routine(),
            other => matches!(other, Msg::Status { status: Status::Running, .. }),
        }
    }
}

impl fmt::Display for TaskId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            TaskId::Map(index) => write!(f, "map task {index}"),
            TaskId::Reduce(index) => write!(f, "reduce task {index}"),
        }
    }
}
