//! Ballots, slots, values, votes, messages and records of Multi-Paxos.
//!
//! "Ballot" and "slot" are the words of van Renesse & Altinbuken, "Paxos Made Moderately Complex",
//! 2015; Lamport says "proposal number" and "instance". The network tells who sent a message.

use std::fmt;

use serde::Serialize;
use shaketable_sim::base::id::{Key, NodeId, OpId};
use shaketable_sim::node::Message;
use shaketable_sim::spec::{Data, Spec};

use super::members::Configuration;
use crate::shared::number::{number, steps};

number! {
    /// The part of a ballot that grows. Ballots begin at round 1.
    Round
}

number! {
    /// An index into the sequence of decisions: one instance of single-decree Paxos. The first is
    /// 1; nothing is decided at 0.
    Slot
}

number! {
    /// A heartbeat round: a leader asks whether it still leads with its ballot. Every heartbeat
    /// carries the current round, and its answer brings it back.
    HeartbeatRound
}

steps!(Round, Slot, HeartbeatRound);

/// A ballot: the number of a proposal (Paxos Made Simple §2.2). Ordered by round, then by node, so
/// that two nodes never use the same.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
pub struct Ballot {
    /// Raised to get a higher ballot.
    pub round: Round,
    /// The node that owns it: no other prepares it.
    pub node: NodeId,
}

impl Ballot {
    /// Below every ballot that is ever prepared, since those begin at round 1.
    pub const BOTTOM: Ballot = Ballot { round: Round::ZERO, node: NodeId::at(0) };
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

/// A value that can be decided in a slot.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Value<O> {
    /// Nothing: fills a free slot, so that the slots behind it can be applied (Paxos Made Simple
    /// §3).
    NoOp,
    /// A client's operation.
    Command {
        /// The client and the number of the operation, for exactly-once semantics.
        id: OpId,
        /// The operation.
        op: O,
    },
    /// An operator's command: these servers run the slots from the α-th behind this one on (Paxos
    /// Made Simple §3).
    Reconfigure(Box<Configuration>),
}

impl<O> Value<O> {
    /// Returns the new servers, if it is a reconfiguration.
    pub fn reconfiguration(&self) -> Option<&Configuration> {
        match self {
            Value::Reconfigure(configuration) => Some(configuration),
            Value::NoOp | Value::Command { .. } => None,
        }
    }
}

/// A configuration, and the slot from which on it is in force, until another one is.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct EffectiveConfiguration {
    /// The first slot that its servers run.
    pub from: Slot,
    /// Number of reconfigurations up to this one, from 0 for the first configuration.
    pub number: u64,
    /// The servers.
    pub configuration: Configuration,
}

/// A proposal that an acceptor has accepted in some slot.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct Vote<O> {
    /// Its number.
    pub ballot: Ballot,
    /// Its value.
    pub value: Value<O>,
}

/// A snapshot: the state that the decisions up to one slot have made, in place of those decisions
/// (Live §5.5).
///
/// Guarantee: those slots are decided, and the content follows from their decisions alone. So two
/// snapshots with the same `last` are equal, whichever nodes took them.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct Snapshot<P> {
    /// The last slot that it replaces.
    pub last: Slot,
    /// Objects by key, then sessions by client, then configurations by slot.
    pub pieces: Vec<P>,
}

/// A piece of a snapshot. `T` is the state of an object, `R` the result of an operation.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Piece<T, R> {
    /// An object.
    Object {
        /// Its key.
        key: Key,
        /// The state that the decisions have made.
        state: T,
    },
    /// The session of a client.
    Session {
        /// The client's last operation that was applied.
        id: OpId,
        /// Its result.
        ret: R,
    },
    /// A decided configuration that is in force, will be, or was not long ago.
    EffectiveConfiguration(EffectiveConfiguration),
}

/// The pieces of snapshots of a service.
pub type PieceOf<S> = Piece<<S as Spec>::State, <S as Spec>::Ret>;

/// The messages of a service's nodes.
pub type MsgOf<S> = Msg<<S as Spec>::Op, PieceOf<S>>;

/// The records of a service's nodes.
pub type RecordOf<S> = Record<<S as Spec>::Op, PieceOf<S>>;

/// Some consecutive pieces of a snapshot.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct Part<P> {
    /// The last slot that the snapshot replaces.
    pub last: Slot,
    /// Number of pieces before these.
    pub offset: u32,
    /// The pieces.
    pub pieces: Vec<P>,
    /// Number of pieces up to the last one that was sent in the same burst.
    pub sent: u32,
    /// Number of pieces of the whole snapshot.
    pub total: u32,
}

/// How much of a snapshot has arrived.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct Received {
    /// The last slot that the snapshot replaces.
    pub last: Slot,
    /// Number of its first pieces that have arrived without a gap.
    pub pieces: u32,
}

/// The messages between nodes. `O` is an operation of the service, `P` a piece of a snapshot. A
/// leader sends its requests to itself as well: proposer and acceptor are separate parts of one
/// node.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Msg<O, P> {
    /// Asks whether the receiver would promise this ballot. Changes nothing at the receiver.
    Canvass(Ballot),
    /// Answers [`Msg::Canvass`]: the sender would, since it hears of no leader.
    Willing {
        /// The ballot that was asked about.
        ballot: Ballot,
        /// The highest ballot that the sender has seen.
        seen: Ballot,
    },
    /// Phase 1a, for all slots from `from` on at once.
    Prepare {
        /// The ballot to promise.
        ballot: Ballot,
        /// The first slot.
        from: Slot,
        /// The ballot of the leader that wants this: the one that has told the sender to take over,
        /// or the one with which the sender leads itself. None if the sender acts on its own.
        handed_over: Option<Ballot>,
    },
    /// Phase 1b: the sender will not accept any proposal below `ballot`. It is sent when that is
    /// durable.
    Promise {
        /// The ballot promised.
        ballot: Ballot,
        /// The proposals that the sender has accepted in those slots, in order, without those that
        /// it has dropped.
        votes: Vec<(Slot, Vote<O>)>,
        /// All slots up to this one are decided, and the sender has dropped them.
        dropped: Slot,
    },
    /// Phase 2a.
    Accept {
        /// The slot.
        slot: Slot,
        /// The proposal.
        vote: Vote<O>,
        /// The leader knows all slots up to this one to be decided.
        commit: Slot,
    },
    /// Phase 2b. It is sent when the vote is durable.
    Accepted {
        /// The ballot of the proposal.
        ballot: Ballot,
        /// The slot.
        slot: Slot,
    },
    /// The sender has promised this higher ballot. It binds nobody, so it need not be durable.
    Nack(Ballot),
    /// Tells that the leader is alive.
    Heartbeat {
        /// The leader's ballot.
        ballot: Ballot,
        /// The leader knows all slots up to this one to be decided.
        commit: Slot,
        /// The current heartbeat round.
        beat: HeartbeatRound,
    },
    /// Answers [`Msg::Heartbeat`]: when the sender handled it, it had promised no higher ballot.
    Alive {
        /// The leader's ballot.
        ballot: Ballot,
        /// The heartbeat round that this answers.
        beat: HeartbeatRound,
    },
    /// Tells the receiver to lead in place of the sender, which leads with this ballot.
    TakeOver(Ballot),
    /// Asks for decisions.
    Lacks {
        /// The first slot whose decision the sender lacks.
        first: Slot,
        /// How much has arrived of a snapshot that the receiver is sending.
        received: Option<Received>,
    },
    /// Carries decisions. A node that has received the whole burst, and knows that there is more,
    /// asks again.
    Learn {
        /// The slot of the first of `values`; the others are those of the slots behind it.
        first: Slot,
        /// The decisions.
        values: Vec<Value<O>>,
        /// The last slot in the same burst of messages.
        sent: Slot,
        /// The sender knows all slots up to this one to be decided.
        commit: Slot,
    },
    /// Carries a part of a snapshot, since the sender has dropped the decisions that it replaces. A
    /// node that has received the whole burst, and not the whole snapshot, asks again.
    Install(Part<P>),
}

impl<O: Data, P: Data> Message for Msg<O, P> {
    fn kind(&self) -> &'static str {
        match self {
            Msg::Canvass(_) => "Canvass",
            Msg::Willing { .. } => "Willing",
            Msg::Prepare { .. } => "Prepare",
            Msg::Promise { .. } => "Promise",
            Msg::Accept { .. } => "Accept",
            Msg::Accepted { .. } => "Accepted",
            Msg::Nack(_) => "Nack",
            Msg::Heartbeat { .. } => "Heartbeat",
            Msg::Alive { .. } => "Alive",
            Msg::TakeOver(_) => "TakeOver",
            Msg::Lacks { .. } => "Lacks",
            Msg::Learn { .. } => "Learn",
            Msg::Install(_) => "Install",
        }
    }

    fn is_routine(&self) -> bool {
        matches!(self, Msg::Heartbeat { .. } | Msg::Alive { .. })
    }

    fn epoch(&self) -> u64 {
        let ballot = match self {
            Msg::Canvass(ballot) | Msg::Nack(ballot) | Msg::TakeOver(ballot) => ballot,
            Msg::Willing { ballot, .. }
            | Msg::Prepare { ballot, .. }
            | Msg::Promise { ballot, .. }
            | Msg::Accepted { ballot, .. }
            | Msg::Heartbeat { ballot, .. }
            | Msg::Alive { ballot, .. } => ballot,
            Msg::Accept { vote, .. } => &vote.ballot,
            Msg::Lacks { .. } | Msg::Learn { .. } | Msg::Install(_) => return 0,
        };
        ballot.round.get()
    }
}

/// A record of a node's journal: a change to the stable storage of Paxos Made Simple §2.5.
///
/// Guarantees: the first record of a journal is a [`Record::Promised`], from the very first boot. A
/// [`Record::Snapshot`] is always the second: it is written only when the whole journal is
/// replaced.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Record<O, P> {
    /// The acceptor promised this ballot.
    Promised(Ballot),
    /// The acceptor accepted a proposal, which replaces the one that it had accepted in that slot
    /// before.
    Accepted {
        /// The slot.
        slot: Slot,
        /// The proposal.
        vote: Vote<O>,
    },
    /// The learner learned a decision. It could ask for it again, so nothing waits until this
    /// record is durable.
    Chosen {
        /// The slot.
        slot: Slot,
        /// The decision.
        value: Value<O>,
    },
    /// All slots up to the last of this snapshot are decided, and nothing else is kept of them.
    Snapshot(Snapshot<P>),
}

/// The timers of a node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// A follower has heard of no leader for an election timeout, or an attempt to lead has failed.
    /// A leader checks whether a quorum still answers.
    Election,
    /// A leader sends heartbeats, and resends proposals that were not accepted. A candidate that is
    /// catching up repeats its request.
    Heartbeat,
}
