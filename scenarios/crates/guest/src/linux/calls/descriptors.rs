//! Creates, duplicates, configures and closes descriptors.
//!
//! The host's kernel creates a placeholder for each simulated file. It thereby checks the
//! arguments, numbers the descriptor, and answers `fstat` and `lseek`.

mod control;
mod fifos;
mod locks;
mod shared_locks;
mod sigio;
mod terminals;

use std::cell::RefCell;
use std::rc::Rc;

use nix::libc;

use crate::Error;
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, Fd, OK, Outcome, Pointer, Reply, descriptor_path};
use crate::linux::tracing::memory::i32_at;
use crate::model::abi::{EBADF, EINVAL};
use crate::model::clock::Clock;
use crate::model::counters::{EventFd, Timer};
use crate::model::epoll::Epoll;
use crate::model::file::{File, Kind};
use crate::model::pipe::{CAPACITY, pipe};

impl Kernel {
    pub(in crate::linux) fn install(&mut self, call: &Call, fd: i64, file: Rc<File>) -> Reply {
        self.process(call.process).files.insert(fd as i32, file);
        Ok(Outcome::Return(fd))
    }

    /// Installs the two files whose descriptors the kernel has stored at `address`.
    pub(super) fn install_pair(&mut self, call: &Call, address: u64, kinds: [Kind; 2], nonblocking: bool) -> Reply {
        let fds = call.memory.read(address, 8)?;
        for (kind, offset) in kinds.into_iter().zip([0, 4]) {
            self.install(call, i32_at(&fds, offset).into(), File::new(kind, nonblocking))?;
        }
        OK
    }

    pub(super) fn pipe(&mut self, call: &Call, fds: Pointer, flags: i32) -> Reply {
        if flags & !(libc::O_CLOEXEC | libc::O_NONBLOCK | libc::O_DIRECT) != 0 {
            return Err(EINVAL.into());
        }
        self.forward(call)?;
        let (reader, writer) = pipe(CAPACITY, flags & libc::O_DIRECT != 0);
        let kinds = [Kind::PipeReader(reader), Kind::PipeWriter(writer)];
        self.install_pair(call, fds, kinds, flags & libc::O_NONBLOCK != 0)
    }

    pub(super) fn eventfd(&mut self, call: &Call, initial: u32, flags: i32) -> Reply {
        let fd = self.forward(call)?;
        let kind = Kind::Event(RefCell::new(EventFd::new(initial, flags & libc::EFD_SEMAPHORE != 0)));
        self.install(call, fd, File::new(kind, flags & libc::EFD_NONBLOCK != 0))
    }

    pub(super) fn timerfd_create(&mut self, call: &Call, clock: i32, flags: i32) -> Reply {
        let fd = self.forward(call)?;
        let kind = Kind::Timer(RefCell::new(Timer::new(Clock::from_id(clock)?)));
        let file = File::new(kind, flags & libc::TFD_NONBLOCK != 0);
        self.timers.push(Rc::downgrade(&file));
        self.install(call, fd, file)
    }

    pub(super) fn epoll_create(&mut self, call: &Call) -> Reply {
        let fd = self.forward(call)?;
        self.install(call, fd, File::new(Kind::Epoll(RefCell::new(Epoll::new())), false))
    }

    pub(super) fn close_range(&mut self, call: &Call, flags: u32) -> Reply {
        if flags & libc::CLOSE_RANGE_UNSHARE != 0 && self.threads_of(call.process).len() > 1 {
            return Err(EINVAL.into());
        }
        self.forward(call)?;
        self.wake_lock_waiters(call.process);
        self.forget_closed_files(call.process);
        OK
    }

    pub(super) fn close(&mut self, call: &mut Call, fd: Fd) -> Reply {
        self.release_descriptor(call, fd)?;
        call.free = self.process(call.process).files.remove(&fd).is_none();
        Ok(Outcome::Pass)
    }

    pub(super) fn duplicate(&mut self, call: &Call, original: Fd) -> Reply {
        let (fd, file) = (self.forward(call)?, self.file(call, original));
        self.process(call.process).files.remove(&(fd as i32));
        file.map_or(Ok(Outcome::Return(fd)), |file| self.install(call, fd, file))
    }

    /// Executes `dup2` or `dup3`.
    pub(super) fn duplicate_to(&mut self, call: &Call, original: Fd, target: Fd) -> Reply {
        if original != target {
            self.check_open(call, original)?;
            self.release_descriptor(call, target)?;
        }
        self.duplicate(call, original)
    }

    /// Prepares for the host's kernel to close a descriptor.
    fn release_descriptor(&mut self, call: &Call, fd: Fd) -> Result<(), Failure> {
        if self.file(call, fd).is_none() {
            self.before_close(call, fd)?;
        }
        self.descriptors.shared_locks.close(call, fd);
        self.wake_lock_waiters(call.process);
        Ok(())
    }

    /// Continues a blocked `open` of a FIFO, or opens a terminal. Returns `None` for other files.
    pub(in crate::linux) fn open_special(&mut self, call: &mut Call, path: &[u8], flags: i32) -> Option<Reply> {
        match call.held.pop() {
            Some((fd, file)) => Some(self.await_peer(call, fd, file)),
            None => self.open_terminal(call, path, flags),
        }
    }

    /// Delivers the signals that events on descriptors have caused.
    pub(in crate::linux) fn signal_descriptors(&mut self) -> Result<(), Error> {
        self.send_io_signals()?;
        self.notice_hangups()
    }

    /// Fails with `EBADF` if a descriptor is not open.
    pub(in crate::linux) fn check_open(&self, call: &Call, fd: i32) -> Result<(), Failure> {
        let is_real = || std::path::Path::new(&descriptor_path(call, fd)).is_symlink();
        if self.file(call, fd).is_some() || is_real() { Ok(()) } else { Err(EBADF.into()) }
    }
}
