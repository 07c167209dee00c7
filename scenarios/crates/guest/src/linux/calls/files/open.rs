//! Opens files.

use std::fs;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::FileTypeExt;
use std::path::Path;

use nix::fcntl::{ResolveFlag, readlinkat};
use nix::libc;
use syscalls::Sysno;

use super::lookup::{Handle, as_path, host_link};
use crate::linux::calls::storage::STORAGE_FLAGS;
use crate::linux::kernel::Kernel;
use crate::linux::kernel::procfs::descriptor_of;
use crate::linux::state::call::{Call, Failure, Fd, Outcome, Pointer, Reply, fail};
use crate::linux::tracing::memory::to_bytes;
use crate::linux::tracing::sys::PAGE;
use crate::linux::x86_64::vdso::SCRATCH_ADDRESS;
use crate::model::abi::{E2BIG, EAGAIN, EINVAL, ELOOP, ENAMETOOLONG, ENOENT};
use crate::model::file::{File, Kind};

/// The size of `open_how`.
const HOW_SIZE: usize = 24;

/// The flags that `O_PATH` does not override.
const PATH_FLAGS: i32 = libc::O_PATH | libc::O_CLOEXEC | libc::O_DIRECTORY | libc::O_NOFOLLOW;

/// The limit on symbolic links in one lookup.
const MAX_LINKS: usize = 40;

fn has(flags: i32, all: i32) -> bool {
    flags & all == all
}

fn follows(flags: i32) -> bool {
    !has(flags, libc::O_NOFOLLOW) && !has(flags, libc::O_CREAT | libc::O_EXCL)
}

/// Returns the absolute path of what `path` names under `RESOLVE_IN_ROOT`. It need not exist.
fn path_in_root(root: &Path, path: &Path, follows: bool) -> Result<Vec<u8>, Failure> {
    let find = |path: &Path| Handle::below(root, path, false, ResolveFlag::RESOLVE_IN_ROOT);
    let mut path = Path::new("/").join(path);
    for _ in 0..=MAX_LINKS {
        let parent = path.parent().unwrap_or(&path).join(".");
        let absolute = match find(&path) {
            Ok(link) if follows && link.metadata.is_symlink() => {
                path = parent.join(readlinkat(&link.file, "")?);
                continue;
            }
            Ok(file) => file.guest_path(),
            Err(_) => find(&parent)?.guest_path().zip(path.file_name()).map(|(parent, name)| parent.join(name)),
        };
        return Ok(absolute.ok_or(ENOENT)?.into_os_string().into_encoded_bytes());
    }
    Err(ELOOP.into())
}

impl Kernel {
    pub(in crate::linux::calls) fn open(
        &mut self,
        call: &mut Call,
        directory: Fd,
        address: Pointer,
        flags: i32,
    ) -> Reply {
        let path = call.memory.read_path(address)?;
        let flags = if has(flags, libc::O_PATH) { flags & PATH_FLAGS } else { flags };
        if let Some(reply) = self.open_special(call, &path, flags) {
            return reply;
        }
        call.free = flags & libc::O_ACCMODE == 0;
        if let Some(outcome) = self.open_proc(call, directory, &path, flags)? {
            return Ok(outcome);
        } else if has(flags, libc::O_PATH) || path.is_empty() {
            self.report_lookup(call, directory, &path, None);
            return Ok(Outcome::Pass);
        }
        let mut existing = self.locate(call, directory, as_path(&path), false);
        let mut stream = descriptor_of(&path);
        if let Some(link) = existing.take_if(|file| file.metadata.is_symlink() && follows(flags)) {
            // Containers often link a log file to a standard stream.
            let target = readlinkat(&link.file, "")?;
            if stream.is_none() && Path::new(&target).is_absolute() {
                stream = descriptor_of(target.as_bytes());
                if stream.is_none()
                    && let Some(outcome) = self.open_proc(call, libc::AT_FDCWD, target.as_bytes(), flags)?
                {
                    return Ok(outcome);
                }
                self.prepare_proc(call, libc::AT_FDCWD, target.as_bytes(), true)?;
            }
            existing = self.locate(call, directory, as_path(&path), true);
        }
        if let Some((fd, file)) = stream.and_then(|fd| Some((fd, self.file(call, fd)?))) {
            let command = if has(flags, libc::O_CLOEXEC) { libc::F_DUPFD_CLOEXEC } else { libc::F_DUPFD };
            let copy = self.execute(call, Sysno::fcntl, &[fd as u64, command as u64])?;
            return self.install(call, copy, file);
        }
        self.report_lookup(call, directory, &path, existing.as_ref());
        self.check_open_flags(call, (directory, &path), existing.as_mut(), flags)?;
        if let Some(file) = existing.as_ref().filter(|_| has(flags, libc::O_TRUNC)) {
            self.data.before_change(&file.host_path(), &file.metadata)?;
        }
        let is_random = |path: &Path| path == Path::new("/dev/urandom") || path == Path::new("/dev/random");
        match &existing {
            Some(fifo) if fifo.metadata.file_type().is_fifo() => {
                call.free = false;
                self.open_fifo(call, (directory, address), flags, &fifo.file)
            }
            Some(device)
                if device.metadata.file_type().is_char_device() && is_random(&fs::read_link(device.host_path())?) =>
            {
                let fd = self.forward(call)?;
                self.install(call, fd, File::new(Kind::Random, has(flags, libc::O_NONBLOCK)))
            }
            _ => {
                let opened = self.open_real(call, directory, &path, flags, existing.is_some());
                let link = existing.as_ref().map(Handle::host_path);
                let reply = opened.and_then(|opened| self.attach_sink(call, opened, flags, link));
                self.check_record_open(call, &path, reply)
            }
        }
    }

    fn open_real(&mut self, call: &mut Call, directory: Fd, path: &[u8], flags: i32, exists: bool) -> Reply {
        let is_temporary = has(flags, libc::O_TMPFILE);
        // A probe for loops can interrupt a passed call, and so the copy of an image's file.
        let may_copy_up = flags & libc::O_ACCMODE != 0 && !self.root.overlays.is_empty();
        let outcome = if flags & STORAGE_FLAGS != 0 {
            self.open_to_write(call, directory, path, flags, exists)?
        } else if is_temporary || may_copy_up || self.files.wants(libc::IN_OPEN | libc::IN_CLOSE) {
            Outcome::Return(self.forward(call)?)
        } else {
            return Ok(Outcome::Pass);
        };
        let outcome = self.complete_on_host(call, outcome)?;
        let Outcome::Return(fd) = outcome else { return Ok(outcome) };
        let file = Handle::of(call, fd as Fd)?;
        let is_new =
            is_temporary || (has(flags, libc::O_CREAT) && !exists && !self.files.inodes.contains_key(&file.key()));
        if is_new {
            self.record_new_file(call, &file);
            self.adopt_mode(&file.host_path(), &file.metadata)?;
        }
        self.note_open(call, fd as Fd, flags);
        if !is_new && has(flags, libc::O_TRUNC) && file.metadata.is_file() {
            self.record_truncation(&file, 0);
        }
        Ok(outcome)
    }

    pub(in crate::linux::calls) fn memfd_create(&mut self, call: &Call) -> Reply {
        let fd = self.forward(call)?;
        self.record_new_file(call, &Handle::of(call, fd as Fd)?);
        Ok(Outcome::Return(fd))
    }

    /// Checks the arguments and the restrictions of `openat2`, and continues as `openat`.
    pub(in crate::linux::calls) fn openat2(
        &mut self,
        call: &mut Call,
        directory: Fd,
        mut address: Pointer,
        how: Pointer,
        size: usize,
    ) -> Reply {
        if size < HOW_SIZE {
            return fail(EINVAL);
        } else if size > PAGE || call.memory.read(how, size)?[HOW_SIZE..].iter().any(|&byte| byte != 0) {
            return fail(E2BIG);
        }
        let [flags, mode, resolve] = call.memory.read_words(how)?;
        let creates = has(flags as i32, libc::O_CREAT);
        let modes = if creates || has(flags as i32, libc::O_TMPFILE) { 0o7777 } else { 0 };
        let valid = if has(flags as i32, libc::O_PATH) { PATH_FLAGS as u64 } else { 0o37_777_703 };
        if flags & !valid != 0 || mode & !modes != 0 || resolve >= 2 * libc::RESOLVE_CACHED {
            return fail(EINVAL);
        } else if resolve & libc::RESOLVE_CACHED != 0 {
            return fail(EAGAIN); // The host's cache must not decide.
        }
        let (path, follows) = (call.memory.read_path(address)?, follows(flags as i32));
        if resolve != 0 && !call.retried {
            self.prepare_proc(call, directory, &path, follows)?;
            match self.check_resolution(call, directory, address, follows, resolve) {
                Err(Failure::Errno(ENOENT)) if creates && !path.is_empty() => {}
                result => result?,
            }
            if resolve & libc::RESOLVE_IN_ROOT != 0 {
                let absolute = path_in_root(&host_link(call, directory), as_path(&path), follows)?;
                if absolute.len() >= PAGE / 2 {
                    return fail(ENAMETOOLONG);
                }
                address = SCRATCH_ADDRESS;
                call.memory.write(address, &[&absolute[..], &[0]].concat())?;
            }
        }
        let original = (call.number, call.args);
        (call.number, call.args) = (Sysno::openat, [directory as u64, address, flags, mode, 0, 0]);
        let reply = self.open(call, directory, address, flags as i32);
        let reply = reply.and_then(|outcome| self.complete_on_host(call, outcome));
        (call.number, call.args) = original;
        reply
    }

    /// Lets the host resolve a path under the restrictions of `openat2`.
    fn check_resolution(
        &mut self,
        call: &Call,
        directory: Fd,
        path: Pointer,
        follows: bool,
        resolve: u64,
    ) -> Result<(), Failure> {
        let flags = libc::O_PATH | if follows { 0 } else { libc::O_NOFOLLOW };
        call.memory.write(SCRATCH_ADDRESS, &to_bytes(&[flags as u64, 0, resolve]))?;
        loop {
            match self.execute(call, Sysno::openat2, &[directory as u64, path, SCRATCH_ADDRESS, HOW_SIZE as u64]) {
                Err(Failure::Errno(EAGAIN)) => {} // Some process on the host has renamed a file.
                fd => return self.execute(call, Sysno::close, &[fd? as u64]).map(drop),
            }
        }
    }
}
