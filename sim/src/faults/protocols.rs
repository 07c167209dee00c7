//! The faults that need the messages or the clients of a protocol, so that hosted nodes lack them.
//!
//! They are not in [`FAULTS`](super::FAULTS), because users' own faults may have the same names.
//!
//! ```toml
//! [[fault]]
//! redeliver = { to = "it", message = "Appended", when = { role = "leader" }, times = 10 }
//! [[fault]]
//! client-request = { node = "it", operation = "read", after = "deposed-leader" }
//! ```

use super::settle::{end, ends, links, nodes, settle_ends, settle_node, whom};
use super::{Action, FaultType};
use crate::base::id::{Endpoint, NodeId};
use crate::base::time::{Instant, Span};
use crate::param::{Args, DefaultValue, Literal, Param, Shape};

static REDELIVER: [Param; 6] = [
    end("from", "the senders"),
    end("to", "the receivers"),
    Param {
        name: "message",
        shape: Shape::Text,
        default: DefaultValue::Absent,
        doc: "the message type, such as \"Appended\"; by default, a random one that these links have carried",
    },
    Param {
        name: "sent",
        shape: Shape::Span,
        default: DefaultValue::Absent,
        doc: "each link delivers the last message that was sent on it up to this time. By default, the time is a \
            random moment at which a role or an epoch changed, or a fault began",
    },
    Param {
        name: "max-age",
        shape: Shape::Span,
        default: DefaultValue::Absent,
        doc: "older messages are not delivered; no limit by default",
    },
    Param {
        name: "replies",
        shape: Shape::Count(0, 8),
        default: DefaultValue::Value(Literal::Count(0)),
        doc: "the number of follow-up messages that are also delivered across cut links: the receiver's reply to the \
            sender, the reply to that, and so on",
    },
];

static CLIENT_REQUEST: [Param; 2] = [
    whom("node", "the nodes that each get one request"),
    Param {
        name: "operation",
        shape: Shape::Choice(&[
            ("any", "the workload's next operation"),
            ("read", "its next read"),
            ("write", "its next operation that is not a read"),
        ]),
        default: DefaultValue::Value(Literal::Text("any")),
        doc: "the class of the operation",
    },
];

/// The faults that only protocols support.
pub static PROTOCOL_FAULTS: [FaultType; 4] = [
    FaultType {
        name: "redeliver",
        doc: "delivers a copy of an earlier message on each selected link, even if the original was lost or the link \
             is cut; ordered connections do not allow it",
        params: &REDELIVER,
        instantaneous: true,
        resolve: settle_ends,
        action: |args, _| Action::Redeliver(Box::new(Redelivery::new(args))),
    },
    FaultType {
        name: "client-request",
        doc: "makes an idle client send its next operation to a node at once; it has no effect on scripts and open \
             loops",
        params: &CLIENT_REQUEST,
        instantaneous: true,
        resolve: settle_node,
        action: |args, _| {
            let is_read = Some(args.choice("operation")).filter(|class| *class != "any").map(|class| class == "read");
            Action::Request { nodes: nodes(args), is_read }
        },
    },
    FaultType {
        name: "client-restart",
        doc: "restarts the clients that wait for a node; each abandons its operation, and continues at another node \
             with higher operation numbers",
        params: &[whom("node", "the nodes whose clients restart")],
        instantaneous: true,
        resolve: settle_node,
        action: |args, _| Action::RestartClients { nodes: nodes(args) },
    },
    FaultType {
        name: "burst",
        doc: "multiplies the rate at which operations arrive; it has no effect on scripts and closed loops",
        params: &[Param::count("factor", 2..=1_000, 4, "the multiple of the usual rate")],
        instantaneous: false,
        resolve: |args, _, _| Some(args.clone()),
        action: |args, _| Action::Burst { factor: args.count("factor") },
    },
];

/// A custom fault may have the name of one of these, but has a description of its own.
fn is_same(one: &FaultType, other: &FaultType) -> bool {
    one.name == other.name && one.doc == other.doc
}

/// Returns whether a fault is `redeliver`.
pub(crate) fn is_redelivery(kind: &FaultType) -> bool {
    let [redeliver, ..] = &PROTOCOL_FAULTS;
    is_same(kind, redeliver)
}

/// Returns whether a fault is among [`PROTOCOL_FAULTS`].
pub fn is_protocol_fault(kind: &FaultType) -> bool {
    PROTOCOL_FAULTS.iter().any(|known| is_same(kind, known))
}

/// The parameters of `redeliver`, with resolved links.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Redelivery {
    pub(crate) links: Vec<(NodeId, NodeId)>,
    pub(crate) message: Option<String>,
    pub(crate) sent: Option<Instant>,
    pub(crate) max_age: Option<Span>,
    pub(crate) replies: u16,
}

impl Redelivery {
    pub(crate) fn new(args: &Args) -> Redelivery {
        let between_nodes = |link| match link {
            (Endpoint::Node(from), Endpoint::Node(to)) => Some((from, to)),
            _ => None,
        };
        let links = links(&ends(args, "from"), &ends(args, "to"), false);
        Redelivery {
            links: links.into_iter().filter_map(between_nodes).collect(),
            message: args.get("message").map(|_| args.text("message").to_owned()),
            sent: Redelivery::sent(args),
            max_age: args.get("max-age").map(|_| args.span("max-age")),
            replies: args.count("replies") as u16,
        }
    }

    pub(crate) fn sent(args: &Args) -> Option<Instant> {
        args.get("sent").map(|_| Instant::ZERO + args.span("sent"))
    }
}
