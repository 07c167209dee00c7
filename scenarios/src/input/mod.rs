//! Opens what people give the program: files and stdin, compressed or not, however they were saved.

use std::fs::{self, File};
use std::io::{self, Cursor, Read};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use flate2::read::MultiGzDecoder;

use crate::guard::journal;

pub(crate) mod alert_rules;
pub(crate) mod pasted;
mod text;

pub(crate) use text::{Text, UNDECODED, decode};

/// Maximum size of an input that is held in memory as a whole, in bytes.
const LARGEST: u64 = 2 << 30;

/// Returns whether a path stands for stdin.
pub(crate) fn is_stdin(path: &Path) -> bool {
    path == Path::new("-")
}

/// Returns the name of an input without its folder and its extension, to name other files by.
pub(crate) fn stem(path: &Path) -> String {
    if is_stdin(path) {
        "stdin".to_owned()
    } else {
        path.file_stem().unwrap_or_default().to_string_lossy().into_owned()
    }
}

/// Opens a file, or stdin, to be read once. Decompresses gzip.
///
/// # Errors
/// If it cannot be opened or read.
pub(crate) fn stream(path: &Path) -> io::Result<Box<dyn Read>> {
    if is_stdin(path) || !fs::metadata(path)?.is_file() {
        journal::forbid_restart();
    }
    if is_stdin(path) { unpacked(io::stdin()) } else { unpacked(File::open(path)?) }
}

/// Opens an input as [`stream`] does, any number of times: what comes from a pipe is kept.
///
/// # Errors
/// If it cannot be opened or read.
pub(crate) fn open(path: &Path) -> io::Result<Box<dyn Read>> {
    static PIPES: Mutex<Vec<(PathBuf, &[u8])>> = Mutex::new(Vec::new());
    if !is_stdin(path) && fs::metadata(path)?.is_file() {
        return stream(path);
    }
    let mut pipes = PIPES.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(&(_, bytes)) = pipes.iter().find(|(known, _)| known == path) {
        return Ok(Box::new(bytes));
    }
    let bytes: &[u8] = journal::piped(path, &|| whole(stream(path)?))?.leak();
    pipes.push((path.to_owned(), bytes));
    Ok(Box::new(bytes))
}

/// Reads a stream to its end.
///
/// # Errors
/// If it cannot be read, or is too large.
pub(crate) fn whole(stream: impl Read) -> io::Result<Vec<u8>> {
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
