//! Changes the directories of an overlay on Linux before 6.6.
//!
//! Overlayfs hides a lower directory by marking the upper one as *opaque*, in a user attribute. An
//! older tmpfs has no such attributes, so `rmdir` and `mkdir` can fail with `EIO`, and `rename`
//! with `EXDEV`. The supervisor then changes the upper layer itself. It hides each lower entry with
//! a whiteout, and makes overlayfs drop its cached lookups.

use std::fs::{self, Metadata};
use std::io;
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::path::{Path, PathBuf};

use nix::libc;
use nix::sys::stat::{Mode, SFlag, mknod};

use super::paths::set_mode;
use super::{Overlay, Root, image_inode, sorted_entries};
use crate::linux::tracing::identity::{self, Identity};
use crate::linux::tracing::sys;

/// A change to a directory. Its paths are relative to the overlay, and have no symbolic links.
#[derive(Clone, Copy)]
pub(in crate::linux) enum DirectoryChange<'a> {
    /// With this mode.
    Create(&'a Path, u32),
    Remove(&'a Path),
    Rename(&'a Path, &'a Path),
}

fn is_whiteout(file: &Metadata) -> bool {
    file.file_type().is_char_device() && file.rdev() == 0
}

pub(super) fn create_whiteout(path: &Path) -> io::Result<()> {
    Ok(mknod(path, SFlag::S_IFCHR, Mode::empty(), 0)?)
}

fn remove_whiteouts(path: &Path) -> io::Result<()> {
    match fs::symlink_metadata(path) {
        Ok(file) if is_whiteout(&file) => fs::remove_file(path),
        Ok(file) if file.is_dir() => sorted_entries(path)?.iter().try_for_each(|entry| remove_whiteouts(entry)),
        _ => Ok(()),
    }
}

fn unsupported(name: &Path, obstacle: &str) -> io::Error {
    let cause = format!("this kernel cannot remove or replace the directory `{}` {obstacle}", name.display());
    io::Error::other(format!("{cause}; use Linux 6.6 or later, or put its parent in a volume"))
}

impl Overlay {
    /// Returns whether a change has failed with this error only for lack of user attributes.
    pub(in crate::linux) fn must_emulate(&self, change: DirectoryChange<'_>, errno: i32) -> bool {
        let directory = |name| fs::symlink_metadata(self.merged.path().join(name)).ok().filter(Metadata::is_dir);
        self.context.is_some()
            && match change {
                DirectoryChange::Create(..) | DirectoryChange::Remove(_) => errno == libc::EIO,
                // No kernel renames a directory of a lower layer.
                DirectoryChange::Rename(from, _) => {
                    [libc::EXDEV, libc::EIO].contains(&errno)
                        && directory(from).is_some_and(|file| image_inode(file.id()).is_none())
                }
            }
    }

    /// Makes a change that overlayfs has checked, and for which it has copied up the parents.
    pub(in crate::linux) fn emulate(&self, change: DirectoryChange<'_>) -> io::Result<()> {
        let upper = |name| self.upper.path().join(name);
        match change {
            DirectoryChange::Create(name, mode) => {
                remove_whiteouts(&upper(name))?;
                fs::create_dir(upper(name))?;
                let inherited = fs::metadata(upper(name))?.mode() & libc::S_ISGID;
                self.hide_lower_entries(name)?;
                set_mode(&upper(name), mode | inherited)?;
                self.drop_lookups()?;
                self.keep_identities(name)
            }
            DirectoryChange::Remove(name) => {
                remove_whiteouts(&upper(name))?;
                fs::remove_dir(upper(name))?;
                self.vacate(name)
            }
            DirectoryChange::Rename(from, to) => {
                if fs::symlink_metadata(self.merged.path().join(to)).is_ok() {
                    self.replace_empty(to)?;
                }
                remove_whiteouts(&upper(from))?;
                remove_whiteouts(&upper(to))?;
                fs::rename(upper(from), upper(to))?;
                self.hide_lower_entries(to)?;
                self.vacate(from)?;
                self.keep_identities(to)
            }
        }
    }

    /// Removes the target of a rename. Overlayfs has not yet checked that it is empty.
    fn replace_empty(&self, name: &Path) -> io::Result<()> {
        match fs::remove_dir(self.merged.path().join(name)) {
            Err(error) if error.raw_os_error() == Some(libc::EIO) => self.emulate(DirectoryChange::Remove(name)),
            other => other,
        }
    }

    /// Returns the file of a lower layer with this name. A symbolic link on its way hides it.
    fn lower(&self, name: &Path) -> Option<PathBuf> {
        let has_file = |layer: &&PathBuf| {
            let is_directory = |parent: &Path| fs::symlink_metadata(layer.join(parent)).is_ok_and(|file| file.is_dir());
            name.ancestors().skip(1).all(is_directory) && fs::symlink_metadata(layer.join(name)).is_ok()
        };
        self.lowers.iter().find(has_file).map(|layer| layer.join(name))
    }

    /// Has the effect of marking an upper directory as opaque.
    fn hide_lower_entries(&self, name: &Path) -> io::Result<()> {
        let Some(lower) = self.lower(name).filter(|path| !path.is_symlink() && path.is_dir()) else { return Ok(()) };
        for entry in sorted_entries(&lower)? {
            let child = name.join(entry.file_name().unwrap_or_default());
            let upper = self.upper.path().join(&child);
            match fs::symlink_metadata(&upper) {
                Ok(file) if file.is_dir() => self.hide_lower_entries(&child)?,
                Ok(_) => {}
                Err(_) => create_whiteout(&upper)?,
            }
        }
        Ok(())
    }

    /// Completes the removal of a name from the upper layer.
    fn vacate(&self, name: &Path) -> io::Result<()> {
        if self.lower(name).is_some() {
            create_whiteout(&self.upper.path().join(name))?;
        }
        self.drop_lookups()?;
        // The kernel keeps a lookup that is in use.
        let remains = fs::symlink_metadata(self.merged.path().join(name)).is_ok();
        if remains { Err(unsupported(name, "of an image while it is in use")) } else { Ok(()) }
    }

    fn drop_lookups(&self) -> io::Result<()> {
        Ok(self.context.as_ref().map_or(Ok(()), sys::reconfigure)?)
    }

    /// A directory above a lower one has that one's inode number, although it is another file.
    fn keep_identities(&self, name: &Path) -> io::Result<()> {
        let upper = self.upper.path().join(name);
        let own = fs::symlink_metadata(&upper)?;
        if !own.is_dir() {
            return Ok(());
        }
        let merged = fs::symlink_metadata(self.merged.path().join(name))?;
        identity::assign(&merged, identity::file_id(merged.dev(), own.ino()));
        let entries = sorted_entries(&upper)?;
        entries
            .iter()
            .filter_map(|entry| entry.file_name())
            .try_for_each(|child| self.keep_identities(&name.join(child)))
    }
}

impl Root {
    /// Returns the overlay of a directory, and its path there. Guests see it at `shown`.
    pub(in crate::linux) fn find_in_overlay(&self, shown: &Path, directory: &Metadata) -> Option<(&Overlay, PathBuf)> {
        let overlay = self.overlays.iter().find(|overlay| overlay.merged.device == directory.dev())?;
        let below = |mount: &Path| shown.strip_prefix(mount).ok().map(Path::to_owned);
        // The layer of a bind mount has a single directory, which is mounted.
        let volumes = overlay.lowers.iter().filter_map(|lower| sorted_entries(lower).ok()?.pop());
        let tops = [PathBuf::new()].into_iter().chain(volumes.filter_map(|top| Some(top.file_name()?.into())));
        let mut candidates = tops
            .flat_map(|top| self.mounts.iter().filter_map(|mount| below(&mount.path)).map(move |rest| top.join(rest)));
        let is_it = |name: &PathBuf| {
            fs::symlink_metadata(overlay.merged.path().join(name)).is_ok_and(|file| file.key() == directory.key())
        };
        candidates.find(is_it).map(|name| (&**overlay, name))
    }
}
