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
    /// The votes in an epoch: the [detail](crate::node::Node::details) `vote` of each node.
    Votes(u64),
    /// The promises for an epoch: the detail `promised` of each node.
    Promises(u64),
    /// The progress of the node with this name, in a violation of liveness.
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
