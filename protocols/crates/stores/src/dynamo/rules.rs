//! The decisions on which the store's safety rests, each a pure function that cites its paper.
//!
//! - Dynamo: DeCandia et al., "Dynamo: Amazon's Highly Available Key-value Store", 2007.
//! - DVV: Preguiça et al., "Dotted Version Vectors: Logical Clocks for Optimistic Replication",
//!   2010.
//! - HLC: Kulkarni et al., "Logical Physical Clocks", 2014.
//! - SWIM: Das, Gupta & Motivala, "SWIM: Scalable Weakly-consistent Infection-style Process Group
//!   Membership Protocol", 2002.
//!
//! The default bodies follow the papers; [`Paper`] changes none of them.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use serde::Serialize;
use shaketable_sim::base::digest::digest_of;
use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::base::sorted::Set;
use shaketable_sim::base::time::Instant;

use super::past::{Dot, Past};

/// The version of a ring. A later ring has a greater one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize)]
pub struct Epoch {
    /// One more than that of the ring from which it was made.
    pub number: u64,
    /// The node that made it. Of two rings made at once, the one with the greater maker counts as
    /// later.
    pub by: NodeId,
}

/// The health of a node, from best to worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Health {
    /// It answers, or has refuted a suspicion.
    Alive,
    /// It did not answer, and may still refute the suspicion.
    Suspect,
    /// It did not refute the suspicion in time.
    Dead,
}

/// The known status of a node. The greater one is the later news.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize)]
pub struct Status {
    /// Number of times that the node has refuted a suspicion.
    pub incarnation: u64,
    /// The health of the node.
    pub health: Health,
}

/// The decisions of the store. See the [module](self).
pub trait Rules: Debug + Sync {
    /// HLC §3: returns the counter of a new write. It is above every one that the coordinator has
    /// `seen`, and not below its `clock`, if versions are ordered by clocks.
    ///
    /// With the clock alone, a write that overwrites one from a faster clock counts as older than
    /// that: it is acknowledged, and lost.
    fn counter(&self, clock: Option<Instant>, seen: u64) -> u64 {
        clock.map_or(0, Instant::as_nanos).max(seen + 1)
    }

    /// DVV §4: returns the counter from which a node continues after a restart: the highest that it
    /// has made durable. So its next write has a higher one.
    ///
    /// If counters start again from 0, a new write gets the name of an old one, and a node that
    /// knows the old one mistakes the new one for it.
    fn resumes(&self, durable: u64) -> u64 {
        durable
    }

    /// DVV §3: a version that the other side does not have is obsolete if the other side knows of
    /// it.
    ///
    /// Without it, the version stays a sibling of those that have replaced it, for ever.
    fn is_obsolete(&self, dot: Dot, known: &Past) -> bool {
        known.knows(dot)
    }

    /// Dynamo §4.6: a stand-in deletes a hint for an owner when the owner has acknowledged
    /// everything that is `hinted`.
    ///
    /// Without it, a write that was added to the hint after the handoff may lose its only copy.
    fn may_forget_hint(&self, acknowledged: &Past, hinted: &Past) -> bool {
        acknowledged.covers(hinted)
    }

    /// Dynamo §4.5 and §4.6: returns the number of lasting copies of a write, given the nodes that
    /// have `kept` it, each with the owner in whose place it does. Two nodes that keep it for one
    /// owner count as one, because they hand it over to that owner.
    ///
    /// Without it, a write may be acknowledged that a single lost disk can destroy, although more
    /// copies were configured.
    fn copies(&self, kept: &BTreeMap<NodeId, NodeId>) -> usize {
        kept.values().copied().collect::<Set<_>>().len()
    }

    /// Dynamo §4.7: returns the hash of a key in a Merkle tree. It covers all versions of the key,
    /// and all writes that are known to be gone.
    ///
    /// If it covers less, replicas that differ look equal, and stay different until a client reads
    /// the key.
    fn fingerprint(&self, key: Key, object: u64) -> u64 {
        digest_of(&(key, object))
    }

    /// Dynamo §4.7 (Merkle trees): returns the hash of a branch, which covers the hashes of
    /// everything below it, in their order.
    ///
    /// If different branches have one hash, nodes do not look for the difference below.
    fn branch(&self, below: &[u64]) -> u64 {
        digest_of(&below)
    }

    /// SWIM §4.2: news about a node counts if it is of a later incarnation, or is worse news of the
    /// same one.
    ///
    /// Without this order, old news replaces newer news, and nodes never agree.
    fn believes(&self, known: Status, told: Status) -> bool {
        told > known
    }

    /// SWIM §4.2: a node refutes news that it is suspected or dead, if that concerns its present
    /// incarnation or a later one. It does so by starting an incarnation that is later still.
    ///
    /// A node that does not refute it stays dead to the others for ever.
    fn must_refute(&self, incarnation: u64, told: Status) -> bool {
        told.health != Health::Alive && told.incarnation >= incarnation
    }

    /// Dynamo §4.8.1: of two rings that nodes tell each other of, the later one is in force. Of two
    /// made at once, it is that of the maker with the greater id.
    ///
    /// If a ring that is heard of late can replace a later one, nodes never agree on which of them
    /// own what.
    fn supersedes(&self, told: Epoch, known: Epoch) -> bool {
        told > known
    }

    /// Dynamo §4.9, with §4.6: a hint for a node that no longer owns the key by the present ring is
    /// readdressed to all owners.
    ///
    /// Without it, the former owner no longer accepts the hint, and no other node is told of it.
    fn must_readdress(&self, missing: &BTreeSet<NodeId>, owners: &BTreeSet<NodeId>) -> bool {
        !missing.is_subset(owners)
    }

    /// DVV §4: a node has one permanent name for its writes of a key only if it `owns` the key and
    /// has never `forgotten` what it has written of it.
    ///
    /// A node that knows one write under a name counts as knowing all earlier ones. Without this
    /// rule, a node that has left and come back would replace what it wrote before it left, which
    /// it has not read.
    fn remembers_for_good(&self, owns: bool, forgotten: bool) -> bool {
        owns && !forgotten
    }

    /// A tombstone may be collected when every one of the `nodes`, and not only the `owners`, has
    /// `vouched` that it knows nothing else of the key. Dynamo §4.6 and §4.9 say where copies are
    /// besides at the owners.
    ///
    /// Without it, a node that was not asked may bring back a deleted version.
    fn may_collect(&self, vouched: &BTreeSet<NodeId>, owners: &BTreeSet<NodeId>, nodes: usize) -> bool {
        let _ = owners;
        vouched.len() == nodes
    }

    /// Chandy & Lamport 1985, §2: the state of a system consists of its nodes and the messages in
    /// flight between them. So nodes must vouch `again` when all messages that were in flight the
    /// first time have arrived.
    ///
    /// Without it, an old version in flight can reach a node that has already forgotten its
    /// deletion.
    fn is_final(&self, again: bool) -> bool {
        again
    }
}

/// The rules as they stand in the papers.
#[derive(Clone, Copy, Debug)]
pub struct Paper;

impl Rules for Paper {}
