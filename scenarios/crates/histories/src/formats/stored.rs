//! Reads the history in a `test.jepsen`, after the documentation of `jepsen.store.format`.
//!
//! - The file consists of blocks with checksums. Its header points to an index of them.
//! - The index names the block with the map of the test, and that refers to the block of the
//!   history.
//! - That is a list of operations, or a list of blocks with some operations each.
//!
//! The line of an event is its place in the history, from 1: its line in `history.edn`.

use flate2::Crc;
use shaketable_sim::check::intern::Table;

use super::fressian::{Fressian, appended, items};
use super::maps::event;
use crate::event::{Item, Items, Mistake};
use crate::value::Value;

/// The beginning of a file: its name, and the first byte of its version.
pub(super) const MAGIC: &[u8] = b"JEPSEN\0";

/// Bytes of a block before its data: 8 of length, 4 of checksum, and 16 for the kind, of which the
/// first 2 are used. (The documentation says 16 bits; Jepsen's code reserves 16 bytes.)
const HEADER: usize = 28;

// Kinds of blocks.
const INDEX: i64 = 1;
const VALUE: i64 = 2;
const PARTIAL_MAP: i64 = 3;
const STREAM: i64 = 4;
const CHUNKS: i64 = 5;

/// Reads a stored test.
pub(super) struct Stored<'a> {
    file: &'a [u8],
    /// The offset of each block that was not read yet. None is read twice, so no file is endless.
    offsets: Table<i64, Option<i64>>,
    /// The blocks of the history that are left, the next one last.
    pending: Vec<i64>,
    ready: std::vec::IntoIter<Value>,
    events: u64,
}

impl<'a> Stored<'a> {
    /// Finds the history in a file.
    ///
    /// # Errors
    /// If the file is damaged, or of a later version.
    pub(super) fn new(file: &'a [u8]) -> Result<Stored<'a>, Mistake> {
        let ready = Vec::new().into_iter();
        let mut stored = Stored { file, offsets: Table::default(), pending: Vec::new(), ready, events: 0 };
        stored.find_history().map_err(|given| stored.wrong(given))?;
        Ok(stored)
    }

    fn wrong(&self, given: String) -> Mistake {
        Mistake::new(self.events + 1, given, "if Jepsen wrote a `history.edn` next to this file, check that instead")
    }

    fn find_history(&mut self) -> Result<(), String> {
        let header = self.file.get(..18).ok_or("the stored test is truncated within its header")?;
        if let version @ 2.. = appended(0, &header[6..10]) {
            return Err(format!("unsupported version {version} of Jepsen's format; versions 0 and 1 are supported"));
        }
        let (kind, index) = self.block_at(appended(0, &header[10..]))?;
        let (root, entries) =
            index.split_at_checked(4).filter(|_| kind == INDEX).ok_or("the block index is missing")?;
        for entry in entries.as_chunks::<12>().0 {
            *self.offsets.at(appended(0, &entry[..4])) = Some(appended(0, &entry[4..]));
        }
        let mut next = appended(0, root);
        while next != 0 {
            let (kind, mut data) = self.block(next)?;
            let rest = if kind == PARTIAL_MAP { data.split_off(..4) } else { None };
            if let Some(history) = values(next, data)?.first().and_then(|test| test.field(":history")) {
                match history.pair() {
                    Some((Value::Word(tag), Value::Int(block))) if tag == "block-ref" => self.pending.push(*block),
                    _ => self.ready = items(history.clone()).into_iter(),
                }
                return Ok(());
            }
            next = appended(0, rest.unwrap_or_default());
        }
        Err("the stored test has no history".to_owned())
    }

    /// Returns the kind and the data of the block with this number.
    fn block(&mut self, number: i64) -> Result<(i64, &'a [u8]), String> {
        let offset = self
            .offsets
            .at(number)
            .take()
            .ok_or_else(|| format!("block {number} is missing or is referenced twice"))?;
        self.block_at(offset)
    }

    fn block_at(&self, offset: i64) -> Result<(i64, &'a [u8]), String> {
        let sound = || {
            let rest = self.file.get(usize::try_from(offset).ok()?..)?;
            let block = rest.get(..usize::try_from(appended(0, rest.get(..8)?)).ok()?)?;
            let (header, data) = block.split_at_checked(HEADER)?;
            let mut sum = Crc::new();
            [data, &header[..8], &[0; 4], &header[12..]].into_iter().for_each(|part| sum.update(part));
            (header[8..12] == sum.sum().to_be_bytes()).then(|| (appended(0, &header[12..14]), data))
        };
        sound().ok_or_else(|| format!("the block at byte {offset} is corrupt or truncated"))
    }

    /// Reads a block of the history.
    fn load(&mut self, number: i64) -> Result<(), String> {
        match self.block(number)? {
            (VALUE, data) => self.ready = items(values(number, data)?.pop().unwrap_or_default()).into_iter(),
            (STREAM, data) => self.ready = values(number, data)?.into_iter(),
            // Their total size, then the first index and the block of each.
            (CHUNKS, data) => self.pending.extend(data.rchunks_exact(12).map(|chunk| appended(0, &chunk[8..]))),
            (kind, _) => return Err(format!("block {number} has type {kind}, which is not part of a history")),
        }
        Ok(())
    }
}

fn values(block: i64, data: &[u8]) -> Result<Vec<Value>, String> {
    let mut decoder = Fressian::new(data);
    decoder.all().ok_or_else(|| match decoder.too_large {
        Some(mistake) => mistake.given,
        None => format!("block {block} is not valid Fressian, or is nested too deeply"),
    })
}

impl Items for Stored<'_> {}

impl Iterator for Stored<'_> {
    type Item = Result<Item, Mistake>;

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            if let Some(operation) = self.ready.next() {
                self.events += 1;
                return Some(event(operation, self.events).map(Item::Event));
            }
            let block = self.pending.pop()?;
            if let Err(given) = self.load(block) {
                return Some(Err(self.wrong(given)));
            }
        }
    }
}
