//! Messages and records as JSON that nobody keeps: their size, for faults that go by it.

use std::io::{self, Write};

use serde::Serialize;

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

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_size_is_that_of_the_text() {
        for value in [serde_json::json!({ "a": [1, "é", null] }), serde_json::json!(17)] {
            assert_eq!(json_size(&value), value.to_string().len() as u64);
        }
    }
}
