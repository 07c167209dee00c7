//! Writes entries. An entry keeps its inode, so that open descriptors see its new content.

use std::collections::BTreeSet;
use std::fs::{self, File, Permissions};
use std::io::{ErrorKind, Result, Write};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;

pub(super) fn remove(path: &Path) {
    let _ = fs::remove_file(path).or_else(|_| fs::remove_dir_all(path));
}

/// Removes all other entries of a directory.
pub(super) fn retain(directory: &Path, names: &BTreeSet<String>) -> Result<()> {
    for entry in fs::read_dir(directory)?.collect::<Result<Vec<_>>>()? {
        if !names.contains(&*entry.file_name().to_string_lossy()) {
            remove(&entry.path());
        }
    }
    Ok(())
}

pub(super) fn directory(path: &Path) -> Result<()> {
    match fs::create_dir(path) {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(()),
        created => created.and_then(|()| fs::set_permissions(path, Permissions::from_mode(0o755))),
    }
}

pub(super) fn link(path: &Path, target: &Path) -> Result<()> {
    if fs::read_link(path).is_ok_and(|old| old == target) {
        return Ok(());
    }
    let _ = fs::remove_file(path);
    symlink(target, path)
}

/// Makes sure that a regular file exists.
pub(super) fn file(path: &Path) -> Result<()> {
    if fs::symlink_metadata(path).is_ok_and(|old| old.is_file()) { Ok(()) } else { create(path, b"", 0o444) }
}

/// Replaces a file or a link with a new file.
pub(super) fn create(path: &Path, content: &[u8], mode: u32) -> Result<()> {
    let _ = fs::remove_file(path);
    let mut file = File::create_new(path)?;
    file.write_all(content)?;
    file.set_permissions(Permissions::from_mode(mode))
}

/// Replaces the content of a file that [`file()`] has created.
pub(super) fn fill(path: &Path, content: &[u8]) -> Result<()> {
    fs::set_permissions(path, Permissions::from_mode(0o644))?;
    let mut file = File::create(path)?;
    file.write_all(content)?;
    file.set_permissions(Permissions::from_mode(0o444))
}
