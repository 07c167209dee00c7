//! Sends signals and waits for them.

use std::cell::RefCell;
use std::rc::Rc;

use nix::libc;
use syscalls::Sysno;

use super::poll::{Mask, read_mask};
use crate::linux::kernel::init::FAILURES;
use crate::linux::kernel::signals::info;
use crate::linux::kernel::{INIT, Kernel};
use crate::linux::state::call::{Call, Failure, Fd, OK, OnSignal, Outcome, Pointer, Reply, fail};
use crate::linux::state::credentials::Credentials;
use crate::linux::state::family::ChildAction;
use crate::linux::tracing::memory::Data;
use crate::linux::tracing::signals::{LAST_SIGNAL, bit, pending};
use crate::linux::tracing::status::Status;
use crate::linux::x86_64::vdso::SCRATCH_ADDRESS;
use crate::model::abi::{EAGAIN, EFAULT, EINVAL, EPERM, ESRCH, IN};
use crate::model::file::{File, Kind};
use crate::model::scheduler::{Tid, Until};

/// The signals that Docker's init, tini, cannot catch or keeps for itself.
const NOT_FORWARDED: u64 = FAILURES
    | bit(libc::SIGKILL)
    | bit(libc::SIGSTOP)
    | bit(libc::SIGCHLD)
    | bit(libc::SIGSYS)
    | bit(libc::SIGTTIN)
    | bit(libc::SIGTTOU);

impl Kernel {
    /// Sends a signal to a process or to a process group.
    pub(super) fn kill(&mut self, call: &Call, target: Tid, signal: i32) -> Reply {
        let receivers = match target {
            INIT if !self.has_guest_init() => return self.signal_init(call, signal),
            -1 => self.processes.keys().copied().filter(|&pid| pid != call.process && pid != INIT).collect(),
            ..=0 => self.process_group(call, target.wrapping_neg()),
            _ => self.threads.get(&target).map(|thread| thread.process).into_iter().collect(),
        };
        let is_valid = (0..=LAST_SIGNAL).contains(&signal);
        if is_valid && !receivers.is_empty() {
            return self.send_signal(call, receivers, None, signal);
        }
        let has_zombie = self.zombies().any(|(&pid, zombie)| [-1, pid, -zombie.membership.group].contains(&target));
        if receivers.is_empty() && !has_zombie {
            fail(ESRCH)
        } else if is_valid {
            OK
        } else {
            fail(EINVAL)
        }
    }

    /// Sends a signal to the supervisor's `init`. In a container, it acts as Docker's, which has
    /// the program's initial user. Elsewhere it has no handlers.
    fn signal_init(&mut self, call: &Call, signal: i32) -> Reply {
        let container = &self.config.container;
        if !(0..=LAST_SIGNAL).contains(&signal) {
            return fail(EINVAL);
        } else if !container.process.emulates_docker {
            return OK;
        } else if !self.credentials(call.tid).may_signal(&Credentials::of_program(&self.config)) {
            return fail(EPERM);
        } else if signal != 0 && NOT_FORWARDED & bit(signal) == 0 {
            self.raise(self.main, None, signal)?;
        }
        if self.threads.contains_key(&call.tid) { OK } else { Ok(Outcome::Done) }
    }

    /// Sends a signal to a thread, which must belong to `pid` if that is given.
    pub(super) fn kill_thread(&mut self, call: &Call, pid: Option<Tid>, tid: Tid, signal: i32) -> Reply {
        let owner = self.threads.get(&tid).map(|thread| thread.process).filter(|&owner| pid.unwrap_or(owner) == owner);
        match owner {
            _ if tid <= 0 || pid.is_some_and(|pid| pid <= 0) => fail(EINVAL),
            Some(owner) if (0..=LAST_SIGNAL).contains(&signal) => {
                self.send_signal(call, vec![owner], Some(tid), signal)
            }
            Some(_) => fail(EINVAL),
            // It may be `init` or a zombie.
            None if pid.unwrap_or(tid) == tid && !self.threads.contains_key(&tid) => self.kill(call, tid, signal),
            None => fail(ESRCH),
        }
    }

    pub(super) fn queue_signal(
        &mut self,
        call: &Call,
        pid: Tid,
        thread: Option<Tid>,
        signal: i32,
        info: Pointer,
    ) -> Reply {
        let code = call.memory.read_i32(info.wrapping_add(info::CODE as u64))?;
        match thread {
            _ if (code >= 0 || code == libc::SI_TKILL) && thread.unwrap_or(pid) != call.tid => fail(EPERM),
            Some(tid) => self.kill_thread(call, Some(pid), tid, signal),
            None if pid > 0 => self.kill(call, pid, signal),
            None => fail(ESRCH),
        }
    }

    fn send_signal(&mut self, call: &Call, mut receivers: Vec<Tid>, thread: Option<Tid>, signal: i32) -> Reply {
        receivers.retain(|&pid| pid == call.process || self.credentials(call.tid).may_signal(self.credentials(pid)));
        if receivers.is_empty() {
            return fail(EPERM);
        }
        for pid in receivers {
            if signal != 0
                && !self.init_ignores(thread.unwrap_or(pid), signal, call.process)?
                && self.prepare_signal(pid, thread, signal)?
            {
                let mut args = call.args;
                if call.number == Sysno::kill {
                    args[0] = pid as u64;
                }
                let ids = if matches!(call.number, Sysno::tgkill | Sysno::rt_tgsigqueueinfo) { 2 } else { 1 };
                args[..ids].iter_mut().for_each(|id| *id = self.real_id(*id as Tid) as u64);
                self.execute(call, call.number, &args)?;
                self.notice_signal(pid, thread)?;
            }
        }
        if self.threads.contains_key(&call.tid) { OK } else { Ok(Outcome::Done) }
    }

    /// Notes the action for `SIGCHLD`, whose flags the host's kernel does not show.
    pub(super) fn set_child_action(&mut self, call: &Call, action: Pointer) -> Reply {
        if let Ok([handler, flags]) = call.memory.read_words(action) {
            self.process(call.process).child_action = ChildAction {
                is_ignored: handler == libc::SIG_IGN as u64,
                skips_stops: flags as i32 & libc::SA_NOCLDSTOP != 0,
                skips_zombies: flags as i32 & libc::SA_NOCLDWAIT != 0,
            };
        }
        Ok(Outcome::Pass)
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
        if let Ok(len) = result {
            let data = if call.number == Sysno::read { Data::Buffer } else { Data::Vector };
            let buffers = call.memory.buffers(data(call.args[1], call.args[2]))?;
            let mut bytes = call.memory.gather(&buffers, len as usize)?;
            bytes
                .as_chunks_mut::<{ info::SIZE }>()
                .0
                .iter_mut()
                .try_for_each(|one| self.correct_info(call.tid, one, &info::SIGNALFD))?;
            call.memory.scatter(&buffers, &bytes)?;
        }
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

    pub(super) fn sigtimedwait(
        &mut self,
        call: &mut Call,
        set: Pointer,
        result: Pointer,
        timeout: Pointer,
        size: u64,
    ) -> Reply {
        if size != 8 {
            return fail(EINVAL);
        }
        [call.awaited] = call.memory.read_words(set)?;
        self.start_timeout(call, call.memory.read_timeout(timeout, 1)?);
        if pending(&Status::of(call.memory.0)?) & call.awaited != 0 {
            let signal = self.execute(call, call.number, &[set, SCRATCH_ADDRESS, 0, size])?;
            let mut bytes = call.memory.read(SCRATCH_ADDRESS, info::SIZE)?;
            self.correct_info(call.tid, &mut bytes, &info::SIGINFO)?;
            self.update_signal_files(call.process)?;
            call.memory.write_optional(result, &bytes)?;
            return Ok(Outcome::Return(signal));
        }
        self.pause(call)
    }
}
