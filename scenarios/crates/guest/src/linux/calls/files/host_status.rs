//! Reads the host's status of a guest's file.
//!
//! A call in the guest's thread costs a second ptrace stop, and `stat` is the most frequent call of
//! a process start. The supervisor therefore looks the file up itself wherever it must get the
//! same result.

use std::fs::{self, Metadata};
use std::mem::offset_of;
use std::os::unix::fs::MetadataExt;

use nix::fcntl::ResolveFlag;
use nix::libc::{self, AT_EMPTY_PATH, AT_NO_AUTOMOUNT, AT_SYMLINK_NOFOLLOW};
use syscalls::Sysno;

use super::lookup::{Handle, Target, as_path, host_link};
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, Fd, Pointer};
use crate::linux::tracing::memory::u64_at;
use crate::model::abi::{ENOENT, Errno};

/// The flags that Linux accepts for every file. The thread reports the error for others.
const KNOWN_FLAGS: i32 = AT_EMPTY_PATH | AT_NO_AUTOMOUNT | AT_SYMLINK_NOFOLLOW;

/// The fields of the host's `stat` from which the guest's are derived.
pub(super) struct HostStatus {
    pub(super) device: u64,
    pub(super) inode: u64,
    pub(super) links: u64,
    pub(super) mode: u32,
    pub(super) special_device: u64,
    pub(super) size: u64,
    pub(super) sectors: u64,
    /// In seconds since the epoch.
    pub(super) modified: i64,
    pub(super) modified_nanos: u64,
}

impl HostStatus {
    fn of(file: &Metadata) -> HostStatus {
        HostStatus {
            device: file.dev(),
            inode: file.ino(),
            links: file.nlink(),
            mode: file.mode(),
            special_device: file.rdev(),
            size: file.size(),
            sectors: file.blocks(),
            modified: file.mtime(),
            modified_nanos: file.mtime_nsec() as u64,
        }
    }

    fn decode(bytes: &[u8]) -> HostStatus {
        HostStatus {
            device: u64_at(bytes, offset_of!(libc::stat, st_dev)),
            inode: u64_at(bytes, offset_of!(libc::stat, st_ino)),
            links: u64_at(bytes, offset_of!(libc::stat, st_nlink)),
            mode: u64_at(bytes, offset_of!(libc::stat, st_mode)) as u32,
            special_device: u64_at(bytes, offset_of!(libc::stat, st_rdev)),
            size: u64_at(bytes, offset_of!(libc::stat, st_size)),
            sectors: u64_at(bytes, offset_of!(libc::stat, st_blocks)),
            modified: u64_at(bytes, offset_of!(libc::stat, st_mtime)) as i64,
            modified_nanos: u64_at(bytes, offset_of!(libc::stat, st_mtime_nsec)),
        }
    }
}

fn of_descriptor(call: &Call, fd: Fd) -> Option<Metadata> {
    // `AT_FDCWD` is no descriptor for `fstat`.
    if fd < 0 { None } else { fs::metadata(host_link(call, fd)).ok() }
}

impl Kernel {
    /// Returns the status of `target`, whose path is `path`. It may overwrite `buffer`.
    pub(super) fn host_status(
        &mut self,
        call: &Call,
        target: Target,
        path: &[u8],
        buffer: Pointer,
    ) -> Result<HostStatus, Failure> {
        if let Some(file) = self.status_without_stop(call, target, path)? {
            return Ok(HostStatus::of(&file));
        }
        match target {
            Target::Descriptor(fd) => self.execute(call, Sysno::fstat, &[fd as u64, buffer]),
            Target::At(fd, path, flags) => {
                self.execute(call, Sysno::newfstatat, &[fd as u64, path, buffer, flags as u64])
            }
        }?;
        let bytes = call.memory.read(buffer, size_of::<libc::stat>())?;
        Ok(HostStatus::decode(&bytes))
    }

    /// Returns `None` if only the thread can tell the result.
    fn status_without_stop(&self, call: &Call, target: Target, path: &[u8]) -> Result<Option<Metadata>, Errno> {
        match target {
            Target::Descriptor(fd) => Ok(of_descriptor(call, fd)),
            Target::At(.., flags) if flags & !KNOWN_FLAGS != 0 => Ok(None),
            Target::At(fd, _, flags) if path.is_empty() && flags & AT_EMPTY_PATH != 0 => Ok(of_descriptor(call, fd)),
            Target::At(.., flags) => self.status_in_image(path, flags & AT_SYMLINK_NOFOLLOW == 0),
        }
    }

    /// Looks up an absolute path that stays inside the image. Elsewhere, the supervisor may search
    /// directories that the guest may not, and `/proc/self` is another process.
    fn status_in_image(&self, path: &[u8], follows: bool) -> Result<Option<Metadata>, Errno> {
        if self.config.container.image.is_none() || !path.starts_with(b"/") {
            return Ok(None);
        }
        let resolve = ResolveFlag::RESOLVE_IN_ROOT | ResolveFlag::RESOLVE_NO_XDEV;
        match Handle::resolve(self.root.top.directory(), as_path(path), follows, resolve) {
            Ok(file) => Ok(Some(file.metadata)),
            Err(ENOENT) => Err(ENOENT),
            Err(_) => Ok(None),
        }
    }
}
