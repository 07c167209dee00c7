//! The data that a violation is about.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The disputed data of a violation. Its history becomes the figure and the numbered steps.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Subject {
    /// The entries at an index of the nodes' [logs](super::View::log).
    Index(u64),
    /// The same, for a protocol that calls an index a slot.
    Slot(u64),
    /// The rows with this key in the nodes' [tables](super::View::table).
    Key(String),
    /// The [votes](super::View::vote) in an epoch, or the promises if the nodes show those instead.
    Votes(u64),
    /// The [promises](super::View::promise) for a round.
    Promises(u64),
    /// The progress of the node with this name, or its authority to answer.
    Node(String),
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Subject::Index(index) => write!(f, "index {index}"),
            Subject::Slot(slot) => write!(f, "slot {slot}"),
            Subject::Key(key) => write!(f, "key {key}"),
            Subject::Votes(epoch) => write!(f, "votes in election {epoch}"),
            Subject::Promises(epoch) => write!(f, "promises for round {epoch}"),
            Subject::Node(name) => write!(f, "node {name}"),
        }
    }
}
