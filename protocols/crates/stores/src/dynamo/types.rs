//! Types of the store: messages, timers and records.

use std::collections::BTreeSet;

use serde::Serialize;
use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::node::Message;
use shaketable_sim::spec::Data;

use super::membership::Ring;
use super::merkle::Branch;
use super::past::Past;
use super::rules::{Epoch, Status};
use super::versions::Object;

/// The id of one question of a coordinator. Answers repeat it, so the coordinator recognises late
/// ones.
///
/// A node starts at a random number after each boot, so it recognises answers to calls before a
/// restart as well.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize)]
pub struct Call(pub(super) u64);

/// Proof that a node has known nothing of a key but its tombstone since it issued this. A node
/// never issues the same ticket twice, not even after a restart.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct Ticket(pub(super) Call);

/// The id of a probe: one question whether a node is alive. Each node numbers its own.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize)]
pub struct Probe(pub(super) u64);

impl Probe {
    /// Returns the number of probes that a node has sent from `earlier` on, before this one.
    pub(super) fn since(self, earlier: Probe) -> u64 {
        self.0 - earlier.0
    }
}

/// The news that a node passes on: the status of all nodes, and its ring.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct News {
    /// The ring.
    pub epoch: Epoch,
    /// The status of each node, in order of the nodes.
    pub statuses: Vec<Status>,
}

/// The versions of a key that a node keeps for the key's owners, without being one. It stands in
/// for an owner (Dynamo §4.6), or was one by an earlier ring.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct Hint<V> {
    /// Everything that it keeps of the key.
    pub object: Object<V>,
    /// The owners that have not acknowledged the hint. Invariant: there is at least one.
    pub missing: BTreeSet<NodeId>,
}

/// A message between nodes.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Msg<V> {
    /// Asks for everything that a node knows of a key.
    Get {
        /// The coordinator's call.
        call: Call,
        /// The coordinator's ring. A node with another ring does not answer.
        epoch: Epoch,
        /// The key.
        key: Key,
    },
    /// Answers [`Msg::Get`].
    Got {
        /// The call.
        call: Call,
        /// Everything that the node knows of the key.
        object: Object<V>,
    },
    /// Asks a node to keep these versions, in addition to what it knows.
    Put {
        /// The coordinator's call.
        call: Call,
        /// The coordinator's ring. A node with another ring does not answer.
        epoch: Epoch,
        /// The key.
        key: Key,
        /// Everything that the coordinator knows of the key.
        object: Object<V>,
        /// The owner for which the node keeps it as a hint, if the node stands in for one.
        stands_for: Option<NodeId>,
    },
    /// Answers [`Msg::Put`]: the versions are kept, and durable.
    Kept {
        /// The call.
        call: Call,
        /// The owner for which they are kept: the one that a stand-in replaces, or the node itself.
        place: NodeId,
    },
    /// Sends an owner versions that it lacks, as a get or a comparison has found.
    Repair {
        /// Keys, and what is known of them.
        objects: Vec<(Key, Object<V>)>,
    },
    /// Hands over a hint to an owner that was away.
    Handoff {
        /// The key.
        key: Key,
        /// Everything that the stand-in knows of the key.
        object: Object<V>,
    },
    /// Answers [`Msg::Handoff`]: the versions are kept, and durable.
    Handed {
        /// The key.
        key: Key,
        /// The writes that the hint knew of.
        past: Past,
    },
    /// Anti-entropy: sends the hashes of the branches below one branch, over all keys that both
    /// nodes own.
    Hashes {
        /// The sender's ring, which determines the owners.
        epoch: Epoch,
        /// The branch.
        at: Branch,
        /// One hash for each branch below.
        below: Vec<u64>,
    },
    /// Answers a leaf that differs with everything that the sender knows of its keys.
    Leaf {
        /// The sender's ring.
        epoch: Epoch,
        /// The leaf.
        at: Branch,
        /// Its keys, with what is known of them.
        objects: Vec<(Key, Object<V>)>,
    },
    /// Sends the sender's ring to a node that has another.
    Ring {
        /// The sender's ring.
        ring: Ring,
    },
    /// Sent to oneself: a newer ring is durable.
    RingKept {
        /// The newer ring.
        ring: Ring,
    },
    /// Asks a node to vouch that it knows nothing of these keys but their tombstones.
    Vouch {
        /// The call of the node that collects them.
        call: Call,
        /// The keys, and the writes of each that are known to be gone.
        tombs: Vec<(Key, Past)>,
    },
    /// Answers [`Msg::Vouch`] with a ticket for each key of which the node knows nothing else, and
    /// has not since it issued the ticket.
    Vouched {
        /// The call.
        call: Call,
        /// The keys.
        tickets: Vec<(Key, Ticket)>,
    },
    /// Tells nodes to forget these keys, because no node knows anything else of them.
    Collect {
        /// The keys, and the writes of each that are known to be gone.
        tombs: Vec<(Key, Past)>,
    },
    /// Asks whether a node is alive.
    Ping {
        /// The probe.
        probe: Probe,
        /// The sender's news of all nodes.
        news: News,
    },
    /// Answers [`Msg::Ping`]. From a helper, it says that the node in question is alive.
    Ack {
        /// The probe.
        probe: Probe,
        /// The sender's news of all nodes.
        news: News,
    },
    /// Asks a helper to ping a node that does not answer the sender.
    PingReq {
        /// The probe.
        probe: Probe,
        /// The node in question.
        target: NodeId,
        /// The sender's news of all nodes.
        news: News,
    },
}

/// The names of a node's timers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// Too few nodes have answered a call.
    AskAgain(Call),
    /// It is time to compare Merkle trees with another owner.
    Compare,
    /// It is time to hand over hints.
    Handoff,
    /// It is time to ask another node whether it is alive.
    Probe,
    /// A probe was not answered in time.
    Patience(Probe),
    /// A suspected node has had its time to refute.
    Suspicion(NodeId),
    /// Another grace of tombstones has passed.
    Grace,
}

impl<V: Data> Message for Msg<V> {
    fn kind(&self) -> &'static str {
        match self {
            Msg::Get { .. } => "Get",
            Msg::Got { .. } => "Got",
            Msg::Put { .. } => "Put",
            Msg::Kept { .. } => "Kept",
            Msg::Repair { .. } => "Repair",
            Msg::Handoff { .. } => "Handoff",
            Msg::Handed { .. } => "Handed",
            Msg::Hashes { .. } => "Hashes",
            Msg::Leaf { .. } => "Leaf",
            Msg::Ring { .. } => "Ring",
            Msg::RingKept { .. } => "RingKept",
            Msg::Vouch { .. } => "Vouch",
            Msg::Vouched { .. } => "Vouched",
            Msg::Collect { .. } => "Collect",
            Msg::Ping { .. } => "Ping",
            Msg::Ack { .. } => "Ack",
            Msg::PingReq { .. } => "PingReq",
        }
    }

    fn is_routine(&self) -> bool {
        matches!(self, Msg::Ping { .. } | Msg::Ack { .. } | Msg::PingReq { .. } | Msg::Hashes { .. })
    }
}

/// A record in a node's journal. The latest record of a key describes it completely: the key is
/// owned, kept as a hint, or neither.
///
/// Guarantee: the first record of every journal that no disk has lost is [`Record::Formatted`].
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Record<V> {
    /// The very first boot. From now on, an empty journal means that the disk was lost.
    Formatted,
    /// The state of a key that this node owns.
    Owned {
        /// The key.
        key: Key,
        /// Everything that the node knows of it.
        object: Object<V>,
    },
    /// The state of a key that this node keeps for its owners.
    Hinted {
        /// The key.
        key: Key,
        /// The hint.
        hint: Hint<V>,
    },
    /// All owners that a hint was for have acknowledged it.
    HandedOver {
        /// The key.
        key: Key,
    },
    /// A tombstone was collected.
    Collected {
        /// The key.
        key: Key,
    },
    /// A newer ring. Before any such record, the first ring is in force.
    Ring {
        /// The ring.
        ring: Ring,
    },
    /// The content of records that are gone because the journal was compacted.
    Forgotten {
        /// The keys of which the node once knew something, and then nothing any more.
        keys: BTreeSet<Key>,
        /// The highest counter of any write that was ever kept.
        counter: u64,
    },
}

impl<V> Record<V> {
    /// Returns the key that the record is about, if there is one.
    pub(super) fn key(&self) -> Option<Key> {
        match self {
            Record::Owned { key, .. }
            | Record::Hinted { key, .. }
            | Record::HandedOver { key }
            | Record::Collected { key } => Some(*key),
            Record::Formatted | Record::Ring { .. } | Record::Forgotten { .. } => None,
        }
    }
}
