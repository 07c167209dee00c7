//! Opens what people give the program: files and stdin, compressed or not.

use std::fs::File;
use std::io::{self, Cursor, Read};
use std::path::Path;

use flate2::read::MultiGzDecoder;

mod text;

pub use text::{Text, UNDECODED, decode};

/// Maximum size of an input that is held in memory as a whole, in bytes.
const LARGEST: u64 = 2 << 30;

/// Returns whether a path stands for stdin.
pub fn is_stdin(path: &Path) -> bool {
    path == Path::new("-")
}

/// Opens a file, or stdin, to be read once. Decompresses gzip.
///
/// # Errors
/// If it cannot be opened or read.
pub fn stream(path: &Path) -> io::Result<Box<dyn Read>> {
    if is_stdin(path) { unpacked(io::stdin()) } else { unpacked(File::open(path)?) }
}

/// Reads a stream to its end.
///
/// # Errors
/// If it cannot be read, or is too large.
pub fn whole(stream: impl Read) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    if stream.take(LARGEST + 1).read_to_end(&mut bytes)? as u64 > LARGEST {
        return Err(io::Error::other(format!("the input is larger than {} GiB", LARGEST >> 30)));
    }
    Ok(bytes)
}

/// Returns the contents of a stream, decompressed if necessary.
///
/// # Errors
/// If the stream cannot be read.
pub(crate) fn unpacked<'a>(raw: impl Read + 'a) -> io::Result<Box<dyn Read + 'a>> {
    let (compressed, raw) = begins_with(raw, &[0x1f, 0x8b])?;
    Ok(if compressed { Box::new(MultiGzDecoder::new(raw)) } else { raw })
}

/// Returns whether a stream begins with these bytes, and the whole stream.
///
/// # Errors
/// If the stream cannot be read.
pub(crate) fn begins_with<'a>(mut stream: impl Read + 'a, magic: &[u8]) -> io::Result<(bool, Box<dyn Read + 'a>)> {
    let mut head = Vec::new();
    stream.by_ref().take(magic.len() as u64).read_to_end(&mut head)?;
    Ok((head == magic, Box::new(Cursor::new(head).chain(stream))))
}
