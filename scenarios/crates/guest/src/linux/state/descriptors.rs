//! The state that descriptors share: FIFOs, signal-driven I/O and terminals.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::{Rc, Weak};

use super::locks::{Inode, SharedLocks};
use crate::model::abi::{ERR, Events, HUP, IN, OUT};
use crate::model::device::terminal::Terminal;
use crate::model::duplicate::{Copier, Duplicate, duplicate};
use crate::model::epoll::Pollable;
use crate::model::file::File;
use crate::model::pipe::Fifo;
use crate::model::scheduler::Tid;

/// The state that the descriptors of a machine share.
#[derive(Default)]
pub(in crate::linux) struct Descriptors {
    pub(in crate::linux) fifos: BTreeMap<Inode, Weak<Fifo>>,
    /// For each thread that is blocked in `F_SETLKW`, the process that holds the lock.
    pub(in crate::linux) lock_waits: BTreeMap<Tid, Tid>,
    pub(in crate::linux) shared_locks: SharedLocks,
    pub(in crate::linux) watches: Vec<Watch>,
    pub(in crate::linux) terminals: Terminals,
}

duplicate!(Descriptors: deep [fifos, watches, terminals] clone [lock_waits, shared_locks]);

/// A file with `O_ASYNC`.
pub(in crate::linux) struct Watch {
    pub(in crate::linux) file: Weak<File>,
    /// The fields of `f_owner_ex`.
    pub(in crate::linux) owner: (i32, Tid),
    /// Its events and its number of read edges at the last check.
    pub(in crate::linux) seen: (Events, u64),
}

duplicate!(Watch: deep [file] clone [owner, seen]);

impl Watch {
    /// Returns whether input has arrived or output has become possible since the last check.
    pub(in crate::linux) fn fires(&mut self) -> bool {
        let Some(file) = self.file.upgrade() else { return false };
        let (events, edges) = (file.poll(), file.edges().read);
        let (old_events, old_edges) = std::mem::replace(&mut self.seen, (events, edges));
        (edges != old_edges && events & IN != 0) || events & !old_events & (OUT | ERR | HUP) != 0
    }
}

#[derive(Default)]
pub(in crate::linux) struct Terminals {
    /// The terminals with an open master, by the device number of the slave.
    pub(in crate::linux) open: BTreeMap<i32, Rc<RefCell<Terminal>>>,
    /// Number of processes at the last check for hang-ups.
    pub(in crate::linux) processes: usize,
}

impl Duplicate for Terminals {
    fn duplicate(&self, copier: &mut Copier) -> Self {
        copier.refuse_if(!self.open.is_empty(), "terminals");
        Terminals { open: BTreeMap::new(), ..*self }
    }
}
