//! Locks on the files that all machines of the host share.

use std::collections::BTreeMap;
use std::fs::{self, Metadata};
use std::os::fd::OwnedFd;
use std::os::unix::fs::MetadataExt;
use std::rc::Rc;

use nix::unistd::Pid;

use super::call::{Call, Fd, descriptor_path};
use crate::Error;
use crate::linux::tracing::sys;
use crate::model::abi::{self, EAGAIN, ENOLCK};
use crate::model::device::locks::{Lock, Locks};
use crate::model::scheduler::Tid;

/// The device and inode numbers of a file on the host.
pub(in crate::linux) type Inode = (u64, u64);

/// The most locks of a machine. Each may take a descriptor of the supervisor.
const MAX_LOCKS: usize = 256;

#[derive(Clone)]
pub(in crate::linux) enum Owner {
    Process(Tid),
    /// The supervisor's descriptor for an open file description.
    Description(Rc<OwnedFd>),
}

impl PartialEq for Owner {
    fn eq(&self, other: &Owner) -> bool {
        match (self, other) {
            (Owner::Process(one), Owner::Process(other)) => one == other,
            (Owner::Description(one), Owner::Description(other)) => Rc::ptr_eq(one, other),
            _ => false,
        }
    }
}

impl Owner {
    pub(in crate::linux) fn is_description_of(&self, host: Pid, fd: Fd) -> bool {
        matches!(self, Owner::Description(own) if sys::same_description(own, host, fd) == Ok(true))
    }
}

/// The locks of `flock` do not conflict with those of `fcntl`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::linux) enum Family {
    Flock,
    Fcntl,
}

pub(in crate::linux) type Key = (Inode, Family);

#[derive(Clone, Default)]
pub(in crate::linux) struct SharedLocks(pub(in crate::linux) BTreeMap<Key, Locks<Owner>>);

pub(in crate::linux) fn inode(file: &Metadata) -> Inode {
    (file.dev(), file.ino())
}

impl SharedLocks {
    pub(in crate::linux) fn is_empty(&self) -> bool {
        self.0.values().all(|locks| locks.all().is_empty())
    }

    /// Closing any descriptor of a file releases the process's locks on it.
    pub(in crate::linux) fn close(&mut self, call: &Call, fd: Fd) {
        if self.0.keys().any(|(_, family)| *family == Family::Fcntl)
            && let Ok(file) = fs::metadata(descriptor_path(call, fd))
            && let Some(locks) = self.0.get_mut(&(inode(&file), Family::Fcntl))
        {
            locks.retain(|owner| *owner != Owner::Process(call.process));
        }
    }

    pub(in crate::linux) fn of(&mut self, key: Key) -> &mut Locks<Owner> {
        self.0.entry(key).or_default()
    }

    /// Returns the owner that stands for the open file description of a descriptor.
    pub(in crate::linux) fn description(&mut self, key: Key, host: Pid, fd: Fd) -> Result<Owner, Error> {
        if let Some(lock) = self.of(key).all().iter().find(|lock| lock.owner.is_description_of(host, fd)) {
            return Ok(lock.owner.clone());
        }
        let own = sys::copy_descriptor(host, fd).and_then(|own| sys::same_description(&own, host, fd).and(Ok(own)));
        let failed = |error| Error(format!("a lock on a file of the host needs `pidfd_getfd` and `kcmp`: {error}"));
        Ok(Owner::Description(Rc::new(own.map_err(failed)?)))
    }

    /// Takes a lock, or releases its range.
    pub(in crate::linux) fn apply(&mut self, key: Key, lock: Lock<Owner>, releases: bool) -> abi::Result<()> {
        let is_full = self.0.values().map(|locks| locks.all().len()).sum::<usize>() >= MAX_LOCKS;
        let locks = self.of(key);
        let is_split = |held: &Lock<Owner>| {
            held.owner == lock.owner && held.range.start < lock.range.start && lock.range.end < held.range.end
        };
        if is_full && (!releases || locks.all().iter().any(is_split)) {
            return Err(ENOLCK);
        } else if releases {
            locks.unlock(&lock.owner, &lock.range);
        } else if locks.conflict(&lock).is_some() {
            return Err(EAGAIN);
        } else {
            locks.lock(lock);
        }
        Ok(())
    }
}
