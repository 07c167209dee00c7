//! Splits a stream of bytes into lines of a limited length.

/// The capacity that a buffer keeps after a long line.
const CAPACITY: usize = 128 << 10;

#[derive(Default)]
pub(super) struct Lines {
    buffer: Vec<u8>,
    /// Where the next line begins.
    start: usize,
    /// The number of its bytes that are known to contain no line break.
    scanned: usize,
}

#[derive(PartialEq, Debug)]
pub(super) struct TooLong;

impl Lines {
    pub(super) fn push(&mut self, bytes: &[u8]) {
        self.buffer.extend_from_slice(bytes);
    }

    /// Returns the number of bytes that no line has taken.
    pub(super) fn pending(&self) -> usize {
        self.buffer.len() - self.start
    }

    /// Takes the next complete line, without its line break.
    ///
    /// # Errors
    /// As soon as the line has more than `limit` bytes, even if it is incomplete.
    pub(super) fn pop(&mut self, limit: usize) -> Result<Option<Vec<u8>>, TooLong> {
        let rest = &self.buffer[self.start..];
        let end = rest[self.scanned..].iter().position(|byte| *byte == b'\n').map(|end| self.scanned + end);
        if end.unwrap_or(rest.len()) > limit {
            return Err(TooLong);
        }
        if let Some(end) = end {
            let line = rest[..end].to_vec();
            (self.start, self.scanned) = (self.start + end + 1, 0);
            return Ok(Some(line));
        }
        self.scanned = rest.len();
        if self.start > 0 {
            self.buffer.drain(..std::mem::take(&mut self.start));
            self.buffer.shrink_to(CAPACITY);
        }
        Ok(None)
    }
}
