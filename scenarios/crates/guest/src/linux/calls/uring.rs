//! `io_uring`: creates rings, and takes their submissions. `scheduling` executes the requests.

mod operations;
mod register;
mod unsupported;

use std::fs;
use std::rc::Rc;

use nix::libc;
use syscalls::Sysno;

use self::operations::Entry;
use super::poll::{Mask, read_mask};
use crate::Error;
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, Fd, OnSignal, Outcome, Pointer, Reply, count, descriptor_path, fail};
use crate::linux::state::refusals::Attempt;
use crate::linux::state::ring::Ring;
use crate::linux::state::ring::memory::RingMemory;
use crate::linux::state::ring::request::{Action, Request};
use crate::linux::tracing::memory::i32_at;
use crate::linux::x86_64::vdso::SCRATCH_ADDRESS;
use crate::model::abi::{EEXIST, EINVAL, ENOSYS, EOPNOTSUPP, EPERM, Errno};
use crate::model::file::{File, Kind};
use crate::model::scheduler::Until;

/// The flags of `io_uring_setup`.
const SQPOLL: u32 = 1 << 1;
const CQSIZE: u32 = 1 << 3;
const CLAMP: u32 = 1 << 4;
const ATTACH_WQ: u32 = 1 << 5;
const SUBMIT_ALL: u32 = 1 << 7;
const COOP_TASKRUN: u32 = 1 << 8;
const TASKRUN_FLAG: u32 = 1 << 9;
const SINGLE_ISSUER: u32 = 1 << 12;
const DEFER_TASKRUN: u32 = 1 << 13;

/// The last four only let Linux share its workers or post completions later.
const SUPPORTED_FLAGS: u32 =
    CQSIZE | CLAMP | SUBMIT_ALL | SINGLE_ISSUER | ATTACH_WQ | COOP_TASKRUN | TASKRUN_FLAG | DEFER_TASKRUN;

/// The features of Linux 6.1, except `SQPOLL_NONFIXED` and `RSRC_TAGS`.
const FEATURES: u32 = 0x1b7f;

/// The flags of `io_uring_enter`.
const GETEVENTS: u32 = 1;
const SQ_WAKEUP_AND_WAIT: u32 = 6;
const EXT_ARG: u32 = 8;

const MAX_ENTRIES: u32 = 32_768;

/// The most pending requests of a ring, which Linux limits only by its memory.
const MAX_PENDING: usize = 1 << 20;

/// The size of `io_uring_params`, and the offsets of its two tables.
const PARAMETERS: usize = 120;
const OFFSETS: [usize; 2] = [40, 80];

/// Returns the size of a queue.
fn queue_size(wanted: u32, most: u32, flags: u32) -> Result<u32, Errno> {
    let is_valid = wanted > 0 && (wanted <= most || flags & CLAMP != 0);
    is_valid.then(|| wanted.min(most).next_power_of_two()).ok_or(EINVAL)
}

fn check_setup_flags(flags: u32) -> Result<(), Errno> {
    let has = |wanted| flags & wanted != 0;
    // With a polling thread, submissions would need no system call. Old kernels refuse it so.
    if has(SQPOLL) {
        return Err(EPERM);
    }
    let is_incomplete =
        (has(DEFER_TASKRUN) && !has(SINGLE_ISSUER)) || (has(TASKRUN_FLAG) && !has(COOP_TASKRUN | DEFER_TASKRUN));
    if has(!SUPPORTED_FLAGS) || is_incomplete { Err(EINVAL) } else { Ok(()) }
}

impl Kernel {
    /// Returns the file of a ring.
    fn ring_file(&self, call: &Call, fd: Fd) -> Result<Rc<File>, Failure> {
        self.check_open(call, fd)?;
        Ok(self.file(call, fd).filter(|file| file.device::<Ring>().is_some()).ok_or(EOPNOTSUPP)?)
    }

    pub(super) fn io_uring_setup(&mut self, call: &Call, entries: u32, parameters: Pointer) -> Reply {
        if self.config.enosys.iter().any(|name| name == call.number.name()) {
            return fail(ENOSYS);
        }
        let mut bytes = call.memory.read(parameters, PARAMETERS)?;
        let [completions, flags] = [4, 8].map(|offset| i32_at(&bytes, offset) as u32);
        if flags & !SUPPORTED_FLAGS != 0 {
            self.refuse_feature(call, &unsupported::of_setup(flags & !SUPPORTED_FLAGS), Attempt::Call);
        }
        check_setup_flags(flags)?;
        let entries = queue_size(entries, MAX_ENTRIES, flags)?;
        let capacity = if flags & CQSIZE == 0 { 2 * entries } else { queue_size(completions, 2 * MAX_ENTRIES, flags)? };
        if capacity < entries || bytes[28..OFFSETS[0]] != [0; 12] {
            return fail(EINVAL);
        }
        call.memory.write(parameters, &bytes)?;

        call.memory.write(SCRATCH_ADDRESS, b"io_uring\0")?;
        let options = libc::MFD_CLOEXEC | libc::MFD_ALLOW_SEALING;
        let fd = self.execute(call, Sysno::memfd_create, &[SCRATCH_ADDRESS, options.into()])?;
        let file = fs::File::options().read(true).write(true).open(descriptor_path(call, fd as Fd))?;
        let memory = RingMemory::new(file, entries, capacity)?;
        let mut put = |offset: usize, words: &[u32]| {
            let words: Vec<u8> = words.iter().flat_map(|word| word.to_le_bytes()).collect();
            bytes[offset..][..words.len()].copy_from_slice(&words);
        };
        put(0, &[entries, capacity]);
        put(20, &[FEATURES]);
        OFFSETS.into_iter().zip(memory.offsets()).for_each(|(offset, table)| put(offset, &table));
        call.memory.write(parameters, &bytes)?;

        let file = File::new(Kind::Device(Box::new(Ring::new(memory, flags, call.tid))), false);
        self.rings.add(&file);
        self.refusals.on_fallback(call.process);
        self.install(call, fd, file)
    }

    /// Maps a queue of a ring.
    pub(super) fn map_ring(&mut self, call: &Call, ring: &Ring) -> Reply {
        let mut args = call.args;
        args[5] = ring.memory.file_offset(args[5]).ok_or(EINVAL)?;
        self.execute(call, Sysno::mmap, &args).map(Outcome::Return)
    }

    /// `argument` is the address and the size of a signal mask, or of a structure with a timeout.
    pub(super) fn io_uring_enter(
        &mut self,
        call: &mut Call,
        fd: Fd,
        (submissions, wanted): (u32, u32),
        flags: u32,
        argument: (Pointer, u64),
    ) -> Reply {
        if flags & !(GETEVENTS | SQ_WAKEUP_AND_WAIT | EXT_ARG) != 0 {
            self.refuse_feature(call, &format!("the flags {flags:#x} for entering a ring"), Attempt::Call);
            return fail(EINVAL);
        }
        let file = self.ring_file(call, fd)?;
        let ring = file.device::<Ring>().ok_or(EOPNOTSUPP)?;
        if !call.retried && submissions > 0 {
            if ring.flags & SINGLE_ISSUER != 0 && ring.creator != call.tid {
                return fail(EEXIST);
            }
            call.progress = self.take_submissions(call, ring, submissions)?;
        }
        if flags & GETEVENTS == 0 || call.progress < submissions as usize {
            return count(call.progress);
        }
        match self.await_completions(call, fd, ring, wanted, (flags & EXT_ARG != 0, argument)) {
            Err(Failure::Errno(_)) if call.progress > 0 => count(call.progress),
            reply => reply,
        }
    }

    fn await_completions(
        &mut self,
        call: &mut Call,
        fd: Fd,
        ring: &Ring,
        wanted: u32,
        (is_extended, (address, size)): (bool, (Pointer, u64)),
    ) -> Reply {
        if !call.retried {
            let [mask, mask_size, timeout] = match (is_extended, size) {
                (false, _) => [address, size, 0],
                (true, 24) => call.memory.read_words(address)?,
                (true, _) => return fail(EINVAL),
            };
            self.start_timeout(call, call.memory.read_timeout(timeout, 1)?);
            read_mask(call, Mask(mask, u64::from(mask_size as u32)))?;
        }
        ring.publish();
        let available = ring.memory.completions();
        if available >= wanted.min(ring.memory.capacity) || call.woken {
            return count(call.progress);
        }
        // Requests that need no worker complete before even a timeout of zero.
        let has_inline_work = !call.retried && call.progress > 0;
        self.hold(call, fd);
        if has_inline_work {
            return Ok(Outcome::Block(Until::Woken, OnSignal::Fail));
        }
        let expired = if available > 0 { count(call.progress) } else { fail(Errno(libc::ETIME)) };
        self.block(call, Until::Woken, OnSignal::Fail, expired)
    }

    /// Turns submissions into requests. Returns how many it has taken.
    fn take_submissions(&mut self, call: &Call, ring: &Ring, most: u32) -> Result<usize, Failure> {
        if ring.requests.borrow().len() > MAX_PENDING {
            return Err(Error(format!("an io_uring has more than {MAX_PENDING} pending requests")).into());
        }
        let (mut link, mut taken) = (Vec::<(Request, Option<Errno>)>::new(), 0);
        for _ in 0..most.min(ring.memory.submissions()) {
            let Some(entry) = ring.memory.take_submission()?.map(Entry::new) else { break };
            taken += 1;
            if let Some((feature, attempt)) = entry.unsupported_feature() {
                self.refuse_feature(call, &feature, attempt);
            }
            let previous = link.last().map(|(request, _)| &request.action);
            let prepared = operations::prepare(&entry, previous, call.memory, ring, self.time);
            let error = prepared.as_ref().err().copied();
            let request = Request::new(call.tid, entry.user_data, entry.flags, prepared.unwrap_or(Action::Result(0)));
            let continues = request.is_linked();
            link.push((request, error));
            if !continues {
                self.submit_link(ring, std::mem::take(&mut link));
                if error.is_some() && ring.flags & SUBMIT_ALL == 0 {
                    break;
                }
            }
        }
        self.submit_link(ring, link);
        Ok(taken)
    }

    /// An invalid submission fails its whole link, before any of it starts.
    fn submit_link(&self, ring: &Ring, link: Vec<(Request, Option<Errno>)>) {
        let mut requests = ring.requests.borrow_mut();
        if link.iter().all(|(_, error)| error.is_none()) {
            return requests.submit(link.into_iter().map(|(request, _)| request).collect(), self.time.now);
        }
        for (request, error) in link {
            requests.reject(request.user_data, error.map_or(libc::ECANCELED, |error| error.0));
        }
    }
}
