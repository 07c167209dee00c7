//! Tracks which changes to the data directory are durable. The files themselves are real; this
//! model decides what they hold after a power loss.
//!
//! - Each file has its cached and its durable content, and the changes between the two.
//! - Metadata operations wait in one journal. ext4 commits it in order; under POSIX, only a sync
//!   of its directory makes an operation durable.
//!
//! `docs/reference/storage.md` has the rules and their sources.

pub(crate) mod aio;
mod content;
mod inode;
mod journal;
mod partial;
mod power_loss;
mod sites;
#[cfg(test)]
mod tests;
mod writeback;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;

pub(crate) use content::{Content, PAGE};
use content::{intersection, pages_of, pieces};
use inode::{Change, Edit};
pub(crate) use inode::{Inode, Kind};
pub(crate) use journal::Target;
use journal::{Record, Update};
pub(crate) use partial::Unsynced;
pub(crate) use power_loss::SECTOR;
pub(crate) use sites::name_pattern;

use super::abi::Nanos;
use crate::FileSystem;

pub(crate) const WHOLE_FILE: Range<u64> = 0..u64::MAX;

/// The most memory that unsynced operations may take, unless the disk is smaller.
const DIRTY_LIMIT: u64 = 128 << 20;

/// The approximate memory of an operation, without its data.
const OPERATION_COST: u64 = 256;

/// Deleted files stay in memory until the deletion is durable, up to this many times the capacity.
const DELETED_FACTOR: u64 = 4;

/// The number of separate preallocated ranges that are tracked for a file.
const MAX_PREALLOCATIONS: usize = 64;

/// An inode number.
pub(crate) type Id = u64;

/// A directory, and a name in it.
pub(crate) type Entry = (Id, Vec<u8>);

/// The position of an operation among all those of a disk.
pub(crate) type Sequence = u64;

/// An inode, the name of an extended attribute, and its value if it exists.
pub(crate) type Attribute = (Id, Vec<u8>, Option<Vec<u8>>);

#[derive(Clone, Debug)]
pub(crate) struct Disk {
    file_system: FileSystem,
    /// The age at which the kernel writes a change back.
    writeback: Nanos,
    inodes: BTreeMap<Id, Inode>,
    /// The durable directory entries.
    entries: BTreeMap<Entry, Id>,
    journal: VecDeque<Record>,
    /// The inodes that may have pending changes.
    dirty: BTreeSet<Id>,
    /// The files that were truncated to zero and not closed since.
    truncated: BTreeSet<Id>,
    /// The size of the disk in bytes.
    capacity: u64,
    /// An upper bound on the memory of the unsynced operations.
    charged: u64,
    /// The values to which the last power loss has reverted attributes, in the order to apply.
    pub(crate) lost_attributes: Vec<Attribute>,
    sequence: Sequence,
    /// ext4 has committed the metadata up to here.
    committed: Sequence,
    /// The device has flushed its write cache up to here.
    flushed: Sequence,
    /// The last change to a file without a name, which has no model.
    unnamed_change: Sequence,
    /// The journal up to here was acknowledged by a sync that had no effect.
    promised: Sequence,
    /// The last operation of the start-up, if there was one.
    startup_end: Option<Sequence>,
    /// The time of the next operations.
    now: Nanos,
}

impl Disk {
    pub(crate) fn new(file_system: FileSystem, writeback: Nanos, capacity: u64) -> Disk {
        let (inodes, entries, journal, dirty, truncated, lost_attributes) = Default::default();
        Disk {
            file_system,
            writeback,
            inodes,
            entries,
            journal,
            dirty,
            truncated,
            capacity: capacity.max(PAGE),
            charged: 0,
            lost_attributes,
            sequence: 0,
            committed: 0,
            flushed: 0,
            unnamed_change: 0,
            promised: 0,
            startup_end: None,
            now: 0,
        }
    }

    fn dirty_limit(&self) -> u64 {
        self.capacity.min(DIRTY_LIMIT)
    }

    /// Adds an inode that the next operation links.
    pub(crate) fn create(&mut self, id: Id, inode: Inode) {
        self.inodes.insert(id, Inode { reallocated: self.sequence + 1, ..inode });
    }

    /// Adds an inode, and a durable entry for it if there is one.
    pub(crate) fn insert(&mut self, id: Id, inode: Inode, entry: Option<Entry>) {
        self.inodes.insert(id, inode);
        self.entries.extend(entry.map(|entry| (entry, id)));
    }

    pub(crate) fn inode(&mut self, id: Id) -> Option<&mut Inode> {
        self.inodes.get_mut(&id)
    }

    pub(crate) fn forget_special_files(&mut self) {
        self.inodes.retain(|_, inode| !matches!(inode.kind, Kind::Special(_)));
    }

    /// Returns the durable entries of a directory.
    pub(crate) fn children(&self, directory: Id) -> impl Iterator<Item = (&[u8], Id, &Inode)> {
        let entries = self.entries.range((directory, Vec::new())..(directory + 1, Vec::new()));
        entries.filter_map(|((_, name), id)| Some((&name[..], *id, self.inodes.get(id)?)))
    }

    /// Returns the position of the last operation.
    pub(crate) fn sequence(&self) -> Sequence {
        self.sequence
    }

    pub(crate) fn write(&mut self, id: Id, offset: u64, data: Vec<u8>) {
        let Some(inode) = self.inodes.get_mut(&id) else { return self.change_unnamed() };
        let range = offset..offset + data.len() as u64;
        // The kernel writes whole pages, so this saves what a failed sync has dropped from them.
        let dropped: Vec<u64> = inode.dropped.extract_if(pages_of(&range), |_| true).collect();
        let whole = |&page: &u64| Edit::Write { offset: page * PAGE, data: inode.cached.page(page).to_vec() };
        let edits: Vec<Edit> = dropped.iter().map(whole).chain([Edit::Write { offset, data }]).collect();
        // ext4 journals the size at once for the part of an append that needs no new block.
        let len = inode.cached.len();
        let tail = intersection(&range, &(len..len.next_multiple_of(PAGE)));
        let extends_block = !tail.is_empty() && inode.has_block(len / PAGE);
        let fresh = pages_of(&range).filter(|&page| !inode.cached.has_page(page));
        inode.fresh.extend(fresh.map(|page| (page, self.sequence + 1)));
        edits.into_iter().for_each(|edit| self.change(id, edit));
        if extends_block {
            self.reallocate(id, Update::Size(tail.end));
        }
        self.write_ordered(id, &range);
        if offset > len {
            self.order_last_block(id, len);
        }
    }

    pub(crate) fn resize(&mut self, id: Id, len: u64) {
        let Some(inode) = self.inodes.get_mut(&id) else { return self.change_unnamed() };
        if len == 0 && self.file_system == FileSystem::Ext4 {
            self.truncated.insert(id);
        }
        let old = inode.cached.len();
        if len == old {
            inode.free(&(len..u64::MAX));
            self.sequence += 1;
            inode.changed = self.sequence;
            if self.file_system == FileSystem::Ext4 {
                self.record(Record { update: Some((id, Update::Size(len))), ..Record::default() });
            }
            return;
        }
        self.change(id, if len < old { Edit::Shrink(len) } else { Edit::Grow(len) });
        self.reallocate(id, Update::Layout);
        self.order_last_block(id, len.min(old));
    }

    /// Allocates the blocks of a range, as `fallocate` does.
    pub(crate) fn preallocate(&mut self, id: Id, range: Range<u64>, keeps_size: bool) {
        let Some(inode) = self.inodes.get_mut(&id) else { return self.change_unnamed() };
        let (pages, has_room) = (pages_of(&range), inode.preallocated.len() < MAX_PREALLOCATIONS);
        match inode.preallocated.iter_mut().find(|other| other.start <= pages.end && pages.start <= other.end) {
            Some(other) => *other = other.start.min(pages.start)..other.end.max(pages.end),
            None => inode.preallocated.extend(has_room.then_some(pages)),
        }
        if keeps_size || range.end <= inode.cached.len() {
            self.sequence += 1;
            self.reallocate(id, Update::Size(if keeps_size { 0 } else { range.end }));
        } else {
            self.resize(id, range.end);
        }
    }

    /// Frees the whole pages of a range, and zeroes the rest of it.
    pub(crate) fn punch(&mut self, id: Id, range: Range<u64>) {
        let len = self.inodes.get(&id).map_or(0, |inode| inode.cached.len());
        if range.start >= len {
            return;
        }
        let end = if range.end > len { (len / PAGE + 1) * PAGE } else { range.end };
        let hole = range.start.next_multiple_of(PAGE)..end / PAGE * PAGE;
        if !hole.is_empty() {
            self.change(id, Edit::Punch(hole));
            self.reallocate(id, Update::Layout);
        }
        self.zero(id, range.start..end);
        self.sequence += 1;
        self.reallocate(id, Update::Size(end.min(len)));
    }

    /// Overwrites the data in a range with zeros.
    pub(crate) fn zero(&mut self, id: Id, range: Range<u64>) {
        let Some(Inode { cached, .. }) = self.inodes.get(&id) else { return };
        let parts = cached.runs(&range).into_iter().flat_map(|run| pieces(run, PAGE));
        let has_data = |part: &Range<u64>| cached.page(part.start / PAGE).iter().any(|&byte| byte != 0);
        for part in parts.filter(has_data).collect::<Vec<_>>() {
            self.write(id, part.start, vec![0; (part.end - part.start) as usize]);
        }
    }

    pub(crate) fn change_mode(&mut self, id: Id, mode: u32) {
        let Some(inode) = self.inodes.get_mut(&id) else { return self.change_unnamed() };
        let (description, old) = (format!("chmod {} to {mode:o}", inode.path), inode.mode);
        self.sequence += 1;
        (inode.mode, inode.changed) = (mode, self.sequence);
        if mode != old {
            self.record(Record { description, update: Some((id, Update::Mode(old))), ..Record::default() });
        }
    }

    /// Records a change to an extended attribute, given its old value.
    pub(crate) fn change_attribute(&mut self, (id, name, old): Attribute) {
        let Some(inode) = self.inodes.get_mut(&id) else { return self.change_unnamed() };
        let description = format!("change attribute {} of {}", name.escape_ascii(), inode.path);
        self.sequence += 1;
        inode.changed = self.sequence;
        let cost = old.as_ref().map_or(0, Vec::len) as u64;
        self.record(Record {
            description,
            update: Some((id, Update::Attribute(name, old))),
            cost,
            ..Record::default()
        });
    }

    /// Updates the paths for reports after a rename.
    pub(crate) fn rename_paths(&mut self, from: &str, to: &str) {
        for Inode { path, .. } in self.inodes.values_mut() {
            if let Some(rest) = path.strip_prefix(from).filter(|rest| rest.is_empty() || rest.starts_with('/')) {
                *path = format!("{to}{rest}");
            }
        }
    }

    /// Sets or removes directory entries atomically. If a file is renamed over the one that it
    /// `displaces`, ext4's `auto_da_alloc` writes its data before it commits the rename.
    pub(crate) fn relink(&mut self, description: String, entries: Vec<(Entry, Option<Id>)>, displaces: Option<Id>) {
        let Some(&(_, target)) = entries.last() else { return };
        if let ([(_, None), (_, Some(replacement))], Some(_)) = (&entries[..], displaces) {
            self.allocate_delayed(*replacement);
        }
        let inode = |id: Option<Id>| self.inodes.get(&id?);
        let places_directory = entries.iter().filter_map(|(_, id)| inode(*id)).any(|it| it.kind == Kind::Directory);
        let retained = inode(displaces).map_or(0, |inode| inode.cached.memory());
        let cost = retained / (DELETED_FACTOR * (self.capacity / self.dirty_limit()));
        self.sequence += 1;
        for id in target.into_iter().chain(displaces) {
            self.inodes.entry(id).and_modify(|inode| inode.changed = self.sequence);
        }
        self.record(Record { description, entries, displaces, places_directory, cost, ..Record::default() });
    }

    fn change_unnamed(&mut self) {
        self.sequence += 1;
        self.unnamed_change = self.sequence;
    }

    fn change(&mut self, id: Id, edit: Edit) {
        let Some(inode) = self.inodes.get_mut(&id) else { return self.change_unnamed() };
        self.sequence += 1;
        edit.apply(&mut inode.cached);
        edit.removed().into_iter().for_each(|range| inode.free(&range));
        let cost = edit.range().map_or(0, |range| range.end - range.start);
        inode.pending.push_back(Change { sequence: self.sequence, at: self.now, edit });
        inode.changed = self.sequence;
        self.dirty.insert(id);
        self.charge(OPERATION_COST + cost);
    }

    /// Journals the last operation's change to the size or the blocks of a file, on ext4.
    fn reallocate(&mut self, id: Id, update: Update) {
        if self.file_system == FileSystem::Ext4 {
            self.inodes.entry(id).and_modify(|inode| inode.reallocated = self.sequence);
            self.record(Record { update: Some((id, update)), ..Record::default() });
        }
    }

    /// Adds the last operation to the journal.
    fn record(&mut self, record: Record) {
        let cost = record.cost + record.description.len() as u64;
        self.journal.push_back(Record { sequence: self.sequence, at: self.now, cost, ..record });
        self.charge(OPERATION_COST + cost);
    }

    /// Damages the sector at this share of all data, by flipping a bit or by overwriting it with
    /// the last sector. `by_file` gives each file an equal share. Returns the file and a
    /// description, or `None` if there is no data.
    pub(crate) fn corrupt(
        &mut self,
        share: impl FnOnce(u64) -> u64,
        by_file: bool,
        misdirected: bool,
    ) -> Option<(Id, String)> {
        const SECTOR: usize = power_loss::SECTOR as usize;
        const STEPS: usize = 1 << 24;
        let pages = self.inodes.iter().flat_map(|(id, inode)| inode.cached.extents().map(move |page| (*id, page)));
        let sectors = pages.flat_map(|(id, (offset, page))| {
            page.chunks(SECTOR).zip((offset..).step_by(SECTOR)).map(move |(data, offset)| (id, offset, data))
        });
        let sectors: Vec<_> = sectors.filter(|(.., data)| data.iter().any(|&byte| byte != 0)).collect();
        // The last sector cannot damage itself.
        let targets = &sectors[..sectors.len().checked_sub(misdirected.into())?];
        let last = targets.len().checked_sub(1)?;
        let ((id, offset, old), position) = if by_file {
            let files: Vec<_> = targets.chunk_by(|one, next| one.0 == next.0).collect();
            let position = share((files.len() * STEPS - 1) as u64) as usize;
            let file = files[position / STEPS];
            (file[position % STEPS * file.len() / STEPS], position)
        } else {
            (targets[last.min(share(sectors.len() as u64 - 1) as usize)], 0)
        };
        let mut data = old.to_vec();
        if misdirected {
            data.iter_mut().zip(sectors.last()?.2).for_each(|(byte, other)| *byte = *other);
        } else {
            let used: Vec<usize> = (0..old.len()).filter(|&index| old[index] != 0).collect();
            data[used[(used.len() / 2 + position) % used.len()]] ^= 1;
        }
        let inode = self.inodes.get_mut(&id)?;
        inode.cached.write(offset, &data);
        let damage = if misdirected { "a misdirected write" } else { "a flipped bit" };
        Some((id, format!("{damage} in the sector at offset {offset} of {}", inode.path)))
    }
}
