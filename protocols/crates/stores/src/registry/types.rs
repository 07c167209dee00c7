//! Revisions, sessions and locks, and the messages and records about them.

use std::fmt;

use serde::Serialize;
use shaketable_sim::base::id::{ClientId, Key, NodeId, OpId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::base::time::Instant;
use shaketable_sim::node::Message;
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::any::{self, Any};

/// The number of a change of the registry: of an entry, a session or a lock.
pub type Revision = u64;

/// A session: the revision at which it was opened.
pub type SessionId = Revision;

/// A fencing token: the revision at which its owner has asked for the lock.
pub type Token = Revision;

/// The name of a lock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Lock {
    /// Its owner is the primary of the agents.
    Primary,
    /// It protects this object of the store.
    Object(Key),
}

impl fmt::Display for Lock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Lock::Primary => f.write_str("primary"),
            Lock::Object(key) => key.fmt(f),
        }
    }
}

/// A change of an entry.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct Event {
    /// Its revision.
    pub revision: Revision,
    /// The entry.
    pub key: Key,
    /// Its new value; the initial state if it was deleted. In a long run, the event of a
    /// transaction has only the lists that it used.
    pub value: any::State,
}

impl Event {
    /// Returns whether the entry was deleted.
    pub fn is_deletion(&self) -> bool {
        self.value == any::State::Fresh
    }
}

/// The last operation of each client and its result: a client may repeat it at another agent.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize)]
pub struct Results(Map<ClientId, (u32, any::Ret)>);

impl Results {
    /// Carries out an operation, unless that was done before. Returns its result; `None` if its
    /// client has gone on to a later one.
    pub(super) fn apply(&mut self, id: OpId, op: &any::Op, value: &mut any::State) -> Option<any::Ret> {
        if let Some((seq, ret)) = self.0.get(&id.client).filter(|(seq, _)| *seq >= id.seq) {
            return (*seq == id.seq).then(|| ret.clone());
        }
        let ret = Any::apply(value, op);
        self.0.insert(id.client, (id.seq, ret.clone()));
        Some(ret)
    }
}

/// What agents keep under a key of the store.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize)]
pub struct Object {
    /// What clients see.
    pub value: any::State,
    /// The operations that have made it.
    pub results: Results,
}

/// A request to renew a lease.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct Renewal {
    /// The session.
    pub session: SessionId,
    /// Its number in the session, from 1.
    pub number: u32,
    /// When it was sent, on the agent's clock.
    pub sent: Instant,
}

/// What a server tells a watcher.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct Notice {
    /// The revision that the watcher has named. It tells which request this answers.
    pub after: Revision,
    /// The revision up to which the watcher knows everything now.
    pub upto: Revision,
    /// The events in between.
    pub events: Vec<Event>,
    /// Whether those were compacted: then `events` has the last one of every entry that exists.
    pub whole: bool,
}

/// The messages of agents, and their answers.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Msg {
    /// Asks the leader to renew a lease.
    Renew(Renewal),
    /// It is renewed.
    Renewed(Renewal),
    /// This session has ended.
    Expired(SessionId),
    /// This server does not lead; that one may.
    NotLeader(NodeId),
    /// Asks for the events after this revision, as soon as there are any.
    Watch(Revision),
    /// Asks up to which revision there are no events after this one.
    AskProgress(Revision),
    /// Answers either.
    Notice(Notice),
    /// Asks to be told when the waiter with this token waits no more.
    Await(Lock, Token),
    /// The waiter with this token owns the lock, as of this revision.
    Granted(Lock, Token, Revision),
    /// The waiter with this token has lost its place.
    Denied(Lock, Token),
    /// Asks the store for an object.
    Read(Key, Token),
    /// Answers that.
    Value(Key, Token, Box<Object>),
    /// Replaces an object of the store.
    Write(Key, Token, Box<Object>),
    /// It is replaced.
    Written(Key, Token),
    /// The store has seen a higher token.
    Fenced(Key, Token),
}

impl Message for Msg {
    fn kind(&self) -> &'static str {
        match self {
            Msg::Renew(_) => "Renew",
            Msg::Renewed(_) => "Renewed",
            Msg::Expired(_) => "Expired",
            Msg::NotLeader(_) => "NotLeader",
            Msg::Watch(_) => "Watch",
            Msg::AskProgress(_) => "AskProgress",
            Msg::Notice(notice) if notice.events.is_empty() && !notice.whole => "Progress",
            Msg::Notice(_) => "Changes",
            Msg::Await(..) => "Await",
            Msg::Granted(..) => "Granted",
            Msg::Denied(..) => "Denied",
            Msg::Read(..) => "Read",
            Msg::Value(..) => "Value",
            Msg::Write(..) => "Write",
            Msg::Written(..) => "Written",
            Msg::Fenced(..) => "Fenced",
        }
    }

    fn is_routine(&self) -> bool {
        matches!(self, Msg::Renew(_) | Msg::Renewed(_) | Msg::Watch(_) | Msg::Await(..))
    }
}

/// A record of the store.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Record {
    /// The highest token that was seen for a key, and its object.
    Stored(Key, Token, Box<Object>),
    /// The objects were lost with an earlier disk.
    Lost,
}
