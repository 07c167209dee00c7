//! Columns of numbers: a compact format for the data of a page.
//!
//! Before compression, the data are:
//!
//! 1. the length of the header: four bytes, little-endian,
//! 2. the header, as JSON,
//! 3. the columns. A column is a sequence of numbers in LEB128: seven bits in each byte, the least
//!    significant first, and the eighth bit set if more bytes follow.

use std::io::Write;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use flate2::Compression;
use flate2::write::GzEncoder;
use serde::Serialize;
use serde_json::{Map, Value, json};
use shaketable_sim::trace::json::Writer;

/// Columns, stored one after another.
#[derive(Default)]
pub(super) struct Columns {
    bytes: Vec<u8>,
}

impl Columns {
    /// Adds columns. Returns the position of each: offset, length in bytes, and number of values.
    pub(super) fn add<const N: usize>(&mut self, columns: [(&str, &mut dyn Iterator<Item = u64>); N]) -> Value {
        let mut places = Map::new();
        for (name, numbers) in columns {
            let offset = self.bytes.len();
            let mut count = 0;
            for number in numbers {
                self.push(number);
                count += 1;
            }
            places.insert(name.to_owned(), json!([offset, self.bytes.len() - offset, count]));
        }
        Value::Object(places)
    }

    fn push(&mut self, mut number: u64) {
        while number >= 0x80 {
            self.bytes.push((number & 0x7f) as u8 | 0x80);
            number >>= 7;
        }
        self.bytes.push(number as u8);
    }

    /// Header and columns, compressed and encoded as Base64.
    pub(super) fn packed(&self, header: &impl Serialize) -> String {
        // Its serializer is optimized for speed, and a header has megabytes of text to escape.
        let mut text = Writer::default();
        let header = text.value(header).as_str().as_bytes();
        let length = (header.len() as u32).to_le_bytes();
        let mut gzip = GzEncoder::new(Vec::new(), Compression::new(4));
        let written = [&length[..], header, &self.bytes].into_iter().try_for_each(|part| gzip.write_all(part));
        let bytes = written.and_then(|()| gzip.finish()).expect("nothing that is written to memory fails");
        STANDARD.encode(bytes)
    }
}

/// Differences between consecutive numbers. The first number stays as it is.
pub(super) fn steps(numbers: impl Iterator<Item = u64>) -> impl Iterator<Item = u64> {
    let mut last = 0;
    numbers.map(move |number| number - std::mem::replace(&mut last, number))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_seven_bits_a_byte_the_least_first() {
        let mut columns = Columns::default();
        let places = columns.add([("a", &mut [0, 127, 128, 300].into_iter()), ("b", &mut [u64::MAX].into_iter())]);
        assert_eq!(columns.bytes[..6], [0, 0x7f, 0x80, 0x01, 0xac, 0x02]);
        assert_eq!(columns.bytes[6..], [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01]);
        assert_eq!(places, json!({ "a": [0, 6, 4], "b": [6, 10, 1] }));
    }

    #[test]
    fn steps_add_up_to_what_they_were_made_of() {
        assert_eq!(steps([3, 3, 10].into_iter()).collect::<Vec<_>>(), [3, 0, 7]);
    }
}
