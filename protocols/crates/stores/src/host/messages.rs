//! The messages and timers of a host.

use serde::Serialize;
use shaketable_protocols::raft::types::Timer as GroupTimer;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::node::Message;

use super::names;

/// A message. `G` are those of groups, `L` those of layers; `O` and `R` are operations and results
/// of groups.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Msg<G, L, O, R> {
    /// Between two replicas of a group.
    Group(u8, G),
    /// Between two layers.
    Layer(L),
    /// Asks a group to carry out an operation.
    Call {
        /// The call, at its sender.
        call: u32,
        /// The group, plus 128 if the receiver should relay the call to its leader.
        group: u8,
        /// The operation.
        op: O,
    },
    /// The result of a call.
    Return {
        /// The call.
        call: u32,
        /// The result.
        ret: R,
    },
    /// This node does not lead the group.
    Refuse {
        /// The call.
        call: u32,
        /// The node that does, as far as is known.
        hint: Option<NodeId>,
    },
}

/// A timer: of a group, with its number; of the layer; or of a call that has no answer yet.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer<L> {
    /// Of a group.
    Group(u8, GroupTimer),
    /// Of the layer.
    Layer(L),
    /// A call has had no answer for long.
    Call(u32),
}

impl<G: Message, L: Message, O: shaketable_sim::spec::Data, R: shaketable_sim::spec::Data> Message for Msg<G, L, O, R> {
    fn kind(&self) -> &'static str {
        match self {
            Msg::Group(group, msg) => names::of_group(*group, msg.kind()),
            Msg::Layer(msg) => msg.kind(),
            Msg::Call { .. } => "Call",
            Msg::Return { .. } => "Return",
            Msg::Refuse { .. } => "Refuse",
        }
    }

    fn epoch(&self) -> u64 {
        match self {
            Msg::Group(_, msg) => msg.epoch(),
            Msg::Layer(msg) => msg.epoch(),
            Msg::Call { .. } | Msg::Return { .. } | Msg::Refuse { .. } => 0,
        }
    }

    fn is_routine(&self) -> bool {
        match self {
            Msg::Group(_, msg) => msg.is_routine(),
            Msg::Layer(msg) => msg.is_routine(),
            _ => false,
        }
    }
}
