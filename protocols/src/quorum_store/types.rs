//! Types of the store: tags, ballots, versions, messages and records.

use std::fmt;

use serde::Serialize;
use shaketable_sim::base::id::{Key, OpId};
use shaketable_sim::node::Message;
use shaketable_sim::spec::Data;

/// The position of a write in the order of all writes of its key: the version with the higher tag
/// is newer. No two operations have the same tag.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize)]
pub struct Tag {
    /// Higher than that of every version that a quorum knew when the write began.
    pub counter: u64,
    /// The operation that writes. Its id decides the order of two writes that began at once.
    pub writer: OpId,
}

impl fmt::Display for Tag {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.counter, self.writer)
    }
}

/// The id of one question of a coordinator. Answers repeat it, so the coordinator recognises late
/// ones.
///
/// A node starts at a random number after each boot, so it recognises answers to calls before a
/// restart as well.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize)]
pub struct Call(pub(super) u64);

/// An attempt to settle the tag of an operation: a proposal number of Paxos. No two attempts have
/// the same.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize)]
pub struct Ballot {
    /// The number of the attempt. A later attempt has a higher one if it knows of the earlier.
    pub number: u32,
    /// The call that makes the attempt.
    pub call: Call,
}

/// The state of a key after a write.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct Version<V> {
    /// The operation that wrote it.
    pub op: OpId,
    /// Its position among the versions of the key.
    pub tag: Tag,
    /// The new state of the object. A deleted key has a state as well, its tombstone, which is kept
    /// for ever.
    pub value: V,
}

/// A version, and the attempt in which it was proposed.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct Proposal<V> {
    /// The attempt. Invariant: one ballot has one version, whichever node sends it.
    pub ballot: Ballot,
    /// The proposed version.
    pub version: Version<V>,
}

/// A message between nodes. An answer carries the same call as the question of the coordinator.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Msg<V> {
    /// Asks for the newest version of a key.
    Ask {
        /// The coordinator's call.
        call: Call,
        /// The key.
        key: Key,
    },
    /// Answers [`Msg::Ask`].
    Told {
        /// The call.
        call: Call,
        /// The version with the highest tag, if there is any.
        newest: Option<Proposal<V>>,
    },
    /// First phase of a write: asks for the known tags, and for a promise to accept no earlier
    /// attempt at this write.
    Claim {
        /// The attempt; its call is that of the message.
        ballot: Ballot,
        /// The key that is written.
        key: Key,
        /// The operation.
        op: OpId,
    },
    /// Answers [`Msg::Claim`], with the promise.
    Claimed {
        /// The call.
        call: Call,
        /// The highest counter of any version of the key on this replica; 0 if there is none.
        highest: u64,
        /// The version that was accepted for this same operation, in an earlier attempt.
        accepted: Option<Proposal<V>>,
    },
    /// Asks a replica to keep this version.
    Store {
        /// The call: that of the proposal's own attempt, or that of a reader that writes it back.
        call: Call,
        /// The key.
        key: Key,
        /// The version and its attempt.
        proposal: Proposal<V>,
    },
    /// Answers [`Msg::Store`]: the version is kept, and durable.
    Stored {
        /// The call.
        call: Call,
    },
    /// Refuses a claim or a version: this replica has promised a later attempt at the same write.
    Refused {
        /// The call.
        call: Call,
        /// The later attempt.
        promised: Ballot,
    },
    /// Anti-entropy: sends the digest of the sender's newest versions of all keys that both nodes
    /// keep.
    Compare {
        /// The digest.
        digest: u64,
    },
    /// Answers a different digest with the newest versions of those keys, and asks for all that are
    /// newer.
    Differs {
        /// Keys with the tags and attempts of their newest versions, in order of the keys.
        newest: Vec<(Key, Tag, Ballot)>,
    },
}

/// The names of a node's timers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// Too few replicas have answered a call.
    AskAgain(Call),
    /// It is time to compare versions with the next node.
    Compare,
}

impl<V: Data> Message for Msg<V> {
    fn kind(&self) -> &'static str {
        match self {
            Msg::Ask { .. } => "Ask",
            Msg::Told { .. } => "Told",
            Msg::Claim { .. } => "Claim",
            Msg::Claimed { .. } => "Claimed",
            Msg::Store { .. } => "Store",
            Msg::Stored { .. } => "Stored",
            Msg::Refused { .. } => "Refused",
            Msg::Compare { .. } => "Compare",
            Msg::Differs { .. } => "Differs",
        }
    }

    fn is_routine(&self) -> bool {
        matches!(self, Msg::Compare { .. })
    }
}

/// A record in a replica's journal.
///
/// Guarantee: the first record of every journal that no disk has lost is [`Record::Formatted`].
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Record<V> {
    /// The very first boot. From now on, an empty journal means that the disk was lost.
    Formatted,
    /// The replica will accept no earlier attempt at this write.
    Promised {
        /// The key.
        key: Key,
        /// The operation.
        op: OpId,
        /// The attempt.
        ballot: Ballot,
    },
    /// The replica has accepted a version.
    Accepted {
        /// The key.
        key: Key,
        /// The version and its attempt.
        proposal: Proposal<V>,
    },
}
