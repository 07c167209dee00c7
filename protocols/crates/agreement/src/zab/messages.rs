//! The messages of servers, observers and agents.

use std::fmt;
use std::rc::Rc;

use serde::{Serialize, Serializer};
use shaketable_sim::base::id::{Key, NodeId, OpId};
use shaketable_sim::node::Message;
use shaketable_sim::spec::any::{Op, Ret};

use super::content::Content;
use super::tree::Tree;
use super::types::{Epoch, Rank, Session, Txn, Vote, Zxid, as_text};

#[derive(Clone, Hash)]
pub enum Msg {
    /// The sender's vote in a round of elections.
    Vote {
        round: u32,
        vote: Vote,
        status: Status,
    },
    Frame(Box<Frame>),
    /// To itself: the leader has made transactions, which it now logs and proposes.
    Prepared,
    /// To itself: this is durable. It was written after the election of this round.
    Synced {
        round: u32,
        durable: Durable,
    },
}

/// What the sender of a vote does.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Status {
    Looking,
    Following,
    Leading,
}

#[derive(Clone, Copy, Hash, Debug)]
pub enum Durable {
    /// The accepted epoch, which replaces this one.
    EpochAfter(Epoch),
    /// The leader's history, which ends here, and its epoch.
    History(Zxid),
    /// The proposals up to this one.
    Log(Zxid),
}

/// A packet with the id of its link, and its number there, from 0.
#[derive(Clone, Hash)]
pub struct Frame {
    pub(super) packet: Packet,
    pub(super) link: u32,
    pub(super) number: u32,
}

#[derive(Clone, Hash, Debug)]
pub(super) enum Packet {
    /// Opens a link to the leader.
    FollowerInfo {
        accepted: Epoch,
    },
    LeaderInfo {
        epoch: Epoch,
    },
    /// `before` is the epoch that the sender had accepted until now.
    AckEpoch {
        before: Epoch,
        rank: Rank,
    },
    /// Remove what follows this transaction.
    Truncate(Zxid),
    Snapshot(Rc<Tree>),
    Diff(Vec<Rc<Txn>>),
    NewLeader {
        epoch: Epoch,
    },
    AckLeader(Zxid),
    /// Deliver up to here, and serve.
    UpToDate(Zxid),
    Propose(Rc<Txn>),
    /// All proposals up to here are durable.
    Ack(Zxid),
    /// All proposals up to here are committed.
    Commit(Zxid),
    /// To an observer: this is committed.
    Inform(Rc<Txn>),
    Forward {
        origin: Origin,
        request: Request,
    },
    /// Give the agent this outcome when everything up to `after` is delivered.
    Done {
        origin: Origin,
        outcome: Outcome,
        after: Zxid,
    },
    /// To a leader, it has the sessions that the sender has heard from since the last.
    Ping(Vec<Session>),
    Close,

    /// Opens a link to a server. Each watch says whether its entry existed.
    Connect {
        session: Option<Session>,
        seen: Zxid,
        watches: Vec<(Key, bool)>,
    },
    Connected {
        session: Session,
        at: Zxid,
    },
    Expired,
    Ask {
        id: OpId,
        op: Op,
    },
    Written {
        id: OpId,
        ret: Ret,
        at: Zxid,
    },
    Data {
        id: OpId,
        key: Key,
        state: Content,
        at: Zxid,
    },
    /// A watched entry has changed. This ends the watch.
    Event(Key),
}

/// An agent, and the id of its link to a server.
pub(super) type Origin = (NodeId, u32);

/// What a server needs the leader for.
#[derive(Clone, Hash, Debug)]
pub(super) enum Request {
    Open,
    Resume(Session),
    /// A write, or a read that comes after a `sync`.
    Operation(Session, OpId, Op),
}

#[derive(Clone, Hash, Debug)]
pub(super) enum Outcome {
    Valid(Session),
    Expired,
    Written(OpId, Ret),
    Synced(OpId, Key),
}

macro_rules! kinds {
    ($($kind:ident)*) => {
        /// The kinds of messages that travel between nodes.
        pub(super) const KINDS: &[&str] = &["Vote", $(stringify!($kind)),*];

        impl Packet {
            fn kind(&self) -> &'static str {
                match self {
                    $(Packet::$kind { .. } => stringify!($kind),)*
                }
            }
        }
    };
}

kinds! {
    FollowerInfo LeaderInfo AckEpoch Truncate Snapshot Diff NewLeader AckLeader UpToDate Propose Ack Commit Inform
    Forward Done Ping Close Connect Connected Expired Ask Written Data Event
}

impl Message for Msg {
    fn kind(&self) -> &'static str {
        match self {
            Msg::Vote { .. } => "Vote",
            Msg::Frame(frame) => frame.packet.kind(),
            Msg::Prepared => "Prepared",
            Msg::Synced { .. } => "Synced",
        }
    }

    fn epoch(&self) -> u64 {
        let Msg::Frame(frame) = self else { return 0 };
        u64::from(match &frame.packet {
            Packet::LeaderInfo { epoch } | Packet::NewLeader { epoch } => *epoch,
            Packet::Propose(txn) | Packet::Inform(txn) => txn.zxid.epoch,
            Packet::Ack(zxid) | Packet::Commit(zxid) => zxid.epoch,
            _ => 0,
        })
    }

    fn is_routine(&self) -> bool {
        matches!(self, Msg::Frame(frame) if matches!(frame.packet, Packet::Ping(_)))
    }
}

impl fmt::Display for Msg {
    /// Writes the contents, without the kind. `#3 of 1f` is packet 3 of the link with that id.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Msg::Vote { round, vote, status } => write!(f, "for {vote}, round {round}, {status:?}"),
            Msg::Frame(frame) => {
                let text = format!("{:?} #{} of {:x}", frame.packet, frame.number, frame.link);
                f.write_str(text[self.kind().len()..].trim_start())
            }
            Msg::Prepared => Ok(()),
            Msg::Synced { durable, .. } => write!(f, "{durable:?}"),
        }
    }
}

as_text!(Msg);
