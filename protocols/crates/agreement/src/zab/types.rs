//! Plain data: zxids, transactions, votes, and the outputs of nodes.

use std::fmt;
use std::rc::Rc;

use serde::{Serialize, Serializer};
use shaketable_sim::base::id::{Key, NodeId, OpId};
use shaketable_sim::spec::any::{Op, Ret};

use super::content::Content;

/// The number of a leadership.
pub type Epoch = u32;

/// The id of a transaction, shown as `2.7`: the seventh of epoch 2. `0.0` is before all.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Zxid {
    /// The epoch in which it was proposed.
    pub epoch: Epoch,
    /// Its place in that epoch, from 1.
    pub counter: u32,
}

impl Zxid {
    /// Returns the id that the leader of `epoch` gives to the transaction after this one.
    pub(super) fn next(self, epoch: Epoch) -> Zxid {
        Zxid { epoch, counter: if self.epoch == epoch { self.counter + 1 } else { 1 } }
    }
}

/// A session has the id of the transaction that opened it.
pub(super) type Session = Zxid;

/// A transaction: the result of a request, which may be applied twice (Hunt et al. §4.1).
#[derive(PartialEq, Eq, Hash)]
pub struct Txn {
    pub(super) zxid: Zxid,
    pub(super) change: Change,
}

#[derive(PartialEq, Eq, Hash)]
pub(super) enum Change {
    /// A session of this agent begins.
    Open(NodeId),
    /// This session has expired.
    Close(Session),
    /// An operation, its result, and the new state of its entry, if that has changed.
    Write { id: OpId, op: Op, ret: Ret, state: Option<Content> },
}

/// How late a server's history is.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Rank {
    /// The epoch of the last leader whose history it has taken.
    pub epoch: Epoch,
    /// The last transaction in its log.
    pub last: Zxid,
}

/// A vote in an election.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Vote {
    /// The candidate's history.
    pub rank: Rank,
    /// The candidate.
    pub leader: NodeId,
}

/// How far a follower or an observer has come, as its leader sees it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Stage {
    /// It has sent `FollowerInfo`.
    Joined,
    /// It was sent `LeaderInfo`.
    Told,
    /// It has sent `AckEpoch`.
    Promised,
    /// It was sent the history and `NewLeader`.
    Synchronising,
    /// It has sent `AckLeader`.
    Synchronised,
    /// It was sent `UpToDate`.
    Serving,
}

/// The timers of a node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// A tick. Timeouts are counted in ticks, so that setting a clock changes none.
    Heartbeat,
    /// A quorum shares this server's vote, and no better vote has come.
    Election,
}

/// The steps of nodes in terms of which the papers state their properties.
#[derive(Clone)]
pub(super) enum Output {
    /// A quorum has acknowledged this leader, whose history ends with `last`.
    Established { epoch: Epoch, last: Zxid },
    /// A leader has made a transaction from the state after another.
    Broadcast { txn: Rc<Txn>, after: Zxid },
    /// A server's log has one transaction right after another.
    Logged { zxid: Zxid, after: Zxid },
    /// A server has applied a transaction right after another.
    Delivered { txn: Rc<Txn>, after: Zxid },
    /// A server has restored its tree, or begins to serve from it.
    Ready,
    /// An agent is connected to a server that has delivered up to here.
    Connected(Zxid),
    /// An agent has the result of a write, from a server that had delivered up to `at`.
    Written { id: OpId, ret: Ret, at: Zxid },
    /// An agent has read an entry, and perhaps set a watch on it.
    Read { id: OpId, key: Key, state: Content, at: Zxid, watch: bool },
    /// An agent's watch has fired, or has ended with its session.
    Notified(Key),
}

impl fmt::Display for Zxid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.epoch, self.counter)
    }
}

impl fmt::Display for Txn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.change {
            Change::Open(agent) => write!(f, "{} (session of {agent})", self.zxid),
            Change::Close(session) => write!(f, "{} (end of session {session})", self.zxid),
            Change::Write { id, op, ret, .. } => write!(f, "{} ({id} {op}: {ret})", self.zxid),
        }
    }
}

impl fmt::Display for Rank {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "epoch {} up to {}", self.epoch, self.last)
    }
}

impl fmt::Display for Vote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", self.leader, self.rank)
    }
}

/// Lets traces show these types as they are displayed.
macro_rules! as_text {
    ($($type:ty),*) => {$(
        impl fmt::Debug for $type {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Display::fmt(self, f)
            }
        }

        impl Serialize for $type {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.collect_str(self as &dyn fmt::Display)
            }
        }
    )*};
}

pub(super) use as_text;

as_text!(Zxid, Txn, Rank, Vote);
