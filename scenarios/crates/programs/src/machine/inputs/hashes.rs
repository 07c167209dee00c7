//! Hashes the host's files as machines see them.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use sha2::{Digest, Sha256};
use shaketable_sim::base::text::hex;

use crate::spec::paths::is_executable;

pub(crate) fn text(text: &str) -> String {
    hex(&Sha256::digest(text))
}

/// Opens only regular files: a FIFO would block, and a device may never end.
fn open(path: &Path) -> io::Result<File> {
    if path.is_file() { File::open(path) } else { Err(io::ErrorKind::NotFound.into()) }
}

pub(super) fn file(path: &Path) -> Option<String> {
    let mut file = open(path).ok()?;
    let mut hash = Sha256::new();
    let mut buffer = vec![0; 1 << 16];
    while let len @ 1.. = file.read(&mut buffer).ok()? {
        hash.update(&buffer[..len]);
    }
    Some(hex(&hash.finalize()))
}

/// Returns a text that changes whenever a file does. It costs one call, unlike a hash.
pub(super) fn stamp(path: &Path) -> Option<String> {
    let file = fs::metadata(path).ok()?;
    // The times of a directory also change with entries that no program has looked for.
    if file.is_dir() {
        return Some("directory".to_owned());
    }
    #[cfg(unix)]
    let changed = {
        use std::os::unix::fs::MetadataExt;
        (file.dev(), file.ino(), file.ctime(), file.ctime_nsec())
    };
    #[cfg(not(unix))]
    let changed = file.modified().ok();
    Some(format!("{} {changed:?}", file.len()))
}

/// Returns whether a file is an executable, a library, an archive or a script.
pub(super) fn is_code(path: &Path) -> bool {
    let mut head = Vec::new();
    let read = open(path).and_then(|file| file.take(4).read_to_end(&mut head));
    read.is_ok() && [&b"\x7fELF"[..], b"PK", b"#!"].iter().any(|magic| head.starts_with(magic))
}

/// Hashes the type and size of a file, and where its links lead from the first of `roots` that
/// contains it.
pub(super) fn status(path: &Path, roots: [&Path; 2]) -> Option<String> {
    let target = path.canonicalize().ok()?;
    let size = Some(target.metadata().ok()?).filter(fs::Metadata::is_file).map(|file| file.len());
    let relative = roots.iter().find_map(|root| target.strip_prefix(root.canonicalize().ok()?).ok());
    let size = size.map(|bytes| bytes.to_string()).unwrap_or_default();
    Some(text(&format!("{size} {} {}", is_executable(&target), relative.unwrap_or(&target).display())))
}

pub(super) fn names(names: &BTreeSet<OsString>) -> String {
    hex(&names
        .iter()
        .fold(Sha256::new(), |hash, name| hash.chain_update(name.as_encoded_bytes()).chain_update("/"))
        .finalize())
}

pub(super) fn entries(directory: &Path) -> impl Iterator<Item = PathBuf> {
    fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path())
}

/// Identifies the content of a file: [`file()`] or [`stamp`].
pub(super) type Identify = fn(&Path) -> Option<String>;

/// Hashes the names and contents of the files that a copy of `path` has.
pub(super) fn tree(path: &Path, is_hidden: &dyn Fn(&Path) -> bool, identify: Identify) -> String {
    let mut hash = Sha256::new();
    if let Ok(target) = fs::read_link(path) {
        hash.update(target.as_os_str().as_encoded_bytes());
    } else if path.is_file() {
        hash.update(identify(path).unwrap_or_default());
    } else {
        for entry in entries(path).filter(|entry| !is_hidden(entry)).collect::<BTreeSet<_>>() {
            hash.update(entry.file_name().unwrap_or_default().as_encoded_bytes());
            hash.update(tree(&entry, is_hidden, identify));
        }
    }
    hex(&hash.finalize())
}
