//! Kernel AIO. Data is transferred during `io_submit`; syncs and polls complete later.
//!
//! As on Linux, a context's id is the address of its ring of events, which libraries read and
//! advance without a system call.

use std::fs;

use nix::libc;
use syscalls::Sysno;

use super::{direct, implied_flags};
use crate::linux::calls::poll::{Mask, read_mask};
use crate::linux::data_directory::PendingSync;
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{
    Call, Failure, Fd, OK, OnSignal, Outcome, Pointer, Reply, count, descriptor_path, fail,
};
use crate::linux::tracing::memory::{Data, to_bytes};
use crate::linux::tracing::status::position_and_flags;
use crate::model::abi::{EAGAIN, EBADF, EINPROGRESS, EINVAL, EOPNOTSUPP, Errno, Events, IN, OUT};
use crate::model::disk::aio::{Context, Request, State, notify, ready_events};
use crate::model::disk::{PAGE, Target};
use crate::model::file::Kind;
use crate::model::scheduler::Until;

/// The limit on the events of all contexts, `fs.aio-max-nr`.
const MAX_EVENTS: u64 = 1 << 20;

/// The size of an `io_event`, and of the ring's header.
const EVENT: u64 = 32;
const RING_MAGIC: u32 = 0xa10a_10a1;

/// Offsets in the ring's header.
const HEAD: u64 = 8;
const TAIL: u64 = 12;

/// The offset of `aio_key` in an `iocb`.
const KEY: u64 = 8;
const FLAG_RESFD: u32 = 1;

const PREAD: u16 = 0;
const PWRITE: u16 = 1;
const FSYNC: u16 = 2;
const FDSYNC: u16 = 3;
const POLL: u16 = 5;
const PREADV: u16 = 7;
const PWRITEV: u16 = 8;

const KNOWN_FLAGS: i32 = libc::RWF_HIPRI | libc::RWF_DSYNC | libc::RWF_SYNC | libc::RWF_NOWAIT | libc::RWF_APPEND;

/// The operation of an `iocb`.
#[derive(Clone, Copy)]
struct Operation {
    opcode: u16,
    fd: Fd,
    buffer: Pointer,
    len: u64,
    offset: u64,
    /// The `RWF_` flags.
    flags: i32,
}

type Started = Result<State<PendingSync>, Failure>;

/// Returns the offset of a slot in the ring.
fn slot_offset(slot: u32) -> u64 {
    (u64::from(slot) + 1) * EVENT
}

impl Kernel {
    fn aio_context(&mut self, call: &Call, ring: Pointer) -> Result<&mut Context<PendingSync>, Errno> {
        self.data.contexts.get_mut(&(call.process, ring)).ok_or(EINVAL)
    }

    pub(in crate::linux::calls) fn io_setup(&mut self, call: &Call, events: u32, id: Pointer) -> Reply {
        if call.memory.read_words(id)? != [0] || events == 0 {
            return fail(EINVAL);
        }
        let used: u64 = self.data.contexts.values().map(|context| u64::from(context.slots / 2)).sum();
        if used + u64::from(events) > MAX_EVENTS {
            return fail(EAGAIN);
        }
        // Linux doubles the requested size.
        let size = slot_offset(2 * events + 2).next_multiple_of(PAGE);
        let slots = (size / EVENT - 1) as u32;
        let (protection, flags) = (libc::PROT_READ | libc::PROT_WRITE, libc::MAP_PRIVATE | libc::MAP_ANONYMOUS);
        let ring = self.execute(call, Sysno::mmap, &[0, size, protection as u64, flags as u64, u64::MAX, 0])? as u64;
        call.memory
            .write(ring, [0, slots, 0, 0, RING_MAGIC, 1, 0, EVENT as u32].map(u32::to_le_bytes).as_flattened())?;
        call.memory.write(id, &ring.to_le_bytes())?;
        self.data.contexts.insert((call.process, ring), Context::new(slots));
        OK
    }

    pub(in crate::linux::calls) fn io_destroy(&mut self, call: &Call, ring: Pointer) -> Reply {
        let context = self.aio_context(call, ring)?;
        if context.next_completion().is_some() {
            return Ok(Outcome::Block(Until::Ready(vec![(context.subscribe(), IN)]), OnSignal::Wait));
        }
        let size = slot_offset(context.slots);
        self.data.contexts.remove(&(call.process, ring));
        self.execute(call, Sysno::munmap, &[ring, size]).and(OK)
    }

    /// As on Linux, only polls can be cancelled, and their event goes to the ring.
    pub(in crate::linux::calls) fn io_cancel(&mut self, call: &Call, ring: Pointer, address: Pointer) -> Reply {
        call.memory.read_i32(address.wrapping_add(KEY))?;
        let mut requests = self.aio_context(call, ring)?.requests.iter_mut();
        let request = requests.find(|one| one.address == address && matches!(one.state, State::Polling(..)));
        request.ok_or(EINVAL)?.state = State::Done(0);
        fail(EINPROGRESS)
    }

    pub(in crate::linux::calls) fn io_submit(&mut self, call: &Call, ring: Pointer, len: i64, list: Pointer) -> Reply {
        let len = u64::try_from(len).map_err(|_| EINVAL)?.min(self.aio_context(call, ring)?.slots.into());
        for index in 0..len {
            match self.submit_request(call, ring, list.wrapping_add(8 * index)) {
                Err(Failure::Errno(_)) if index > 0 => return count(index as usize),
                result => result?,
            }
        }
        count(len as usize)
    }

    /// Starts the request whose address is stored at `entry`.
    fn submit_request(&mut self, call: &Call, ring: Pointer, entry: Pointer) -> Result<(), Failure> {
        let [address] = call.memory.read_words(entry)?;
        let [tag, flags, command, buffer, len, offset, reserved, notification] = call.memory.read_words(address)?;
        if reserved != 0 || (len as i64) < 0 {
            return Err(EINVAL.into());
        } else if self.aio_context(call, ring)?.is_full(call.memory.read_i32(ring + HEAD)? as u32) {
            return Err(EAGAIN.into());
        }
        let [flags, fd, counter] = [flags, command, notification].map(|word| (word >> 32) as i32);
        let operation = Operation { opcode: command as u16, fd, buffer, len, offset, flags };
        self.check_open(call, fd)?;
        let notifies = if notification as u32 & FLAG_RESFD == 0 {
            None
        } else {
            self.check_open(call, counter)?;
            Some(self.file(call, counter).filter(|file| matches!(file.kind, Kind::Event(_))).ok_or(EINVAL)?)
        };
        call.memory.write(address + KEY, &[0; 4])?;
        let is_plain = (len, offset, flags) == (0, 0, 0);
        let state = match (operation.opcode, self.file(call, fd)) {
            (PREAD | PREADV | PWRITE | PWRITEV, None) => self.submit_transfer(call, operation)?,
            (FSYNC | FDSYNC, None) if is_plain && buffer == 0 => match self.data_file(call, fd) {
                Some(file) => {
                    let target = self.sync_target(call, fd, &file, operation.opcode == FDSYNC)?;
                    self.submit_sync(target, 0)?
                }
                None => State::Done(self.execute(call, Sysno::fdatasync, &[fd as u64])?),
            },
            (POLL, Some(file)) if is_plain && buffer <= 0xffff => State::Polling(file, buffer as Events),
            (POLL, None) if is_plain && buffer <= 0xffff && buffer as Events & (IN | OUT) != 0 => {
                State::Done((buffer as Events & (IN | OUT)).into())
            }
            _ => return Err(EINVAL.into()),
        };
        self.aio_context(call, ring)?.requests.push(Request { address, tag, notifies, state });
        Ok(())
    }

    fn submit_sync(&mut self, target: Target, result: i64) -> Started {
        let (sync, latency) = self.begin_sync(vec![target], result)?;
        Ok(State::Syncing(sync, self.time.now.saturating_add(latency)))
    }

    /// Invalid arguments fail `io_submit`. Any other error is the result of the request.
    fn submit_transfer(&mut self, call: &Call, operation: Operation) -> Started {
        let Operation { opcode, fd, buffer, len, offset, flags } = operation;
        let (number, data, writes) = match opcode {
            PREAD => (Sysno::pread64, Data::Buffer(buffer, len), false),
            PREADV => (Sysno::preadv, Data::Vector(buffer, len), false),
            PWRITE => (Sysno::pwrite64, Data::Buffer(buffer, len), true),
            _ => (Sysno::pwritev, Data::Vector(buffer, len), true),
        };
        let (file, (_, status)) = (fs::metadata(descriptor_path(call, fd))?, position_and_flags(call.memory.0, fd)?);
        if flags & !KNOWN_FLAGS != 0 {
            return Err(EOPNOTSUPP.into());
        } else if status & libc::O_ACCMODE == if writes { libc::O_RDONLY } else { libc::O_WRONLY } {
            return Err(EBADF.into());
        } else if (offset as i64) < 0 || file.is_dir() {
            return Err(EINVAL.into());
        }
        let status = status | implied_flags(flags);
        let offset = if writes && status & libc::O_APPEND != 0 { file.len() } else { offset };
        let extends = offset + call.memory.buffers(data)?.len() as u64 > file.len();
        let call = &Call::new(call.tid, call.process, call.memory, number, [fd as u64, buffer, len, offset, 0, 0]);
        let result = if !writes {
            self.check_direct_read(call, fd, data, Some(offset)).and_then(|()| Ok((self.forward(call)?, None)))
        } else if flags & libc::RWF_NOWAIT != 0 && status & direct::MARKER == 0 {
            Err(EOPNOTSUPP.into())
        } else if flags & libc::RWF_NOWAIT != 0 && extends {
            Err(EAGAIN.into())
        } else if self.file_to_change(call, fd)?.is_some() {
            self.write_data(call, &file, data, (offset, false), status)
        } else {
            self.check_direct_write(call, fd, data, Some(offset)).and_then(|()| Ok((self.forward(call)?, None)))
        };
        if writes && matches!(result, Ok((1.., _))) {
            self.note_write(call, fd);
        }
        match result {
            Ok((written, Some(target))) => self.submit_sync(target, written),
            Ok((transferred, None)) => Ok(State::Done(transferred)),
            Err(Failure::Errno(errno)) => Ok(State::Done(-i64::from(errno.0))),
            Err(failure) => Err(failure),
        }
    }

    /// Posts the events of the requests that are complete.
    pub(super) fn complete_requests(&mut self) {
        let now = self.time.now;
        while let Some(((process, ring), (request, slot), tail)) =
            self.data.contexts.iter_mut().find_map(|(key, one)| Some((*key, one.pop_complete(now)?, one.tail)))
        {
            let result = match &request.state {
                State::Done(result) => *result,
                State::Syncing(sync, _) => self.end_sync(sync).unwrap_or_else(|errno| -i64::from(errno.0)),
                State::Polling(file, wanted) => ready_events(file, *wanted).into(),
            };
            // A first thread that has exited has no memory, so this takes the last.
            if let Some(thread) = self.threads.values().rfind(|thread| thread.process == process) {
                let (memory, event) =
                    (thread.tracee.memory(), to_bytes(&[request.tag, request.address, result as u64, 0]));
                // The program may have unmapped the ring.
                let _ = memory.write(ring + slot_offset(slot), &event);
                let _ = memory.write(ring + TAIL, &tail.to_le_bytes());
            }
            request.notifies.iter().for_each(|file| notify(file));
        }
    }

    /// `mask` is null, or points to the address and size of a signal mask.
    pub(in crate::linux::calls) fn io_getevents(
        &mut self,
        call: &mut Call,
        ring: Pointer,
        (min, max): (i64, i64),
        events: Pointer,
        timeout: Pointer,
        mask: Pointer,
    ) -> Reply {
        if !call.retried {
            self.start_timeout(call, call.memory.read_timeout(timeout, 1)?);
            let [address, size] = if mask == 0 { [0, 0] } else { call.memory.read_words(mask)? };
            read_mask(call, Mask(address, size))?;
        }
        let context = self.aio_context(call, ring)?;
        if min < 0 || max < min {
            return fail(EINVAL);
        }
        let mut head = call.memory.read_i32(ring + HEAD)? as u32 % context.slots;
        while let len @ 1.. =
            (context.unread(head).min(context.slots - head) as usize).min(max as usize - call.progress)
        {
            let bytes = call.memory.read(ring + slot_offset(head), len * EVENT as usize)?;
            call.memory.write(events.wrapping_add(call.progress as u64 * EVENT), &bytes)?;
            (head, call.progress) = ((head + len as u32) % context.slots, call.progress + len);
            call.memory.write(ring + HEAD, &head.to_le_bytes())?;
        }
        if call.progress >= min as usize {
            return count(call.progress);
        }
        let until = Until::Ready(vec![(context.subscribe(), IN)]);
        self.block(call, until, OnSignal::Fail, count(call.progress))
    }
}
