//! Empties the file systems in memory, at a reboot and at the start of a container.

use std::path::{Path, PathBuf};
use std::{fs, io};

use super::paths::set_mode;
use super::{Handle, Root, sorted_entries};
use crate::Error;

/// Removes a file or a tree, even if a guest has made its directories read-only.
fn remove(path: &Path) -> io::Result<()> {
    if !fs::symlink_metadata(path)?.is_dir() {
        return fs::remove_file(path);
    }
    fs::remove_dir_all(path).or_else(|_| {
        set_mode(path, 0o700)?;
        sorted_entries(path)?.iter().try_for_each(|entry| remove(entry))?;
        fs::remove_dir(path)
    })
}

impl Root {
    /// Removes the entries of a directory that are not `kept`, and do not lead to a mount.
    fn empty(&self, directory: &Path, handle: &Handle, kept: &[PathBuf]) -> Result<(), Error> {
        for entry in sorted_entries(&handle.path())?.iter().filter(|entry| !kept.contains(entry)) {
            let shown = directory.join(entry.file_name().unwrap_or_default());
            if !self.mounts.iter().any(|mount| mount.path.starts_with(&shown)) {
                // A path may be too long for the host. That tree stays.
                let _ = remove(entry);
            }
        }
        Ok(())
    }

    pub(in crate::linux) fn empty_temporary_directories(&self) -> Result<(), Error> {
        self.temporary.iter().try_for_each(|(directory, handle)| self.empty(directory, handle, &[]))
    }

    /// Empties `/dev/shm` and the container's tmpfs mounts, and removes the files that it has
    /// created in `/dev`.
    pub(in crate::linux) fn empty_container_tmpfs(&self) -> Result<(), Error> {
        for (directory, handle) in self.temporary.iter().filter(|(path, _)| self.container_tmpfs.contains(path)) {
            self.empty(directory, handle, &[])?;
        }
        self.dev.iter().try_for_each(|(handle, initial)| self.empty(Path::new("/dev"), handle, initial))
    }
}
