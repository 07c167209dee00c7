//! Prepares a history: checks its preconditions, numbers its keys and sorts its writes.

use std::borrow::Cow;
use std::ops::Range;

use super::error::Error;
use super::history::{Key, Op, Outcome, Transaction, TransactionId, Value};
use super::report::Ambiguous;
use crate::base::sort::CompactSort;
use crate::check::intern::{Interner, Table};
use crate::check::packed::PackedSort;

/// Maximum number of operations and elements of lists, so that all numbers below fit into 32 bits.
const LIMIT: usize = 1 << 28;

/// Whether a transaction took effect.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Fate {
    /// Its client knows that it committed.
    Committed,
    /// Its client knows that it did not commit.
    Aborted,
    /// Its client does not know, and no committed transaction read from it.
    Unknown,
    /// Its client does not know, but a committed transaction read from it.
    Revealed,
}

impl Fate {
    /// Returns whether the transaction is known to have committed.
    pub(super) fn counts(self) -> bool {
        matches!(self, Fate::Committed | Fate::Revealed)
    }
}

/// One append or write.
#[derive(Clone, Copy, Debug)]
pub(super) struct Write {
    key: u32,
    pub(super) value: Value,
    /// Its transaction, as an index in the history.
    pub(super) transaction: u32,
    /// Its index among the operations of the transaction.
    pub(super) op: u32,
    /// Number of earlier writes of the same transaction to the same key.
    pub(super) nth: u32,
    /// Whether it is the last of these.
    pub(super) last: bool,
    /// The version of the key that it creates, from 1; 0 if that is not known, or if it creates
    /// none.
    pub(super) version: u32,
}

/// A version of a key, with its writer, and the others that have read it.
#[derive(Clone, Debug)]
pub(super) struct Version {
    pub(super) version: u32,
    pub(super) writer: u32,
    pub(super) readers: Vec<u32>,
}

/// An invocation or a completion.
#[derive(Clone, Copy, Debug)]
pub(super) struct Event {
    order: u64,
    pub(super) transaction: u32,
    pub(super) completes: bool,
}

/// Removes the keys to which one value was written twice. Returns the rest of the history, and the
/// reason for each removed key. A history that satisfies a level also satisfies it without the
/// operations on some keys.
pub(super) fn without_ambiguous_keys<O: Op + Clone>(
    history: &[Transaction<O>],
) -> (Cow<'_, [Transaction<O>]>, Vec<Ambiguous>) {
    let mut writes: Vec<(Key, Value, TransactionId)> = Vec::new();
    for transaction in history {
        writes.extend(transaction.ops.iter().filter_map(|op| Some((op.key(), op.written()?, transaction.id))));
    }
    let left_out = ambiguous(&writes);
    if left_out.is_empty() {
        return (Cow::Borrowed(history), left_out);
    }
    let mut rest = history.to_vec();
    for transaction in &mut rest {
        transaction.ops.retain(|op| left_out.binary_search_by_key(&op.key(), |ambiguous| ambiguous.key).is_err());
    }
    (Cow::Owned(rest), left_out)
}

/// Returns the least value of each key that was written twice, sorted by key.
fn ambiguous(writes: &[(Key, Value, TransactionId)]) -> Vec<Ambiguous> {
    let mut writers: Table<(u64, u64), Option<TransactionId>> = Table::default();
    let mut found = Vec::new();
    for &(key, value, second) in writes {
        if let Some(first) = writers.at((key.0, value.0)).replace(second) {
            found.push(Ambiguous { key, value, first, second });
        }
    }
    found.compact_sort_by_key(|ambiguous| (ambiguous.key, ambiguous.value));
    found.dedup_by_key(|ambiguous| ambiguous.key);
    found
}

/// A history that meets the preconditions. Transactions and keys are numbered from 0.
pub(super) struct Prepared<'h, O> {
    pub(super) history: &'h [Transaction<O>],
    pub(super) fates: Vec<Fate>,
    /// All keys, sorted. The index of each is its number.
    keys: Vec<u64>,
    /// Sorted by key and value.
    writes: Vec<Write>,
    /// All events, in order.
    events: Vec<Event>,
}

impl<'h, O: Op> Prepared<'h, O> {
    /// Checks the preconditions that both kinds of workload share. Takes O(n log n) for n
    /// operations.
    pub(super) fn new(history: &'h [Transaction<O>]) -> Result<Prepared<'h, O>, Error> {
        let size = history.iter().map(|transaction| 1 + transaction.ops.iter().map(Op::size).sum::<usize>()).sum();
        if size > LIMIT {
            return Err(Error::TooLarge { size, limit: LIMIT });
        }
        let mut names = Interner::new(history.len());
        if let Some((_, again)) =
            (0..).zip(history).find(|(place, transaction)| names.number(transaction.id.0) != *place)
        {
            return Err(Error::SameId(again.id));
        }
        let events = events(history)?;
        let mut keys = Vec::new();
        for transaction in history {
            for op in &transaction.ops {
                keys.push(op.key().0);
            }
        }
        keys.sort_unstable();
        keys.dedup();
        let fates = history.iter().map(|transaction| match transaction.outcome {
            Outcome::Committed { .. } => Fate::Committed,
            Outcome::Aborted => Fate::Aborted,
            Outcome::Unknown => Fate::Unknown,
        });
        let mut prepared = Prepared { history, fates: fates.collect(), keys, writes: Vec::new(), events };
        prepared.writes = prepared.sorted_writes();
        Ok(prepared)
    }

    fn sorted_writes(&self) -> Vec<Write> {
        let mut writes = Vec::new();
        for (transaction, of) in self.history.iter().enumerate() {
            let begin = writes.len();
            writes.extend(of.ops.iter().enumerate().filter_map(|(op, of)| {
                let (key, value) = (self.key(of.key()), of.written()?);
                let (transaction, op) = (transaction as u32, op as u32);
                Some(Write { key, value, transaction, op, nth: 0, last: true, version: 0 })
            }));
            let own = &mut writes[begin..];
            if !own.is_sorted_by_key(|write| write.key) {
                own.packed_sort_by_key(|write| write.key);
            }
            for at in 1..own.len() {
                if own[at].key == own[at - 1].key {
                    own[at].nth = own[at - 1].nth + 1;
                    own[at - 1].last = false;
                }
            }
        }
        writes.packed_sort_by_key(|write| (write.key, write.value.0));
        writes
    }

    /// Returns the number of keys.
    pub(super) fn keys(&self) -> usize {
        self.keys.len()
    }

    /// Returns the number of a key that some operation names.
    pub(super) fn key(&self, key: Key) -> u32 {
        self.keys.partition_point(|other| *other < key.0) as u32
    }

    /// Returns the name of a key.
    pub(super) fn name(&self, key: u32) -> Key {
        Key(self.keys[key as usize])
    }

    /// Returns the index in [`Prepared::writes`] of the write of a value, if there is one.
    #[inline(never)]
    pub(super) fn find(&self, key: u32, value: Value) -> Option<usize> {
        self.writes.binary_search_by_key(&(key, value), |write| (write.key, write.value)).ok()
    }

    /// Returns the write at an index of [`Prepared::writes`].
    pub(super) fn write_at(&self, at: usize) -> &Write {
        &self.writes[at]
    }

    /// Returns the write of a value, if there is one.
    pub(super) fn write(&self, key: u32, value: Value) -> Option<&Write> {
        self.find(key, value).map(|at| &self.writes[at])
    }

    /// Returns all writes.
    pub(super) fn writes(&mut self) -> &mut [Write] {
        &mut self.writes
    }

    /// Returns the range of [`Prepared::writes`] with the writes to a key.
    #[inline(never)]
    pub(super) fn writes_to(&self, key: u32) -> Range<usize> {
        let below = |bound: u32| self.writes.partition_point(|write| write.key < bound);
        below(key)..below(key + 1)
    }

    /// Returns the fate of the transaction of a write.
    pub(super) fn fate(&self, write: &Write) -> Fate {
        self.fates[write.transaction as usize]
    }

    /// Returns the transactions that are known to have committed, in the order of the history.
    pub(super) fn committed(&self) -> impl Iterator<Item = u32> + use<'_, 'h, O> {
        (0..self.history.len() as u32).filter(|&transaction| self.fates[transaction as usize].counts())
    }

    /// Returns when a transaction had completed, if its client knows.
    pub(super) fn completed(&self, transaction: u32) -> Option<u64> {
        match self.history[transaction as usize].outcome {
            Outcome::Committed { completed } => Some(completed),
            Outcome::Aborted | Outcome::Unknown => None,
        }
    }

    /// Returns the invocations and completions of the transactions that are known to have
    /// committed, in order.
    pub(super) fn timeline(&self) -> Vec<Event> {
        self.events.iter().filter(|event| self.fates[event.transaction as usize].counts()).copied().collect()
    }

    /// Calls `visit` with the timeline of each process, in the order of the processes.
    pub(super) fn sessions(&self, visit: impl FnMut(&[Event])) {
        let process = |event: &Event| self.history[event.transaction as usize].process.0;
        let mut events = self.timeline();
        events.packed_sort_by_key(process);
        events.chunk_by(|one, other| process(one) == process(other)).for_each(visit);
    }
}

/// Returns all invocations and completions, in order. Checks that they are possible.
fn events<O>(history: &[Transaction<O>]) -> Result<Vec<Event>, Error> {
    let mut events = Vec::with_capacity(2 * history.len());
    for (place, transaction) in history.iter().enumerate() {
        events.push(Event { order: transaction.invoked, transaction: place as u32, completes: false });
        if let Outcome::Committed { completed } = transaction.outcome {
            if completed < transaction.invoked {
                return Err(Error::Backwards(transaction.id));
            }
            events.push(Event { order: completed, transaction: place as u32, completes: true });
        }
    }
    events.packed_sort_by_key(|event| event.order);
    let id = |event: &Event| history[event.transaction as usize].id;
    if let Some(tie) = events.windows(2).find(|pair| pair[0].order == pair[1].order) {
        return Err(Error::SameMoment { order: tie[0].order, first: id(&tie[0]), second: id(&tie[1]) });
    }
    // Only a transaction that committed has a known end. A process that gave one up may invoke the
    // next.
    let mut open: Table<u64, Option<Event>> = Table::default();
    for event in &events {
        let transaction = &history[event.transaction as usize];
        let ends = matches!(transaction.outcome, Outcome::Committed { .. });
        let open = open.at(transaction.process.0);
        match open {
            Some(own) if own.transaction == event.transaction => *open = None,
            Some(other) => {
                let (process, second) = (transaction.process, transaction.id);
                return Err(Error::Overlap { process, first: id(other), second });
            }
            None if ends => *open = Some(*event),
            None => {}
        }
    }
    Ok(events)
}
