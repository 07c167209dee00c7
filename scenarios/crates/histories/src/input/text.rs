//! Turns bytes into UTF-8 with line feeds. A byte-order mark selects UTF-16, and is removed.
//!
//! Undecodable bytes become a byte that UTF-8 does not have, so that the reader of the text rejects
//! them with their line.

use std::io::{self, BufRead, Read};

use encoding_rs::{Decoder, DecoderResult, UTF_8};

/// Number of bytes that are decoded at once.
const CHUNK: usize = 64 << 10;

/// Stands for bytes that cannot be decoded.
const INVALID: u8 = 0xff;

/// The remedy for such bytes.
pub const UNDECODED: &str = "save the file as UTF-8 text";

/// A stream of decoded text.
pub struct Text<'a> {
    input: Box<dyn Read + 'a>,
    decoder: Decoder,
    is_over: bool,
    /// Whether the last character so far was a carriage return.
    after_return: bool,
    ready: Vec<u8>,
    /// Number of bytes of `ready` that were consumed.
    taken: usize,
}

impl<'a> Text<'a> {
    /// Begins to read a stream.
    ///
    /// # Errors
    /// If it cannot be read, or is binary.
    pub fn new(input: Box<dyn Read + 'a>) -> io::Result<Text<'a>> {
        let decoder = UTF_8.new_decoder();
        let mut text = Text { input, decoder, is_over: false, after_return: false, ready: Vec::new(), taken: 0 };
        text.refill()?;
        // Zero bytes are valid UTF-8, but a parser's error about them would name no remedy.
        if text.ready.windows(2).take(16).any(|pair| pair[0] == 0 && pair[1] != 0) {
            return Err(io::Error::other(format!("line 1 has zero bytes; {UNDECODED}")));
        }
        Ok(text)
    }

    /// Returns the beginning of a text of which nothing was read yet.
    pub fn head(&self) -> String {
        String::from_utf8_lossy(&self.ready).into_owned()
    }

    #[cold]
    fn refill(&mut self) -> io::Result<()> {
        self.ready.clear();
        self.taken = 0;
        while self.ready.is_empty() && !self.is_over {
            let mut raw = Vec::with_capacity(CHUNK);
            self.is_over = self.input.by_ref().take(CHUNK as u64).read_to_end(&mut raw)? < CHUNK;
            self.decode(&raw);
            self.unify_line_ends();
        }
        Ok(())
    }

    fn decode(&mut self, mut raw: &[u8]) {
        // UTF-16 grows by at most a half, and a character may have begun in the previous chunk.
        self.ready.resize(2 * raw.len() + 16, 0);
        let mut length = 0;
        loop {
            let (result, read, written) =
                self.decoder.decode_to_utf8_without_replacement(raw, &mut self.ready[length..], self.is_over);
            (raw, length) = (&raw[read..], length + written);
            if result == DecoderResult::InputEmpty {
                return self.ready.truncate(length);
            }
            self.ready[length] = INVALID;
            length += 1;
        }
    }

    fn unify_line_ends(&mut self) {
        if self.after_return || self.ready.contains(&b'\r') {
            self.ready.retain_mut(|byte| {
                let is_second = std::mem::replace(&mut self.after_return, *byte == b'\r') && *byte == b'\n';
                if *byte == b'\r' {
                    *byte = b'\n';
                }
                !is_second
            });
        }
    }
}

impl BufRead for Text<'_> {
    #[inline]
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        if self.taken == self.ready.len() {
            self.refill()?;
        }
        Ok(&self.ready[self.taken..])
    }

    #[inline]
    fn consume(&mut self, count: usize) {
        self.taken += count;
    }
}

impl Read for Text<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.fill_buf()?.read(buffer)?;
        self.consume(count);
        Ok(count)
    }
}

/// Decodes a whole text.
///
/// # Errors
/// If it is no text. The message names the line.
pub fn decode(bytes: &[u8]) -> io::Result<String> {
    let mut text = Vec::new();
    Text::new(Box::new(bytes))?.read_to_end(&mut text)?;
    String::from_utf8(text).map_err(|error| {
        let line = error.as_bytes()[..error.utf8_error().valid_up_to()].split(|&byte| byte == b'\n').count();
        io::Error::other(format!("line {line} cannot be decoded; {UNDECODED}"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scale::scaled;

    #[test]
    fn characters_and_line_ends_may_lie_across_chunks_sampled() {
        for shift in (0..12).step_by(scaled(3, 1)) {
            let text = format!("{}ä😀\n€\n\nend", "x".repeat(2 * CHUNK - shift));
            for end in ["\n", "\r\n", "\r"] {
                let saved = text.replace('\n', end);
                let marked = format!("\u{feff}{saved}");
                let little: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
                let big: Vec<u8> = marked.encode_utf16().flat_map(u16::to_be_bytes).collect();
                for bytes in [saved.as_bytes(), marked.as_bytes(), &little, &big] {
                    assert!(decode(bytes).unwrap() == text, "{shift} {end:?}");
                }
            }
        }
    }

    #[test]
    fn undecodable_bytes_are_rejected_with_their_line() {
        for bytes in [&b"\xc3\xa4\n\xe4 "[..], b"a\rGr\xf6\xdfe", b"\xff\xfea\0\n\0\x3d\xd8", b"\xff\xfea\0\n\0b"] {
            let error = decode(bytes).unwrap_err().to_string();
            assert_eq!(error, "line 2 cannot be decoded; save the file as UTF-8 text", "{bytes:?}");
        }
    }

    #[test]
    fn unmarked_utf_16_and_binary_files_are_rejected() {
        for bytes in [&b"a\0b\0"[..], b"\0a\0b", b"\xff\xfe\0\0a\0\0\0", b"PK\x03\x04\x14\0\x08"] {
            assert!(decode(bytes).unwrap_err().to_string().ends_with(UNDECODED), "{bytes:?}");
        }
    }
}
