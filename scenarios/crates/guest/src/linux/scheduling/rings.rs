//! Executes the requests of `io_uring` instances, between the turns of threads.
//!
//! An operation is an ordinary system call of its submitter, which is stopped and does not notice.
//! The durability model, the faults and the trace therefore treat both alike. An operation on a
//! file first waits for a seeded latency, so that the seed orders effects and completions.

use std::rc::Rc;

use nix::libc;
use syscalls::Sysno;

use crate::Error;
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, Fd, Outcome, Reply};
use crate::linux::state::ring::Ring;
use crate::linux::state::ring::request::{Action, Operation, Progress, Request, Selection};
use crate::linux::x86_64::vdso::{STAGING_ADDRESS, STAGING_SIZE};
use crate::model::abi::{ESPIPE, Events, IN, MICROSECOND, MILLISECOND, Nanos, OUT, RDHUP};
use crate::model::epoll::EDGE_TRIGGERED;
use crate::model::file::File;
use crate::model::scheduler::{Tid, Until};

/// The greatest latency of a worker thread.
const MAX_LATENCY: Nanos = 100 * MICROSECOND;

/// The interval of attempts at a request that cannot be told when to continue.
const RETRY: Nanos = MILLISECOND;

/// The offset and the size of the fields of a `msghdr` that a receive sets.
const HEADER_RESULTS: [(u64, usize); 3] = [(8, 4), (40, 8), (48, 4)];

impl Kernel {
    /// Executes all requests that can make progress, up to the end of the slice.
    pub(super) fn advance_rings(&mut self) -> Result<(), Error> {
        loop {
            let mut has_advanced = false;
            for file in self.rings.files() {
                let Some(ring) = file.device::<Ring>() else { continue };
                // Each request must see the packets that the previous one has sent to this machine.
                while let Some((id, events)) = self.next_request(ring) {
                    self.advance_request(ring, id, events)?;
                    self.transmit();
                    has_advanced = true;
                }
                has_advanced |= self.post_completions(&file, ring);
            }
            if !has_advanced {
                return Ok(());
            }
            self.update()?;
        }
    }

    fn next_request(&self, ring: &Ring) -> Option<(u64, Events)> {
        if self.ends_slice { None } else { ring.requests.borrow_mut().next(self.time.now) }
    }

    /// Wakes the threads that wait for a ring, if it has new completions. Returns whether it has.
    fn post_completions(&mut self, file: &Rc<File>, ring: &Ring) -> bool {
        if !ring.publish() {
            return false;
        }
        let has_timed_out = std::mem::take(&mut ring.requests.borrow_mut().has_timed_out);
        for call in self.threads.values_mut().filter_map(|thread| thread.call.as_mut()) {
            if call.number == Sysno::io_uring_enter && call.held.iter().any(|(_, held)| Rc::ptr_eq(held, file)) {
                call.woken |= has_timed_out;
                self.scheduler.wake(call.tid);
            }
        }
        true
    }

    fn advance_request(&mut self, ring: &Ring, id: u64, events: Events) -> Result<(), Error> {
        let Some((tid, action)) = ring.requests.borrow_mut().get(id).map(|one| (one.submitter, one.action.clone()))
        else {
            return Ok(());
        };
        match action {
            Action::Call(operation) => return self.advance_operation(ring, id, tid, &operation),
            Action::Poll { fd, events: wanted, repeats } => {
                self.advance_poll(ring, (id, tid), (fd, wanted, repeats), events)
            }
            Action::Cancel { selection: Selection::Descriptor(fd), all } => {
                self.cancel_by_file(ring, (id, tid), fd, all)
            }
            _ => ring.requests.borrow_mut().perform(id, self.time.now),
        }
        Ok(())
    }

    /// Cancels the requests on the file of a descriptor, whichever descriptor they have named.
    fn cancel_by_file(&self, ring: &Ring, (id, tid): (u64, Tid), fd: Fd, all: bool) {
        let (mut requests, now) = (ring.requests.borrow_mut(), self.time.now);
        let call = self.call_of(tid, Sysno::io_uring_enter, [0; 6]);
        if self.check_open(&call, fd).is_err() {
            return requests.complete(id, -libc::EBADF, true, now);
        }
        let wanted = self.file(&call, fd);
        let uses_file = |request: &Request| {
            let Some(own_fd) = request.fd() else { return false };
            match (request.held_file().or_else(|| self.file(&call, own_fd)), &wanted) {
                (Some(own), Some(wanted)) => Rc::ptr_eq(&own, wanted),
                (own, wanted) => own.is_none() && wanted.is_none() && own_fd == fd,
            }
        };
        let result = requests.cancel_matching(id, &uses_file, all, now);
        requests.complete(id, result, result < 0, now);
    }

    fn call_of(&self, tid: Tid, number: Sysno, args: [u64; 6]) -> Call {
        let thread = &self.threads[&tid];
        Call::new(tid, thread.process, thread.tracee.memory(), number, args)
    }

    fn advance_poll(
        &self,
        ring: &Ring,
        (id, tid): (u64, Tid),
        (fd, wanted, repeats): (Fd, Events, bool),
        events: Events,
    ) {
        let (mut requests, now) = (ring.requests.borrow_mut(), self.time.now);
        if requests.polled_file(id).is_some() {
            return if repeats {
                requests.report(id, events as i32)
            } else {
                requests.complete(id, events as i32, false, now)
            };
        }
        let call = self.call_of(tid, Sysno::poll, [0; 6]);
        match self.file(&call, fd) {
            Some(file) => {
                let events = wanted | RDHUP | if repeats { EDGE_TRIGGERED } else { 0 };
                requests.suspend(id, Progress { call: None, awaited: vec![(file, events)] }, None);
            }
            None if self.check_open(&call, fd).is_ok() => {
                requests.complete(id, (wanted & (IN | OUT)) as i32, false, now)
            }
            None => requests.complete(id, -libc::EBADF, true, now),
        }
    }

    /// Returns when a worker executes an operation. As on Linux, writes to a file keep their order.
    fn worker_time(&mut self, ring: &Ring, operation: &Operation) -> Nanos {
        let is_same_write = |action: &Action| matches!(action, Action::Call(other) if other.fd == operation.fd && [other.number, operation.number] == [Sysno::pwritev2; 2]);
        let requests = ring.requests.borrow();
        let earlier = requests.queued().filter(|(.., request)| is_same_write(&request.action)).map(|(due, ..)| due);
        earlier.fold(self.time.now + 1 + self.rng.below(MAX_LATENCY), Nanos::max)
    }

    fn advance_operation(&mut self, ring: &Ring, id: u64, tid: Tid, operation: &Operation) -> Result<(), Error> {
        let Progress { call, .. } = ring.requests.borrow_mut().resume(id);
        let fresh = self.call_of(tid, operation.number, operation.args);
        let mut call = Call { memory: fresh.memory, ..call.unwrap_or(fresh) };
        let file = operation.fd.and_then(|fd| self.file(&call, fd));
        let is_started =
            ring.requests.borrow_mut().get(id).is_some_and(|one| std::mem::replace(&mut one.is_started, true));
        if !is_started && operation.may_block && file.is_none() {
            let due = self.worker_time(ring, operation);
            ring.requests.borrow_mut().schedule(id, Some(due));
            return Ok(());
        } else if self.threads[&tid].frozen || self.processes[&call.process].is_stopped {
            let progress = Progress { call: Some(call), awaited: Vec::new() };
            ring.requests.borrow_mut().suspend(id, progress, Some(self.time.now + RETRY));
            return Ok(());
        }
        self.finish_requests_before(&call)?;
        let is_open = operation.fd.is_none_or(|fd| call.retried || self.check_open(&call, fd).is_ok());
        let reply = self.attempt_operation(&mut call, operation, file.as_deref());

        let (mut requests, now) = (ring.requests.borrow_mut(), self.time.now);
        let deadline = call.deadline.map(|deadline| now + self.time.until(deadline));
        let (awaited, due) = match reply {
            Ok(Outcome::Block(..)) if call.progress > 0 && !operation.waits_for_all => (None, None),
            Ok(Outcome::Block(Until::Ready(ref files), _)) => (Some(files.clone()), deadline),
            Ok(Outcome::Block(..)) => (Some(Vec::new()), deadline.or(Some(now + RETRY))),
            Ok(Outcome::Yield) => (Some(Vec::new()), Some(now)),
            _ => (None, None),
        };
        if let Some(awaited) = awaited {
            call.retried |= !matches!(reply, Ok(Outcome::Yield));
            operation.fd.zip(file).into_iter().for_each(|held| call.held.extend(call.held.is_empty().then_some(held)));
            requests.suspend(id, Progress { call: Some(call), awaited }, due);
            return Ok(());
        }
        let result = match reply {
            Ok(Outcome::Return(result)) => result,
            Ok(_) => call.progress as i64,
            Err(Failure::Errno(errno)) => -i64::from(errno.0),
            Err(Failure::Unsupported(detail)) => self.refuse(&call, detail).map(|_| -i64::from(libc::ENOSYS))?,
            Err(Failure::Fatal(error)) => return Err(error),
        };
        if operation.repeats && result >= 0 {
            requests.report(id, result as i32);
            let held = operation.fd.zip(file).into_iter().collect();
            let call = Call { held, ..self.call_of(tid, operation.number, operation.args) };
            requests.suspend(id, Progress { call: Some(call), awaited: Vec::new() }, Some(now));
        } else {
            requests.complete(id, result as i32, result < operation.least_result || !is_open, now);
        }
        Ok(())
    }

    /// Makes one attempt at an operation, in the name of its submitter.
    fn attempt_operation(&mut self, call: &mut Call, operation: &Operation, file: Option<&File>) -> Reply {
        if matches!(call.number, Sysno::preadv2 | Sysno::pwritev2) && file.is_some_and(|file| !file.is_regular()) {
            // A pipe ignores the offset, and a socket refuses it (`sock_read_iter`).
            let offset = std::mem::replace(&mut call.args[3], u64::MAX);
            if ![0, u64::MAX].contains(&offset) && file.is_some_and(File::is_socket) {
                return Err(ESPIPE.into());
            }
        }
        // A request waits for its file, whatever that has been set to.
        let modes =
            file.map(|file| (file, file.nonblocking.take(), file.receive_timeout.take(), file.send_timeout.take()));
        self.hide_host_process()?;
        let own_state = self.thread(call.tid).tracee.begin_detour();
        let reply = self.stage(call, operation).and_then(|()| self.dispatch_to_end(call));
        if let Some(thread) = self.threads.get_mut(&call.tid) {
            thread.tracee.end_detour(own_state)?;
        }
        if let Some((file, nonblocking, receive_timeout, send_timeout)) = modes {
            file.nonblocking.set(nonblocking);
            file.receive_timeout.set(receive_timeout);
            file.send_timeout.set(send_timeout);
        }
        if let Some(header) = operation.header.filter(|_| matches!(reply, Ok(Outcome::Return(0..)))) {
            for (offset, len) in HEADER_RESULTS {
                call.memory.write(header + offset, &call.memory.read(STAGING_ADDRESS + offset, len)?)?;
            }
        }
        reply
    }

    /// Writes the staged arguments. A process gets the area at its first operation.
    fn stage(&mut self, call: &Call, operation: &Operation) -> Result<(), Failure> {
        if call.memory.write(STAGING_ADDRESS, &operation.staged).is_err() {
            let access = libc::PROT_READ | libc::PROT_WRITE;
            let flags = libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_FIXED_NOREPLACE;
            self.execute(
                call,
                Sysno::mmap,
                &[STAGING_ADDRESS, STAGING_SIZE, access as u64, flags as u64, u64::MAX, 0],
            )?;
            call.memory.write(STAGING_ADDRESS, &operation.staged)?;
        }
        Ok(())
    }

    /// Executes the queued operations on a descriptor that a call is about to close. On Linux, they
    /// would keep its file open.
    pub(super) fn finish_requests_before(&mut self, call: &Call) -> Result<(), Error> {
        let closed = match call.number {
            Sysno::close => call.args[0] as u32..=call.args[0] as u32,
            Sysno::dup2 | Sysno::dup3 => call.args[1] as u32..=call.args[1] as u32,
            Sysno::close_range => call.args[0] as u32..=call.args[1] as u32,
            _ => return Ok(()),
        };
        for file in self.rings.files() {
            let Some(ring) = file.device::<Ring>() else { continue };
            let mut ids = Vec::new();
            for (_, id, request) in ring.requests.borrow().queued() {
                let is_own = self.threads[&request.submitter].process == call.process;
                ids.extend((is_own && request.fd().is_some_and(|fd| closed.contains(&(fd as u32)))).then_some(id));
            }
            ids.into_iter().try_for_each(|id| self.advance_request(ring, id, 0))?;
        }
        Ok(())
    }
}
