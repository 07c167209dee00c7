//! Translates a submission into an action. Most are equivalent to a system call.

use nix::libc;
use syscalls::Sysno;

use super::unsupported::{FILES, PROVIDED_BUFFERS};
use crate::linux::state::call::{Fd, Pointer};
use crate::linux::state::refusals::Attempt;
use crate::linux::state::ring::Ring;
use crate::linux::state::ring::memory::SUBMISSION_SIZE;
use crate::linux::state::ring::request::{Action, Expiry, Operation, Selection};
use crate::linux::tracing::memory::{Memory, i32_at, to_bytes, u64_at};
use crate::linux::x86_64::vdso::STAGING_ADDRESS;
use crate::model::abi::{EINVAL, EMSGSIZE, EOPNOTSUPP, Result};
use crate::model::clock::{Clock, Time};

const NOP: u8 = 0;
const READV: u8 = 1;
const WRITEV: u8 = 2;
const FSYNC: u8 = 3;
const READ_FIXED: u8 = 4;
const WRITE_FIXED: u8 = 5;
const POLL_ADD: u8 = 6;
const POLL_REMOVE: u8 = 7;
const SYNC_FILE_RANGE: u8 = 8;
const SENDMSG: u8 = 9;
const RECVMSG: u8 = 10;
const TIMEOUT: u8 = 11;
const TIMEOUT_REMOVE: u8 = 12;
const ACCEPT: u8 = 13;
const ASYNC_CANCEL: u8 = 14;
const LINK_TIMEOUT: u8 = 15;
const CONNECT: u8 = 16;
const FALLOCATE: u8 = 17;
const OPENAT: u8 = 18;
const CLOSE: u8 = 19;
const STATX: u8 = 21;
const READ: u8 = 22;
const WRITE: u8 = 23;
const FADVISE: u8 = 24;
const SEND: u8 = 26;
const RECV: u8 = 27;
const EPOLL_CTL: u8 = 29;
const SHUTDOWN: u8 = 34;
const RENAMEAT: u8 = 35;
const UNLINKAT: u8 = 36;
const MKDIRAT: u8 = 37;
const SYMLINKAT: u8 = 38;
const LINKAT: u8 = 39;
const SOCKET: u8 = 45;
const SEND_ZC: u8 = 47;
const SENDMSG_ZC: u8 = 48;
const FTRUNCATE: u8 = 55;
pub(super) const LAST_OPERATION: u8 = FTRUNCATE;

/// The flags of a submission that select a registered file and a provided buffer. Neither can be
/// registered.
const FIXED_FILE: u8 = 1;
const BUFFER_SELECT: u8 = 32;
const UNKNOWN_FLAGS: u8 = 128;

/// The options of `ACCEPT`, and of sends and receives.
const MULTISHOT: u16 = 1;
const POLL_FIRST: u16 = 1;
const FIXED_BUFFER: u16 = 4;

/// The flags of timeouts.
const ABSOLUTE: u32 = 1;
const UPDATE: u32 = 2;
const BOOT_TIME: u32 = 4;
const REAL_TIME: u32 = 8;
const ETIME_SUCCESS: u32 = 32;

/// The flags of `ASYNC_CANCEL`.
const CANCEL_ALL: u32 = 1;
const CANCEL_FD: u32 = 2;
const CANCEL_ANY: u32 = 4;

/// The size of a `msghdr`, of the largest address, and of the largest staged control message.
const HEADER: usize = 56;
const MAX_ADDRESS: u64 = 128;
const MAX_CONTROL: u64 = 20_480;

pub(super) fn is_supported(code: u8) -> bool {
    matches!(code, NOP..=CLOSE | STATX..=FADVISE | SEND | RECV | EPOLL_CTL | SHUTDOWN..=LINKAT)
        || matches!(code, SOCKET | SEND_ZC | SENDMSG_ZC | FTRUNCATE)
}

fn is_message(code: u8) -> bool {
    matches!(code, SEND | RECV | SENDMSG | RECVMSG | SEND_ZC | SENDMSG_ZC)
}

fn known_options(code: u8) -> u16 {
    match code {
        READ | WRITE | READV | WRITEV | READ_FIXED | WRITE_FIXED => u16::MAX, // It is a priority.
        ACCEPT => MULTISHOT,
        SEND_ZC => POLL_FIRST | FIXED_BUFFER,
        _ if is_message(code) => POLL_FIRST,
        _ => 0,
    }
}

/// An `io_uring_sqe`.
pub(super) struct Entry {
    code: u8,
    pub(super) flags: u8,
    /// The field `ioprio`.
    options: u16,
    fd: Fd,
    /// Also a second address.
    offset: u64,
    address: Pointer,
    len: u64,
    operation_flags: u32,
    pub(super) user_data: u64,
    buffer: u16,
    personality: u16,
    /// The index of a registered file, or the length of an address.
    index: u32,
}

impl Entry {
    pub(super) fn new(bytes: [u8; SUBMISSION_SIZE]) -> Entry {
        let word = |offset| i32_at(&bytes, offset) as u32;
        Entry {
            code: bytes[0],
            flags: bytes[1],
            options: word(2) as u16,
            fd: word(4) as Fd,
            offset: u64_at(&bytes, 8),
            address: u64_at(&bytes, 16),
            len: word(24).into(),
            operation_flags: word(28),
            user_data: u64_at(&bytes, 32),
            buffer: word(40) as u16,
            personality: word(42) as u16,
            index: word(44),
        }
    }

    /// Returns the requested feature, if Linux may support it and the model does not.
    pub(super) fn unsupported_feature(&self) -> Option<(String, Attempt)> {
        let Entry { code, flags, .. } = *self;
        let has_options = self.options & !known_options(code) != 0
            || self.personality != 0
            || (code == POLL_REMOVE && self.len != 0)
            || (code == NOP && self.operation_flags != 0);
        Some(match code {
            _ if !is_supported(code) => (format!("the operation {code}"), Attempt::Submission),
            NOP if !has_options => return None,
            _ if flags & FIXED_FILE != 0 => (FILES.to_owned(), Attempt::Reliance),
            _ if flags & BUFFER_SELECT != 0 => (PROVIDED_BUFFERS.to_owned(), Attempt::Reliance),
            OPENAT | ACCEPT | SOCKET | CLOSE if self.index != 0 => (FILES.to_owned(), Attempt::Submission),
            _ if has_options => (format!("an option of the operation {code}"), Attempt::Submission),
            _ => return None,
        })
    }
}

/// Copies the arguments that Linux reads at the submission.
struct Stage {
    memory: Memory,
    bytes: Vec<u8>,
}

impl Stage {
    fn add(&mut self, bytes: &[u8]) -> Pointer {
        let start = self.bytes.len();
        self.bytes.extend(bytes);
        self.bytes.resize((self.bytes.len() + 1).next_multiple_of(8), 0);
        STAGING_ADDRESS + start as u64
    }

    fn copy(&mut self, address: Pointer, len: u64, most: u64) -> Result<Pointer> {
        if len > most {
            return Err(EINVAL);
        }
        Ok(if address == 0 { 0 } else { self.add(&self.memory.read(address, len as usize)?) })
    }

    fn path(&mut self, address: Pointer) -> Result<Pointer> {
        Ok(self.add(&self.memory.read_path(address)?))
    }

    /// Returns the address of the copy, and the total length of the buffers.
    fn vector(&mut self, address: Pointer, count: u64) -> Result<(Pointer, usize)> {
        let len = self.memory.read_iovec(address, count)?.len();
        Ok((self.copy(address, 16 * count, u64::MAX)?, len))
    }

    /// Copies a `msghdr` to the start of the area. A receive keeps its own output buffers.
    fn message(&mut self, address: Pointer, is_sent: bool) -> Result<usize> {
        let mut header: [u64; HEADER / 8] = self.memory.read_words(address)?;
        self.add(&[0; HEADER]);
        let len;
        (header[2], len) =
            self.vector(header[2], header[3]).map_err(|error| if error == EINVAL { EMSGSIZE } else { error })?;
        if is_sent {
            header[0] = self.copy(header[0], u64::from(header[1] as u32).min(MAX_ADDRESS), MAX_ADDRESS)?;
            header[4] = self.copy(header[4], header[5], MAX_CONTROL)?;
        }
        self.bytes[..HEADER].copy_from_slice(&to_bytes(&header));
        Ok(len)
    }
}

fn expiry(memory: Memory, address: Pointer, flags: u32, time: Time) -> Result<Expiry> {
    let span = memory.read_time(address, 1)?;
    let clock = if flags & REAL_TIME != 0 { Clock::Wall } else { Clock::Monotonic };
    let deadline = time.now.saturating_add(span.saturating_sub(time.read(clock)));
    Ok(if flags & ABSOLUTE != 0 { Expiry::At(deadline) } else { Expiry::After(span) })
}

fn is_registered(ring: &Ring, entry: &Entry) -> bool {
    let buffers = ring.buffers.borrow();
    let buffer = buffers.as_ref().and_then(|buffers| buffers.get(usize::from(entry.buffer)));
    buffer.is_some_and(|buffer| buffer.contains(&entry.address) && entry.address + entry.len <= buffer.end)
}

/// Returns the action of a submission, which follows `previous` in its link. An error is one that
/// Linux finds before the link starts.
pub(super) fn prepare(
    entry: &Entry,
    previous: Option<&Action>,
    memory: Memory,
    ring: &Ring,
    time: Time,
) -> Result<Action> {
    let &Entry { code, fd, offset, address, len, operation_flags: flags, .. } = entry;
    let uses_fixed_buffer =
        matches!(code, READ_FIXED | WRITE_FIXED) || (code == SEND_ZC && entry.options & FIXED_BUFFER != 0);
    let timeout_flags = ABSOLUTE | BOOT_TIME | REAL_TIME | ETIME_SUCCESS;
    let is_timeout = len == 1 && flags & !timeout_flags == 0;
    let cancel = |selection, all| Action::Cancel { selection, all };
    Ok(match code {
        _ if !is_supported(code) || entry.flags & UNKNOWN_FLAGS != 0 || entry.personality != 0 => return Err(EINVAL),
        _ if entry.flags & FIXED_FILE != 0 && code != NOP => Action::Result(-libc::EBADF),
        READ | READV | RECV | RECVMSG if entry.flags & BUFFER_SELECT != 0 => Action::Result(-libc::ENOBUFS),
        _ if entry.flags & BUFFER_SELECT != 0 => return Err(EOPNOTSUPP),
        _ if uses_fixed_buffer && !is_registered(ring, entry) => Action::Result(-libc::EFAULT),
        NOP if flags == 0 => Action::Result(0),
        POLL_ADD if len <= 1 && (offset, address) == (0, 0) => {
            Action::Poll { fd, events: flags & 0xffff, repeats: len == 1 }
        }
        POLL_REMOVE if len == 0 => cancel(Selection::Poll(address), false),
        TIMEOUT if is_timeout => {
            let expiry = expiry(memory, address, flags, time)?;
            Action::Timeout { expiry, count: offset as u32, is_success: flags & ETIME_SUCCESS != 0 }
        }
        LINK_TIMEOUT
            if is_timeout && offset == 0 && previous.is_some_and(|one| !matches!(one, Action::LinkTimeout(_))) =>
        {
            Action::LinkTimeout(expiry(memory, address, flags, time)?)
        }
        TIMEOUT_REMOVE if flags == 0 => cancel(Selection::Timeout(address), false),
        TIMEOUT_REMOVE if flags & !ABSOLUTE == UPDATE => {
            Action::UpdateTimeout { user_data: address, expiry: expiry(memory, offset, flags, time)? }
        }
        ASYNC_CANCEL if flags & !CANCEL_ALL == 0 => cancel(Selection::UserData(address), flags != 0),
        ASYNC_CANCEL if flags & !CANCEL_ALL == CANCEL_FD => cancel(Selection::Descriptor(fd), flags != CANCEL_FD),
        ASYNC_CANCEL if flags & !CANCEL_ALL == CANCEL_ANY => cancel(Selection::Any, true),
        _ => Action::Call(Box::new(operation(entry, memory)?)),
    })
}

fn operation(entry: &Entry, memory: Memory) -> Result<Operation> {
    let &Entry { code, offset, address, len, options, index, .. } = entry;
    let (fd, flags) = (entry.fd as u64, u64::from(entry.operation_flags));
    let mut stage = Stage { memory, bytes: Vec::new() };
    let is_message = is_message(code);
    if options & !known_options(code) != 0 || (index != 0 && !matches!(code, SEND | SEND_ZC)) {
        return Err(EINVAL);
    }
    let quiet = flags | libc::MSG_NOSIGNAL as u64;
    // The length of a transfer, which a link requires in full.
    let mut whole = len as usize;
    let (number, args): (Sysno, &[u64]) = match code {
        READ | READ_FIXED => (Sysno::preadv2, &[fd, stage.add(&to_bytes(&[address, len])), 1, offset, 0, flags]),
        WRITE | WRITE_FIXED => (Sysno::pwritev2, &[fd, stage.add(&to_bytes(&[address, len])), 1, offset, 0, flags]),
        READV | WRITEV => {
            let vector;
            (vector, whole) = stage.vector(address, len)?;
            (if code == READV { Sysno::preadv2 } else { Sysno::pwritev2 }, &[fd, vector, len, offset, 0, flags])
        }
        SEND | SEND_ZC => {
            let name_len = u64::from(index as u16);
            (Sysno::sendto, &[fd, address, len, quiet, stage.copy(offset, name_len, MAX_ADDRESS)?, name_len])
        }
        RECV => (Sysno::recvfrom, &[fd, address, len, flags]),
        SENDMSG | SENDMSG_ZC => {
            whole = stage.message(address, true)?;
            (Sysno::sendmsg, &[fd, STAGING_ADDRESS, quiet])
        }
        RECVMSG => {
            whole = stage.message(address, false)?;
            (Sysno::recvmsg, &[fd, STAGING_ADDRESS, flags])
        }
        ACCEPT => (Sysno::accept4, &[fd, address, offset, flags]),
        CONNECT => (Sysno::connect, &[fd, stage.copy(address, offset, MAX_ADDRESS)?, offset]),
        SHUTDOWN => (Sysno::shutdown, &[fd, len]),
        SOCKET => (Sysno::socket, &[fd, offset, len]),
        EPOLL_CTL if len == libc::EPOLL_CTL_DEL as u64 => (Sysno::epoll_ctl, &[fd, len, offset]),
        EPOLL_CTL => (Sysno::epoll_ctl, &[fd, len, offset, stage.copy(address, 12, 12)?]),
        FSYNC if flags <= 1 => (if flags == 1 { Sysno::fdatasync } else { Sysno::fsync }, &[fd]),
        SYNC_FILE_RANGE => (Sysno::sync_file_range, &[fd, offset, len, flags]),
        FALLOCATE => (Sysno::fallocate, &[fd, len, offset, address]),
        FADVISE => (Sysno::fadvise64, &[fd, offset, if address == 0 { len } else { address }, flags]),
        FTRUNCATE => (Sysno::ftruncate, &[fd, offset]),
        CLOSE => (Sysno::close, &[fd]),
        OPENAT => (Sysno::openat, &[fd, stage.path(address)?, flags, len]),
        STATX => (Sysno::statx, &[fd, stage.path(address)?, flags, len, offset]),
        RENAMEAT => (Sysno::renameat2, &[fd, stage.path(address)?, len, stage.path(offset)?, flags]),
        UNLINKAT => (Sysno::unlinkat, &[fd, stage.path(address)?, flags]),
        MKDIRAT => (Sysno::mkdirat, &[fd, stage.path(address)?, len]),
        SYMLINKAT => (Sysno::symlinkat, &[stage.path(address)?, fd, stage.path(offset)?]),
        LINKAT => (Sysno::linkat, &[fd, stage.path(address)?, len, stage.path(offset)?, flags]),
        _ => return Err(EINVAL),
    };
    let is_transfer = matches!(number, Sysno::preadv2 | Sysno::pwritev2);
    let waits_for_all = is_message && flags as i32 & libc::MSG_WAITALL != 0;
    let has_path = matches!(code, OPENAT | STATX | RENAMEAT..=LINKAT);
    // As on Linux, the failure of these does not end a link.
    let is_lenient =
        matches!(code, FSYNC | SYNC_FILE_RANGE | FALLOCATE | FTRUNCATE | SHUTDOWN | STATX | RENAMEAT..=LINKAT);
    Ok(Operation {
        number,
        args: std::array::from_fn(|index| args.get(index).copied().unwrap_or(0)),
        staged: stage.bytes,
        fd: (!has_path && !matches!(code, SOCKET | CLOSE)).then_some(entry.fd),
        header: (code == RECVMSG).then_some(address),
        least_result: match code {
            _ if is_transfer || waits_for_all => whole as i64,
            _ if is_lenient => i64::MIN,
            _ => 0,
        },
        waits_for_all,
        may_block: is_transfer || has_path || matches!(code, FSYNC | SYNC_FILE_RANGE | FALLOCATE | FTRUNCATE),
        repeats: code == ACCEPT && options & MULTISHOT != 0,
        is_zero_copy: matches!(code, SEND_ZC | SENDMSG_ZC),
    })
}
