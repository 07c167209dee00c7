//! The files that a frozen process keeps mapped, such as a library that a JVM has extracted.
//!
//! A private mapping shows later writes to its file, and loses its own pages at a truncation. A
//! snapshot is therefore valid only while no run has changed such a file in place.

use std::fs::{self, File};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, UNIX_EPOCH};

use nix::unistd::Pid;

use super::tree::Tree;
use super::unsupported;
use crate::Error;
use crate::linux::kernel::Kernel;
use crate::linux::tracing::identity::Identity;
use crate::linux::tracing::status::Mapping;
use crate::linux::x86_64::{vdso, voidstar};

/// Returns the mark of a file: the nanoseconds of a modification time in the first second of 1970.
fn mark_of(file: &File) -> Result<Option<i64>, Error> {
    let file = file.metadata()?;
    Ok((file.mtime() == 0).then_some(file.mtime_nsec()))
}

/// A file with a modification time that any write replaces. Guests see the times of the model.
pub(super) struct MarkedFile {
    file: File,
    mark: Option<i64>,
}

impl MarkedFile {
    fn new(path: &Path) -> Result<MarkedFile, Error> {
        static MARKS: AtomicU64 = AtomicU64::new(0);
        let file = File::open(path)?;
        // An earlier snapshot may rely on the present mark.
        if mark_of(&file)?.is_none() {
            file.set_modified(UNIX_EPOCH + Duration::from_nanos(MARKS.fetch_add(1, Relaxed)))?;
        }
        Ok(MarkedFile { mark: mark_of(&file)?, file })
    }

    pub(super) fn check_unchanged(&self) -> Result<(), Error> {
        let is_unchanged = mark_of(&self.file)? == self.mark;
        if is_unchanged { Ok(()) } else { unsupported("a change to a library or another privately mapped file") }
    }
}

/// Collects the writable files that the processes of a machine have mapped.
pub(super) struct MappedFiles<'a> {
    trees: &'a [Tree],
    pub(super) marked: Vec<MarkedFile>,
    known: Vec<PathBuf>,
}

/// Returns whether guests cannot have written a file.
fn is_constant(kernel: &Kernel, name: &str, file: &fs::Metadata) -> bool {
    match kernel.root.overlays.first() {
        Some(image) if [file.dev(), image.merged.device] == [kernel.root.devices[0]; 2] => {
            image.upper.path().join(name).symlink_metadata().is_err()
        }
        _ => !kernel.root.devices.contains(&file.dev()) || kernel.is_unchanged((file.dev(), file.ino())),
    }
}

fn is_file_of(mapping: &Mapping, link: &Path) -> bool {
    fs::metadata(link).is_ok_and(|file| file.key() == (mapping.device, mapping.inode))
}

fn is_open(kernel: &Kernel, mapping: &Mapping) -> bool {
    let tables =
        kernel.processes.values().filter_map(|process| fs::read_dir(format!("/proc/{}/fd", process.host)).ok());
    tables.flatten().flatten().any(|descriptor| is_file_of(mapping, &descriptor.path()))
}

impl<'a> MappedFiles<'a> {
    pub(super) fn new(trees: &'a [Tree]) -> MappedFiles<'a> {
        MappedFiles { trees, marked: Vec::new(), known: Vec::new() }
    }

    /// Returns a present name of a mapping's file, if the snapshot has its content.
    pub(super) fn path_of(&self, mapping: &Mapping) -> Option<PathBuf> {
        self.trees.iter().find_map(|tree| tree.find((mapping.device, mapping.inode)))
    }

    /// Returns whether a deleted file has no descriptor, and is in a tmpfs without a disk model.
    pub(super) fn is_unreachable_in_memory(kernel: &Kernel, mapping: &Mapping) -> bool {
        let device = mapping.device;
        kernel.root.devices.contains(&device)
            && !kernel.data.covers(device)
            && !kernel.is_overlay(device)
            && !is_open(kernel, mapping)
    }

    /// Accepts a private mapping, unless a run could change its file unnoticed.
    pub(super) fn add_private(&mut self, kernel: &Kernel, process: Pid, mapping: &Mapping) -> Result<(), Error> {
        let Some(name) = mapping.name.strip_prefix('/') else { return Ok(()) };
        let path = kernel.sandbox.host_path(&mapping.name);
        let is_bundled =
            mapping.name == vdso::PATH || Path::new(name).file_name() == Path::new(voidstar::PATH).file_name();
        let named = fs::metadata(&path).ok();
        if is_bundled || named.as_ref().is_some_and(|file| is_constant(kernel, name, file)) {
            return Ok(());
        }
        let Some(path) = named.map(|_| path).or_else(|| self.path_of(mapping)) else {
            return if is_open(kernel, mapping) {
                unsupported("a private mapping of an open deleted file")
            } else {
                Ok(())
            };
        };
        // The frozen process keeps it busy after the original has ended. On a test machine, the
        // supervisor sees the result of each opening for a write, and so notices `ETXTBSY`. No
        // fault makes it rewrite such a file itself, unless that is in a shared volume.
        let executable = fs::metadata(format!("/proc/{process}/exe"))?;
        let is_watched = kernel.root.project_device.is_some() && kernel.root.shared.is_none();
        if !is_watched && fs::metadata(&path)?.key() == executable.key() {
            return unsupported("an executable that a program has written");
        }
        if !self.known.contains(&path) {
            self.marked.push(MarkedFile::new(&path)?);
            self.known.push(path);
        }
        Ok(())
    }
}
