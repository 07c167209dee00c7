//! Writes to files. The host's kernel executes them; those in the data directory also go to the
//! durability model, and meet the disk's faults.

mod aio;
mod direct;
mod space;
mod sync;

use std::collections::BTreeMap;
use std::fs::{self, Metadata};
use std::io;
use std::ops::Range;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::PathBuf;

use nix::libc;
use shaketable_sim::result::CrashSite;
use syscalls::Sysno;

use crate::linux::calls::sites::Step;
use crate::linux::data_directory::open_for_writing;
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, Fd, OK, Outcome, Pointer, Reply, descriptor_path, fail};
use crate::linux::tracing::identity::Identity;
use crate::linux::tracing::memory::Data;
use crate::linux::tracing::status::position_and_flags;
use crate::model::abi::{EBADF, EFBIG, EINVAL, ENODEV, EOPNOTSUPP, Errno};
use crate::model::disk::{Id, SECTOR, Target, WHOLE_FILE};

/// The flags with which `open` must go through [`Kernel::open_to_write`].
pub(super) const STORAGE_FLAGS: i32 = libc::O_CREAT | libc::O_TRUNC | libc::O_DIRECT | direct::MARKER;

/// The largest file on ext4 with 4 KiB blocks.
const MAX_FILE_SIZE: u64 = (1 << 44) - 4096;

/// Returns the status flags that have the effect of these `RWF_` flags.
fn implied_flags(options: i32) -> i32 {
    let pairs = [(libc::RWF_DSYNC, libc::O_DSYNC), (libc::RWF_SYNC, libc::O_SYNC), (libc::RWF_APPEND, libc::O_APPEND)];
    pairs.iter().filter(|(option, _)| options & option != 0).fold(0, |flags, (_, flag)| flags | flag)
}

/// Returns the sync that must follow a write with these status flags.
fn implied_sync(id: Id, flags: i32, range: Range<u64>) -> Option<Target> {
    (flags & libc::O_DSYNC != 0).then(|| Target::file(id, flags & libc::O_SYNC != libc::O_SYNC, range))
}

impl Kernel {
    /// Returns the metadata of a descriptor's file, if that is in the data directory.
    pub(super) fn data_file(&self, call: &Call, fd: i32) -> Option<Metadata> {
        fs::metadata(descriptor_path(call, fd)).ok().filter(|file| self.data.covers(file.dev()))
    }

    /// Like [`Kernel::data_file`], for a call that is about to change the file.
    pub(super) fn file_to_change(&mut self, call: &Call, fd: i32) -> io::Result<Option<Metadata>> {
        let link = PathBuf::from(descriptor_path(call, fd));
        let Ok(file) = fs::metadata(&link) else { return Ok(None) };
        self.data.before_change(&link, &file)?;
        Ok(self.data.covers(file.dev()).then_some(file))
    }

    pub(super) fn record_size(&mut self, file: &Metadata) {
        let id = self.data.id(file);
        self.data.disk.resize(id, file.len());
        self.reach_file_site(Step::CHANGE, "truncate", Some(id));
    }

    /// Writes to a file that is not simulated, at `offset` or else at its position.
    pub(super) fn write_file_call(&mut self, call: &mut Call, fd: Fd, data: Data, offset: Option<u64>) -> Reply {
        self.write_file_with(call, fd, data, offset, 0)
    }

    /// Writes with the `RWF_` flags of `pwritev2`.
    pub(super) fn write_file_with(
        &mut self,
        call: &mut Call,
        fd: Fd,
        data: Data,
        offset: Option<u64>,
        options: i32,
    ) -> Reply {
        if call.sync.is_some() {
            return self.finish_sync(call);
        }
        let Some(file) = self.file_to_change(call, fd)?.filter(Metadata::is_file) else {
            return self.check_direct_write(call, fd, data, offset).and(Ok(Outcome::Pass));
        };
        let (position, flags) = position_and_flags(call.memory.0, fd)?;
        match self.write_data(
            call,
            &file,
            data,
            (offset.unwrap_or(position), offset.is_none()),
            flags | implied_flags(options),
        )? {
            (written, Some(target)) => self.wait_for_sync(call, vec![target], written),
            (written, None) => Ok(Outcome::Return(written)),
        }
    }

    /// Executes a write to the disk. Returns its result, and the sync that its flags ask for.
    fn write_data(
        &mut self,
        call: &Call,
        file: &Metadata,
        data: Data,
        (offset, moves_position): (u64, bool),
        flags: i32,
    ) -> Result<(i64, Option<Target>), Failure> {
        let (buffers, is_direct) = (call.memory.buffers(data)?, flags & direct::MARKER != 0);
        let offset = if flags & libc::O_APPEND != 0 { file.len() } else { offset };
        if buffers.len() == 0 || flags & libc::O_ACCMODE == libc::O_RDONLY || (offset as i64) < 0 {
            return Ok((self.forward(call)?, None));
        } else if is_direct && !direct::is_aligned(call, data, offset)? {
            return Err(EINVAL.into());
        } else if offset >= MAX_FILE_SIZE {
            return Err(EFBIG.into());
        }
        let fitting = self.fitting_bytes(file, offset..offset + buffers.len() as u64, is_direct)?;
        let written = if fitting == buffers.len() {
            self.forward(call)?
        } else {
            let part = call.memory.gather(&buffers, fitting)?;
            self.write_for_guest(call, (call.args[0] as Fd, file), &part, (offset, moves_position))? as i64
        };
        self.record_write(file, offset, call.memory.gather(&buffers, written as usize)?, flags);
        Ok((written, implied_sync(self.data.id(file), flags, offset..offset + written as u64)))
    }

    fn record_write(&mut self, file: &Metadata, offset: u64, bytes: Vec<u8>, flags: i32) {
        let id = self.data.id(file);
        let step = match offset..offset + bytes.len() as u64 {
            write if write.end <= file.len() => Step::OVERWRITE,
            write if space::possible_ends(file, &write).is_empty() => Step::APPEND,
            _ => Step::LONG_APPEND,
        };
        if flags & (direct::MARKER | libc::O_DSYNC) == direct::MARKER {
            self.data.disk.write_direct(id, offset, bytes);
        } else {
            self.data.disk.write(id, offset, bytes);
        }
        self.reach_file_site(step, CrashSite::WRITE, Some(id));
    }

    /// Writes the supervisor's bytes to a file that is not simulated, at `offset` or else at its
    /// position. The call must end with [`Kernel::end_file_write`].
    pub(super) fn write_file_bytes(
        &mut self,
        call: &Call,
        fd: Fd,
        bytes: &[u8],
        offset: Option<u64>,
    ) -> Result<usize, Failure> {
        let path = PathBuf::from(descriptor_path(call, fd));
        let (file, (position, flags)) =
            (fs::metadata(&path).map_err(|_| EBADF)?, position_and_flags(call.memory.0, fd)?);
        let (start, len, is_data) = (offset.unwrap_or(position), bytes.len() as u64, self.data.covers(file.dev()));
        if flags & libc::O_ACCMODE == libc::O_RDONLY {
            return Err(EBADF.into());
        } else if len == 0 {
            return Ok(0);
        } else if flags & direct::MARKER != 0 && !(start | len).is_multiple_of(SECTOR) {
            return Err(EINVAL.into());
        } else if start >= MAX_FILE_SIZE {
            return Err(EFBIG.into());
        }
        let is_direct = flags & direct::MARKER != 0;
        let fitting = if is_data { self.fitting_bytes(&file, start..start + len, is_direct)? } else { bytes.len() };
        self.data.before_change(&path, &file)?;
        let written = self.write_for_guest(call, (fd, &file), &bytes[..fitting], (start, offset.is_none()))?;
        if is_data {
            self.record_write(&file, start, bytes[..written].to_vec(), flags);
        }
        Ok(written)
    }

    /// Writes to the real file of a descriptor, in place of the guest's own call.
    fn write_for_guest(
        &mut self,
        call: &Call,
        (fd, file): (Fd, &Metadata),
        bytes: &[u8],
        (start, moves_position): (u64, bool),
    ) -> Result<usize, Failure> {
        let path = PathBuf::from(descriptor_path(call, fd));
        let written = open_for_writing(&path, file).and_then(|target| target.write_at(bytes, start));
        let written = written.map_err(|error| Errno(error.raw_os_error().unwrap_or(libc::EIO)))?;
        if moves_position {
            self.execute(call, Sysno::lseek, &[fd as u64, start + written as u64, libc::SEEK_SET as u64])?;
        }
        Ok(written)
    }

    /// Returns from a write, after a sync if the descriptor's flags ask for one.
    pub(super) fn end_file_write(&mut self, call: &mut Call, fd: Fd, written: usize) -> Reply {
        if let Some(file) = self.data_file(call, fd).filter(|_| written > 0)
            && let Some(target) =
                implied_sync(self.data.id(&file), position_and_flags(call.memory.0, fd)?.1, WHOLE_FILE)
        {
            return self.wait_for_sync(call, vec![target], written as i64);
        }
        Ok(Outcome::Return(written as i64))
    }

    pub(super) fn truncate(&mut self, call: &Call, path: Pointer) -> Reply {
        self.forward(call)?;
        if let Some((_, file)) = self.resolve(call, libc::AT_FDCWD, &call.memory.read_path(path)?) {
            self.record_size(&file);
        }
        OK
    }

    pub(super) fn ftruncate(&mut self, call: &Call, fd: Fd) -> Reply {
        self.forward(call)?;
        if let Some(file) = self.data_file(call, fd) {
            self.record_size(&file);
        }
        OK
    }

    /// Allocates or zeroes a range of a file without taking memory for it.
    pub(super) fn fallocate(&mut self, call: &Call, fd: Fd, mode: i32, offset: u64, len: u64) -> Reply {
        const PUNCH: i32 = libc::FALLOC_FL_PUNCH_HOLE | libc::FALLOC_FL_KEEP_SIZE;
        if self.file(call, fd).is_some() {
            return Ok(Outcome::Pass);
        }
        let file = fs::metadata(descriptor_path(call, fd)).map_err(|_| EBADF)?;
        let (operation, keeps_size) = (mode & !libc::FALLOC_FL_KEEP_SIZE, mode & libc::FALLOC_FL_KEEP_SIZE != 0);
        if (offset as i64) < 0 || len as i64 <= 0 {
            return fail(EINVAL);
        } else if mode != PUNCH && !matches!(operation, 0 | libc::FALLOC_FL_ZERO_RANGE) {
            return fail(EOPNOTSUPP);
        } else if position_and_flags(call.memory.0, fd)?.1 & libc::O_ACCMODE == libc::O_RDONLY {
            return fail(EBADF);
        } else if !file.is_file() {
            return fail(ENODEV);
        } else if offset + len > MAX_FILE_SIZE {
            return fail(EFBIG);
        }
        let (end, is_data) = (offset + len, self.data.covers(file.dev()));
        self.file_to_change(call, fd)?;
        let id = self.data.id(&file);
        if mode != PUNCH && end > file.len() {
            if is_data {
                self.allocate()?;
            }
            if !keeps_size {
                self.execute(call, Sysno::ftruncate, &[fd as u64, end])?;
            }
        }
        if operation != 0 {
            self.execute(call, Sysno::fallocate, &[fd as u64, PUNCH as u64, offset, len])?;
        }
        if is_data && operation != 0 {
            self.data.disk.punch(id, offset..end);
        }
        if is_data && mode != PUNCH {
            self.data.disk.preallocate(id, offset..end, keeps_size);
        }
        if is_data {
            self.reach_file_site(Step::GROWTH, "allocate", Some(id));
        }
        OK
    }

    /// Starts the writeback of a truncated file whose descriptor is about to be closed.
    pub(super) fn before_close(&mut self, call: &Call, fd: Fd) -> io::Result<()> {
        let truncated = self.data.disk.truncated();
        if !truncated.is_empty()
            && let Some(id) = self.data_file(call, fd).and_then(|file| self.data.known_id(file.key()))
            && truncated.contains(&id)
        {
            let is_last = self.open_data_files().into_iter().filter(|&other| other == id).count() == 1;
            self.data.scan_mapped(Some(id))?;
            self.data.disk.close(id, is_last);
        }
        Ok(())
    }

    /// Returns the inode of each descriptor of the machine that refers to the disk.
    fn open_data_files(&self) -> Vec<Id> {
        // A first thread that has exited has no descriptors, so this takes the last one.
        let threads: BTreeMap<_, _> = self.threads.values().map(|one| (one.process, one.tracee.tid)).collect();
        let descriptors = threads.values().flat_map(|tid| fs::read_dir(format!("/proc/{tid}/fd"))).flatten().flatten();
        let files = descriptors.flat_map(|descriptor| fs::metadata(descriptor.path()));
        files.filter_map(|file| self.data.known_id(file.key())).collect()
    }

    /// Completes asynchronous requests, and notices the files that an exit has closed.
    pub(in crate::linux) fn update_disk(&mut self) -> io::Result<()> {
        if std::mem::take(&mut self.data.has_closed_files) {
            let open = self.open_data_files();
            for id in self.data.disk.truncated().clone().into_iter().filter(|id| !open.contains(id)) {
                self.data.scan_mapped(Some(id))?;
                self.data.disk.close(id, true);
            }
        }
        if !self.data.contexts.is_empty() {
            self.complete_requests();
        }
        Ok(())
    }
}
