//! The decisions on which the store's safety rests, each a pure function that cites its paper.
//!
//! - Dynamo: DeCandia et al., "Dynamo: Amazon's Highly Available Key-value Store", 2007.
//! - ABD: Attiya, Bar-Noy & Dolev, "Sharing Memory Robustly in Message-Passing Systems", 1995, with
//!   the two-phase writes of Lynch & Shvartsman 1997 for many writers.
//! - Paxos: Lamport, "Paxos Made Simple", 2001.
//! - RAMBO: Lynch & Shvartsman, "RAMBO: A Reconfigurable Atomic Memory Service for Dynamic
//!   Networks", 2002.
//!
//! The default bodies follow the papers; [`Paper`] changes none of them.

use std::fmt::Debug;

use shaketable_sim::base::digest::digest_of;
use shaketable_sim::base::id::{Key, NodeId, OpId};

use super::types::{Ballot, Tag};

/// The decisions of the store. See the [module](self).
pub trait Rules: Debug + Sync {
    /// Dynamo §4.5: returns the number of answers that make a quorum: R or W, as configured
    /// (`asked`), where R + W > N.
    ///
    /// With fewer, a read may ask only replicas that have not seen the last write.
    fn quorum(&self, asked: usize) -> usize {
        asked
    }

    /// Returns the tag of a new write (ABD for many writers; Dynamo §4.4 orders by vector clocks
    /// instead). It is above all that a read quorum knows, and contains the operation's id, because
    /// two writes that begin at once find the same `highest`.
    ///
    /// If two writes share a tag, each replica keeps the one that it receives first, and the
    /// replicas never agree again.
    fn tag(&self, highest: u64, op: OpId) -> Tag {
        Tag { counter: highest + 1, writer: op }
    }

    /// ABD: a read may return a version only if a write quorum holds it, in one and the same
    /// attempt. Until then the reader writes it back (Dynamo §5 repairs replicas too, but after it
    /// has answered).
    ///
    /// Without it, a read sees a write that has reached one replica, and the next read asks others
    /// and does not see it.
    fn may_answer(&self, holders: usize, write_quorum: usize) -> bool {
        holders >= write_quorum
    }

    /// Paxos §2.2, phase 1(b): a replica promises an attempt at a write unless it has promised a
    /// later one.
    ///
    /// Without it, two attempts at one write can both count the same replica.
    fn may_promise(&self, promised: Option<Ballot>, ballot: Ballot) -> bool {
        promised.is_none_or(|promised| ballot >= promised)
    }

    /// Paxos §2.2, phase 2(b): a replica accepts a version unless it has promised a later attempt
    /// at the same write.
    ///
    /// Without it, a late message of an abandoned attempt stores the write under another tag than
    /// that of the attempt that succeeded.
    fn may_accept(&self, promised: Option<Ballot>, ballot: Ballot) -> bool {
        promised.is_none_or(|promised| ballot >= promised)
    }

    /// Paxos §2.2, phase 2(a): an attempt at a write takes over the tag of the latest earlier
    /// attempt that a quorum knows of.
    ///
    /// Without it, a write that its client had to repeat happens twice: under the first tag, and
    /// again over everything that others have written since.
    fn takes_over(&self, earlier: Option<Tag>) -> Option<Tag> {
        earlier
    }

    /// Paxos §2.4: proposers that keep preempting each other choose nothing. Returns the number of
    /// round trips for which a coordinator yields to another attempt at a write: one per phase.
    ///
    /// Without it, attempts on slow links never finish, and every read of the key joins the duel.
    fn rounds_to_yield(&self) -> u32 {
        2
    }

    /// Dynamo §4.7: returns the hash that replicas compare for a key. It covers which version of
    /// the key they have.
    ///
    /// If it covers less, replicas that differ look equal, and stay different until a client reads
    /// the key.
    fn fingerprint(&self, key: Key, tag: Tag, ballot: Ballot) -> u64 {
        digest_of(&(key, tag, ballot))
    }

    /// Paxos §2.2, phase 2(a): the proposer of a change takes over the members of the latest
    /// earlier vote that a majority reports. Only without one does it propose its own.
    ///
    /// Otherwise two concurrent changes get one number, and their quorums need not intersect.
    fn next_members(&self, earlier: Option<&[NodeId]>, own: Option<&[NodeId]>) -> Option<Vec<NodeId>> {
        earlier.or(own).map(<[_]>::to_vec)
    }

    /// RAMBO: an operation must learn of every newer configuration that its quorum knows. Here, a
    /// node handles only messages of its own epoch.
    ///
    /// Otherwise a coordinator with a stale ring completes operations on replicas that have already
    /// handed their keys over, as with the gossip of Dynamo §4.8.
    fn serves_epoch(&self, own: u64, sender: u64) -> bool {
        own == sender
    }

    /// RAMBO: an operation needs a quorum of every active configuration, and the old one is active
    /// until the transfer has ended.
    ///
    /// Otherwise a read asks new replicas that do not have the key yet (Dynamo §4.9).
    fn needs_old_quorum(&self) -> bool {
        true
    }

    /// RAMBO: the new configuration is active as soon as the transfer has begun.
    ///
    /// Otherwise the new replicas miss a write that follows the transfer of its key (Dynamo §4.9).
    fn needs_new_quorum(&self) -> bool {
        true
    }

    /// RAMBO retires a configuration after it has reached a read and a write quorum of it. Here,
    /// the old members that have not sent their keys must be too few for either quorum of any key.
    ///
    /// Otherwise a node copies a key from a replica that has missed a write, and replaces one that
    /// has it. That can happen in Dynamo §4.9, where one node hands a range over.
    fn completes_transfer(&self, silent: usize, smaller_quorum: usize) -> bool {
        silent < smaller_quorum
    }

    /// Paxos §2.2, phase 2(b): only a vote that precedes every later promise counts. A transfer can
    /// combine one replica's version with another's later promise, so such a pair does not count
    /// for [`Rules::may_answer`].
    ///
    /// Otherwise copies make an abandoned attempt look settled, and the write happens twice.
    fn trusts_contested_version(&self) -> bool {
        false
    }
}

/// The rules as they stand in the papers.
#[derive(Clone, Copy, Debug)]
pub struct Paper;

impl Rules for Paper {}
