//! Results that outlive a worker, in a temporary directory that the supervisor removes.
//!
//! Without a supervisor, or if the directory cannot be written, nothing is kept, and a restarted
//! worker repeats the work.

use std::collections::BTreeMap;
use std::fs::{self, DirBuilder, File};
use std::io::{self, BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::sync::{LazyLock, Mutex, PoisonError};
use std::time::Duration;

use shaketable_sim::base::digest::digest_of;

use super::state::{self, STARTED};

/// The file of entries. Each line is a key, a space and a value; the last value of a key counts.
const ENTRIES: &str = "entries";

/// This file exists if the worker's input cannot be read again.
const NO_RESTART: &str = "no-restart";

/// Entries are written at most this often, so a short command writes none.
pub(crate) const INTERVAL: Duration = Duration::from_secs(1);

/// Maximum size of an input from a pipe that is kept for a restart.
const MAX_INPUT: usize = 64 << 20;

/// The lines that are not written yet, and the age of the process at the last write.
static BUFFER: Mutex<(String, Duration)> = Mutex::new((String::new(), Duration::ZERO));

/// The entries of earlier workers.
static EARLIER: LazyLock<BTreeMap<u64, String>> = LazyLock::new(|| {
    let file = state::worker().filter(|_| state::is_isolating()).map(|worker| File::open(worker.journal.join(ENTRIES)));
    let lines = file.into_iter().flatten().flat_map(|file| BufReader::new(file).lines().map_while(Result::ok));
    let entry =
        |line: String| line.split_once(' ').and_then(|(key, value)| Some((key.parse().ok()?, value.to_owned())));
    lines.filter_map(entry).collect()
});

/// Returns the last value that an earlier worker kept under this key.
pub fn recall(key: &str) -> Option<&'static str> {
    EARLIER.get(&digest_of(&key)).map(String::as_str)
}

/// Keeps a line of text. It is lost if the worker aborts within [`INTERVAL`].
pub(crate) fn keep(key: &str, value: &dyn Fn() -> String) {
    if state::worker().is_none() {
        return;
    }
    let line = format!("{} {}\n", digest_of(&key), value());
    let mut buffer = BUFFER.lock().unwrap_or_else(PoisonError::into_inner);
    buffer.0 += &line;
    let is_due = STARTED.elapsed() >= buffer.1 + INTERVAL;
    drop(buffer);
    if is_due {
        flush();
    }
}

/// Keeps a line of text at once.
pub fn keep_now(key: &str, value: &str) {
    keep(key, &|| value.to_owned());
    flush();
}

pub(super) fn flush() {
    let mut buffer = BUFFER.lock().unwrap_or_else(PoisonError::into_inner);
    if !buffer.0.is_empty() {
        let _ = append(ENTRIES, buffer.0.as_bytes());
        buffer.0.clear();
    }
    buffer.1 = STARTED.elapsed();
}

/// Declares that repeating the command is impossible or pointless.
pub(crate) fn forbid_restart() {
    let _ = append(NO_RESTART, &[]);
}

/// Returns the content of a pipe: from an earlier worker, or else from `read`, which forbids a
/// restart. That is lifted if the content can be kept.
///
/// # Errors
/// If `read` fails.
pub(crate) fn piped(path: &Path, read: &dyn Fn() -> io::Result<Vec<u8>>) -> io::Result<Vec<u8>> {
    let name = format!("input-{}", digest_of(&path.as_os_str().as_encoded_bytes()));
    let file = |name: &str| state::worker().map(|worker| worker.journal.join(name));
    if let Some(Ok(bytes)) = file(&name).filter(|_| state::is_isolating()).map(fs::read) {
        return Ok(bytes);
    }
    let ban = file(NO_RESTART).filter(|ban| !ban.exists());
    let bytes = read()?;
    if let Some(ban) = ban.filter(|_| bytes.len() <= MAX_INPUT && append(&name, &bytes).is_ok()) {
        let _ = fs::remove_file(ban);
    }
    Ok(bytes)
}

/// Returns whether the worker of this journal may be restarted.
pub(super) fn allows_restart(journal: &Path) -> bool {
    !journal.join(NO_RESTART).exists()
}

/// Returns the size of a journal's entries, which grows with each one.
pub(super) fn size(journal: &Path) -> u64 {
    fs::metadata(journal.join(ENTRIES)).map_or(0, |metadata| metadata.len())
}

fn append(name: &str, bytes: &[u8]) -> io::Result<()> {
    static CREATED: LazyLock<Option<PathBuf>> = LazyLock::new(|| {
        let directory = &state::worker()?.journal;
        let mut builder = DirBuilder::new();
        #[cfg(unix)]
        std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
        builder.recursive(true).create(directory).ok().map(|()| directory.clone())
    });
    let path = CREATED.as_ref().ok_or(io::ErrorKind::NotFound)?.join(name);
    File::options().create(true).append(true).open(path)?.write_all(bytes)
}
