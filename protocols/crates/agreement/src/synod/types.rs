//! Types of the Synod: ballots, votes, messages and records.
//!
//! "Ballot" and "vote" are the terms of "The Part-Time Parliament"; "Paxos Made Simple" says
//! "proposal number" and "accepted proposal". Messages do not name their sender: the network does.

use std::fmt;

use serde::Serialize;
use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::node::Message;
use shaketable_sim::spec::Data;

/// The number of a proposal (§2.2). Ballots are ordered by round, then by node, so two nodes never
/// use the same one. No ballot means "none yet": an acceptor that has promised nothing holds
/// `None`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
pub struct Ballot {
    /// The round. A proposer raises it to get a higher ballot. The first is 1.
    pub round: u64,
    /// The owner: no other node proposes with this ballot.
    pub node: NodeId,
}

impl fmt::Display for Ballot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.round, self.node)
    }
}

impl fmt::Debug for Ballot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// A proposal: "a proposal consists of a proposal number and a value" (§2.2). For an acceptor, the
/// one that it has accepted.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct Vote<O> {
    /// The number of the proposal.
    pub ballot: Ballot,
    /// The value: an operation that some client has invoked.
    pub value: O,
}

/// A message about one decree, from one role to another. The roles of one node exchange messages
/// too.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct Msg<O> {
    /// The decree.
    pub decree: Key,
    /// The content.
    pub word: Word<O>,
}

/// The content of a message about a decree.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Word<O> {
    /// Phase 1a, from a proposer to the acceptors: asks for a promise to accept nothing below this
    /// ballot, and for the last proposal accepted.
    Prepare(Ballot),
    /// Phase 1b, from an acceptor to the proposer. It is sent once the promise is durable.
    Promise {
        /// The promised ballot.
        ballot: Ballot,
        /// The proposal that the acceptor has accepted last, if any.
        vote: Option<Vote<O>>,
    },
    /// Phase 2a, from a proposer to the acceptors: asks them to accept this proposal.
    Accept(Vote<O>),
    /// Phase 2b, from an acceptor to the learners. It is sent once the vote is durable.
    Accepted(Vote<O>),
    /// From an acceptor to a proposer whose ballot is too low: this higher one is already promised
    /// (§2.4, the end of §2.2). The message commits the acceptor to nothing.
    Nack(Ballot),
}

impl<O: Data> Message for Msg<O> {
    fn kind(&self) -> &'static str {
        match self.word {
            Word::Prepare(_) => "Prepare",
            Word::Promise { .. } => "Promise",
            Word::Accept(_) => "Accept",
            Word::Accepted(_) => "Accepted",
            Word::Nack(_) => "Nack",
        }
    }

    fn epoch(&self) -> u64 {
        match &self.word {
            Word::Prepare(ballot) | Word::Promise { ballot, .. } | Word::Nack(ballot) => ballot.round,
            Word::Accept(vote) | Word::Accepted(vote) => vote.ballot.round,
        }
    }
}

/// A record in a node's journal, the stable storage of §2.5.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Record<O> {
    /// The journal exists. From now on, an empty one means that the disk was lost.
    Formatted,
    /// The proposer is about to use this ballot, and will never use a lower one again.
    Tried {
        /// The decree.
        decree: Key,
        /// The ballot.
        ballot: Ballot,
    },
    /// The acceptor has promised this ballot.
    Promised {
        /// The decree.
        decree: Key,
        /// The ballot.
        ballot: Ballot,
    },
    /// The acceptor has accepted a proposal, which replaces the one that it had accepted before.
    Accepted {
        /// The decree.
        decree: Key,
        /// The proposal.
        vote: Vote<O>,
    },
}

/// The names of a node's timers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// An attempt has taken too long: the proposer makes another.
    Retry(Key),
}
