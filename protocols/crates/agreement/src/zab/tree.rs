//! The replicated state: entries, sessions, and the last result of each client.

use std::fmt;
use std::ops::Bound;
use std::rc::Rc;

use serde::{Serialize, Serializer};
use shaketable_sim::base::id::{ClientId, Key, NodeId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::any::{Any, Ret};

use super::content::Content;
use super::types::{Change, Session, Txn, Zxid, as_text};

/// A place in the tree.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Path {
    Entry(Key),
    Result(ClientId),
    Session(Session),
}

/// The state after some transactions.
#[derive(Clone, Hash, Default)]
pub struct Tree {
    /// The last transaction that was applied.
    pub(super) zxid: Zxid,
    /// Number of transactions up to it.
    pub(super) count: u64,
    /// The transaction that has last written each path, which holds the content. A deletion leaves
    /// no trace.
    pub(super) paths: Map<Path, Rc<Txn>>,
}

impl Tree {
    /// Returns the paths that a transaction changes, each with whether it exists afterwards.
    pub(super) fn changed_by(txn: &Txn) -> impl Iterator<Item = (Path, bool)> + use<> {
        let paths = match &txn.change {
            Change::Open(_) => [Some((Path::Session(txn.zxid), true)), None],
            Change::Close(session) => [Some((Path::Session(*session), false)), None],
            Change::Write { id, op, state, .. } => [
                Some((Path::Result(id.client), true)),
                state.as_ref().map(|state| (Path::Entry(Any::key(op)), state.exists())),
            ],
        };
        paths.into_iter().flatten()
    }

    pub(super) fn apply(&mut self, txn: &Rc<Txn>) {
        (self.zxid, self.count) = (txn.zxid, self.count + 1);
        for (path, exists) in Tree::changed_by(txn) {
            if exists {
                self.paths.insert(path, txn.clone());
            } else {
                self.paths.remove(&path);
            }
        }
    }

    /// Returns when a path was last written, if it exists.
    pub(super) fn modified(&self, path: Path) -> Option<Zxid> {
        self.paths.get(&path).map(|txn| txn.zxid)
    }

    #[inline(never)]
    pub(super) fn state(&self, key: Key) -> Content {
        state_after(self.paths.get(&Path::Entry(key)))
    }

    /// Returns the number and the result of a client's last write.
    pub(super) fn result(&self, client: ClientId) -> Option<(u32, &Ret)> {
        match &self.paths.get(&Path::Result(client))?.change {
            Change::Write { id, ret, .. } => Some((id.seq, ret)),
            _ => None,
        }
    }

    /// Returns the open sessions with their agents.
    pub(super) fn sessions(&self) -> impl Iterator<Item = (Session, NodeId)> {
        self.paths.range(Path::Session(Zxid::default())..).filter_map(|(_, txn)| match txn.change {
            Change::Open(agent) => Some((txn.zxid, agent)),
            _ => None,
        })
    }

    /// Copies up to `most` further paths of a tree that may have changed since the last call.
    /// Returns whether none is left.
    pub(super) fn copy_more(&mut self, from: &Tree, most: usize) -> bool {
        let begin = self.paths.last_key_value().map_or(Bound::Unbounded, |(path, _)| Bound::Excluded(*path));
        let mut rest = from.paths.range((begin, Bound::Unbounded));
        for (path, txn) in rest.by_ref().take(most) {
            self.paths.insert(*path, txn.clone());
        }
        rest.next().is_none()
    }
}

/// Returns the state of an entry from the transaction that has last written it, if it exists.
#[inline(never)]
pub(super) fn state_after(txn: Option<&Rc<Txn>>) -> Content {
    match txn.map(|txn| &txn.change) {
        Some(Change::Write { state: Some(state), .. }) => state.clone(),
        _ => Content::FRESH,
    }
}

impl fmt::Display for Path {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Path::Entry(key) => key.fmt(f),
            Path::Result(client) => write!(f, "the last result of {client}"),
            Path::Session(session) => write!(f, "session {session}"),
        }
    }
}

impl fmt::Display for Tree {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "tree at {}", self.zxid)?;
        self.paths.iter().try_for_each(|(path, txn)| write!(f, "; {path} from {}", txn.zxid))
    }
}

as_text!(Tree);
