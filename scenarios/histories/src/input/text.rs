//! Turns text, however it was saved, into UTF-8 with line feeds and without a byte order mark.
//!
//! - UTF-16 is known by its mark, or by the zeros of its first letters.
//! - Otherwise the first letter beyond ASCII decides between UTF-8 and Latin-1.
//! - Bytes that contradict the encoding become a byte that UTF-8 does not have, so that the reader
//!   of the text refuses them with their line.

use std::io::{self, BufRead, Read};

/// Number of bytes that are decoded at once.
const CHUNK: u64 = 64 << 10;

/// Stands for bytes that cannot be decoded.
const INVALID: u8 = 0xff;

/// What to tell of a line with such bytes.
pub const UNDECODED: &str = "the encoding may be Latin-1 or mixed: save the file as UTF-8";

/// What Windows means by the bytes 0x80 to 0x9f, which are control characters in Latin-1.
const WINDOWS: &str = "€\u{81}‚ƒ„…†‡ˆ‰Š‹Œ\u{8d}Ž\u{8f}\u{90}‘’“”•–—˜™š›œ\u{9d}žŸ";

/// The encoding of a text, as far as it has been read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Encoding {
    Ascii,
    Utf8,
    /// With the additions of Windows-1252.
    Latin1,
    Utf16 {
        big_endian: bool,
    },
}

/// A stream of decoded text. Its buffer never ends within a character.
pub struct Text<'a> {
    input: Box<dyn Read + 'a>,
    decoder: Decoder,
    ready: Vec<u8>,
    /// Number of bytes of `ready` that were consumed.
    taken: usize,
}

impl<'a> Text<'a> {
    /// Begins to read a stream.
    ///
    /// # Errors
    /// If it cannot be read, or is known to be no such text.
    pub fn new(mut input: Box<dyn Read + 'a>) -> io::Result<Text<'a>> {
        let mut raw = Vec::new();
        input.by_ref().take(CHUNK).read_to_end(&mut raw)?;
        let (encoding, mark) = match raw.as_slice() {
            [b'P', b'K', 3, 4, ..] | [0xd0, 0xcf, 0x11, 0xe0, ..] => {
                return Err(io::Error::other(
                    "the file is a workbook or an archive: save it as text, or as CSV if it is a table",
                ));
            }
            [0xff, 0xfe, 0, 0, ..] | [0, 0, 0xfe, 0xff, ..] => {
                return Err(io::Error::other("the file is encoded in UTF-32: save it as UTF-8"));
            }
            [0xef, 0xbb, 0xbf, ..] => (Encoding::Utf8, 3),
            [0xff, 0xfe, ..] => (Encoding::Utf16 { big_endian: false }, 2),
            [0xfe, 0xff, ..] => (Encoding::Utf16 { big_endian: true }, 2),
            [1..=0x7f, 0, 1..=0xff, 0, ..] => (Encoding::Utf16 { big_endian: false }, 0),
            [0, 1..=0x7f, 0, 1..=0xff, ..] => (Encoding::Utf16 { big_endian: true }, 0),
            _ => (Encoding::Ascii, 0),
        };
        raw.drain(..mark);
        Ok(Text { input, decoder: Decoder { encoding, raw, after_return: false }, ready: Vec::new(), taken: 0 })
    }

    /// Returns the beginning of a text of which nothing was read yet.
    pub fn head(&self) -> String {
        let mut head = Vec::new();
        self.decoder.clone().decode(false, &mut head);
        String::from_utf8_lossy(&head).into_owned()
    }

    #[cold]
    fn refill(&mut self) -> io::Result<()> {
        self.ready.clear();
        self.taken = 0;
        let mut is_last = false;
        while self.ready.is_empty() && !is_last {
            is_last = (self.input.by_ref().take(CHUNK).read_to_end(&mut self.decoder.raw)? as u64) < CHUNK;
            self.decoder.decode(is_last, &mut self.ready);
        }
        Ok(())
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

#[derive(Clone)]
struct Decoder {
    encoding: Encoding,
    /// Bytes that are not decoded yet.
    raw: Vec<u8>,
    /// Whether the last character so far was a carriage return.
    after_return: bool,
}

impl Decoder {
    /// Decodes into `out`, which is empty. Keeps a character that may go on, unless nothing
    /// follows.
    fn decode(&mut self, is_last: bool, out: &mut Vec<u8>) {
        match self.encoding {
            Encoding::Utf16 { big_endian } => self.units(big_endian, is_last, out),
            _ if self.raw.is_ascii() => std::mem::swap(&mut self.raw, out),
            _ => self.bytes(is_last, out),
        }
        if self.after_return || out.contains(&b'\r') {
            out.retain_mut(|byte| {
                let is_second = std::mem::replace(&mut self.after_return, *byte == b'\r') && *byte == b'\n';
                if *byte == b'\r' {
                    *byte = b'\n';
                }
                !is_second
            });
        }
    }

    fn units(&mut self, big_endian: bool, is_last: bool, out: &mut Vec<u8>) {
        let unit = |pair: &[u8; 2]| if big_endian { u16::from_be_bytes(*pair) } else { u16::from_le_bytes(*pair) };
        let mut units: Vec<u16> = self.raw.as_chunks().0.iter().map(unit).collect();
        units.pop_if(|last| (0xd800..0xdc00).contains(last));
        self.raw.drain(..2 * units.len());
        for letter in char::decode_utf16(units) {
            match letter {
                Ok(letter) => push(out, letter),
                Err(_) => out.push(INVALID),
            }
        }
        if is_last && !std::mem::take(&mut self.raw).is_empty() {
            out.push(INVALID);
        }
    }

    fn bytes(&mut self, is_last: bool, out: &mut Vec<u8>) {
        let raw = std::mem::take(&mut self.raw);
        let mut chunks = raw.utf8_chunks().peekable();
        while let Some(chunk) = chunks.next() {
            let (valid, invalid) = (chunk.valid(), chunk.invalid());
            if valid.is_ascii() || self.may_be(Encoding::Utf8) {
                out.extend_from_slice(valid.as_bytes());
            } else {
                out.extend(valid.bytes().map(|byte| if byte.is_ascii() { byte } else { INVALID }));
            }
            if invalid.is_empty() || !is_last && chunks.peek().is_none() {
                self.raw = invalid.to_vec();
            } else if self.may_be(Encoding::Latin1) {
                for &byte in invalid {
                    push(out, WINDOWS.chars().nth(usize::from(byte - 0x80)).unwrap_or(byte.into()));
                }
            } else {
                out.push(INVALID);
            }
        }
    }

    /// Settles on an encoding, unless the text has shown another one. Returns whether it has this.
    fn may_be(&mut self, encoding: Encoding) -> bool {
        if self.encoding == Encoding::Ascii {
            self.encoding = encoding;
        }
        self.encoding == encoding
    }
}

fn push(out: &mut Vec<u8>, letter: char) {
    out.extend_from_slice(letter.encode_utf8(&mut [0; 4]).as_bytes());
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scale::scaled;

    #[test]
    fn characters_and_line_ends_may_lie_across_chunks_sampled() {
        for shift in (0..12).step_by(scaled(3, 1)) {
            let text = format!("{}ä😀\n€\n\nend", "x".repeat(2 * CHUNK as usize - shift));
            for end in ["\n", "\r\n", "\r"] {
                let saved = text.replace('\n', end);
                let little: Vec<u8> = saved.encode_utf16().flat_map(u16::to_le_bytes).collect();
                let big: Vec<u8> = format!("\u{feff}{saved}").encode_utf16().flat_map(u16::to_be_bytes).collect();
                for bytes in [saved.as_bytes(), &little, &big] {
                    assert!(decode(bytes).unwrap() == text, "{shift} {end:?}");
                }
            }
        }
    }

    #[test]
    fn latin_1_is_read_as_windows_writes_it() {
        assert_eq!(decode(b"Gr\xf6\xdfe \x93\x80\x94 \x9f \xe4").unwrap(), "Größe “€” Ÿ ä");
    }

    #[test]
    fn what_contradicts_the_encoding_is_refused_with_its_line() {
        for bytes in [&b"\xc3\xa4\n\xe4 "[..], b"\xe4\r\xc3\xa4", b"\xff\xfea\0\n\0\x3d\xd8", b"\xff\xfea\0\n\0b"] {
            assert!(decode(bytes).unwrap_err().to_string().starts_with("line 2 "), "{bytes:?}");
        }
        assert!(decode(b"PK\x03\x04").unwrap_err().to_string().contains("workbook"));
    }
}
