//! Locks on the files that a machine shares with the host. They are simulated, so that they never
//! conflict with those of other machines or of the host's processes.
//!
//! The supervisor does not track the descriptors of real files. Before each operation, it drops the
//! locks whose owners no longer have the file open.

use std::fs::{self, Metadata};
use std::ops::Range;

use nix::libc;

use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, Fd, Pointer};
use crate::linux::state::locks::{Family, Owner, inode};
use crate::linux::tracing::memory::to_bytes;
use crate::linux::tracing::status::position_and_flags;
use crate::model::abi::{self, EBADF, EINVAL, EOVERFLOW};
use crate::model::device::locks::Lock;

/// The end of a lock that has no length.
const END: u64 = 1 << 63;

/// Converts the start and the length of a `flock` structure.
fn byte_range(origin: u64, start: i64, len: i64) -> abi::Result<Range<u64>> {
    let start = u64::try_from((origin as i64).checked_add(start).ok_or(EOVERFLOW)?).map_err(|_| EINVAL)?;
    match start.checked_add_signed(len).ok_or(EINVAL)? {
        _ if len == 0 => Ok(start..END),
        end if end > END => Err(EOVERFLOW),
        end => Ok(start.min(end)..start.max(end)),
    }
}

impl Kernel {
    fn drop_orphaned_locks(&mut self) {
        let files = &mut self.descriptors.shared_locks.0;
        files.retain(|_, locks| !locks.all().is_empty());
        if files.is_empty() {
            return;
        }
        let mut open = Vec::new();
        for (&pid, process) in &self.processes {
            let entries = fs::read_dir(format!("/proc/{}/fd", process.host)).into_iter().flatten().flatten();
            open.extend(entries.filter_map(|entry| {
                let fd: Fd = entry.file_name().to_str()?.parse().ok()?;
                Some((inode(&fs::metadata(entry.path()).ok()?), pid, process.host, fd))
            }));
        }
        for ((locked, _), locks) in files {
            locks.retain(|owner| {
                let mut descriptors = open.iter().filter(|(file, ..)| file == locked);
                descriptors
                    .any(|&(_, pid, host, fd)| *owner == Owner::Process(pid) || owner.is_description_of(host, fd))
            });
        }
    }

    /// Executes `flock` without waiting.
    pub(super) fn lock_shared_file(
        &mut self,
        call: &Call,
        fd: Fd,
        file: &Metadata,
        operation: i32,
    ) -> Result<(), Failure> {
        if ![libc::LOCK_SH, libc::LOCK_EX, libc::LOCK_UN].contains(&operation) {
            return Err(EINVAL.into());
        } else if position_and_flags(call.memory.0, fd)?.1 & libc::O_PATH != 0 {
            return Err(EBADF.into());
        }
        self.drop_orphaned_locks();
        let (locks, key) = (&mut self.descriptors.shared_locks, (inode(file), Family::Flock));
        let owner = locks.description(key, self.processes[&call.process].host, fd)?;
        locks.of(key).retain(|other| *other != owner);
        let lock = Lock { owner, range: 0..END, exclusive: operation == libc::LOCK_EX };
        Ok(locks.apply(key, lock, operation == libc::LOCK_UN)?)
    }

    /// Executes a lock command of `fcntl` that does not wait.
    pub(super) fn lock_shared_range(
        &mut self,
        call: &Call,
        fd: Fd,
        file: &Metadata,
        command: i32,
        address: Pointer,
    ) -> Result<(), Failure> {
        let [head, start, len, pid] = call.memory.read_words(address)?;
        let (kind, whence) = (i32::from(head as i16), i32::from((head >> 16) as i16));
        let (position, flags) = position_and_flags(call.memory.0, fd)?;
        let origin = *[0, position, file.len()].get(whence as usize).ok_or(EINVAL)?;
        let range = byte_range(origin, start as i64, len as i64)?;
        let is_query = matches!(command, libc::F_GETLK | libc::F_OFD_GETLK);
        match (kind, flags & libc::O_ACCMODE) {
            _ if flags & libc::O_PATH != 0 => return Err(EBADF.into()),
            (libc::F_RDLCK, libc::O_WRONLY) | (libc::F_WRLCK, libc::O_RDONLY) if !is_query => return Err(EBADF.into()),
            (libc::F_RDLCK | libc::F_WRLCK, _) => {}
            (libc::F_UNLCK, _) if !is_query => {}
            _ => return Err(EINVAL.into()),
        }
        self.drop_orphaned_locks();
        let (locks, key) = (&mut self.descriptors.shared_locks, (inode(file), Family::Fcntl));
        let owner = match command {
            libc::F_GETLK | libc::F_SETLK => Owner::Process(call.process),
            _ if pid as i32 != 0 => return Err(EINVAL.into()),
            _ => locks.description(key, self.processes[&call.process].host, fd)?,
        };
        let lock = Lock { owner, range, exclusive: kind == libc::F_WRLCK };
        if !is_query {
            return Ok(locks.apply(key, lock, kind == libc::F_UNLCK)?);
        }
        let answer =
            locks.of(key).conflict(&lock).map_or_else(|| (libc::F_UNLCK as i16).to_le_bytes().to_vec(), encode);
        Ok(call.memory.write(address, &answer)?)
    }
}

/// Encodes a `flock` structure.
fn encode(Lock { owner, range, exclusive }: &Lock<Owner>) -> Vec<u8> {
    let kind = if *exclusive { libc::F_WRLCK } else { libc::F_RDLCK };
    let pid = if let Owner::Process(pid) = owner { *pid } else { -1 };
    to_bytes(&[kind as u64, range.start, if range.end == END { 0 } else { range.end - range.start }, pid as u64])
}
