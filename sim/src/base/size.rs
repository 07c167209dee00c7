//! The sizes of messages and records, which are measured as JSON.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::io::{self, Write};

use serde::Serialize;

/// The smallest number that counts as a value. Workloads generate none below it, whereas terms,
/// indexes and keys are smaller.
const MIN_VALUE: u64 = 1_000_000;
const MIN_DIGITS: usize = MIN_VALUE.ilog10() as usize + 1;

/// Measures data, in which each value of a client's operation may have a nominal size. It finds the
/// values by their digits, so it works for the types of every protocol.
#[derive(Clone)]
pub(crate) struct Sizes {
    value_size: Option<u64>,
    values: BTreeSet<u64>,
}

impl Sizes {
    pub(crate) fn new(value_size: Option<u64>) -> Sizes {
        Sizes { value_size, values: BTreeSet::new() }
    }

    /// Remembers the values of an operation.
    #[cold]
    pub(crate) fn add_values(&mut self, op: &dyn Display) {
        self.values.extend(values_in(op.to_string().as_bytes()));
    }

    /// Returns the size of a message or a record.
    pub(crate) fn of_data(&self, data: &dyn erased_serde::Serialize) -> u64 {
        let mut size = 0;
        _ = feed_json(&data, &mut |part| size += self.of_bytes(part));
        size
    }

    /// Returns the size of an operation or a result, as it is printed.
    pub(crate) fn of_text(&self, text: &dyn Display) -> u64 {
        self.of_bytes(text.to_string().as_bytes())
    }

    fn of_bytes(&self, text: &[u8]) -> u64 {
        // Most parts of a JSON text are too short for a value.
        let Some(nominal) = self.value_size.filter(|_| text.len() >= MIN_DIGITS) else { return text.len() as u64 };
        let values = values_in(text).filter(|value| self.values.contains(value));
        values.fold(text.len() as u64, |size, value| size + nominal - u64::from(value.ilog10() + 1))
    }
}

/// Returns the numbers in a text that are large enough to be values.
pub(crate) fn values_in(text: &[u8]) -> impl Iterator<Item = u64> {
    let numbers = text.split(|byte| !byte.is_ascii_digit()).filter(|digits| digits.len() >= MIN_DIGITS);
    numbers.filter_map(|digits| str::from_utf8(digits).ok()?.parse().ok()).filter(|&number| number >= MIN_VALUE)
}

/// Returns the number of bytes of a value as JSON, without keeping the text.
pub(crate) fn json_size(value: &dyn erased_serde::Serialize) -> u64 {
    let mut size = 0;
    // Only a value that cannot be JSON fails. What came before the failure counts.
    _ = feed_json(&value, &mut |bytes| size += bytes.len() as u64);
    size
}

/// Writes a value as JSON and passes on the text, part by part.
///
/// The receiver has no type of its own: how a type is written is compiled once for all of them.
///
/// # Errors
/// If the value cannot be JSON.
pub(crate) fn feed_json(value: &impl Serialize, each: &mut dyn FnMut(&[u8])) -> serde_json::Result<()> {
    serde_json::to_writer(Feed(each), value)
}

struct Feed<'a>(&'a mut dyn FnMut(&[u8]));

impl Write for Feed<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        (self.0)(bytes);
        Ok(bytes.len())
    }

    fn write_all(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.write(bytes).map(drop)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_occurrence_of_a_written_value_has_the_nominal_size() {
        let mut sizes = Sizes::new(Some(1_000));
        sizes.add_values(&"cas k1 1000001→2000001");
        let data = serde_json::json!([1, 1_000_001, 1_000_001, "2000001", 3_000_001]);
        assert_eq!(sizes.of_data(&data), json_size(&data) + 3 * (1_000 - 7));
        assert_eq!(sizes.of_text(&"put k1 2000001"), 1_007);
    }

    #[test]
    fn the_size_is_that_of_the_text() {
        for value in [serde_json::json!({ "a": [1, "é", null] }), serde_json::json!(17)] {
            assert_eq!(json_size(&value), value.to_string().len() as u64);
        }
    }
}
