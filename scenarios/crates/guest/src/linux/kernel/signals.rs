//! Signals. They are pending in the host's kernel, which delivers them when a thread resumes. The
//! supervisor ends the simulated wait of the thread that will take one.

pub(in crate::linux) mod info;
pub(in crate::linux) mod stop;

use nix::libc;
use syscalls::Sysno;

use super::init::FAILURES;
use super::{INIT, Kernel, NO_PROCESS};
use crate::linux::state::call::{Call, OnSignal, is_lock};
use crate::linux::tracing::memory::time_bytes;
use crate::linux::tracing::signals::{bit, pending};
use crate::linux::tracing::status::Status;
use crate::linux::tracing::sys;
use crate::linux::x86_64::forced_signals::{self, FORCED};
use crate::linux::x86_64::vdso::SCRATCH_ADDRESS;
use crate::model::abi::EINTR;
use crate::model::file::Kind;
use crate::model::scheduler::Tid;
use crate::{Error, ExitStatus};

/// The kernel's result for a call that is restarted if the handler has `SA_RESTART`.
const ERESTARTSYS: i64 = -512;

/// The kernel's result for a call that is always restarted.
pub(in crate::linux) const ERESTARTNOINTR: i64 = -513;

const IGNORED_BY_DEFAULT: u64 = bit(libc::SIGCHLD) | bit(libc::SIGURG) | bit(libc::SIGWINCH) | bit(libc::SIGCONT);
const STOPPING: u64 = bit(libc::SIGSTOP) | bit(libc::SIGTSTP) | bit(libc::SIGTTIN) | bit(libc::SIGTTOU);

impl Kernel {
    /// Sends a signal on behalf of the simulated kernel, to a process or to one of its threads.
    pub(in crate::linux) fn raise(&mut self, pid: Tid, thread: Option<Tid>, signal: i32) -> Result<(), Error> {
        if !self.processes.contains_key(&pid)
            || self.init_ignores(thread.unwrap_or(pid), signal, NO_PROCESS)?
            || !self.prepare_signal(pid, thread, signal)?
        {
            return Ok(());
        }
        sys::send_signal(self.processes[&pid].host, thread.map(|tid| self.threads[&tid].tracee.tid), signal)?;
        self.notice_signal(pid, thread)
    }

    /// Returns the status of a thread, with the actions that its process has set.
    pub(in crate::linux) fn signal_status(&self, tid: Tid) -> Result<Status, Error> {
        let thread = &self.threads[&tid];
        Ok(self.processes[&thread.process].forced_actions.correct(Status::of(thread.tracee.tid)?))
    }

    /// Undoes the side effects of a signal that has only served the supervisor.
    pub(in crate::linux) fn conceal_signal(&mut self, tid: Tid, signal: i32) -> Result<(), Error> {
        let (thread, process) = self.task(tid);
        process.forced_actions.conceal(&mut thread.tracee, signal)
    }

    /// A signal has become pending. Wakes the first thread that can take it.
    pub(in crate::linux) fn notice_signal(&mut self, pid: Tid, thread: Option<Tid>) -> Result<(), Error> {
        self.update_signal_files(pid)?;
        let candidates = thread.map_or_else(|| self.threads_of(pid), |tid| vec![tid]);
        candidates.iter().for_each(|&tid| self.thread(tid).signalled = true);
        for tid in candidates {
            let call = self.thread(tid).call.take();
            let takes = !self.thread(tid).frozen && self.has_signal(tid, call.as_ref())?;
            self.thread(tid).call = call;
            if takes {
                self.scheduler.prefer(tid);
                break;
            }
        }
        Ok(())
    }

    /// Tells each `signalfd` of a process which signals are pending.
    pub(in crate::linux) fn update_signal_files(&self, pid: Tid) -> Result<(), Error> {
        for file in self.processes[&pid].files.values() {
            if let Kind::Signal(signals) = &file.kind {
                let of_thread = |tid| Status::of(self.threads[&tid].tracee.tid).map(|status| pending(&status));
                let all =
                    self.threads_of(pid).into_iter().try_fold(0, |all, tid| of_thread(tid).map(|own| all | own))?;
                signals.borrow_mut().set_pending(all);
            }
        }
        Ok(())
    }

    /// Returns whether a thread in this call has a pending signal that has any effect.
    pub(in crate::linux) fn has_signal(&mut self, tid: Tid, call: Option<&Call>) -> Result<bool, Error> {
        if !self.thread(tid).signalled {
            return Ok(false);
        }
        let (status, thread) = (self.signal_status(tid)?, self.thread(tid));
        let blocked = call.and_then(|call| call.mask).unwrap_or_else(|| status.signals("SigBlk"));
        let ignored_by_default = if thread.process == INIT { !FAILURES } else { IGNORED_BY_DEFAULT };
        let effective = status.signals("SigCgt") | !(status.signals("SigIgn") | ignored_by_default);
        thread.signalled = pending(&status) != 0;
        Ok(pending(&status) & (effective & !blocked | call.map_or(0, |call| call.awaited)) != 0)
    }

    /// Ends a call that would block, because of a pending signal.
    pub(in crate::linux) fn interrupt(&mut self, call: &Call, on_signal: OnSignal) -> Result<(), Error> {
        if let (Some((address, unit)), Some(deadline)) = (call.remainder, call.deadline) {
            let _ = call.memory.write_optional(address, &time_bytes(self.time.until(deadline), unit));
        }
        let tracee = &mut self.thread(call.tid).tracee;
        let result = match call.mask {
            _ if call.progress > 0 => call.progress as i64,
            // The kernel runs the handler under this mask, and then restores the thread's own.
            Some(mask) if call.memory.write(SCRATCH_ADDRESS, &mask.to_le_bytes()).is_ok() => {
                tracee.execute(Sysno::rt_sigsuspend, &[SCRATCH_ADDRESS, 8])?
            }
            _ if is_lock(call) => tracee.execute(Sysno::getpid, &[]).map(|_| ERESTARTNOINTR)?,
            _ if on_signal == OnSignal::Restart && call.deadline.is_none() => {
                tracee.execute(Sysno::getpid, &[])?; // Only a call that was entered is restarted.
                ERESTARTSYS
            }
            _ => -i64::from(EINTR.0),
        };
        tracee.finish(result);
        Ok(())
    }

    /// A thread is about to take a signal. Returns `true` if that has ended or stopped its process.
    pub(in crate::linux) fn dies_of(&mut self, tid: Tid, signal: i32) -> Result<bool, Error> {
        let (host, pid) = (self.threads[&tid].tracee.tid, self.threads[&tid].process);
        let mut info = sys::signal_info(host)?;
        let original = info;
        self.correct_info(tid, &mut info, &info::SIGINFO)?;
        if info != original {
            sys::set_signal_info(host, &info)?;
        }
        // A fault cannot be ignored.
        let is_fault = FORCED.contains(&signal) && info::sender(&info).is_none();
        let ignored = |status: &Status| if is_fault { 0 } else { status.signals("SigIgn") };
        let survives = |status: Status| (status.signals("SigCgt") | ignored(&status)) & bit(signal) != 0;
        if IGNORED_BY_DEFAULT & bit(signal) != 0 || survives(self.signal_status(tid)?) {
            return Ok(false);
        } else if STOPPING & bit(signal) != 0 {
            return self.change_state(pid, signal).map(|()| true);
        }
        // A watchdog may stop a correct process with SIGABRT.
        if info::sender(&info).is_none_or(|sender| sender == pid) {
            if ExitStatus::Signal(signal).is_crash() && self.report_fatal_signal(tid) {
                return Ok(true);
            }
            self.report_crash(pid, ExitStatus::Signal(signal));
        }
        forced_signals::die(&mut self.thread(tid).tracee, signal)?;
        self.reap(pid).map(|()| true)
    }
}
