//! The journal of metadata operations, and the syncs and writeback that make changes durable.

use std::collections::BTreeSet;
use std::ops::Range;

use super::content::{intersection, pages_of, whole_pages};
use super::{Disk, Entry, Id, Kind, OPERATION_COST, Sequence, WHOLE_FILE};
use crate::FileSystem;
use crate::model::abi::{Nanos, SECOND};

/// The default of ext4's mount option `commit`.
const COMMIT_INTERVAL: Nanos = 5 * SECOND;

/// An atomic operation in the journal.
#[derive(Clone, Default, Debug)]
pub(super) struct Record {
    pub(super) sequence: Sequence,
    pub(super) at: Nanos,
    /// Empty if the report of a power loss omits it.
    pub(super) description: String,
    pub(super) entries: Vec<(Entry, Option<Id>)>,
    pub(super) update: Option<(Id, Update)>,
    /// The inode that it deletes or replaces.
    pub(super) displaces: Option<Id>,
    pub(super) places_directory: bool,
    /// The bytes that it counts towards the dirty limit.
    pub(super) cost: u64,
}

/// The effect of a record on an inode.
#[derive(Clone, Debug)]
pub(super) enum Update {
    /// The earlier writes to this range have been sent to the device.
    Data(Range<u64>),
    /// The commit itself sends the earlier writes to this range.
    Ordered(Range<u64>),
    /// The resize or hole that has the record's sequence number.
    Layout,
    /// The size is at least this, whether or not the data has been written.
    Size(u64),
    /// The mode has changed from this value.
    Mode(u32),
    /// The extended attribute with this name has changed from this value.
    Attribute(Vec<u8>, Option<Vec<u8>>),
}

/// The changes that a sync makes durable.
#[derive(Clone, Debug)]
pub(crate) struct Target {
    /// `None` for the whole file system.
    id: Option<Id>,
    data_only: bool,
    range: Range<u64>,
}

impl Target {
    pub(crate) const ALL: Target = Target { id: None, data_only: false, range: WHOLE_FILE };

    pub(crate) fn file(id: Id, data_only: bool, range: Range<u64>) -> Target {
        Target { id: Some(id), data_only, range: whole_pages(&range) }
    }

    pub(crate) fn id(&self) -> Option<Id> {
        self.id
    }
}

impl Record {
    pub(super) fn updates(&self, id: Id) -> bool {
        self.update.as_ref().is_some_and(|(other, _)| *other == id)
    }

    /// Returns whether it can only be durable with an earlier record. Otherwise the tree could lose
    /// a file that was never deleted.
    pub(super) fn depends_on(&self, earlier: &Record) -> bool {
        let moves = matches!(&self.entries[..], [(from, _), (to, _)] if from.0 != to.0);
        let is_own = |entry: &Entry| self.entries.iter().any(|(own, _)| own == entry);
        (moves && earlier.places_directory)
            || self.update.as_ref().is_some_and(|(id, _)| earlier.updates(*id))
            || earlier.entries.iter().any(|(entry, _)| is_own(entry) || self.displaces == Some(entry.0))
    }
}

impl Disk {
    /// Sets the time, and writes back what has become old enough.
    pub(crate) fn advance(&mut self, now: Nanos) {
        self.now = now;
        let (writeback, is_ext4) = (self.writeback, self.file_system == FileSystem::Ext4);
        let commit = if is_ext4 { writeback.min(COMMIT_INTERVAL) } else { writeback };
        self.commit_while(|record| now.saturating_sub(record.at) >= commit);
        self.dirty.retain(|id| {
            self.inodes.get_mut(id).is_some_and(|inode| {
                inode.flush_while(|change| now.saturating_sub(change.at) >= writeback);
                !inode.pending.is_empty()
            })
        });
    }

    /// Counts the memory of an operation. Above the dirty limit, writes the oldest operations back
    /// until half of the limit remains.
    pub(super) fn charge(&mut self, cost: u64) {
        self.charged += cost;
        if self.charged <= self.dirty_limit() {
            return;
        }
        let changes = self.dirty.iter().filter_map(|id| self.inodes.get(id)).flat_map(|inode| &inode.pending);
        let mut costs: Vec<(Sequence, u64)> = changes
            .map(|change| (change.sequence, change.edit.range().map_or(0, |range| range.end - range.start)))
            .chain(self.journal.iter().map(|record| (record.sequence, record.cost)))
            .collect();
        costs.sort_unstable();
        self.charged = 0;
        for (sequence, cost) in costs.into_iter().rev() {
            if self.charged + OPERATION_COST + cost > self.dirty_limit() / 2 {
                return self.sync(&Target::ALL, sequence);
            }
            self.charged += OPERATION_COST + cost;
        }
    }

    fn files_of(&self, target: &Target) -> Vec<Id> {
        target.id.map_or_else(|| self.dirty.iter().copied().collect(), |id| vec![id])
    }

    /// Completes a sync that began at `until`.
    pub(crate) fn sync(&mut self, target: &Target, until: Sequence) {
        match target.id {
            Some(id) if self.file_system == FileSystem::Posix => self.commit_inode(id, target.data_only, until),
            Some(id) if !self.needs_commit(id, target, until) => self.flush_device(until),
            _ => {
                self.commit_while(|record| record.sequence <= until);
                self.committed = self.committed.max(until);
            }
        }
        for id in self.files_of(target) {
            self.inode(id).into_iter().for_each(|inode| inode.flush(&target.range, until));
        }
    }

    /// Returns whether ext4 must commit its journal to sync an inode.
    fn needs_commit(&self, id: Id, target: &Target, until: Sequence) -> bool {
        let Some(inode) = self.inodes.get(&id) else { return self.unnamed_change > self.committed };
        let writes = inode.pending_until(until).filter_map(|change| change.edit.range());
        let mut synced = writes.map(|range| intersection(&range, &target.range)).filter(|range| !range.is_empty());
        inode.kind != Kind::File
            || inode.reallocated > self.committed
            || (inode.changed > self.committed && !target.data_only)
            || synced.any(|range| !inode.durable.is_overwrite(range))
    }

    /// Flushes the device's write cache, without a commit.
    fn flush_device(&mut self, until: Sequence) {
        let first = self.journal.partition_point(|record| record.sequence <= self.flushed);
        for record in self.journal.range(first..).take_while(|record| record.sequence <= until) {
            if let Some((id, Update::Data(range))) = &record.update
                && let Some(inode) = self.inodes.get_mut(id)
            {
                inode.flush_overwrites(range, record.sequence);
            }
        }
        self.flushed = self.flushed.max(until);
    }

    /// Commits the operations on an inode, and those that they depend on.
    fn commit_inode(&mut self, id: Id, data_only: bool, until: Sequence) {
        let mut due: Vec<&Record> = Vec::new();
        for record in self.journal.iter().rev().filter(|record| record.sequence <= until) {
            let is_inside = record.entries.iter().any(|(entry, _)| entry.0 == id);
            if is_inside || (record.updates(id) && !data_only) || due.iter().any(|later| later.depends_on(record)) {
                due.push(record);
            }
        }
        let due: BTreeSet<Sequence> = due.iter().map(|record| record.sequence).collect();
        while let Some(index) = self.journal.iter().position(|record| due.contains(&record.sequence)) {
            self.journal.remove(index).into_iter().for_each(|record| self.commit(record));
        }
    }

    pub(super) fn commit_while(&mut self, is_due: impl Fn(&Record) -> bool) {
        while let Some(record) = self.journal.pop_front_if(|record| is_due(record)) {
            self.commit(record);
        }
    }

    fn commit(&mut self, record: Record) {
        self.committed = self.committed.max(record.sequence);
        if let Some((id, update)) = record.update
            && let Some(inode) = self.inodes.get_mut(&id)
        {
            match update {
                Update::Data(range) | Update::Ordered(range) => inode.flush(&range, record.sequence),
                Update::Layout => inode.flush_layout(record.sequence),
                Update::Size(len) => inode.durable.grow(len),
                Update::Mode(_) | Update::Attribute(..) => {}
            }
        }
        let set = |(entry, target): (Entry, Option<Id>)| match target {
            Some(id) => self.entries.insert(entry, id),
            None => self.entries.remove(&entry),
        };
        for id in record.entries.into_iter().filter_map(set).collect::<Vec<Id>>() {
            let mut pending = self.journal.iter().flat_map(|record| &record.entries);
            if !self.entries.values().any(|&other| other == id) && !pending.any(|(_, target)| *target == Some(id)) {
                self.inodes.remove(&id);
                self.truncated.remove(&id);
            }
        }
    }

    /// Fails a sync. As on Linux, the pages stay in the cache, but no later sync writes them.
    pub(crate) fn fail_sync(&mut self, target: &Target, until: Sequence) {
        for id in self.files_of(target) {
            let Some(inode) = self.inodes.get_mut(&id) else { continue };
            let writes = inode.take_writes(&target.range, until);
            inode.dropped.extend(writes.iter().filter_map(|change| change.edit.range()).flat_map(|it| pages_of(&it)));
        }
    }

    /// Acknowledges a sync without making anything durable.
    pub(crate) fn ignore_sync(&mut self, id: Option<Id>, until: Sequence) {
        self.promised = until;
        let inodes = self.inodes.iter_mut().filter(|(other, _)| id.is_none_or(|id| id == **other));
        inodes.for_each(|(_, inode)| inode.promised = until);
    }
}
