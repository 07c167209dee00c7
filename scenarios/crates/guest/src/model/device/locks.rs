//! Advisory locks on the byte ranges of one file.

use std::ops::Range;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Lock<O> {
    pub(crate) owner: O,
    pub(crate) range: Range<u64>,
    pub(crate) exclusive: bool,
}

/// The locks, ordered by their start. Those of one owner do not overlap.
#[derive(Clone)]
pub(crate) struct Locks<O>(Vec<Lock<O>>);

impl<O> Default for Locks<O> {
    fn default() -> Locks<O> {
        Locks(Vec::new())
    }
}

impl<O: Clone + PartialEq> Locks<O> {
    pub(crate) fn all(&self) -> &[Lock<O>] {
        &self.0
    }

    pub(crate) fn retain(&mut self, keeps: impl Fn(&O) -> bool) {
        self.0.retain(|lock| keeps(&lock.owner));
    }

    pub(crate) fn conflict(&self, wanted: &Lock<O>) -> Option<&Lock<O>> {
        self.0.iter().find(|held| {
            let overlaps = held.range.start < wanted.range.end && wanted.range.start < held.range.end;
            overlaps && held.owner != wanted.owner && (held.exclusive || wanted.exclusive)
        })
    }

    pub(crate) fn unlock(&mut self, owner: &O, range: &Range<u64>) {
        let own: Vec<_> = self.0.extract_if(.., |held| held.owner == *owner).collect();
        for held in own {
            let Range { start, end } = held.range;
            let rest = [start..end.min(range.start), start.max(range.end)..end];
            self.0
                .extend(rest.into_iter().filter(|range| !range.is_empty()).map(|range| Lock { range, ..held.clone() }));
        }
        self.0.sort_by_key(|held| held.range.start);
    }

    /// Adds a lock that has no conflict, and merges it with its neighbours of the same type.
    pub(crate) fn lock(&mut self, mut new: Lock<O>) {
        for held in self.0.iter().filter(|held| held.owner == new.owner && held.exclusive == new.exclusive) {
            if held.range.start <= new.range.end && new.range.start <= held.range.end {
                new.range = held.range.start.min(new.range.start)..held.range.end.max(new.range.end);
            }
        }
        self.unlock(&new.owner, &new.range);
        self.0.insert(self.0.partition_point(|held| held.range.start <= new.range.start), new);
    }
}
