//! `O_DIRECT`. The host never sees the flag: its tmpfs rejects or ignores it, depending on the
//! kernel's version.

use std::fs;
use std::os::unix::fs::MetadataExt;

use nix::libc;
use syscalls::Sysno;

use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, Fd, OK, Outcome, Reply, descriptor_path};
use crate::linux::tracing::memory::{Data, u64_at};
use crate::linux::tracing::status::position_and_flags;
use crate::model::abi::{EBADF, EINVAL};
use crate::model::disk::SECTOR;

/// Stands for `O_DIRECT` in the host's open file description, and so follows it through `dup`,
/// `fork` and descriptor passing. Guests do not see the host's access times.
pub(super) const MARKER: i32 = libc::O_NOATIME;

/// The flags of a guest that do not reach the host.
const HIDDEN: i32 = libc::O_DIRECT | MARKER;

/// Returns whether a transfer is empty, or has the alignment for direct I/O.
pub(super) fn is_aligned(call: &Call, data: Data, offset: u64) -> Result<bool, Failure> {
    let fits = |address: u64, len: u64| len == 0 || (address | len | offset).is_multiple_of(SECTOR);
    Ok(match data {
        Data::Buffer(address, len) => fits(address, len),
        Data::Vector(_, count) if count > libc::UIO_MAXIOV as u64 => false,
        Data::Vector(address, count) => {
            call.memory.read(address, 16 * count as usize)?.chunks(16).all(|one| fits(u64_at(one, 0), u64_at(one, 8)))
        }
    })
}

impl Kernel {
    /// Executes `open`, `openat` or `creat`.
    pub(in crate::linux::calls) fn forward_open(&mut self, call: &Call, flags: i32) -> Result<i64, Failure> {
        if flags & HIDDEN == 0 || flags & libc::O_PATH != 0 {
            return self.forward(call);
        }
        let mut args = call.args;
        args[if call.number == Sysno::open { 1 } else { 2 }] &= !(HIDDEN as u64);
        let fd = self.execute(call, call.number, &args)?;
        if flags & libc::O_DIRECT != 0
            && let Err(error) = self.set_host_flags(call, fd as Fd, flags)
        {
            return self.execute(call, Sysno::close, &[fd as u64]).and(Err(error));
        }
        Ok(fd)
    }

    /// Executes `F_GETFL` or `F_SETFL` on a file that is not simulated.
    pub(in crate::linux::calls) fn file_status_flags(
        &mut self,
        call: &mut Call,
        fd: Fd,
        command: i32,
        flags: i32,
    ) -> Reply {
        call.free = true;
        match command {
            libc::F_SETFL if flags & HIDDEN != 0 => self.set_host_flags(call, fd, flags).and(OK),
            libc::F_GETFL if self.data.has_direct_files => {
                let flags = self.forward(call)? as i32;
                Ok(Outcome::Return(if flags & MARKER == 0 { flags } else { flags & !MARKER | libc::O_DIRECT }.into()))
            }
            _ => Ok(Outcome::Pass),
        }
    }

    fn set_host_flags(&mut self, call: &Call, fd: Fd, flags: i32) -> Result<i64, Failure> {
        let file = fs::metadata(descriptor_path(call, fd)).map_err(|_| EBADF)?;
        if flags & libc::O_DIRECT != 0 && !file.is_file() {
            return Err(EINVAL.into());
        }
        // Only a file's owner may set the marker.
        let is_direct = flags & libc::O_DIRECT != 0 && self.root.devices.contains(&file.dev());
        self.data.has_direct_files |= is_direct;
        let flags = flags & !HIDDEN | if is_direct { MARKER } else { 0 };
        self.execute(call, Sysno::fcntl, &[fd as u64, libc::F_SETFL as u64, flags as u64])
    }

    /// Returns the offset of a transfer if it is direct and misaligned. The host reports the error
    /// for a descriptor that is closed or has the access mode `wrong_mode`.
    fn misalignment(&self, call: &Call, fd: Fd, data: Data, offset: Option<u64>, wrong_mode: i32) -> Option<u64> {
        let fits = |offset| is_aligned(call, data, offset).unwrap_or(true);
        if !self.data.has_direct_files || offset.is_some_and(fits) {
            return None;
        }
        let (position, flags) = position_and_flags(call.memory.0, fd).ok()?;
        let offset = offset.unwrap_or(position);
        (flags & MARKER != 0 && flags & libc::O_ACCMODE != wrong_mode && !fits(offset)).then_some(offset)
    }

    /// Fails a misaligned direct read, unless it starts at the end of the file.
    pub(in crate::linux::calls) fn check_direct_read(
        &self,
        call: &Call,
        fd: Fd,
        data: Data,
        offset: Option<u64>,
    ) -> Result<(), Failure> {
        match self.misalignment(call, fd, data, offset, libc::O_WRONLY) {
            Some(offset) if offset < fs::metadata(descriptor_path(call, fd))?.len() => Err(EINVAL.into()),
            _ => Ok(()),
        }
    }

    /// Fails a misaligned direct write to a temporary file.
    pub(super) fn check_direct_write(
        &self,
        call: &Call,
        fd: Fd,
        data: Data,
        offset: Option<u64>,
    ) -> Result<(), Failure> {
        self.misalignment(call, fd, data, offset, libc::O_RDONLY).map_or(Ok(()), |_| Err(EINVAL.into()))
    }
}
