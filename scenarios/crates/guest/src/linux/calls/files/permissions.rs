//! Simulated permissions, for machines with an image and for shared volumes.
//!
//! For the host's kernel, one user without capabilities owns every file. So that root can override
//! a mode, the real file always grants that user access, and the supervisor makes the checks.

use std::fs::{self, Metadata, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::Path;

use nix::libc::{self, R_OK, W_OK, X_OK};

use super::lookup::{Handle, Target, as_path};
use crate::OUTPUT;
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, Fd, OK, Outcome, Pointer, Reply};
use crate::linux::state::files::key;
use crate::linux::state::refusals::Attempt;
use crate::model::abi::{EACCES, EPERM, Errno};
use crate::model::metadata::{Owner, accessible_mode};

impl Kernel {
    /// Returns whether any file has simulated permissions.
    fn has_permissions(&self) -> bool {
        !self.root.overlays.is_empty() || self.root.shared.is_some()
    }

    fn simulates_permissions(&self, file: &Metadata) -> bool {
        let is_in_container = self.config.container.image.is_some() && self.is_writable_device(file.dev());
        !file.is_symlink()
            && (is_in_container || self.is_overlay(file.dev()) || self.files.inodes.is_shared(file.dev()))
    }

    /// Returns the mode that guests see, without the file's type.
    pub(super) fn shown_mode(&mut self, file: &Metadata) -> u32 {
        self.file_inode(key(file)).mode.unwrap_or(file.mode() & 0o7777)
    }

    /// Takes over the mode that the host has just given to a file, and keeps the file accessible.
    pub(super) fn adopt_mode(&mut self, path: &Path, file: &Metadata) -> io::Result<()> {
        if !self.simulates_permissions(file) {
            return Ok(());
        }
        let mode = file.mode() & 0o7777;
        let real = accessible_mode(mode, file.is_dir());
        self.file_inode(key(file)).mode = (real != mode).then_some(mode);
        if real == mode { Ok(()) } else { fs::set_permissions(path, Permissions::from_mode(real)) }
    }

    fn acts_as_owner(&mut self, user: u32, file: &Metadata) -> bool {
        // The processes of all users append to the same file of assertions.
        let output = self.root.mounts.iter().find(|mount| mount.path.as_os_str() == OUTPUT);
        let is_output =
            output.and_then(|mount| mount.device).is_some_and(|index| self.root.devices[index] == file.dev());
        if user == 0 || is_output || self.config.container.image.is_none() || !self.is_writable_device(file.dev()) {
            return true;
        }
        let inode = self.file_inode(key(file));
        user == inode.owner.user || !inode.has_known_owner
    }

    pub(super) fn check_owner(&mut self, call: &Call, file: &Metadata) -> Result<(), Errno> {
        if self.acts_as_owner(self.caller(call).user, file) { Ok(()) } else { Err(EPERM) }
    }

    /// Checks permissions such as `R_OK`.
    pub(super) fn check_access(&mut self, call: &Call, file: &Metadata, wanted: i32) -> Result<(), Errno> {
        self.check_access_as(call, self.caller(call), file, wanted)
    }

    /// Checks the write permission of a path, if it exists.
    pub(in crate::linux::calls) fn check_writable(&mut self, call: &Call, path: &[u8]) -> Result<(), Errno> {
        let file = self.locate(call, libc::AT_FDCWD, as_path(path), true);
        file.map_or(Ok(()), |file| self.check_access(call, &file.metadata, W_OK))
    }

    fn check_access_as(&mut self, call: &Call, caller: Owner, file: &Metadata, wanted: i32) -> Result<(), Errno> {
        if caller.user == 0 || !self.simulates_permissions(file) {
            return Ok(());
        }
        let (mode, group) = (self.shown_mode(file), self.file_inode(key(file)).owner.group);
        let granted = if self.acts_as_owner(caller.user, file) {
            mode >> 6
        } else if caller.group == group || self.credentials(call.tid).groups.contains(&group) {
            mode >> 3
        } else {
            mode
        };
        if wanted as u32 & !granted & 0o7 == 0 { Ok(()) } else { Err(EACCES) }
    }

    /// Checks a change to an entry of a directory. `file` is what the entry names now.
    pub(super) fn check_entry(
        &mut self,
        call: &Call,
        directory: &Metadata,
        file: Option<&Metadata>,
    ) -> Result<(), Errno> {
        self.check_access(call, directory, W_OK | X_OK)?;
        match file.filter(|_| directory.mode() & libc::S_ISVTX != 0) {
            Some(file) => self.check_owner(call, file).or_else(|_| self.check_owner(call, directory)),
            None => Ok(()),
        }
    }

    /// Checks an `open`, and prepares a file of the image for writes.
    pub(super) fn check_open_flags(
        &mut self,
        call: &Call,
        (directory, path): (Fd, &[u8]),
        existing: Option<&mut Handle>,
        flags: i32,
    ) -> Result<(), Failure> {
        let has = |all: i32| flags & all == all;
        match existing {
            _ if !self.has_permissions() => {}
            Some(file) if has(libc::O_TMPFILE) => self.check_entry(call, &file.metadata, None)?,
            Some(file) if !has(libc::O_CREAT | libc::O_EXCL) => {
                if !has(libc::O_WRONLY) {
                    self.check_access(call, &file.metadata, R_OK)?;
                }
                if flags & (libc::O_ACCMODE | libc::O_TRUNC) != 0 && !file.metadata.is_dir() {
                    self.check_access(call, &file.metadata, W_OK)?;
                    self.before_copy_up(file)?;
                }
            }
            None if has(libc::O_CREAT) => {
                if let Some(parent) = as_path(path).parent().and_then(|path| self.locate(call, directory, path, true))
                    && parent.metadata.is_dir()
                {
                    self.check_entry(call, &parent.metadata, None)?;
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Accepts only the current root: entry points drop privileges with `chroot --userspec=USER /`.
    pub(in crate::linux::calls) fn chroot(&mut self, call: &Call, target: Target) -> Reply {
        if self.config.container.image.is_none() || self.caller(call).user != 0 {
            return Err(EPERM.into());
        } else if self.find_target(call, target)?.guest_path().is_some_and(|path| path == Path::new("/")) {
            return OK;
        }
        let need = "`chroot`, which Docker allows and the simulator lacks; disable it in the program's settings";
        self.refusals.add(call.process, need, Attempt::Call, self.time.now);
        Err(EPERM.into())
    }

    pub(in crate::linux::calls) fn access(
        &mut self,
        call: &Call,
        directory: Fd,
        path: Pointer,
        mode: i32,
        flags: i32,
    ) -> Reply {
        let path = self.prepare_target(call, Target::At(directory, path, flags))?;
        if self.has_permissions()
            && mode != libc::F_OK
            && let Some(file) = self.locate(call, directory, as_path(&path), flags & libc::AT_SYMLINK_NOFOLLOW == 0)
        {
            let own = self.credentials(call.tid);
            let real = Owner { user: own.user.real, group: own.group.real };
            let caller = if flags & libc::AT_EACCESS == 0 { real } else { self.caller(call) };
            self.check_access_as(call, caller, &file.metadata, mode)?;
        }
        Ok(Outcome::Pass)
    }
}
