//! The messages between nodes, and the journal of a broker.

use serde::Serialize;
use shaketable_protocols::shared::slice::Shared;
use shaketable_sim::base::id::{Key, OpId};
use shaketable_sim::node::Message;

use super::log::{Body, Entry, Epoch, LogEnd, Prefix, Record};
use super::metadata::Metadata;
use crate::records::{Batch, Offset};

#[derive(Clone, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Msg {
    /// A broker or an agent is alive, and has this version of the metadata.
    Heartbeat {
        version: u64,
    },
    /// A single image of the metadata.
    Metadata(Shared<Metadata>),
    /// Appends a record or a transaction marker.
    Produce {
        partition: Key,
        record: Record,
    },
    Produced {
        partition: Key,
        record: Record,
        offset: Offset,
    },
    /// A follower asks for the records after its log end.
    Fetch(Fetch),
    Fetched(Fetch, Fetched),
    /// A consumer reads for this operation of a client, or else for the group.
    Poll {
        client: Option<OpId>,
        partition: Key,
        offset: Offset,
    },
    Polled {
        client: Option<OpId>,
        partition: Key,
        offset: Offset,
        batch: Batch,
    },
    /// A broker's note to itself: a sync has returned. It may have covered a leader's log.
    Flushed(Option<(Key, Epoch, Offset)>),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize)]
pub(super) struct Fetch {
    pub(super) partition: Key,
    pub(super) leader_epoch: Epoch,
    /// The epoch of the follower's registration.
    pub(super) broker_epoch: Epoch,
    pub(super) end: LogEnd,
}

#[derive(Clone, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Fetched {
    Records {
        entries: Shared<Entry>,
        high_watermark: Offset,
    },
    /// The logs have diverged: in the leader's log, this epoch ends at this offset.
    Diverged(LogEnd),
    /// The leader has deleted the requested records. The follower restarts after them.
    OutOfRange(Box<Prefix>),
}

impl Message for Msg {
    fn kind(&self) -> &'static str {
        match self {
            Msg::Heartbeat { .. } => "Heartbeat",
            Msg::Metadata(_) => "Metadata",
            Msg::Produce { record: Record { body: Body::Marker { .. }, .. }, .. } => "WriteTxnMarker",
            Msg::Produce { .. } => "Produce",
            Msg::Produced { .. } => "Produced",
            Msg::Fetch(_) => "Fetch",
            Msg::Fetched(..) => "Fetched",
            Msg::Poll { .. } => "Poll",
            Msg::Polled { .. } => "Polled",
            Msg::Flushed(_) => "Flushed",
        }
    }

    fn epoch(&self) -> u64 {
        match self {
            Msg::Fetch(fetch) | Msg::Fetched(fetch, _) => fetch.leader_epoch.into(),
            _ => 0,
        }
    }

    fn is_routine(&self) -> bool {
        matches!(self, Msg::Heartbeat { .. } | Msg::Poll { client: None, .. } | Msg::Flushed(_))
    }
}

pub(super) const KINDS: &[&str] = &[
    "Heartbeat",
    "Metadata",
    "Produce",
    "WriteTxnMarker",
    "Produced",
    "Fetch",
    "Fetched",
    "Poll",
    "Polled",
    "Flushed",
    "Call",
    "Return",
    "Refuse",
];

#[derive(Clone, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum JournalRecord {
    /// Entries, with the offset of the first.
    Append(Key, Offset, Shared<Entry>),
    Truncate(Key, Offset),
    /// The log is empty, and starts after this prefix.
    Restart(Key, Box<Prefix>),
}
