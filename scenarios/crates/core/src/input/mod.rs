//! Opens input files and stdin, so that the guard can restart a command that has read a pipe.

use std::fs;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use shaketable_histories::input::stream;

use crate::guard::journal;
use selection::Selection;

pub mod overrides;
pub mod project;
mod ranges;
pub mod selection;

pub use shaketable_histories::input::{Text, UNDECODED, decode, is_stdin, whole};

/// Returns the name of an input without its folder and its extension, to name other files by.
pub fn stem(path: &Path) -> String {
    let path = &Selection::of(path).file;
    if is_stdin(path) {
        "stdin".to_owned()
    } else {
        path.file_stem().unwrap_or_default().to_string_lossy().into_owned()
    }
}

/// Tells the guard not to restart the command if this input can be read only once.
pub fn forbid_restart_if_piped(path: &Path) {
    if is_stdin(path) || fs::metadata(path).is_ok_and(|about| !about.is_file() && !about.is_dir()) {
        journal::forbid_restart();
    }
}

/// Opens an input as [`stream`] does, any number of times: what comes from a pipe is kept.
///
/// # Errors
/// If it cannot be opened or read.
pub fn open(path: &Path) -> io::Result<Box<dyn Read>> {
    static PIPES: Mutex<Vec<(PathBuf, &[u8])>> = Mutex::new(Vec::new());
    let path = &Selection::of(path).file;
    if !is_stdin(path) && fs::metadata(path)?.is_file() {
        return stream(path);
    }
    let mut pipes = PIPES.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(&(_, bytes)) = pipes.iter().find(|(known, _)| known == path) {
        return Ok(Box::new(bytes));
    }
    let bytes: &[u8] = journal::piped(path, &|| {
        journal::forbid_restart();
        whole(stream(path)?)
    })?
    .leak();
    pipes.push((path.to_owned(), bytes));
    Ok(Box::new(bytes))
}
