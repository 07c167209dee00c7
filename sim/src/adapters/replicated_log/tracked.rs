//! The invariants' copy of one node's log, which tracks what is durable.

use std::collections::BTreeMap;

use super::progress::Entry;

/// The log of a node. It outlives crashes, and keeps the entries that a snapshot has replaced.
///
/// A position counts the node's [log events](super::progress::LogEvent) in all its incarnations.
#[derive(Clone, Debug, Default)]
pub(super) struct TrackedLog {
    /// By index, from 1.
    slots: Vec<Option<Slot>>,
    /// By index: the entries that the present event has removed and not written again.
    removed: BTreeMap<u64, Slot>,
    /// The position up to which writes are durable.
    synced: usize,
    /// The position of the last truncation.
    truncated: usize,
}

#[derive(Clone, Copy, Debug)]
struct Slot {
    entry: Entry,
    /// The position at which it was first written.
    written: usize,
}

/// Returns the element for an index from 1, and extends the list if necessary.
pub(super) fn at<T: Clone + Default>(list: &mut Vec<T>, index: u64) -> &mut T {
    let place = (index as usize).saturating_sub(1);
    if place >= list.len() {
        list.resize(place + 1, T::default());
    }
    &mut list[place]
}

impl TrackedLog {
    fn slot(&self, index: u64) -> Option<Slot> {
        *self.slots.get((index as usize).checked_sub(1)?)?
    }

    /// Returns the entry at an index, durable or not.
    pub(super) fn entry(&self, index: u64) -> Option<Entry> {
        self.slot(index).map(|slot| slot.entry)
    }

    pub(super) fn durable(&self, index: u64) -> Option<Entry> {
        self.slot(index).filter(|slot| slot.written <= self.synced).map(|slot| slot.entry)
    }

    /// Writes an entry. If the present event has removed an `equal` one at that index, the entry is
    /// as durable as that one was.
    pub(super) fn write(&mut self, index: u64, entry: Entry, position: usize, equal: impl Fn(Entry) -> bool) {
        let rewritten = self.removed.get(&index).is_some_and(|old| equal(old.entry));
        let old = if rewritten { self.removed.remove(&index) } else { None };
        *at(&mut self.slots, index) = Some(Slot { entry, written: old.map_or(position, |old| old.written) });
    }

    /// Removes the entries from an index on.
    pub(super) fn remove(&mut self, from: u64) {
        let kept = (from as usize).saturating_sub(1).min(self.slots.len());
        for (index, slot) in (kept as u64 + 1..).zip(self.slots.drain(kept..)) {
            if let Some(slot) = slot {
                self.removed.entry(index).or_insert(slot);
            }
        }
    }

    /// Records that a truncation was written to the disk.
    pub(super) fn note_truncation(&mut self, position: usize) {
        self.truncated = position;
    }

    /// Returns whether a crash may have kept a truncation without the writes that followed it.
    pub(super) fn has_unsynced_truncation(&self) -> bool {
        self.truncated > self.synced
    }

    pub(super) fn sync(&mut self, position: usize) {
        self.synced = self.synced.max(position);
    }

    /// Ends an event. Returns the durable entries that it has removed, by index.
    pub(super) fn take_removed(&mut self) -> Vec<(u64, Entry)> {
        let removed = std::mem::take(&mut self.removed).into_iter();
        removed.filter(|(_, slot)| slot.written <= self.synced).map(|(index, slot)| (index, slot.entry)).collect()
    }
}
