//! Chunks, their versions, and the messages and records of chunk servers.

use std::fmt;

use serde::Serialize;
use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::node::Message;

/// The number of a version within its directory. Each is given out once.
pub type Stamp = u32;

/// A piece of a file. Its contents change, its identity does not.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize)]
pub struct Chunk {
    /// The directory.
    pub directory: Key,
    /// Its number there.
    pub number: u32,
}

/// The contents of a chunk from one write to the next. They never change.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize)]
pub struct Version {
    /// The chunk.
    pub chunk: Chunk,
    /// The number of the version.
    pub stamp: Stamp,
}

impl fmt::Display for Version {
    /// As in `k1/2@7`: the seventh version in the first directory, of its second chunk.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}@{}", self.chunk.directory, self.chunk.number, self.stamp)
    }
}

/// Which report the leader of the names asks a server for.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default, Serialize)]
pub struct Turn {
    /// A number that the server has drawn when it started: a question to its former process may
    /// arrive late.
    pub life: u32,
    /// The term of the leader.
    pub term: u64,
    /// The number of the report in this term, from 1; 0 before any was asked for.
    pub number: u32,
}

/// The messages of chunk servers.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Msg {
    /// Store this.
    Store {
        /// The version.
        version: Version,
        /// Its content.
        content: u64,
    },
    /// It is stored.
    Stored(Version),
    /// Asks for a content.
    Fetch(Version),
    /// Answers that.
    Fetched {
        /// The version that was asked for.
        version: Version,
        /// Its content; `None` if the server does not have it.
        content: Option<u64>,
    },
    /// A server tells the names what it has.
    Report {
        /// The report that it was asked for.
        turn: Turn,
        /// Chunks that have changed, each with the versions that it has now.
        chunks: Vec<(Chunk, Vec<Stamp>)>,
    },
    /// The leader of the names has the report before this turn, and asks for the next.
    Noted {
        /// The next report.
        turn: Turn,
        /// Whether that is to name all chunks.
        whole: bool,
    },
    /// Send a copy to this server.
    Copy {
        /// The version.
        version: Version,
        /// The server.
        to: NodeId,
    },
    /// Remove these versions: nobody needs them any more.
    Remove(Vec<Version>),
    /// Remove these versions, of which other servers have enough copies.
    Evict(Vec<Version>),
}

impl Message for Msg {
    fn kind(&self) -> &'static str {
        match self {
            Msg::Store { .. } => "Store",
            Msg::Stored(_) => "Stored",
            Msg::Fetch(_) => "Fetch",
            Msg::Fetched { .. } => "Fetched",
            Msg::Report { .. } => "Report",
            Msg::Noted { .. } => "Noted",
            Msg::Copy { .. } => "Copy",
            Msg::Remove(_) => "Remove",
            Msg::Evict(_) => "Evict",
        }
    }

    fn is_routine(&self) -> bool {
        matches!(self, Msg::Report { .. } | Msg::Noted { .. })
    }
}

/// The records of a chunk server.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Record {
    /// It has this version, with this content.
    Stored(Version, u64),
    /// It has removed this version.
    Removed(Version),
}
