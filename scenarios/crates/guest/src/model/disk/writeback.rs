//! The cases in which ext4 writes data early, without a sync.

use std::collections::BTreeSet;
use std::ops::Range;

use super::content::{intersection, pages_of, whole_pages};
use super::{Disk, Id, Inode, PAGE, Record, Update, WHOLE_FILE};
use crate::FileSystem;

impl Disk {
    /// Sends the pages of a range to the device, without flushing its cache. On ext4, they are
    /// durable with the next commit, and overwrites with the next sync of any file.
    pub(crate) fn start_writeback(&mut self, id: Id, range: Range<u64>) {
        let Some(inode) = self.inodes.get_mut(&id).filter(|inode| !inode.pending.is_empty()) else { return };
        if self.file_system == FileSystem::Ext4 {
            self.sequence += 1;
            if inode.fresh.extract_if(pages_of(&range), |_, _| true).count() > 0 {
                inode.reallocated = self.sequence;
            }
            self.record(Record { update: Some((id, Update::Data(whole_pages(&range)))), ..Record::default() });
        }
    }

    /// Applies ext4's `auto_da_alloc` to a file.
    pub(super) fn allocate_delayed(&mut self, id: Id) {
        if self.inodes.get(&id).is_some_and(Inode::has_delayed_pages) {
            self.start_writeback(id, WHOLE_FILE);
        }
    }

    /// Returns the files whose next close starts their writeback.
    pub(crate) fn truncated(&self) -> &BTreeSet<Id> {
        &self.truncated
    }

    /// Closes a descriptor of one of the [`truncated`](Disk::truncated) files.
    pub(crate) fn close(&mut self, id: Id, is_last: bool) {
        self.allocate_delayed(id);
        if is_last {
            self.truncated.remove(&id);
        }
    }

    /// Records a write with `O_DIRECT`.
    pub(crate) fn write_direct(&mut self, id: Id, offset: u64, data: Vec<u8>) {
        let range = offset..offset + data.len() as u64;
        let len = self.inodes.get(&id).map_or(0, |inode| inode.cached.len());
        let appended = offset.max(len.next_multiple_of(PAGE))..range.end;
        self.write(id, offset, data);
        self.start_writeback(id, range);
        self.order(id, whole_pages(&appended));
    }

    /// Orders the block that ext4 zeroes after an old or a new end of the file.
    pub(super) fn order_last_block(&mut self, id: Id, len: u64) {
        if !len.is_multiple_of(PAGE) && self.inodes.get(&id).is_some_and(|inode| inode.has_block(len / PAGE)) {
            let block = whole_pages(&(len - 1..len));
            self.order(id, block.clone());
            self.write_ordered(id, &block);
        }
    }

    /// Widens the range of a file that `data=ordered` writes before the next commit.
    fn order(&mut self, id: Id, range: Range<u64>) {
        let applies = self.file_system == FileSystem::Ext4 && !range.is_empty();
        let Some(inode) = self.inodes.get_mut(&id).filter(|_| applies) else { return };
        let old = if inode.ordered_at > self.committed { &inode.ordered } else { &range };
        (inode.ordered, inode.ordered_at) = (old.start.min(range.start)..old.end.max(range.end), self.sequence);
    }

    /// Makes the ordered blocks in a range durable with the next commit.
    pub(super) fn write_ordered(&mut self, id: Id, range: &Range<u64>) {
        let Some(inode) = self.inodes.get(&id).filter(|inode| inode.ordered_at > self.committed) else { return };
        let pages = pages_of(&intersection(range, &inode.ordered)).filter(|&page| inode.has_block(page));
        for page in pages.collect::<Vec<_>>() {
            let update = Update::Ordered(page * PAGE..(page + 1) * PAGE);
            self.record(Record { update: Some((id, update)), ..Record::default() });
        }
    }
}
