//! The log of one replica, with its leader epoch cache and its producer state.

use std::fmt;

use serde::{Serialize, Serializer};
use shaketable_sim::base::id::ClientId;
use shaketable_sim::base::sorted::Map;

use crate::records::{Batch, Offset};

pub(super) type Epoch = u32;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Record {
    /// Each client is a producer, whichever agent it uses.
    pub(super) producer: ClientId,
    /// The producer epoch, which is new for each transaction. It is 0 outside transactions.
    pub(super) transaction: Epoch,
    pub(super) body: Body,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Body {
    Data {
        sequence: u32,
        value: u64,
    },
    /// Ends the producer's open transaction in this partition.
    Marker {
        commit: bool,
    },
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Entry {
    pub(super) leader_epoch: Epoch,
    pub(super) record: Record,
}

/// The end of a log, or of an epoch in it. The greater of two log ends is more complete.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize)]
pub(super) struct LogEnd {
    /// The leader epoch of the last entry.
    pub(super) epoch: Epoch,
    pub(super) offset: Offset,
}

/// The last record and the last marker of a producer, each with its offset.
#[derive(Clone, Copy, Hash, Debug, Default, Serialize)]
pub(super) struct ProducerState {
    /// The sequence number and the transaction.
    pub(super) record: ((u32, Epoch), Offset),
    pub(super) marker: (Epoch, Offset),
}

/// The state that a log derives from its entries up to `end`.
#[derive(Clone, Hash, Debug, Default, Serialize)]
pub(super) struct Prefix {
    end: Offset,
    /// The first offset of each leader epoch.
    epochs: Vec<(Epoch, Offset)>,
    producers: Map<ClientId, ProducerState>,
}

impl Prefix {
    fn extend(&mut self, entries: &[Entry]) {
        for &Entry { leader_epoch, record } in entries {
            if self.epochs.last().is_none_or(|(last, _)| *last < leader_epoch) {
                self.epochs.push((leader_epoch, self.end));
            }
            let producer = self.producers.get_or_default(record.producer);
            match record.body {
                Body::Data { sequence, .. } => producer.record = ((sequence, record.transaction), self.end),
                Body::Marker { .. } => producer.marker = (record.transaction, self.end),
            }
            self.end += 1;
        }
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Log {
    /// The state of the entries that retention has deleted, and that of all entries.
    deleted: Prefix,
    all: Prefix,
    entries: Vec<Entry>,
    /// Counts truncations and restarts, so that invariants know when to compare entries again.
    pub(super) rewrites: u32,
}

impl Log {
    pub(super) fn start(&self) -> Offset {
        self.deleted.end
    }

    pub(super) fn end(&self) -> LogEnd {
        LogEnd { epoch: self.all.epochs.last().map_or(0, |(epoch, _)| *epoch), offset: self.all.end }
    }

    pub(super) fn deleted(&self) -> &Prefix {
        &self.deleted
    }

    pub(super) fn producer(&self, producer: ClientId) -> ProducerState {
        self.all.producers.get(&producer).copied().unwrap_or_default()
    }

    /// Returns the retained entries in `from..to`.
    pub(super) fn range(&self, from: Offset, to: Offset) -> &[Entry] {
        let index = |offset: Offset| (offset.saturating_sub(self.start()) as usize).min(self.entries.len());
        &self.entries[index(from.min(to))..index(to)]
    }

    /// Returns the end of the latest epoch that is at most `epoch`.
    pub(super) fn end_of_epoch(&self, epoch: Epoch) -> LogEnd {
        let (earlier, later) = self.all.epochs.split_at(self.all.epochs.partition_point(|(known, _)| *known <= epoch));
        let offset = later.first().map_or(self.all.end, |(_, start)| *start);
        LogEnd { epoch: earlier.last().map_or(0, |(epoch, _)| *epoch), offset }
    }

    pub(super) fn append(&mut self, entries: &[Entry]) {
        self.all.extend(entries);
        self.entries.extend_from_slice(entries);
    }

    /// Removes the entries from `offset` on. Below the log start, that leaves nothing.
    pub(super) fn truncate(&mut self, offset: Offset) {
        if offset < self.start() {
            return self.restart(Prefix::default());
        }
        self.entries.truncate((offset - self.start()) as usize);
        self.rebuild();
        self.rewrites += 1;
    }

    pub(super) fn restart(&mut self, deleted: Prefix) {
        *self = Log { all: deleted.clone(), deleted, entries: Vec::new(), rewrites: self.rewrites + 1 };
    }

    /// Deletes the entries below `offset`, and optionally their producer state.
    pub(super) fn delete_below(&mut self, offset: Offset, keep_producers: bool) {
        let count = self.range(0, offset).len();
        self.deleted.extend(&self.entries[..count]);
        self.entries.drain(..count);
        if !keep_producers {
            self.deleted.producers.clear();
            self.rebuild();
        }
    }

    fn rebuild(&mut self) {
        self.all = self.deleted.clone();
        self.all.extend(&self.entries);
    }

    /// Reads at most `limit` records in `from..to` for a read-committed consumer. It skips markers
    /// and aborted records, and stops at a transaction that has no marker below `to`.
    pub(super) fn read_committed(&self, from: Offset, to: Offset, limit: usize) -> Batch {
        if from < self.start() {
            return Batch::default();
        }
        let (entries, mut records, mut next) = (self.range(from, to), Vec::new(), from);
        for (index, Entry { record, .. }) in entries.iter().enumerate() {
            if let Body::Data { value, .. } = record.body {
                let outcome = |later: &Entry| match later.record.body {
                    Body::Marker { commit } if later.record.producer == record.producer => Some(commit),
                    _ => None,
                };
                match if record.transaction == 0 { Some(true) } else { entries[index..].iter().find_map(outcome) } {
                    Some(true) if records.len() < limit => records.push((next, value)),
                    Some(false) => {}
                    Some(true) | None => break,
                }
            }
            next += 1;
        }
        Batch { records, next: Some(next) }
    }
}

impl fmt::Display for Record {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Record { producer, transaction, body } = *self;
        match body {
            Body::Data { sequence, value } => write!(f, "{value} of {producer}#{sequence}")?,
            Body::Marker { commit } => write!(f, "{} marker of {producer}", if commit { "commit" } else { "abort" })?,
        }
        if transaction > 0 { write!(f, " in transaction {transaction}") } else { Ok(()) }
    }
}

impl fmt::Display for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} from leader epoch {}", self.record, self.leader_epoch)
    }
}

impl Serialize for Record {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl Serialize for Entry {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    pub(in super::super) fn data(producer: usize, transaction: Epoch, sequence: u32) -> Entry {
        let body = Body::Data { sequence, value: sequence.into() };
        Entry { leader_epoch: 1, record: Record { producer: ClientId::at(producer), transaction, body } }
    }

    pub(in super::super) fn marker(producer: usize, transaction: Epoch, commit: bool) -> Entry {
        let record = Record { producer: ClientId::at(producer), transaction, body: Body::Marker { commit } };
        Entry { leader_epoch: 1, record }
    }

    #[test]
    fn a_read_committed_consumer_skips_aborted_records_and_stops_at_open_transactions() {
        let mut log = Log::default();
        log.append(&[data(0, 1, 1), data(1, 1, 2), data(2, 0, 3), marker(0, 1, false), marker(1, 1, true)]);
        assert_eq!(log.read_committed(0, 5, 9), Batch { records: vec![(1, 2), (2, 3)], next: Some(5) });
        assert_eq!(log.read_committed(0, 5, 1), Batch { records: vec![(1, 2)], next: Some(2) });
        assert_eq!(log.read_committed(0, 4, 9), Batch { records: vec![], next: Some(1) });
        log.delete_below(2, true);
        assert_eq!(log.read_committed(1, 5, 9), Batch { records: vec![], next: None });
    }

    #[test]
    fn truncation_restores_the_epoch_cache_and_the_producer_state() {
        let mut log = Log::default();
        log.append(&[data(0, 0, 1), data(0, 0, 2), Entry { leader_epoch: 3, ..data(0, 0, 3) }]);
        assert_eq!(log.end_of_epoch(2), LogEnd { epoch: 1, offset: 2 });
        log.delete_below(2, true);
        log.truncate(2);
        assert_eq!(log.end(), LogEnd { epoch: 1, offset: 2 });
        assert_eq!(log.producer(ClientId::at(0)).record, ((2, 0), 1));
    }
}
