//! Files that enter and leave the model while the machine runs.

use std::collections::BTreeSet;

use super::{Disk, Entry, Id, Record};

/// The inodes and the directory entries that a power loss could change.
#[derive(Default)]
pub(crate) struct Unsynced {
    pub(crate) inodes: BTreeSet<Id>,
    pub(crate) entries: BTreeSet<Entry>,
}

impl Record {
    fn involves(&self, id: Id) -> bool {
        self.updates(id)
            || self.displaces == Some(id)
            || self.entries.iter().any(|(entry, target)| entry.0 == id || *target == Some(id))
    }
}

impl Disk {
    /// Makes all changes to an inode durable, and removes it. Its real file has the content.
    pub(crate) fn release(&mut self, id: Id) {
        if let Some(last) = self.journal.iter().rfind(|record| record.involves(id)) {
            let until = last.sequence;
            self.commit_while(|record| record.sequence <= until);
        }
        self.inodes.remove(&id);
        self.truncated.remove(&id);
    }

    /// Notes that an inode which has just been linked is another name of the file `id`.
    pub(crate) fn merge(&mut self, duplicate: Id, id: Id) {
        let Some(inode) = self.inodes.remove(&duplicate) else { return };
        self.inodes.entry(id).or_insert(inode).changed = self.sequence;
        let pending = self.journal.iter_mut().flat_map(|record| &mut record.entries);
        let targets = pending.filter_map(|(_, target)| target.as_mut()).chain(self.entries.values_mut());
        targets.filter(|target| **target == duplicate).for_each(|target| *target = id);
    }

    /// Takes the present target of an entry as durable, unless an unsynced operation has set it.
    pub(crate) fn adopt_entry(&mut self, entry: &Entry, target: Option<Id>) {
        let mut pending = self.journal.iter().rev().flat_map(|record| &record.entries);
        if self.durable_target(entry) == target || pending.any(|(other, _)| other == entry) {
            return;
        }
        self.entries.remove(entry);
        self.entries.extend(target.map(|id| (entry.clone(), id)));
    }

    pub(crate) fn durable_target(&self, entry: &Entry) -> Option<Id> {
        self.entries.get(entry).copied()
    }

    /// Returns what is unsynced among the inodes and directories from `first` on.
    pub(crate) fn unsynced(&self, first: Id) -> Unsynced {
        let mut unsynced = Unsynced::default();
        for (&id, inode) in self.inodes.range(first..) {
            if !inode.pending.is_empty() || !inode.dropped.is_empty() {
                unsynced.inodes.insert(id);
            }
        }
        for record in &self.journal {
            unsynced.inodes.extend(record.update.iter().map(|(id, _)| *id).filter(|&id| id >= first));
            let entries = record.entries.iter().map(|(entry, _)| entry);
            unsynced.entries.extend(entries.filter(|entry| entry.0 >= first).cloned());
        }
        unsynced
    }
}
