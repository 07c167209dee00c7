//! Changes the mode, owner, times and size of files.

use std::fs::{self, Permissions};
use std::os::unix::fs::{FileTypeExt, PermissionsExt};

use nix::libc;
use nix::sys::statvfs::{FsFlags, fstatvfs};

use super::lookup::{Handle, Target};
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, Fd, OK, Outcome, Pointer, Reply, fail};
use crate::model::abi::{EINVAL, EPERM, EROFS, MICROSECOND, SECOND};
use crate::model::metadata::{Owner, Timestamp};

/// The id with which `chown` leaves the user or group as it is.
const UNCHANGED: u32 = u32::MAX;

/// How a call passes the access and modification times.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::linux::calls) enum TimeFormat {
    Seconds,
    Timeval,
    Timespec,
}

impl TimeFormat {
    /// Reads both times. `None` leaves one unchanged.
    fn read(self, call: &Call, address: Pointer, now: Timestamp) -> Result<[Option<Timestamp>; 2], Failure> {
        if address == 0 {
            return Ok([Some(now); 2]);
        } else if self == TimeFormat::Seconds {
            return Ok(call.memory.read_words(address)?.map(|seconds| Some(Timestamp::new(seconds as i64, 0))));
        }
        let unit = if self == TimeFormat::Timeval { MICROSECOND } else { 1 };
        let decode = |seconds: u64, fraction: u64| match (self, fraction as i64) {
            (TimeFormat::Timespec, libc::UTIME_NOW) => Ok(Some(now)),
            (TimeFormat::Timespec, libc::UTIME_OMIT) => Ok(None),
            _ if fraction < SECOND / unit => Ok(Some(Timestamp::new(seconds as i64, fraction * unit))),
            _ => Err(EINVAL),
        };
        let words: [u64; 4] = call.memory.read_words(address)?;
        Ok([decode(words[0], words[1])?, decode(words[2], words[3])?])
    }
}

impl Kernel {
    /// Finds a file whose metadata is to change.
    pub(super) fn find_writable(&mut self, call: &Call, target: Target) -> Result<Handle, Failure> {
        let file = self.find_target(call, target)?;
        // Devices are read-only mounts of the host's, but only the supervisor's record changes.
        let is_read_only = fstatvfs(&file.file)?.flags().contains(FsFlags::ST_RDONLY);
        if is_read_only && !file.metadata.file_type().is_char_device() { Err(EROFS.into()) } else { Ok(file) }
    }

    pub(super) fn record_change(&mut self, file: &Handle, event: u32) {
        self.file_inode(file.key()).times.changed = self.file_time();
        self.notify_watches(file, event);
    }

    pub(in crate::linux::calls) fn chmod(&mut self, call: &Call, target: Target) -> Reply {
        let mut file = self.find_target(call, target)?;
        self.check_owner(call, &file.metadata)?;
        self.before_copy_up(&mut file)?;
        self.data.before_change(&file.host_path(), &file.metadata)?;
        self.forward(call)?;
        self.adopt_mode(&file.host_path(), &file.file.metadata()?)?;
        self.data.change_mode(&file.file.metadata()?);
        self.record_change(&file, libc::IN_ATTRIB);
        OK
    }

    pub(in crate::linux::calls) fn chown(&mut self, call: &Call, target: Target, user: u32, group: u32) -> Reply {
        let mut file = self.find_writable(call, target)?;
        let (caller, old) = (self.caller(call).user, self.file_inode(file.key()).owner);
        let or = |new, old| if new == UNCHANGED { old } else { new };
        let new = Owner { user: or(user, old.user), group: or(group, old.group) };
        let is_request = (user, group) != (UNCHANGED, UNCHANGED);
        let is_own_group = new.group == old.group || self.is_in_group(call, new.group);
        if is_request && caller != 0 && !(caller == old.user && caller == new.user && is_own_group) {
            return fail(EPERM);
        }
        let mode = self.shown_mode(&file.metadata);
        let privileges = libc::S_ISUID | if mode & libc::S_IXGRP == 0 { 0 } else { libc::S_ISGID };
        if mode & privileges != 0 && !file.metadata.is_dir() && self.keeps_times(&file.metadata) {
            self.before_copy_up(&mut file)?;
            self.data.before_change(&file.host_path(), &file.metadata)?;
            fs::set_permissions(file.host_path(), Permissions::from_mode(mode & !privileges))?;
            self.adopt_mode(&file.host_path(), &file.file.metadata()?)?;
            self.data.change_mode(&file.file.metadata()?);
        }
        let inode = self.file_inode(file.key());
        inode.owner = new;
        inode.has_known_owner |= user != UNCHANGED;
        self.record_change(&file, if is_request { libc::IN_ATTRIB } else { 0 });
        OK
    }

    pub(in crate::linux::calls) fn set_times(
        &mut self,
        call: &Call,
        target: Target,
        times: Pointer,
        format: TimeFormat,
    ) -> Reply {
        let [accessed, modified] = format.read(call, times, self.file_time())?;
        let event = match (accessed, modified) {
            (None, None) => return OK,
            (Some(_), None) => libc::IN_ACCESS,
            (None, Some(_)) => libc::IN_MODIFY,
            (Some(_), Some(_)) => libc::IN_ATTRIB,
        };
        let target = match target {
            Target::At(libc::AT_FDCWD, ..) => target,
            Target::At(fd, 0, 0) => Target::Descriptor(fd),
            Target::At(_, 0, _) => return fail(EINVAL),
            _ => target,
        };
        let file = self.find_writable(call, target)?;
        let times = &mut self.file_inode(file.key()).times;
        (times.accessed, times.modified) = (accessed.unwrap_or(times.accessed), modified.unwrap_or(times.modified));
        self.record_change(&file, event);
        OK
    }

    pub(super) fn record_truncation(&mut self, file: &Handle, len: u64) {
        let (now, inode) = (self.file_time(), self.file_inode(file.key()));
        inode.times.modify(now);
        inode.reserved = inode.reserved.min(len);
        self.notify_watches(file, libc::IN_MODIFY);
    }

    pub(in crate::linux::calls) fn set_size(&mut self, call: &mut Call, target: Target, len: u64) -> Reply {
        let mut file = self.find_target(call, target)?;
        if matches!(target, Target::At(..)) {
            self.check_access(call, &file.metadata, libc::W_OK)?;
            self.before_copy_up(&mut file)?;
        }
        self.data.before_change(&file.host_path(), &file.metadata)?;
        let outcome = match target {
            Target::Descriptor(fd) => self.ftruncate(call, fd)?,
            Target::At(..) if self.data.adopts(file.key().0) => {
                self.forward(call)?;
                self.record_size(&file.file.metadata()?);
                Outcome::Return(0)
            }
            Target::At(_, path, _) => self.truncate(call, path)?,
        };
        let outcome = self.complete_on_host(call, outcome)?;
        self.record_truncation(&file, len);
        Ok(outcome)
    }

    pub(in crate::linux::calls) fn reserve(
        &mut self,
        call: &mut Call,
        fd: Fd,
        mode: i32,
        offset: u64,
        len: u64,
    ) -> Reply {
        let outcome = self.fallocate(call, fd, mode, offset, len)?;
        let Outcome::Return(0) = outcome else { return Ok(outcome) };
        match self.note_use(call, fd, libc::IN_MODIFY).map(|file| self.file_inode(file)) {
            Some(inode) if mode & libc::FALLOC_FL_PUNCH_HOLE == 0 => inode.reserve(offset, len),
            Some(inode) => inode.reserved = inode.reserved.saturating_sub(len),
            None => {}
        }
        OK
    }
}
