//! `poll`, `select` and `epoll`.

use std::rc::Rc;

use nix::libc;

use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, Fd, OK, OnSignal, Outcome, Pointer, Reply, count, fail};
use crate::linux::tracing::memory::{i32_at, time_bytes, u64_at};
use crate::model::abi::{EINVAL, ELOOP, EPERM, ERR, Events, HUP, IN, MICROSECOND, MILLISECOND, Nanos, OUT};
use crate::model::epoll::{EXCLUSIVE, Pollable};
use crate::model::file::{File, Kind};
use crate::model::scheduler::Until;
use crate::model::socket::PRI;

const INVALID: Events = libc::POLLNVAL as Events;

/// The most epoll instances in a chain in which each watches the next.
const MAX_CHAIN: usize = 5;

type Watched = Vec<(Rc<File>, Events)>;

/// The address and size of a signal mask.
pub(super) struct Mask(pub(super) Pointer, pub(super) u64);

impl Mask {
    /// Keeps the thread's own mask.
    pub(super) const NONE: Mask = Mask(0, 0);
}

/// The timeout of an `epoll` wait.
pub(super) enum Timeout {
    Milliseconds(i32),
    Timespec(Pointer),
}

/// Returns the length of the longest chain of epoll instances from a file to an accepted end.
fn chain(file: &File, is_end: &dyn Fn(&File) -> bool) -> Option<usize> {
    let Kind::Epoll(epoll) = &file.kind else { return None };
    let rest = epoll.borrow().files().filter_map(|file| chain(&file, is_end)).max();
    rest.or(is_end(file).then_some(0)).map(|len| len + 1)
}

fn milliseconds(timeout: i32) -> Option<Nanos> {
    u64::try_from(timeout).ok().map(|timeout| timeout * MILLISECOND)
}

/// Reads the signal mask that applies during the wait.
pub(super) fn read_mask(call: &mut Call, Mask(address, size): Mask) -> Result<(), Failure> {
    if address != 0 && size != 8 {
        return Err(EINVAL.into());
    }
    call.mask = (address != 0).then(|| call.memory.read_words(address)).transpose()?.map(|[mask]| mask);
    Ok(())
}

impl Kernel {
    /// Returns the events of a descriptor, and adds it to the files to wait for.
    fn events(&self, call: &Call, fd: i32, wanted: Events, watched: &mut Watched) -> Events {
        match self.file(call, fd) {
            Some(file) => {
                let events = file.poll();
                watched.push((file, wanted));
                events
            }
            None => self.check_open(call, fd).map_or(INVALID, |()| IN | OUT),
        }
    }

    /// Ends a wait that has found this many ready descriptors, or continues it.
    fn finish_wait(&self, call: &Call, ready: usize, watched: Watched) -> Reply {
        let outcome =
            if ready > 0 { count(ready) } else { self.block(call, Until::Ready(watched), OnSignal::Fail, OK) }?;
        if let (Outcome::Return(_), Some((address, unit)), Some(deadline)) = (&outcome, call.remainder, call.deadline) {
            let _ = call.memory.write(address, &time_bytes(self.time.until(deadline), unit)); // It may be read-only.
        }
        Ok(outcome)
    }

    fn start_wait(&self, call: &mut Call, timeout_pointer: u64, unit: Nanos) -> Result<(), Failure> {
        if !call.retried {
            self.start_timeout(call, call.memory.read_timeout(timeout_pointer, unit)?);
            call.remainder = Some((timeout_pointer, unit));
        }
        Ok(())
    }

    pub(super) fn poll(&mut self, call: &mut Call, fds: Pointer, len: u64, timeout: i32) -> Reply {
        self.start_timeout(call, milliseconds(timeout));
        self.poll_descriptors(call, fds, len)
    }

    pub(super) fn ppoll(&mut self, call: &mut Call, fds: Pointer, len: u64, timeout: Pointer, mask: Mask) -> Reply {
        self.start_wait(call, timeout, 1)?;
        read_mask(call, mask)?;
        self.poll_descriptors(call, fds, len)
    }

    fn poll_descriptors(&mut self, call: &mut Call, address: Pointer, len: u64) -> Reply {
        if len > self.limit(call.process, libc::RLIMIT_NOFILE)[0] {
            return fail(EINVAL);
        }
        let (mut entries, mut watched, mut ready) = (call.memory.read(address, 8 * len as usize)?, Vec::new(), 0);
        for entry in entries.chunks_mut(8) {
            let (fd, wanted) = (i32_at(entry, 0), i32_at(entry, 4) as Events & 0xffff);
            let events =
                if fd < 0 { 0 } else { self.events(call, fd, wanted, &mut watched) & (wanted | ERR | HUP | INVALID) };
            entry[6..].copy_from_slice(&(events as u16).to_le_bytes());
            ready += usize::from(events != 0);
        }
        call.memory.write(address, &entries)?;
        self.finish_wait(call, ready, watched)
    }

    pub(super) fn select(&mut self, call: &mut Call, len: i32, sets: [Pointer; 3], timeout: Pointer) -> Reply {
        self.start_wait(call, timeout, MICROSECOND)?;
        self.select_descriptors(call, len, sets)
    }

    /// `mask` points to the address and size of a signal mask.
    pub(super) fn pselect(
        &mut self,
        call: &mut Call,
        len: i32,
        sets: [Pointer; 3],
        timeout: Pointer,
        mask: Pointer,
    ) -> Reply {
        self.start_wait(call, timeout, 1)?;
        if mask != 0 {
            let [address, size] = call.memory.read_words(mask)?;
            read_mask(call, Mask(address, size))?;
        }
        self.select_descriptors(call, len, sets)
    }

    /// Limits the sets to the descriptor table, as Linux does. Some programs pass their limit on
    /// open files with an ordinary `fd_set`.
    fn select_len(&self, call: &Call, len: Fd) -> Result<usize, Failure> {
        let wanted = usize::try_from(len).map_err(|_| EINVAL)?;
        if wanted <= libc::FD_SETSIZE || self.file(call, len - 1).is_some() {
            return Ok(wanted);
        }
        let entries = std::fs::read_dir(format!("/proc/{}/fd", call.memory.0))?;
        let last = entries.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse::<usize>().ok()).max();
        Ok(wanted.min((last.unwrap_or(0) + 1).next_power_of_two().max(libc::FD_SETSIZE)))
    }

    /// `sets` holds the descriptors to watch for reading, writing and exceptions.
    fn select_descriptors(&mut self, call: &mut Call, len: i32, sets: [Pointer; 3]) -> Reply {
        let len = self.select_len(call, len)?;
        let (mut results, mut watched, mut ready) = (Vec::new(), Vec::new(), 0);
        for (&address, wanted) in sets.iter().zip([IN | HUP | ERR, OUT | ERR, PRI]).filter(|(at, _)| **at != 0) {
            let set = call.memory.read(address, len.div_ceil(64) * 8)?;
            let mut result = vec![0; set.len()];
            for fd in (0..len).filter(|fd| set[fd / 8] >> (fd % 8) & 1 == 1) {
                self.check_open(call, fd as i32)?;
                if self.events(call, fd as i32, wanted, &mut watched) & wanted != 0 {
                    result[fd / 8] |= 1 << (fd % 8);
                    ready += 1;
                }
            }
            results.push((address, result));
        }
        // A hang-up that `select` does not report must not end the wait.
        watched.retain(|(file, _)| file.poll() & (HUP | ERR) == 0);
        let outcome = self.finish_wait(call, ready, watched)?;
        if let Outcome::Return(_) = outcome {
            results.iter().try_for_each(|(address, result)| call.memory.write(*address, result))?;
        }
        Ok(outcome)
    }

    /// Returns whether adding one epoll instance to another would form a cycle or a long chain.
    fn nests_too_deeply(&self, outer: &File, inner: &File) -> bool {
        let files = self.processes.values().flat_map(|process| process.files.values());
        let above = files.filter_map(|file| chain(file, &|end| std::ptr::eq(end, outer))).max();
        inner.contains(outer) || above.unwrap_or(1) + chain(inner, &|_| true).unwrap_or(0) > MAX_CHAIN
    }

    pub(super) fn epoll_ctl(&mut self, call: &Call, epoll: Fd, operation: i32, fd: Fd, event: Pointer) -> Reply {
        let event = if operation == libc::EPOLL_CTL_DEL { vec![0; 12] } else { call.memory.read(event, 12)? };
        self.check_open(call, epoll)?;
        self.check_open(call, fd)?;
        let target =
            self.file(call, fd).filter(|file| !matches!(file.kind, Kind::Random) && !file.is_regular()).ok_or(EPERM)?;
        let file = self.file(call, epoll).filter(|file| !Rc::ptr_eq(file, &target)).ok_or(EINVAL)?;
        let Kind::Epoll(epoll) = &file.kind else { return fail(EINVAL) };
        let (events, data) = (i32_at(&event, 0) as Events, u64_at(&event, 4));
        let nests = matches!(target.kind, Kind::Epoll(_));
        match operation {
            libc::EPOLL_CTL_ADD if nests && events & EXCLUSIVE != 0 => Err(EINVAL),
            libc::EPOLL_CTL_ADD if nests && self.nests_too_deeply(&file, &target) => Err(ELOOP),
            libc::EPOLL_CTL_ADD => epoll.borrow_mut().add(fd, &target, events, data),
            libc::EPOLL_CTL_MOD => epoll.borrow_mut().modify(fd, &target, events, data),
            libc::EPOLL_CTL_DEL => epoll.borrow_mut().remove(fd, &target),
            _ => Err(EINVAL),
        }?;
        if events & EXCLUSIVE != 0 {
            epoll.borrow_mut().restrict(fd, &target, self.exclusive.register(&file, &target, events));
        }
        OK
    }

    pub(in crate::linux) fn distribute_exclusive_events(&mut self) {
        self.exclusive.distribute(&|epoll| {
            let calls = self.threads.values().filter_map(|thread| thread.call.as_ref());
            let mut waits = calls.filter(|call| call.held.iter().any(|(_, file)| Rc::ptr_eq(file, epoll)));
            waits.any(|call| !self.scheduler.is_runnable(call.tid) && !self.processes[&call.process].is_stopped)
        });
    }

    pub(super) fn epoll_wait(
        &mut self,
        call: &mut Call,
        epoll: Fd,
        address: Pointer,
        capacity: i32,
        timeout: Timeout,
        mask: Mask,
    ) -> Reply {
        let timeout = match timeout {
            Timeout::Milliseconds(timeout) => milliseconds(timeout),
            Timeout::Timespec(pointer) => call.memory.read_timeout(pointer, 1)?,
        };
        self.start_timeout(call, timeout);
        read_mask(call, mask)?;
        self.check_open(call, epoll)?;
        self.hold(call, epoll);
        let file = self.file(call, epoll).filter(|_| capacity > 0).ok_or(EINVAL)?;
        let Kind::Epoll(epoll) = &file.kind else { return fail(EINVAL) };
        let ready = epoll.borrow_mut().take(capacity as usize);
        let encode = |(events, data): &(Events, u64)| events.to_le_bytes().into_iter().chain(data.to_le_bytes());
        call.memory.write(address, &ready.iter().flat_map(encode).collect::<Vec<u8>>())?;
        self.finish_wait(call, ready.len(), vec![(file, IN)])
    }
}
