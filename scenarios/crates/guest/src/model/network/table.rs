//! The sockets of an IP stack, indexed so that idle ones are never visited.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::rc::Rc;

use crate::model::abi::Nanos;
use crate::model::duplicate::{Copier, Duplicate, duplicate};
use crate::model::socket::Shared;
use crate::model::watch::Changes;

/// The local port and the peer of a socket.
type Ends = (u16, Option<SocketAddr>);

/// A socket, with its keys in the indexes. These are stale while it is among the changes.
#[derive(Debug)]
struct Entry {
    socket: Shared,
    ends: Ends,
    deadline: Option<Nanos>,
}

duplicate!(Entry: deep [socket] clone [ends, deadline]);

#[derive(Debug, Default)]
pub(super) struct Table {
    /// The keys count the sockets in the order of their creation.
    entries: BTreeMap<u64, Entry>,
    created: u64,
    by_ends: BTreeSet<(Ends, u64)>,
    by_deadline: BTreeSet<(Nanos, u64)>,
    changes: Changes,
}

impl Duplicate for Table {
    fn duplicate(&self, copier: &mut Copier) -> Self {
        Table {
            entries: self.entries.duplicate(copier),
            created: self.created,
            by_ends: self.by_ends.clone(),
            by_deadline: self.by_deadline.clone(),
            changes: Changes::of(self.entries.keys().copied()),
        }
    }
}

impl Table {
    pub(super) fn add(&mut self, socket: &Shared) {
        self.created += 1;
        self.entries.insert(self.created, Entry { socket: Rc::clone(socket), ends: (0, None), deadline: None });
        self.changes.insert(self.created);
    }

    /// Returns all sockets, oldest first.
    pub(super) fn iter(&self) -> impl Iterator<Item = &Shared> {
        self.entries.values().map(|entry| &entry.socket)
    }

    /// Returns a superset of the sockets with this port and with this peer or none, oldest first.
    pub(super) fn candidates(&self, port: u16, peer: SocketAddr) -> impl Iterator<Item = &Shared> {
        let mut keys = BTreeSet::new();
        keys.extend(self.changes.since(0));
        for ends in [(port, None), (port, Some(peer))] {
            keys.extend(self.by_ends.range((ends, 0)..=(ends, u64::MAX)).map(|&(_, key)| key));
        }
        keys.into_iter().filter_map(|key| Some(&self.entries.get(&key)?.socket))
    }

    pub(super) fn deadline(&self) -> Option<Nanos> {
        let indexed = self.by_deadline.iter().find(|&&(_, key)| !self.changes.contains(key));
        let changed = self.changes.since(0).filter_map(|key| self.entries.get(&key)?.socket.borrow().deadline());
        changed.chain(indexed.map(|&(deadline, _)| deadline)).min()
    }

    /// Visits the sockets that have changed or whose timers have expired, oldest first, and keeps
    /// those for which `advance` returns `true`. Returns whether it has removed one.
    pub(super) fn advance(&mut self, now: Nanos, advance: &mut dyn FnMut(&Shared) -> bool) -> bool {
        let expired = self.by_deadline.iter().take_while(|&&(deadline, _)| deadline <= now);
        expired.for_each(|&(_, key)| self.changes.insert(key));
        let before = self.entries.len();
        for key in self.changes.since(0) {
            let is_needed = self.entries.get(&key).is_some_and(|entry| advance(&entry.socket));
            self.changes.remove(key);
            if is_needed { self.index(key) } else { self.remove(key) }
        }
        self.entries.len() < before
    }

    fn index(&mut self, key: u64) {
        let Some(Entry { socket: shared, ends, deadline }) = self.entries.get_mut(&key) else { return };
        let socket = shared.borrow();
        let (new_ends, new_deadline) = ((socket.local.port(), socket.peer), socket.deadline());
        if new_ends != *ends {
            self.by_ends.remove(&(*ends, key));
            self.by_ends.insert((new_ends, key));
        }
        if new_deadline != *deadline {
            deadline.inspect(|&old| _ = self.by_deadline.remove(&(old, key)));
            self.by_deadline.extend(new_deadline.map(|new| (new, key)));
        }
        (*ends, *deadline) = (new_ends, new_deadline);
        // A listener must notice when a handshake ends, which changes only the connection.
        if socket.has_handshakes() { self.changes.insert(key) } else { shared.watchers.add(&self.changes, key) }
    }

    fn remove(&mut self, key: u64) {
        let Some(Entry { ends, deadline, .. }) = self.entries.remove(&key) else { return };
        self.by_ends.remove(&(ends, key));
        deadline.inspect(|&old| _ = self.by_deadline.remove(&(old, key)));
    }
}
