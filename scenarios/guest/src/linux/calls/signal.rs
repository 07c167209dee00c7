//! Sends signals and waits for them.

use std::cell::RefCell;
use std::rc::Rc;

use nix::libc;
use syscalls::Sysno;

use super::poll::{Mask, read_mask};
use crate::linux::call::{Call, Failure, Fd, OK, OnSignal, Outcome, Pointer, Reply, fail};
use crate::linux::kernel::{INIT, Kernel};
use crate::linux::signals::pending;
use crate::linux::status::Status;
use crate::model::abi::{EAGAIN, EFAULT, EINVAL, ESRCH, IN};
use crate::model::file::{File, Kind};
use crate::model::scheduler::{Tid, Until};

impl Kernel {
    /// Returns the processes that `kill` addresses.
    fn receivers(&self, call: &Call, target: Tid) -> Result<Vec<Tid>, Failure> {
        let group_of = |pid: Tid| Status::of(self.processes[&pid].host).map(|status| status.guest_id("NSpgid"));
        let mut receivers = Vec::new();
        for &pid in self.processes.keys() {
            let is_addressed = match target {
                -1 => pid != call.process,
                0 => group_of(pid)? == group_of(call.process)?,
                group @ ..0 => group_of(pid)? == group.wrapping_neg(),
                _ => pid == target,
            };
            receivers.extend(is_addressed.then_some(pid));
        }
        Ok(receivers)
    }

    /// Sends a signal to `thread`, or else to the process or process group `target`.
    pub(super) fn kill(&mut self, call: &Call, target: Tid, thread: Option<Tid>, signal: i32) -> Reply {
        let receivers = match thread {
            Some(tid) => self.threads.get(&tid).map(|thread| thread.process).into_iter().collect(),
            None => self.receivers(call, target)?,
        };
        if signal == libc::SIGSTOP {
            return Err(Failure::Unsupported(" with SIGSTOP"));
        } else if signal == libc::SIGKILL && !receivers.is_empty() {
            receivers.into_iter().try_for_each(|pid| self.kill_process(pid))?;
            return if self.threads.contains_key(&call.tid) { OK } else { Ok(Outcome::Done) };
        } else if receivers.is_empty() && target == INIT {
            return fail(ESRCH); // `init` belongs to the supervisor.
        }
        self.forward(call)?;
        if signal != 0 {
            receivers.into_iter().try_for_each(|pid| self.notice_signal(pid, thread))?;
        }
        OK
    }

    pub(super) fn signalfd(&mut self, call: &Call, fd: Fd, mask: Pointer, size: u64, flags: i32) -> Reply {
        // The placeholder is what is read, and must not block.
        let args = [fd as u64, mask, size, (flags | libc::SFD_NONBLOCK) as u64];
        let fd = self.execute(call, Sysno::signalfd4, &args)?;
        let new = || File::new(Kind::Signal(RefCell::default()), flags & libc::SFD_NONBLOCK != 0);
        let file = self.file(call, fd as i32).unwrap_or_else(new);
        if let Kind::Signal(signals) = &file.kind {
            [signals.borrow_mut().mask] = call.memory.read_words(mask)?;
        }
        let reply = self.install(call, fd, file);
        self.update_signal_files(call.process)?;
        reply
    }

    pub(super) fn read_signals(&mut self, call: &mut Call, file: &Rc<File>) -> Reply {
        let result = self.forward(call);
        self.update_signal_files(call.process)?;
        match result {
            Err(Failure::Errno(EAGAIN)) => self.wait_for(call, file, IN, 0),
            result => result.map(Outcome::Return),
        }
    }

    pub(super) fn pause(&mut self, call: &Call) -> Reply {
        self.block(call, Until::Woken, OnSignal::Fail, fail(EAGAIN))
    }

    pub(super) fn sigsuspend(&mut self, call: &mut Call, mask: Pointer, size: u64) -> Reply {
        if mask == 0 {
            return fail(EFAULT);
        }
        read_mask(call, Mask(mask, size))?;
        self.pause(call)
    }

    pub(super) fn sigtimedwait(&mut self, call: &mut Call, set: Pointer, timeout: Pointer, size: u64) -> Reply {
        if size != 8 {
            return fail(EINVAL);
        }
        [call.awaited] = call.memory.read_words(set)?;
        self.start_timeout(call, call.memory.read_timeout(timeout, 1)?);
        if pending(&Status::of(call.memory.0)?) & call.awaited != 0 {
            return Ok(Outcome::Pass);
        }
        self.pause(call)
    }
}
