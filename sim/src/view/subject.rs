//! The data that a violation is about.

use std::fmt;

/// The beginning of the line of a story that holds the subject.
const PREFIX: &str = "subject: ";

/// The disputed data of a violation. Its history becomes the figure and the numbered steps.
#[derive(Clone, PartialEq, Eq, Debug)]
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

impl Subject {
    /// Encodes the subject as a line of a story. The released types of violations have no other
    /// field that could carry it.
    pub(crate) fn line(&self) -> String {
        format!("{PREFIX}{self}").replace('\n', " ")
    }

    /// Decodes the subject among the lines of a violation's story.
    pub fn in_story(story: &[String]) -> Option<Subject> {
        let text = story.iter().find_map(|line| line.strip_prefix(PREFIX))?;
        if let Some(key) = text.strip_prefix("key ") {
            return Some(Subject::Key(key.to_owned()));
        }
        if let Some(name) = text.strip_prefix("node ") {
            return Some(Subject::Node(name.to_owned()));
        }
        let number = text.rsplit(' ').next()?.parse().ok()?;
        let numbered = [Subject::Index, Subject::Slot, Subject::Votes, Subject::Promises];
        numbered.into_iter().map(|subject| subject(number)).find(|subject| subject.to_string() == text)
    }
}
