//! Keeps the models of the machines that share volumes coherent.
//!
//! As in a cluster file system, a machine caches changes to a file only while no other uses it.
//! A power loss therefore never takes back what another machine has seen, written or synced.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::rc::{Rc, Weak};

use nix::unistd::Pid;

use super::DataDirectory;
use crate::linux::sandbox::root::members::{Member, Members};
use crate::linux::tracing::identity::Identity;
use crate::linux::tracing::status::mappings;
use crate::model::metadata::Key;
use crate::model::scheduler::Tid;

/// A [`Member`] in a snapshot, with the ids that guests see for its threads.
pub(in crate::linux) struct SavedMember(Member, Vec<Tid>);

/// One machine's connection to the others.
#[derive(Clone)]
pub(super) struct Peers {
    pub(super) device: u64,
    members: Members,
    own: Rc<RefCell<Member>>,
    /// The files that others have open or mapped. It is valid until this machine stops running.
    open: Option<BTreeSet<Key>>,
}

impl Peers {
    pub(super) fn join(members: &Members, device: u64) -> Peers {
        let own = Rc::default();
        members.borrow_mut().push(Rc::downgrade(&own));
        Peers { device, members: Rc::clone(members), own, open: None }
    }

    fn for_each(&self, visit: &mut dyn FnMut(&mut Member)) {
        for member in self.members.borrow().iter().filter_map(Weak::upgrade) {
            if !Rc::ptr_eq(&member, &self.own) {
                visit(&mut member.borrow_mut());
            }
        }
    }

    fn open_files(&mut self) -> &BTreeSet<Key> {
        let open = self.open.take().unwrap_or_else(|| {
            let mut open = BTreeSet::new();
            self.for_each(&mut |member| {
                open.extend(member.threads.iter().copied().flat_map(files_of).filter(|file| file.0 == self.device));
            });
            open
        });
        self.open.insert(open)
    }
}

/// Returns the files that a thread has open or mapped. One that has been killed has none.
fn files_of(thread: Pid) -> impl Iterator<Item = Key> {
    let descriptors = fs::read_dir(format!("/proc/{thread}/fd")).into_iter().flatten().flatten();
    let open = descriptors.flat_map(|descriptor| fs::metadata(descriptor.path())).map(|file| file.key());
    open.chain(mappings(thread).into_iter().flatten().map(|mapping| (mapping.device, mapping.inode)))
}

impl DataDirectory {
    /// Returns the device of the shared volumes, if they follow the durability model.
    pub(in crate::linux) fn shared_device(&self) -> Option<u64> {
        self.adoption.peers.as_ref().map(|peers| peers.device)
    }

    /// Makes the other machines' changes to a file durable, because this one uses it.
    pub(in crate::linux) fn claim(&self, file: Key) {
        if let Some(peers) = self.adoption.peers.as_ref().filter(|peers| peers.device == file.0) {
            peers.for_each(&mut |member| member.claimed.extend([file]));
        }
    }

    /// Makes all changes of the other machines to shared volumes durable.
    pub(in crate::linux) fn claim_all(&self) {
        self.adoption.peers.iter().for_each(|peers| peers.for_each(&mut |member| member.is_synced = true));
    }

    /// Applies what the other machines have done since this one last ran.
    pub(super) fn apply_claims(&mut self) {
        let Some(peers) = &mut self.adoption.peers else { return };
        peers.open = None;
        let device = peers.device;
        let claimed = std::mem::take(&mut peers.own.borrow_mut().claimed);
        let is_synced = std::mem::take(&mut peers.own.borrow_mut().is_synced);
        if is_synced {
            self.release_device(device);
        }
        claimed.into_iter().for_each(|file| self.release(file));
    }

    pub(super) fn is_open_elsewhere(&mut self, file: Key) -> bool {
        self.adoption.peers.as_mut().is_some_and(|peers| peers.device == file.0 && peers.open_files().contains(&file))
    }

    /// Makes the changes to the files that other machines have open durable.
    pub(in crate::linux) fn release_open_files(&mut self) {
        let open = self.adoption.peers.as_mut().map(|peers| peers.open_files().clone());
        open.into_iter().flatten().for_each(|file| self.release(file));
    }

    pub(in crate::linux) fn save_member(&self, threads: &BTreeMap<Tid, Pid>) -> Option<SavedMember> {
        let own = self.adoption.peers.as_ref()?.own.borrow();
        let published = threads.iter().filter(|(_, host)| own.threads.contains(host)).map(|(&tid, _)| tid);
        Some(SavedMember(own.clone(), published.collect()))
    }

    pub(in crate::linux) fn restore_member(
        &self,
        SavedMember(saved, published): &SavedMember,
        threads: &BTreeMap<Tid, Pid>,
    ) {
        if let Some(peers) = &self.adoption.peers {
            let threads = published.iter().map(|tid| threads[tid]).collect();
            peers.own.replace(Member { threads, ..saved.clone() });
        }
    }

    /// Lets the other machines find the files that this one has open, given its threads by process.
    pub(in crate::linux) fn publish_processes(&self, threads: impl Iterator<Item = (Tid, Pid)>) {
        let Some(peers) = &self.adoption.peers else { return };
        // A first thread that has exited has no descriptors, so this takes the last one.
        let threads: BTreeMap<_, _> = threads.collect();
        peers.own.borrow_mut().threads = threads.into_values().collect();
    }
}
