//! A file's cached and durable content, and the changes between the two.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;

use super::content::{intersection, pages_of};
use super::{Content, PAGE, Sequence};
use crate::model::abi::Nanos;

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) enum Kind {
    #[default]
    File,
    Directory,
    Symlink(Vec<u8>),
    /// A FIFO or a socket, with the type bits of its mode.
    Special(u32),
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Inode {
    pub(crate) kind: Kind,
    /// The permission bits.
    pub(crate) mode: u32,
    /// The path for reports.
    pub(crate) path: String,
    pub(crate) cached: Content,
    pub(super) durable: Content,
    pub(super) pending: VecDeque<Change>,
    /// The pages that a failed sync has marked as clean without writing them.
    pub(super) dropped: BTreeSet<u64>,
    /// The pages that have never been written back, each with its first write.
    pub(super) fresh: BTreeMap<u64, Sequence>,
    /// The ranges of pages that `fallocate` has allocated.
    pub(super) preallocated: Vec<Range<u64>>,
    /// The range whose blocks ext4 writes before it commits the operation `ordered_at`.
    pub(super) ordered: Range<u64>,
    pub(super) ordered_at: Sequence,
    /// The last change to its metadata, which `fsync` commits.
    pub(super) changed: Sequence,
    /// The last change to its size or blocks, which `fdatasync` commits too.
    pub(super) reallocated: Sequence,
    /// The changes up to here were acknowledged by a sync that had no effect.
    pub(super) promised: Sequence,
}

#[derive(Clone, Debug)]
pub(super) struct Change {
    pub(super) sequence: Sequence,
    pub(super) at: Nanos,
    pub(super) edit: Edit,
}

#[derive(Clone, Debug)]
pub(super) enum Edit {
    Write {
        offset: u64,
        data: Vec<u8>,
    },
    Grow(u64),
    Shrink(u64),
    /// Turns a page-aligned range into a hole.
    Punch(Range<u64>),
}

impl Edit {
    pub(super) fn apply(&self, content: &mut Content) {
        match self {
            Edit::Write { offset, data } => content.write(*offset, data),
            Edit::Grow(len) | Edit::Shrink(len) => content.resize(*len),
            Edit::Punch(range) => content.punch(range),
        }
    }

    /// Returns the bytes that a write covers.
    pub(super) fn range(&self) -> Option<Range<u64>> {
        match self {
            Edit::Write { offset, data } => Some(*offset..offset + data.len() as u64),
            _ => None,
        }
    }

    /// Returns the bytes that it removes from the file.
    pub(super) fn removed(&self) -> Option<Range<u64>> {
        match self {
            Edit::Shrink(len) => Some(*len..u64::MAX),
            Edit::Punch(range) => Some(range.clone()),
            _ => None,
        }
    }
}

/// Returns the parts of `range` before and after `cut`.
fn difference(range: &Range<u64>, cut: &Range<u64>) -> impl Iterator<Item = Range<u64>> + use<> {
    let parts = [intersection(range, &(0..cut.start)), intersection(range, &(cut.end..u64::MAX))];
    parts.into_iter().filter(|part| !part.is_empty())
}

impl Inode {
    /// Creates an inode whose content is durable.
    pub(crate) fn new(kind: Kind, mode: u32, path: String, content: Content) -> Inode {
        Inode { kind, mode, path, cached: content.clone(), durable: content, ..Inode::default() }
    }

    /// Returns whether a failed sync has dropped the changes to a page.
    pub(crate) fn has_dropped(&self, page: u64) -> bool {
        self.dropped.contains(&page)
    }

    /// Returns whether a page has a block that has been written.
    pub(super) fn has_block(&self, page: u64) -> bool {
        self.cached.has_page(page) && !self.fresh.contains_key(&page)
    }

    /// Returns whether some page waits for ext4's delayed allocation.
    pub(super) fn has_delayed_pages(&self) -> bool {
        self.fresh.keys().any(|page| !self.preallocated.iter().any(|range| range.contains(page)))
    }

    /// Forgets the state of the whole pages in a range.
    pub(super) fn free(&mut self, range: &Range<u64>) {
        let pages = range.start.div_ceil(PAGE)..range.end / PAGE;
        self.dropped.extract_if(pages.clone(), |_| true).for_each(drop);
        self.fresh.extract_if(pages.clone(), |_, _| true).for_each(drop);
        self.preallocated = self.preallocated.iter().flat_map(|range| difference(range, &pages)).collect();
    }

    pub(super) fn pending_until(&self, until: Sequence) -> impl Iterator<Item = &Change> {
        self.pending.iter().take_while(move |change| change.sequence <= until)
    }

    fn persist(&mut self, change: &Change) {
        change.edit.apply(&mut self.durable);
        if let Some(range) = change.edit.range() {
            self.fresh.extract_if(pages_of(&range), |_, first| *first <= change.sequence).for_each(drop);
        }
    }

    pub(super) fn flush_while(&mut self, is_due: impl Fn(&Change) -> bool) {
        while let Some(change) = self.pending.pop_front_if(|change| is_due(change)) {
            self.persist(&change);
        }
    }

    /// Removes the parts of pending writes that are inside a range, and returns them.
    pub(super) fn take_writes(&mut self, range: &Range<u64>, until: Sequence) -> Vec<Change> {
        let (mut taken, mut kept) = (Vec::new(), Vec::new());
        while let Some(change) = self.pending.pop_front_if(|change| change.sequence <= until) {
            let whole = change.edit.range().unwrap_or_default();
            match (intersection(&whole, range), &change.edit) {
                (inside, _) if inside.is_empty() => kept.push(change),
                (inside, Edit::Write { offset, data }) if inside != whole => {
                    let part = |part: Range<u64>| {
                        let data = data[(part.start - offset) as usize..(part.end - offset) as usize].to_vec();
                        Change { edit: Edit::Write { offset: part.start, data }, ..change }
                    };
                    taken.push(part(inside));
                    kept.extend(difference(&whole, range).map(part));
                }
                _ => taken.push(change),
            }
        }
        kept.into_iter().rev().for_each(|change| self.pending.push_front(change));
        taken
    }

    /// Makes a resize or a hole durable, without the writes before it.
    pub(super) fn flush_layout(&mut self, sequence: Sequence) {
        let index = self.pending.binary_search_by_key(&sequence, |change| change.sequence);
        let Some(change) = index.ok().and_then(|index| self.pending.remove(index)) else { return };
        self.persist(&change);
        if let Some(range) = change.edit.removed() {
            self.take_writes(&range, sequence);
        }
    }

    /// Makes a page-aligned range durable, along with all resizes and holes.
    pub(super) fn flush(&mut self, range: &Range<u64>, until: Sequence) {
        let layout = self.pending_until(until).filter(|change| change.edit.range().is_none());
        for sequence in layout.map(|change| change.sequence).collect::<Vec<_>>() {
            self.flush_layout(sequence);
        }
        let writes = self.take_writes(range, until);
        let end = writes.iter().filter_map(|change| Some(change.edit.range()?.end)).max().unwrap_or(0);
        let allocates = !self.durable.has_page(end / PAGE);
        writes.iter().for_each(|change| self.persist(change));
        // The size covers the whole of a new block if the file continues after it.
        if allocates && self.pending_until(until).filter_map(|change| change.edit.range()).any(|rest| rest.end > end) {
            self.durable.grow(end.next_multiple_of(PAGE));
        }
    }

    /// Makes those writes to a range durable that need no metadata to be found.
    pub(super) fn flush_overwrites(&mut self, range: &Range<u64>, until: Sequence) {
        let mut runs = self.durable.runs(range);
        for removed in self.pending_until(until).filter_map(|change| change.edit.removed()) {
            runs = runs.iter().flat_map(|run| difference(run, &removed)).collect();
        }
        for run in runs {
            self.take_writes(&run, until).iter().for_each(|change| self.persist(change));
        }
    }
}
