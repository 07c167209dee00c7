//! Terms, indexes, entries, messages and records of Raft.
//!
//! Messages and fields have the names of the paper's Figure 2 where it has one. The network tells
//! who sent a message, so no message has a `leaderId` or `candidateId`.

use std::fmt;
use std::hash::{Hash, Hasher};

use serde::Serialize;
use shaketable_sim::base::digest::digest_of;
use shaketable_sim::base::id::{Key, NodeId, OpId};
use shaketable_sim::base::rng::Stream;
use shaketable_sim::node::Message;
use shaketable_sim::spec::{Data, Spec};

use super::members::Configuration;
use crate::shared::number::number;
pub use crate::shared::slice::Shared;

number! {
    /// A term: Raft's logical time (§5.1). The first election is for term 1; nobody leads in term
    /// 0.
    Term
}

number! {
    /// An index into the log. The first entry has index 1; at 0 there is none, and all logs agree
    /// on that.
    LogIndex
}

number! {
    /// A round of leadership confirmation within one leader's term (thesis §6.4). Every
    /// AppendEntries carries the leader's current round and its reply brings it back. So a reply
    /// proves that its sender still followed after the round began.
    Round
}

impl LogIndex {
    /// Returns the index `count` above this one.
    pub const fn plus(self, count: usize) -> LogIndex {
        LogIndex(self.0 + count as u64)
    }

    /// Returns the index before this one, and at least 0.
    pub const fn previous(self) -> LogIndex {
        LogIndex(self.0.saturating_sub(1))
    }

    /// Returns how far this index is above `earlier`; 0 if it is not.
    pub const fn distance(self, earlier: LogIndex) -> usize {
        self.0.saturating_sub(earlier.0) as usize
    }
}

/// The identity of an entry: its term and its index. The order is that of §5.4.1: the later term is
/// more up to date, and within one term the longer log.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize)]
pub struct EntryId {
    /// The term in which a leader created it.
    pub term: Term,
    /// Its index.
    pub index: LogIndex,
}

impl fmt::Display for EntryId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.index, self.term)
    }
}

/// An entry of the log.
///
/// Guarantee: neither of its fields is changed once it is made, so its digest is that of both.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Entry<O> {
    /// The term in which a leader created it.
    pub term: Term,
    /// Its content: a client's operation, a no-op or a configuration.
    pub payload: Payload<O>,
    /// Kept, since an entry is hashed a dozen times: in each message and record that carries it,
    /// and by the invariants that compare logs.
    #[serde(skip)]
    pub digest: u64,
}

impl<O: Hash> Entry<O> {
    /// Makes an entry that a leader creates in `term`.
    pub fn new(term: Term, payload: Payload<O>) -> Entry<O> {
        let digest = digest_of(&(term, &payload));
        Entry { term, payload, digest }
    }
}

impl<O> Hash for Entry<O> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_u64(self.digest);
    }
}

/// The content of an entry.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Payload<O> {
    /// Nothing: a leader's first entry, by which it commits those of earlier terms (§8, thesis
    /// §6.4).
    NoOp,
    /// A client's operation.
    Command {
        /// The client and the number of the operation, for exactly-once semantics (thesis §6.3).
        id: OpId,
        /// The operation.
        op: O,
    },
    /// The members from now on (§6).
    Config(Box<Configuration>),
}

/// Consecutive entries of a log.
pub type Entries<O> = Shared<Entry<O>>;

/// The messages between servers. `O` is an operation of the service, `P` a piece of a snapshot.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Msg<O, P> {
    /// Asks whether the receiver would vote for the sender in this term. Changes nothing at the
    /// receiver (thesis §9.6).
    RequestPreVote(RequestVote),
    /// Answers [`Msg::RequestPreVote`]. If granted, `term` is the one that was asked about, else
    /// the sender's own.
    PreVote(Vote),
    /// Asks for a vote (§5.2).
    RequestVote(RequestVote),
    /// Answers [`Msg::RequestVote`].
    Vote(Vote),
    /// Carries entries for the follower's log (§5.3); a heartbeat if there are none.
    AppendEntries(AppendEntries<O>),
    /// Answers [`Msg::AppendEntries`] and [`Msg::InstallSnapshot`].
    Appended(Appended),
    /// Tells a leader that its own sync has returned (thesis §10.2.1).
    Durable(Durable),
    /// Carries a chunk of a snapshot to a follower that lacks entries which the leader no longer
    /// has (§7).
    InstallSnapshot(InstallSnapshot<P>),
    /// Tells the receiver to stand for election now, in place of the leader of this term (thesis
    /// §3.10).
    TimeoutNow(Term),
    /// Tells a leader that the sender's disk was lost, so that it takes no part (thesis §11.7.3).
    Lost(DiskLossId),
    /// Answers [`Msg::Lost`]: the receiver may begin anew.
    Rejoin(Rejoin),
}

/// The arguments of RequestVote (Figure 2).
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct RequestVote {
    /// The term that the candidate stands for.
    pub term: Term,
    /// The last entry of the candidate's log.
    pub last: EntryId,
    /// Whether the leader itself wants the candidate to lead (thesis §4.2.3): then voters do not
    /// mind that they have just heard of that leader.
    pub handed_over: bool,
}

/// The results of RequestVote (Figure 2).
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct Vote {
    /// The voter's term, for the candidate to update itself.
    pub term: Term,
    /// Whether the candidate has the vote.
    pub granted: bool,
}

/// The arguments of AppendEntries (Figure 2).
///
/// Guarantees:
/// 1. In the leader's log, the first of `entries` directly follows `prev`, and each other one the
///    one before it.
/// 2. Their terms never fall, begin at `prev.term` or above, and end at `term` or below.
/// 3. `term` is durable at the leader. `entries` need not be (thesis §10.2.1).
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct AppendEntries<O> {
    /// The leader's term.
    pub term: Term,
    /// The entry directly before `entries` (`prevLogIndex`, `prevLogTerm`).
    pub prev: EntryId,
    /// The entries to append; may be empty.
    pub entries: Entries<O>,
    /// The leader's commit index.
    pub commit: LogIndex,
    /// The leader's current round of confirmation.
    pub round: Round,
}

/// The results of AppendEntries (Figure 2).
///
/// Guarantees:
/// 1. It is sent only when everything that it reveals is durable at its sender.
/// 2. When the AppendEntries was handled, its sender was in `term`.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct Appended {
    /// The follower's term, for the leader to update itself.
    pub term: Term,
    /// The round of the AppendEntries that this answers.
    pub round: Round,
    /// How the follower handled it.
    pub outcome: Outcome,
}

/// How a follower handled an AppendEntries or a chunk of a snapshot.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    /// The follower's log agrees with the leader's up to this index: the last entry of the message,
    /// and not the last of the follower's log, which may continue with entries that the leader does
    /// not have.
    Match(LogIndex),
    /// The follower's log does not contain the preceding entry.
    Conflict {
        /// The index of that preceding entry.
        prev: LogIndex,
        /// The last entry of the follower's log that may still be the leader's: every later one up
        /// to `prev` is of a term above `prevLogTerm` (§5.3, the optimisation at its end).
        hint: EntryId,
    },
    /// The message was of an earlier term.
    Stale,
    /// The follower has received the first pieces of a snapshot that is not complete.
    Partial {
        /// The last entry that the snapshot replaces.
        last: EntryId,
        /// Number of pieces received.
        received: u32,
    },
}

/// A snapshot: the state that the entries up to one of them have made, in place of those entries
/// (§7, thesis §5.1).
///
/// Guarantee: `last` was committed when the snapshot was taken, and the content follows from the
/// entries alone. So two snapshots with the same `last` are equal, whichever servers took them.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct Snapshot<P> {
    /// The last entry that it replaces (`lastIncludedIndex`, `lastIncludedTerm`).
    pub last: EntryId,
    /// Objects, sessions, and the configuration.
    pub pieces: Shared<P>,
}

/// A piece of a snapshot. `T` is the state of an object, `R` the result of an operation.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Piece<T, R> {
    /// An object.
    Object {
        /// Its key.
        key: Key,
        /// The state that the entries have made.
        state: T,
    },
    /// The session of a client (thesis §6.3).
    Session {
        /// The client's last operation that was applied.
        id: OpId,
        /// Its result.
        ret: R,
    },
    /// The configuration as of the last entry (§7, thesis §5.1), unless that is still the first one
    /// of the cluster.
    Config(Configuration),
}

/// The pieces of snapshots of a service.
pub type PieceOf<S> = Piece<<S as Spec>::State, <S as Spec>::Ret>;

/// The messages of a service's servers.
pub type MsgOf<S> = Msg<<S as Spec>::Op, PieceOf<S>>;

/// The records of a service's servers.
pub type RecordOf<S> = Record<<S as Spec>::Op, PieceOf<S>>;

/// The arguments of InstallSnapshot (Figure 13). A chunk is some of the pieces.
///
/// Guarantee: `pieces` are those from `offset` on in the snapshot whose last entry is `last`, and
/// `done` tells whether they end it.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct InstallSnapshot<P> {
    /// The leader's term.
    pub term: Term,
    /// The last entry that the snapshot replaces (`lastIncludedIndex`, `lastIncludedTerm`).
    pub last: EntryId,
    /// Number of pieces before these.
    pub offset: u32,
    /// The chunk; may be empty if the whole snapshot is.
    pub pieces: Shared<P>,
    /// Whether it is the last chunk.
    pub done: bool,
    /// The leader's current round of confirmation.
    pub round: Round,
}

/// The leader's own log is durable up to `index`.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct Durable {
    /// The leader's term when it asked for the sync: entries of another term may have been
    /// overwritten since.
    pub term: Term,
    /// The last entry that the sync covers.
    pub index: LogIndex,
}

/// A random id for the loss of a disk, drawn whenever the faulty server boots, so that late
/// messages about an earlier loss are recognised.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct DiskLossId(u64);

impl DiskLossId {
    /// Draws a new id.
    pub(super) fn new(rng: &mut Stream) -> DiskLossId {
        DiskLossId(rng.next())
    }
}

/// A leader lets a server that has lost its disk begin anew.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct Rejoin {
    /// The leader's term.
    pub term: Term,
    /// The loss that this answers: a server that has suffered another one, or none, ignores it.
    pub loss: DiskLossId,
    /// The entry from which on the server takes part.
    pub from: LogIndex,
}

impl<O: Data, P: Data> Message for Msg<O, P> {
    fn kind(&self) -> &'static str {
        match self {
            Msg::RequestPreVote(_) => "RequestPreVote",
            Msg::PreVote(_) => "PreVote",
            Msg::RequestVote(_) => "RequestVote",
            Msg::Vote(_) => "Vote",
            Msg::AppendEntries(_) => "AppendEntries",
            Msg::Appended(_) => "Appended",
            Msg::Durable(_) => "Durable",
            Msg::InstallSnapshot(_) => "InstallSnapshot",
            Msg::TimeoutNow(_) => "TimeoutNow",
            Msg::Lost(_) => "Lost",
            Msg::Rejoin(_) => "Rejoin",
        }
    }

    fn is_routine(&self) -> bool {
        matches!(self, Msg::AppendEntries(append) if append.entries.is_empty())
    }

    fn epoch(&self) -> u64 {
        let term = match self {
            Msg::RequestPreVote(ask) | Msg::RequestVote(ask) => ask.term,
            Msg::PreVote(vote) | Msg::Vote(vote) => vote.term,
            Msg::AppendEntries(append) => append.term,
            Msg::Appended(appended) => appended.term,
            Msg::Durable(durable) => durable.term,
            Msg::InstallSnapshot(install) => install.term,
            Msg::TimeoutNow(term) => *term,
            Msg::Rejoin(rejoin) => rejoin.term,
            Msg::Lost(_) => return 0,
        };
        term.get()
    }
}

/// A record of a server's journal: a change to the persistent state of Figure 2.
///
/// Guarantees, in every journal that this protocol has written and no disk has damaged:
/// 1. The first record is a [`Record::Ballot`], from the very first boot.
/// 2. The terms of ballots never fall. Between two ballots of one term the vote may change from
///    none to one, and never to another.
/// 3. An [`Record::Append`] starts at the latest directly after the end of the log that the records
///    before it make, and not before the last entry of their snapshot.
/// 4. A [`Record::Rejoined`] directly follows the first record, and a [`Record::Snapshot`] directly
///    follows those two: both are written only when the whole journal is replaced.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Record<O, P> {
    /// `currentTerm` and `votedFor`, together: a crash between two writes of them could forget a
    /// vote in a term that is remembered.
    Ballot {
        /// The term.
        term: Term,
        /// The candidate that this server has voted for in it.
        vote: Option<NodeId>,
    },
    /// The log ends at `after` and continues with `entries`: any other entries there are
    /// overwritten.
    Append {
        /// Index of the last entry that is kept.
        after: LogIndex,
        /// The entries that follow it.
        entries: Entries<O>,
    },
    /// The disk was lost once, and this server has begun anew: it takes part from this entry on.
    Rejoined(LogIndex),
    /// The log begins behind this snapshot.
    Snapshot(Snapshot<P>),
}

/// The timers of a server.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// A follower or candidate has heard of no leader for an election timeout (§5.2). A leader that
    /// checks its quorum counts the servers that have answered since the last time (thesis §6.2).
    Election,
    /// A leader sends heartbeats, and resends entries that were not acknowledged (§5.2, §5.3).
    Heartbeat,
    /// A leader that hands over still leads after an election timeout (thesis §3.10).
    Transfer,
}
