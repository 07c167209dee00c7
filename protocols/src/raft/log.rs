//! The log: entries by index, and the questions that Raft asks of it.
//!
//! It starts behind the last entry that the server's snapshot replaces (§7), of which it keeps
//! index and term; without a snapshot, at index 1.

use super::types::{Entry, EntryId, LogIndex, Term};

/// A server's log in memory.
#[derive(Clone, Debug)]
pub struct Log<O> {
    /// The last entry that was dropped. Invariant: it was committed.
    start: EntryId,
    /// Invariant: terms never fall, from that of `start` on.
    entries: Vec<Entry<O>>,
    truncations: u64,
    cut: LogIndex,
}

impl<O> Default for Log<O> {
    fn default() -> Self {
        Log::behind(EntryId::default())
    }
}

impl<O> Log<O> {
    pub(super) fn reserve(&mut self, entries: usize) {
        self.entries.reserve(entries);
    }

    /// Returns an empty log behind an entry that a snapshot replaces.
    pub fn behind(start: EntryId) -> Log<O> {
        Log { start, entries: Vec::new(), truncations: 0, cut: LogIndex::ZERO }
    }
}

impl<O: Clone> Log<O> {
    /// Returns the last entry that was dropped, since a snapshot replaces it and all before it; the
    /// one at 0 if there is none.
    pub fn start(&self) -> EntryId {
        self.start
    }

    /// Returns the identity of the last entry, even if that was dropped.
    pub fn last(&self) -> EntryId {
        let term = self.entries.last().map_or(self.start.term, |entry| entry.term);
        EntryId { term, index: self.last_index() }
    }

    /// Returns the index of the last entry.
    pub fn last_index(&self) -> LogIndex {
        self.start.index.plus(self.entries.len())
    }

    /// Returns the entry at an index, if there is one.
    pub fn get(&self, index: LogIndex) -> Option<&Entry<O>> {
        self.entries.get(index.get().checked_sub(self.start.index.get() + 1)? as usize)
    }

    /// Returns the term of the entry at an index, if it is known. It is known of the last entry
    /// that was dropped, and not of those before it. At 0, where all logs agree, it is 0.
    pub fn term_at(&self, index: LogIndex) -> Option<Term> {
        if index == self.start.index {
            return Some(self.start.term);
        }
        match index {
            LogIndex::ZERO => Some(Term::ZERO),
            index => self.get(index).map(|entry| entry.term),
        }
    }

    /// Returns at most `max` entries from `first` on, as far as the log has them.
    pub fn slice(&self, first: LogIndex, max: usize) -> &[Entry<O>] {
        let start = first.previous().distance(self.start.index).min(self.entries.len());
        let end = start.saturating_add(max).min(self.entries.len());
        &self.entries[start..end]
    }

    /// Appends an entry.
    pub fn push(&mut self, entry: Entry<O>) {
        assert!(entry.term >= self.last().term, "terms never fall");
        self.entries.push(entry);
    }

    /// Appends entries.
    pub fn extend(&mut self, entries: &[Entry<O>]) {
        self.entries.extend_from_slice(entries);
    }

    /// Deletes all entries behind `last`.
    pub fn truncate(&mut self, last: LogIndex) {
        if last < self.last_index() {
            self.entries.truncate(last.distance(self.start.index));
            self.truncations += 1;
            self.cut = last;
        }
    }

    /// Drops all entries up to `last`, which a snapshot replaces now. The log must contain that
    /// entry.
    pub fn compact(&mut self, last: EntryId) {
        assert_eq!(self.term_at(last.index), Some(last.term), "it is this entry that the snapshot stands for");
        self.entries.drain(..last.index.distance(self.start.index));
        self.start = last;
    }

    /// Deletes all entries, and begins anew behind one that a snapshot replaces.
    pub fn restart(&mut self, start: EntryId) {
        *self = Log { truncations: self.truncations + 1, ..Log::behind(start) };
    }

    /// Returns how often entries were deleted, and the last entry that was kept the last time.
    pub fn truncations(&self) -> (u64, LogIndex) {
        (self.truncations, self.cut)
    }

    /// Returns the last entry at or before `bound.index` whose term is not above `bound.term`. If
    /// another log contains `bound`, every entry between the result and `bound.index` differs from
    /// its own, so the two can agree nowhere behind the result.
    ///
    /// Entries that were dropped are not known any more. If the result would be one of them, it is
    /// `bound`, but with an index before the start of the log.
    pub fn last_agreeable(&self, bound: EntryId) -> EntryId {
        if bound.index < self.start.index || bound.term < self.start.term {
            return EntryId { index: bound.index.min(self.start.index.previous()), ..bound };
        }
        let reach = self.entries.len().min(bound.index.distance(self.start.index));
        let count = match self.entries[..reach].last() {
            // In most cases the log is just too short so far.
            Some(last) if last.term <= bound.term => reach,
            _ => self.entries[..reach].partition_point(|entry| entry.term <= bound.term),
        };
        let index = self.start.index.plus(count);
        EntryId { term: self.term_at(index).expect("within the log"), index }
    }
}

#[cfg(test)]
mod tests {
    use super::super::types::Payload;
    use super::*;

    fn log(terms: &[u64]) -> Log<u8> {
        let mut log = Log::default();
        for &term in terms {
            log.push(Entry::new(Term::new(term), Payload::NoOp));
        }
        log
    }

    fn id(index: u64, term: u64) -> EntryId {
        EntryId { term: Term::new(term), index: LogIndex::new(index) }
    }

    #[test]
    fn indexes_count_from_one_and_all_logs_agree_at_zero() {
        let log = log(&[1, 1, 3]);
        assert_eq!(log.last(), id(3, 3));
        assert_eq!(log.term_at(LogIndex::ZERO), Some(Term::ZERO));
        assert_eq!(log.term_at(LogIndex::new(2)), Some(Term::new(1)));
        assert_eq!(log.term_at(LogIndex::new(4)), None);
        assert!(log.get(LogIndex::ZERO).is_none());
        assert_eq!(Log::<u8>::default().last(), id(0, 0));
    }

    #[test]
    fn slices_end_with_the_log() {
        let log = log(&[1, 2, 3]);
        let terms = |first, max| -> Vec<u64> {
            log.slice(LogIndex::new(first), max).iter().map(|entry| entry.term.get()).collect()
        };
        assert_eq!(terms(2, 1), [2]);
        assert_eq!(terms(2, 9), [2, 3]);
        assert_eq!(terms(4, 9), [0; 0]);
        assert_eq!(terms(9, 9), [0; 0]);
    }

    #[test]
    fn a_truncation_shows_and_one_of_nothing_does_not() {
        let mut log = log(&[1, 2, 3]);
        log.truncate(LogIndex::new(3));
        assert_eq!(log.truncations(), (0, LogIndex::ZERO));
        log.truncate(LogIndex::new(1));
        assert_eq!((log.last(), log.truncations()), (id(1, 1), (1, LogIndex::new(1))));
    }

    /// For all pairs of small logs: no entry behind the result can be shared, and the result is the
    /// last entry of which that is known.
    #[test]
    fn nothing_behind_the_last_agreeable_entry_can_agree() {
        let own = log(&[1, 1, 2, 4, 4]);
        for index in 0..=7 {
            for term in 0..=5 {
                let answer = own.last_agreeable(id(index, term));
                let slow =
                    (0..=index.min(5)).rev().map(LogIndex::new).find(|&at| own.term_at(at) <= Some(Term::new(term)));
                assert_eq!(Some(answer.index), slow, "{index}@{term}");
                assert_eq!(Some(answer.term), own.term_at(answer.index));
            }
        }
    }
}
