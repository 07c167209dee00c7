//! Finds the file that a call refers to.

use std::ffi::OsStr;
use std::fs::{self, File, Metadata};
use std::os::fd::AsRawFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use nix::fcntl::{OFlag, OpenHow, ResolveFlag, open, openat2};
use nix::libc;
use nix::sys::stat::Mode;
use syscalls::Sysno;

use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, Fd, Outcome, Pointer, Reply};
use crate::linux::state::files::{Place, key};
use crate::linux::tracing::identity::Identity;
use crate::model::abi::{EBADF, EINVAL, EMFILE, ENOENT, Errno};
use crate::model::metadata::Key;

/// The file argument of a call.
#[derive(Clone, Copy)]
pub(in crate::linux::calls) enum Target {
    Descriptor(Fd),
    /// A directory, a path relative to it, and `AT_` flags.
    At(Fd, Pointer, i32),
}

impl Target {
    pub(in crate::linux::calls) fn path(path: Pointer) -> Target {
        Target::At(libc::AT_FDCWD, path, 0)
    }

    /// A path whose last component is not followed.
    pub(in crate::linux::calls) fn link(path: Pointer) -> Target {
        Target::At(libc::AT_FDCWD, path, libc::AT_SYMLINK_NOFOLLOW)
    }
}

/// The supervisor's `O_PATH` descriptor of a guest's file.
pub(super) struct Handle {
    pub(super) file: File,
    /// Its metadata when it was found.
    pub(super) metadata: Metadata,
}

pub(super) fn as_path(path: &[u8]) -> &Path {
    Path::new(OsStr::from_bytes(path))
}

/// Returns the host's link to a descriptor, or to the working directory for `AT_FDCWD`.
pub(super) fn host_link(call: &Call, fd: Fd) -> PathBuf {
    let tid = call.memory.0;
    if fd == libc::AT_FDCWD { format!("/proc/{tid}/cwd") } else { format!("/proc/{tid}/fd/{fd}") }.into()
}

fn open_path(link: &Path) -> Result<File, Errno> {
    open(link, OFlag::O_PATH | OFlag::O_CLOEXEC, Mode::empty()).map(File::from).map_err(|_| EBADF)
}

impl Handle {
    fn new(file: File) -> Result<Handle, Errno> {
        Ok(Handle { metadata: file.metadata().map_err(|_| ENOENT)?, file })
    }

    pub(super) fn of(call: &Call, fd: Fd) -> Result<Handle, Errno> {
        Handle::new(open_path(&host_link(call, fd))?)
    }

    /// Resolves a path. `resolve` must confine it to `base`.
    pub(super) fn below(base: &Path, path: &Path, follows: bool, resolve: ResolveFlag) -> Result<Handle, Errno> {
        Handle::resolve(&open_path(base)?, path, follows, resolve)
    }

    /// Like [`Handle::below`], for an open directory.
    pub(super) fn resolve(base: &File, path: &Path, follows: bool, resolve: ResolveFlag) -> Result<Handle, Errno> {
        let flags = OFlag::O_PATH | OFlag::O_CLOEXEC | if follows { OFlag::empty() } else { OFlag::O_NOFOLLOW };
        loop {
            match openat2(base, path, OpenHow::new().flags(flags).resolve(resolve)) {
                // The kernel gives up on `..` if any process on the host renames something.
                Err(nix::Error::EAGAIN) => {}
                result => return Handle::new(result.map_err(|error| Errno(error as i32))?.into()),
            }
        }
    }

    pub(super) fn key(&self) -> Key {
        key(&self.metadata)
    }

    pub(super) fn host_path(&self) -> PathBuf {
        format!("/proc/self/fd/{}", self.file.as_raw_fd()).into()
    }

    pub(super) fn guest_path(&self) -> Option<PathBuf> {
        fs::read_link(self.host_path()).ok()
    }
}

impl Kernel {
    /// Returns the path of a target, which is empty for a descriptor, and prepares it in `/proc`.
    pub(super) fn prepare_target(&mut self, call: &Call, target: Target) -> Result<Vec<u8>, Failure> {
        let Target::At(directory, path, flags) = target else { return Ok(Vec::new()) };
        let path = call.memory.read_path(path)?;
        // `ls` and `find` follow no links, and expect each listed entry to exist.
        if flags & libc::AT_SYMLINK_NOFOLLOW == 0 {
            self.hide_voidstar(call, &path)?;
        }
        if !path.is_empty() {
            self.report_lookup(call, directory, &path, None);
            self.prepare_proc(call, directory, &path, flags & libc::AT_SYMLINK_NOFOLLOW == 0)?;
        }
        Ok(path)
    }

    /// Claims the shared files and directories on which the lookup of a path depends.
    pub(in crate::linux) fn claim_path(&self, call: &Call, directory: Fd, path: &[u8]) {
        let Some(device) = self.data.shared_device() else { return };
        let mut found = as_path(path).ancestors().filter_map(|part| self.locate(call, directory, part, true));
        let Some(deepest) = found.next().filter(|file| file.key().0 == device) else { return };
        // With symbolic links or a relative path, these are not the directories that it names.
        let real = deepest.guest_path().filter(|real| real != as_path(path));
        let parents =
            real.iter().flat_map(|real| real.ancestors()).filter_map(|part| self.locate_absolute(part, false));
        found.chain(parents).chain([deepest]).for_each(|file| self.data.claim(file.key()));
    }

    /// Lets the host execute a call that only looks up a path.
    pub(in crate::linux::calls) fn look_up(&mut self, call: &Call, target: Target) -> Reply {
        self.prepare_target(call, target).map(|_| Outcome::Pass)
    }

    fn locate_absolute(&self, path: &Path, follows: bool) -> Option<Handle> {
        Handle::resolve(self.root.top.directory(), path, follows, ResolveFlag::RESOLVE_IN_ROOT).ok()
    }

    /// Resolves a path without a ptrace stop. This has the supervisor's permissions, and follows no
    /// magic link. The empty path is the directory itself.
    pub(super) fn locate(&self, call: &Call, directory: Fd, path: &Path, follows: bool) -> Option<Handle> {
        if path.is_absolute() {
            return self.locate_absolute(path, follows);
        } else if path.as_os_str().is_empty() {
            return Handle::of(call, directory).ok();
        }
        let base = host_link(call, directory);
        match Handle::below(&base, path, follows, ResolveFlag::RESOLVE_BENEATH) {
            Err(Errno(libc::EXDEV)) => self.locate_absolute(&fs::read_link(base).ok()?.join(path), follows),
            found => found.ok(),
        }
    }

    /// Resolves a target in the calling thread, so that it fails as the call would.
    pub(super) fn find_target(&mut self, call: &Call, target: Target) -> Result<Handle, Failure> {
        let path = self.prepare_target(call, target)?;
        match target {
            Target::Descriptor(fd) => {
                // The link of an `O_PATH` descriptor has no permissions.
                let is_open = fs::symlink_metadata(host_link(call, fd)).is_ok_and(|link| link.mode() & 0o600 != 0);
                if fd >= 0 && is_open { Ok(Handle::of(call, fd)?) } else { Err(EBADF.into()) }
            }
            Target::At(.., flags) if flags & !(libc::AT_SYMLINK_NOFOLLOW | libc::AT_EMPTY_PATH) != 0 => {
                Err(EINVAL.into())
            }
            Target::At(fd, _, flags) if path.is_empty() && flags & libc::AT_EMPTY_PATH != 0 => {
                Ok(Handle::of(call, fd)?)
            }
            Target::At(directory, address, flags) => {
                let follows = flags & libc::AT_SYMLINK_NOFOLLOW == 0;
                let flags = libc::O_PATH | if follows { 0 } else { libc::O_NOFOLLOW };
                let fd = match self.execute(call, Sysno::openat, &[directory as u64, address, flags as u64]) {
                    Err(Failure::Errno(EMFILE)) => {
                        return Ok(self.locate(call, directory, as_path(&path), follows).ok_or(ENOENT)?);
                    }
                    result => result?,
                };
                let handle = Handle::of(call, fd as Fd);
                self.execute(call, Sysno::close, &[fd as u64])?;
                Ok(handle?)
            }
        }
    }

    /// Returns the directory of a file, and its name there.
    pub(super) fn parent_of(&self, file: &Handle) -> Option<(Handle, Vec<u8>)> {
        let path = file.guest_path().filter(|path| path.is_absolute())?;
        let name = path.file_name()?.as_bytes();
        let name = name.strip_suffix(b" (deleted)").filter(|_| file.metadata.nlink() == 0).unwrap_or(name);
        let parent = self.locate_absolute(path.parent()?, true)?;
        // The name of an `O_TMPFILE` file holds the host's inode number.
        let is_unnamed = file.metadata.nlink() == 0 && name == format!("#{}", file.metadata.id()).as_bytes();
        let number = self.files.numbers.get(&file.key()).filter(|_| is_unnamed);
        Some((parent, number.map_or_else(|| name.to_vec(), |number| format!("#{number}").into())))
    }

    pub(super) fn place_of(&self, file: &Handle) -> Option<Place> {
        let (parent, name) = self.parent_of(file)?;
        (parent.metadata.dev() == file.metadata.dev()).then(|| Place { directory: parent.key(), name })
    }
}
