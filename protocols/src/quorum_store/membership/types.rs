//! The messages, timers and records of a ring whose members change.
//!
//! Those of the store hash and print exactly as they do by themselves. A run without a change
//! therefore has the digest and the trace of a fixed ring.

use std::fmt;
use std::hash::{Hash, Hasher};

use serde::Serialize;
use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::node;
use shaketable_sim::spec::any::State;

use crate::quorum_store::ownership::View;
use crate::quorum_store::types as store;

/// An item of the store, or one of the membership.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(untagged)]
pub enum Layer<S, M> {
    /// It belongs to the store.
    Store(S),
    /// It belongs to the membership.
    Membership(M),
}

impl<S, M> From<S> for Layer<S, M> {
    fn from(item: S) -> Self {
        Layer::Store(item)
    }
}

impl<S: Hash, M: Hash> Hash for Layer<S, M> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        match self {
            Layer::Store(item) => item.hash(state),
            // No variant of the store has this number.
            Layer::Membership(item) => (u64::MAX, item).hash(state),
        }
    }
}

impl<S: fmt::Debug, M: fmt::Debug> fmt::Debug for Layer<S, M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Layer::Store(item) => item.fmt(f),
            Layer::Membership(item) => item.fmt(f),
        }
    }
}

/// A proposal number of Paxos: a round, and the proposer.
pub(super) type Round = (u64, NodeId);

/// An acceptor's vote for the next members.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub(super) struct Vote {
    pub(super) round: Round,
    pub(super) members: Vec<NodeId>,
}

/// The durable state of an acceptor in the current epoch.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize)]
pub struct Acceptor {
    pub(super) promised: Option<Round>,
    pub(super) vote: Option<Vote>,
}

/// A message with the epoch of its sender. In epoch 0, those of the store travel without one.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct Stamped {
    pub(super) epoch: u64,
    #[serde(flatten)]
    pub(super) body: Body,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Body {
    /// The sender's view, for a node that has another.
    Ring(View),
    Prepare(Round),
    /// Answers either phase of Paxos, also to refuse it.
    Voted(Acceptor),
    Accept(Vote),
    /// Asks for the keys that move to the sender, from this one on.
    Fetch {
        first: Key,
    },
    /// Some of them, with the key at which the next part begins.
    Ranges {
        first: Key,
        records: Vec<store::Record<State>>,
        next: Option<Key>,
    },
    /// Answers a repeated `Fetch`. It follows the `Ranges` that the sender has numbered `copy`.
    Sent {
        first: Key,
        copy: u64,
    },
    /// Those have not arrived before it, so they are lost.
    Missing {
        first: Key,
        copy: u64,
    },
    /// The sender has durably received its new keys.
    Transferred {},
    /// A `Told` whose replica has promised a later attempt than that of its version.
    Contested(store::Msg<State>),
    #[serde(untagged)]
    Store(store::Msg<State>),
}

/// A message between nodes.
pub(super) type Msg = Layer<store::Msg<State>, Box<Stamped>>;

impl node::Message for Msg {
    fn kind(&self) -> &'static str {
        match self {
            Layer::Store(msg) => msg.kind(),
            Layer::Membership(stamped) => match &stamped.body {
                Body::Store(msg) | Body::Contested(msg) => msg.kind(),
                Body::Ring(_) => "Ring",
                Body::Prepare(_) => "Prepare",
                Body::Voted(_) => "Voted",
                Body::Accept(_) => "Accept",
                Body::Fetch { .. } => "Fetch",
                Body::Ranges { .. } => "Ranges",
                Body::Sent { .. } => "Sent",
                Body::Missing { .. } => "Missing",
                Body::Transferred {} => "Transferred",
            },
        }
    }

    fn epoch(&self) -> u64 {
        if let Layer::Membership(stamped) = self { stamped.epoch } else { 0 }
    }

    fn is_routine(&self) -> bool {
        self.of_store().is_some_and(node::Message::is_routine)
    }
}

impl Msg {
    /// Returns the message of the store that it carries.
    pub fn of_store(&self) -> Option<&store::Msg<State>> {
        match self {
            Layer::Store(msg) => Some(msg),
            Layer::Membership(stamped) => match &stamped.body {
                Body::Store(msg) | Body::Contested(msg) => Some(msg),
                _ => None,
            },
        }
    }
}

/// The timer that repeats the unanswered messages of a change.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct RetryChange;

/// The durable state of the membership.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Saved {
    /// The node has entered this view, and serves no earlier one.
    Ring(View),
    /// Its promise and its vote for the members after that view.
    Voted(Acceptor),
}
