//! The header compression of HTTP/2 (RFC 7541), for the few fields that a label needs.
//!
//! Indexes count from the newest entry. Entries from before the trace are therefore only unknown,
//! and evicting entries later than the encoder does is harmless.

use std::collections::VecDeque;

use httlib_huffman::DecoderSpeed;

use crate::decoders::preview::SAMPLE;

/// A table of 64 KB, which is 16 times the default, holds at most this many entries.
const MAX_ENTRIES: usize = 2048;

const STATIC_ENTRIES: usize = 61;

/// The fields that are decoded. The values of all others, such as credentials, are never kept.
const NAMES: [&str; 6] = [":method", ":path", ":status", "content-type", "grpc-status", "grpc-message"];

/// One of [`NAMES`] with its value.
pub(super) type Field = (&'static str, Vec<u8>);

/// The dynamic table of one sender, the newest entry first.
#[derive(Default)]
pub(super) struct Table(VecDeque<Option<Field>>);

impl Table {
    /// Returns the first field of each known name, or `None` if the block is invalid.
    pub(super) fn decode(&mut self, mut block: &[u8]) -> Option<Vec<Field>> {
        let mut fields: Vec<Field> = Vec::new();
        while let Some(first) = block.first() {
            let field = match first {
                0x80.. => self.get(integer(&mut block, 7)?),
                0x40.. => {
                    let field = self.literal(&mut block, 6)?;
                    self.0.truncate(MAX_ENTRIES - 1);
                    self.0.push_front(field.clone());
                    field
                }
                0x20.. => integer(&mut block, 5).map(|_size| None)?,
                _ => self.literal(&mut block, 4)?,
            };
            fields.extend(field.filter(|(name, _)| fields.iter().all(|(other, _)| other != name)));
        }
        Some(fields)
    }

    fn get(&self, index: usize) -> Option<Field> {
        let (name, value) = match index {
            2 | 3 => (":method", ["GET", "POST"][index - 2]),
            4 | 5 => (":path", ["/", "/index.html"][index - 4]),
            8..=14 => (":status", ["200", "204", "206", "304", "400", "404", "500"][index - 8]),
            31 => ("content-type", ""),
            _ => return self.0.get(index.checked_sub(STATIC_ENTRIES + 1)?)?.clone(),
        };
        Some((name, value.into()))
    }

    fn literal(&self, block: &mut &[u8], prefix: u32) -> Option<Option<Field>> {
        let name = match integer(block, prefix)? {
            0 => string(block).map(|name| NAMES.into_iter().find(|known| known.as_bytes() == name))?,
            index => self.get(index).map(|(name, _)| name),
        };
        let value = string(block)?;
        Some(name.map(|name| (name, value)))
    }
}

fn integer(block: &mut &[u8], prefix: u32) -> Option<usize> {
    let limit = (1 << prefix) - 1;
    let mut value = usize::from(*block.split_off_first()?) & limit;
    if value < limit {
        return Some(value);
    }
    for shift in [0, 7, 14, 21] {
        let byte = *block.split_off_first()?;
        value += usize::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(value);
        }
    }
    None
}

fn string(block: &mut &[u8]) -> Option<Vec<u8>> {
    let is_huffman = *block.first()? >= 0x80;
    let length = integer(block, 7)?;
    let (bytes, mut text) = (block.split_off(..length)?, Vec::new());
    match is_huffman {
        true => httlib_huffman::decode(bytes, &mut text, DecoderSpeed::OneBit).ok()?,
        false => text.extend_from_slice(bytes),
    }
    text.truncate(SAMPLE + 1);
    Some(text)
}
