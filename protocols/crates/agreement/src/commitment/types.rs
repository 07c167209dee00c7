//! Types of atomic commitment: decisions, messages, records and timers.

use std::fmt;

use serde::Serialize;
use shaketable_sim::base::id::{NodeId, RequestId};
use shaketable_sim::node::Message;
use shaketable_sim::spec::{list, lists};

pub use shaketable_protocols::shared::locking::Age;

/// What becomes of a transaction.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Decision {
    /// It takes effect on all participants, and its client gets this answer.
    Commit(lists::Ret),
    /// It has no effect.
    Abort,
}

impl Decision {
    /// Returns whether the transaction takes effect.
    pub fn is_commit(&self) -> bool {
        matches!(self, Decision::Commit(_))
    }
}

/// A message about a transaction. Nodes play several roles, and send messages to themselves, too.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct Msg {
    /// The transaction: the attempt of a client that began it.
    pub id: RequestId,
    /// The content.
    pub word: Word,
}

impl Word {
    /// Returns the message with this content about a transaction.
    pub(super) fn about(self, id: RequestId) -> Msg {
        Msg { id, word: self }
    }
}

/// The content of a message about a transaction.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Word {
    /// From the coordinator: asks a participant for its vote.
    Prepare {
        /// All participants, the coordinator first.
        participants: Vec<NodeId>,
        /// The steps on this participant's lists.
        steps: Vec<list::Op>,
    },
    /// To the node itself: what it needs for its vote is durable.
    Prepared,
    /// From a participant: yes, with the lists that it has read, or no.
    Vote(Option<Vec<Vec<u64>>>),
    /// Three-phase commit, from the coordinator: all have voted yes.
    PreCommit(lists::Ret),
    /// Three-phase commit, from a participant: it knows that all have voted yes.
    Ready,
    /// To the node itself: its decision is durable.
    Decided,
    /// The decision, to a participant.
    Decide(Decision),
    /// From a participant: it has carried out a commit, durably.
    Done,
    /// From a participant that has voted yes and knows no decision.
    Ask,
    /// Three-phase commit, the answer of a node that knows no decision either.
    State(Standing),
}

/// What a node knows of a transaction that is not decided, as far as it knows.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Standing {
    /// It coordinates the transaction.
    Coordinating,
    /// It participates.
    Participating {
        /// The answer for the client, if the node knows that all have voted yes.
        pre_committed: Option<lists::Ret>,
        /// Whether it has crashed since it voted.
        recovered: bool,
    },
}

impl Message for Msg {
    fn kind(&self) -> &'static str {
        match self.word {
            Word::Prepare { .. } => "Prepare",
            Word::Prepared => "Prepared",
            Word::Vote(_) => "Vote",
            Word::PreCommit(_) => "PreCommit",
            Word::Ready => "Ready",
            Word::Decided => "Decided",
            Word::Decide(_) => "Decide",
            Word::Done => "Done",
            Word::Ask => "Ask",
            Word::State(_) => "State",
        }
    }

    fn epoch(&self) -> u64 {
        self.id.op.seq.into()
    }
}

/// A record in a node's journal.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Record {
    /// The journal exists. From now on, an empty one means that the disk was lost.
    Formatted,
    /// The participant is about to vote yes. In a checkpoint, a record without participants holds
    /// all committed appends.
    Prepared {
        /// The transaction.
        id: RequestId,
        /// All participants, the coordinator first.
        participants: Vec<NodeId>,
        /// The steps on its lists.
        steps: Vec<list::Op>,
        /// The lists that it has read.
        reads: Vec<Vec<u64>>,
    },
    /// Three-phase commit: the participant knows that all have voted yes.
    PreCommitted {
        /// The transaction.
        id: RequestId,
        /// The answer for the client.
        answer: lists::Ret,
    },
    /// The coordinator has decided.
    Decided {
        /// The transaction.
        id: RequestId,
        /// All participants.
        participants: Vec<NodeId>,
        /// The decision.
        decision: Decision,
    },
    /// The participant has carried out a decision.
    Settled {
        /// The transaction.
        id: RequestId,
        /// The decision.
        decision: Decision,
    },
    /// All participants have carried out the decision: the coordinator forgets it.
    Ended {
        /// The transaction.
        id: RequestId,
    },
}

/// The names of a node's timers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// The coordinator has waited long enough for votes.
    Votes(RequestId),
    /// The coordinator has waited long enough for participants to know that all have voted yes.
    Readies(RequestId),
    /// The coordinator repeats its decision.
    Tell(RequestId),
    /// The participant has voted yes, and has not been told of a decision for long.
    InDoubt(RequestId),
    /// The participant has waited long enough for what the others know.
    States(RequestId),
}

/// A change that the invariants look at. See [`AtomicCommit::news`](super::AtomicCommit::news).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum News {
    /// The node is prepared: it has voted yes.
    Prepared,
    /// The node has decided, or was told of a decision: whether it is to commit.
    Decided {
        /// Whether the transaction takes effect.
        commit: bool,
    },
}

/// What has changed in the last event. No decision depends on it, so it is not part of a node's
/// state where states are compared.
#[derive(Clone, Default)]
pub(super) struct Changes(pub(super) Vec<(RequestId, News)>);

impl fmt::Debug for Changes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("_")
    }
}
