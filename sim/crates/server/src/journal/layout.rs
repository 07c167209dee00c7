//! The bytes of a journal, in format version 1.
//!
//! ```text
//! shaketable journal 1
//! CHECKSUM DURABLE {"owner":…,"first_boot":…,"generation":…,"records":…}
//! CHECKSUM DURABLE RECORD
//! ```
//!
//! `CHECKSUM` is the CRC-32 of the line's offset, as 8 little-endian bytes, and of the text between
//! the first space and the line break. `DURABLE` is the number of bytes of the file that were
//! durable when the line was written. The header counts the records that were installed with it.
//!
//! A damaged line has rotted if it was installed, or if a later line declares it durable. Any other
//! may have been torn by a power loss, and ends the journal. `generation` counts the compactions.

use std::io::Write;

use serde::{Deserialize, Serialize};
use shaketable_sim::node::encoding::{decode, encode};

use crate::identity::Identity;

pub(super) const MAGIC: &[u8] = b"shaketable journal 1\n";

/// The readable part of a journal.
#[derive(PartialEq, Debug)]
pub(super) struct Contents<'a> {
    pub(super) owner: Identity,
    /// Whether the node has never written anything.
    pub(super) first_boot: bool,
    pub(super) generation: u64,
    pub(super) records: Vec<&'a [u8]>,
}

#[derive(PartialEq, Debug)]
pub(super) enum Damage {
    UnknownFormat,
    /// Durable data is lost at this offset.
    Corrupt(u64),
}

#[derive(Serialize, Deserialize)]
struct Header {
    owner: Identity,
    first_boot: bool,
    generation: u64,
    records: usize,
}

/// Returns a whole file.
pub(super) fn image(contents: &Contents<'_>) -> Vec<u8> {
    let header = Header {
        owner: contents.owner.clone(),
        first_boot: contents.first_boot,
        generation: contents.generation,
        records: contents.records.len(),
    };
    let header = encode(&header).expect("a header has only numbers and texts");
    let mut bytes = MAGIC.to_vec();
    for payload in [&header[..]].iter().chain(&contents.records) {
        bytes.extend(line(bytes.len() as u64, 0, payload));
    }
    bytes
}

/// Returns the line for a payload at this offset.
pub(super) fn line(offset: u64, durable: u64, payload: &[u8]) -> Vec<u8> {
    let body = [format!("{durable} ").as_bytes(), payload].concat();
    let mut line = Vec::with_capacity(body.len() + 10);
    write!(line, "{:08x} ", checksum(offset, &body)).expect("memory accepts every write");
    line.extend(body);
    line.push(b'\n');
    line
}

/// Reads a file. Also returns the offset at which its intact lines end.
pub(super) fn parse(bytes: &[u8]) -> Result<(Contents<'_>, u64), Damage> {
    let lines = bytes.strip_prefix(MAGIC).ok_or(Damage::UnknownFormat)?.split_inclusive(|byte| *byte == b'\n');
    let (mut payloads, mut offset, mut end) = (Vec::new(), MAGIC.len() as u64, MAGIC.len() as u64);
    for line in lines {
        match parse_line(offset, line) {
            Some((_, payload)) if offset == end => {
                payloads.push(payload);
                end += line.len() as u64;
            }
            Some((durable, _)) if durable > end => return Err(Damage::Corrupt(end)),
            _ => {}
        }
        offset += line.len() as u64;
    }
    let (header, records) = payloads.split_first().ok_or(Damage::Corrupt(end))?;
    let header: Header = decode(header).map_err(|_| Damage::UnknownFormat)?;
    if records.len() < header.records {
        return Err(Damage::Corrupt(end));
    }
    let first_boot = header.first_boot && records.is_empty();
    Ok((Contents { owner: header.owner, first_boot, generation: header.generation, records: records.to_vec() }, end))
}

/// Returns `DURABLE` and the payload of a line, unless it is damaged.
pub(super) fn parse_line(offset: u64, line: &[u8]) -> Option<(u64, &[u8])> {
    let (sum, body) = str::from_utf8(line).ok()?.strip_suffix('\n')?.split_once(' ')?;
    let (durable, payload) = body.split_once(' ')?;
    let is_intact = u32::from_str_radix(sum, 16).ok()? == checksum(offset, body.as_bytes());
    is_intact.then_some((durable.parse().ok()?, payload.as_bytes()))
}

/// Includes the offset, so that a line in the wrong place is damaged too.
fn checksum(offset: u64, body: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&offset.to_le_bytes());
    hasher.update(body);
    hasher.finalize()
}
