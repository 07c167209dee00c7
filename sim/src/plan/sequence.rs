//! The events that every run must have in order: `sequence` in `[expect]`.
//!
//! An event has the conditions of a [trigger](crate::faults::trigger), or is the result of an
//! operation.

use crate::base::id::{Endpoint, NodeId, OpId};
use crate::faults::trigger::{ON_MESSAGE, Trigger, WHEN};
use crate::param::target::Target;
use crate::param::{Args, DefaultValue, Param, Shape, Value};

/// The key in `[expect]`, and the name of the check.
pub const SEQUENCE: &str = "sequence";

const fn key(name: &'static str, shape: Shape, doc: &'static str) -> Param {
    Param { name, shape, default: DefaultValue::Absent, doc }
}

static STATE: [Param; 6] = [
    key("node", Shape::Nodes, "the node that the event is about, such as \"n2\"; any by default"),
    Param { doc: "a node takes this role, or keeps it in a new epoch", ..WHEN[0] },
    Param { doc: "a node changes its role or epoch, and then has at least this term, ballot or version", ..WHEN[1] },
    Param { doc: "this many more entries are committed than at the previous event", ..WHEN[2] },
    Param { doc: "this many elections were won since the previous event", ..WHEN[3] },
    Param { doc: "this many operations returned since the previous event", ..WHEN[4] },
];

/// The keys of an event.
pub static EVENT: [Param; 4] = [
    key(
        "when",
        Shape::Table(&STATE),
        "the event is that a state is reached. Together with `after` or `on-message`, it is a condition on the state \
         that the acting node has after that event",
    ),
    key("after", Shape::Text, "a node reaches this milestone"),
    key("on-message", Shape::Table(ON_MESSAGE), "a message is delivered or sent; `nth` counts from the previous event"),
    key(
        "returns",
        Shape::Text,
        "the named operation returns, optionally with a given result. For example, \"c1#2 \
        none\" means that the second operation of client c1 returns `none`",
    ),
];

/// The keys of an item of the list.
pub static ITEM: [Param; 5] = [
    EVENT[0],
    EVENT[1],
    EVENT[2],
    EVENT[3],
    key(
        "not",
        Shape::Table(&EVENT),
        "an event that must not occur between the previous and the next event of the \
        list",
    ),
];

/// An item of the list.
#[derive(Clone, Debug)]
pub(crate) struct Item {
    pub(crate) is_forbidden: bool,
    pub(crate) node: Option<NodeId>,
    pub(crate) trigger: Trigger,
    /// The operation and its result, which is empty if any will do.
    pub(crate) returns: Option<(OpId, String)>,
    /// The event as in a file.
    pub(crate) text: String,
}

/// Reads the value of `returns`.
pub fn read_return(text: &str) -> Option<(OpId, String)> {
    let mut words = text.split_whitespace();
    let id = words.next()?.parse().ok().filter(|id: &OpId| id.seq > 0)?;
    Some((id, Vec::from_iter(words.skip_while(|word| ["→", "->"].contains(word))).join(" ")))
}

/// Returns the node of a target that names exactly one.
pub fn single_node(target: &Target) -> Option<NodeId> {
    match target.mentions()[..] {
        [Endpoint::Node(node)] if node.to_string().parse().ok().as_ref() == Some(target) => Some(node),
        _ => None,
    }
}

impl Item {
    /// Returns whether it counts progress since the previous item.
    pub(crate) fn has_counts(&self) -> bool {
        let state = self.trigger.state;
        state.committed.or(state.leader_changes).or(state.completed).is_some()
    }

    pub(super) fn from_args(item: &Args) -> Item {
        let table =
            |args: &Args, name| if let Some(Value::Table(table)) = args.get(name) { Some(table.clone()) } else { None };
        let forbidden = table(item, "not");
        let event = forbidden.as_ref().unwrap_or(item);
        let when = table(event, "when").filter(|when| when.get("node").is_some());
        Item {
            is_forbidden: forbidden.is_some(),
            node: when.and_then(|when| single_node(when.target("node"))),
            trigger: Trigger::from_args(event).unwrap_or_default(),
            returns: event.get("returns").and_then(|_| read_return(event.text("returns"))),
            text: Value::Table(event.clone()).to_string(),
        }
    }
}
