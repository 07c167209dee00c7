//! The log of a node and some named values, on its disk.

use std::collections::VecDeque;
use std::fmt;

use serde::{Serialize, Serializer};

use crate::base::sorted::Map;
use crate::node::Recovered;
use crate::node::journal::{self, Lost};

/// The bytes of a crate, which know how to be shown.
#[derive(Clone)]
pub struct Content {
    pub(super) bytes: Vec<u8>,
    pub(super) text: fn(&[u8]) -> String,
}

impl std::hash::Hash for Content {
    fn hash<H: std::hash::Hasher>(&self, state: &mut H) {
        self.bytes.hash(state);
    }
}

impl fmt::Debug for Content {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&(self.text)(&self.bytes))
    }
}

impl Serialize for Content {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&format_args!("{self:?}"))
    }
}

/// Returns the readable parts of bytes, with a dot for what lies between them.
pub fn readable(bytes: &[u8]) -> String {
    let text = String::from_utf8_lossy(bytes);
    let mut parts = text.split(|letter: char| letter.is_control() || letter == char::REPLACEMENT_CHARACTER);
    let first = parts.next().unwrap_or_default().to_owned();
    parts.filter(|part| !part.is_empty()).fold(first, |text, part| text + "·" + part)
}

/// A record of the journal.
#[derive(Clone, Debug, Hash, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Record {
    /// The log begins after this entry.
    Begin {
        /// Its index.
        index: u64,
        /// Its term.
        term: u64,
    },
    /// The next entry of the log.
    Entry {
        /// Its term.
        term: u64,
        /// What it is to the crate.
        content: Content,
    },
    /// The log ends before this index.
    End {
        /// The index.
        index: u64,
    },
    /// A named value.
    Value {
        /// Its name.
        name: &'static str,
        /// The value.
        content: Content,
    },
}

/// The name of the value that is the state of the service.
pub(super) const SERVICE: &str = "service";

/// The name of a value that announces a batch: the number of following records that take effect
/// together.
const BATCH: &str = "atomic batch";

/// Returns the record that makes the next `count` records atomic.
pub(super) fn batch_header(count: usize) -> Record {
    Record::Value { name: BATCH, content: content(count.to_string().into_bytes()) }
}

/// Returns the number of records in the batch, if this is the header of one.
fn batch_size(record: &Record) -> Option<usize> {
    let Record::Value { name: BATCH, content } = record else { return None };
    std::str::from_utf8(&content.bytes).ok()?.parse().ok()
}

/// What the disk holds, in memory. Entries are counted from 1.
#[derive(Default)]
pub(super) struct Store {
    /// Index and term of the last entry that was discarded.
    begin: (u64, u64),
    entries: VecDeque<(u64, Vec<u8>)>,
    values: Map<&'static str, Vec<u8>>,
}

fn content(bytes: Vec<u8>) -> Content {
    Content { bytes, text: readable }
}

impl Store {
    /// Reads the journal. Returns also whether it must be [rewritten](Store::records), because a
    /// crash has torn its last record or batch.
    ///
    /// # Errors
    /// If anything is lost that was durable: a sentence that says so.
    pub(super) fn read(disk: Recovered<Record>) -> Result<(Store, bool), &'static str> {
        let mut store = Store::default();
        let lost = Lost { journal: "its disk is empty", record: "a record on its disk is damaged" };
        let (mut batch, mut size) = (Vec::new(), 0);
        let torn = journal::replay(disk, &lost, journal::is_last, |record| {
            match batch_size(&record) {
                Some(announced) => size = announced,
                None => batch.push(record),
            }
            if batch.len() >= size {
                batch.drain(..).for_each(|record| store.replay(record));
                size = 0;
            }
            Ok(())
        })?;
        Ok((store, torn || size > 0))
    }

    fn replay(&mut self, record: Record) {
        match record {
            Record::Begin { index, term } => *self = Store { begin: (index, term), ..Store::default() },
            Record::Entry { term, content } => self.entries.push_back((term, content.bytes)),
            Record::End { index } => self.entries.truncate(self.place(index)),
            Record::Value { name, content } => drop(self.values.insert(name, content.bytes)),
        }
    }

    pub(super) fn first_index(&self) -> u64 {
        self.begin.0 + 1
    }

    pub(super) fn last_index(&self) -> u64 {
        self.begin.0 + self.entries.len() as u64
    }

    /// Returns the place of an entry, or where it would be.
    fn place(&self, index: u64) -> usize {
        index.saturating_sub(self.first_index()) as usize
    }

    pub(super) fn term(&self, index: u64) -> Option<u64> {
        if index == self.begin.0 {
            return Some(self.begin.1);
        }
        index.checked_sub(self.first_index()).and_then(|place| self.entries.get(place as usize)).map(|entry| entry.0)
    }

    /// Returns the entries from one index to before another, as far as there are any.
    pub(super) fn entries(&self, from: u64, to: u64) -> impl Iterator<Item = &[u8]> {
        let (from, to) = (self.place(from), self.place(to).min(self.entries.len()));
        self.entries.range(from.min(to)..to).map(|(_, bytes)| bytes.as_slice())
    }

    pub(super) fn value(&self, name: &str) -> Option<&[u8]> {
        self.values.iter().find(|(known, _)| **known == name).map(|(_, value)| value.as_slice())
    }

    pub(super) fn append(&mut self, term: u64, entry: Vec<u8>) -> Record {
        self.entries.push_back((term, entry.clone()));
        Record::Entry { term, content: content(entry) }
    }

    pub(super) fn truncate(&mut self, index: u64) -> Record {
        self.entries.truncate(self.place(index));
        Record::End { index }
    }

    pub(super) fn put(&mut self, name: &'static str, value: Vec<u8>) -> Record {
        self.values.insert(name, value.clone());
        Record::Value { name, content: content(value) }
    }

    /// Discards the log up to an entry.
    pub(super) fn discard(&mut self, index: u64, term: u64) {
        if index < self.begin.0 {
            return;
        }
        let gone = self.place(index + 1).min(self.entries.len());
        self.entries.drain(..gone);
        self.begin = (index, term);
    }

    /// Returns the whole journal, without what later records have outdated.
    pub(super) fn records(&self) -> Vec<Record> {
        let (index, term) = self.begin;
        let values = self.values.iter().map(|(name, value)| Record::Value { name, content: content(value.clone()) });
        let entries =
            self.entries.iter().map(|(term, entry)| Record::Entry { term: *term, content: content(entry.clone()) });
        std::iter::once(Record::Begin { index, term }).chain(values).chain(entries).collect()
    }
}
