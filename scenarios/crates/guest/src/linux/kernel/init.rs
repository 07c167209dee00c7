//! A program as process 1.
//!
//! The real process 1 of a PID namespace cannot be forked into a snapshot or be replaced, so it
//! stays the supervisor's. The program has another *real id* in that namespace, which is translated
//! wherever an id passes between a guest and the host's kernel. All other ids are real.

use nix::libc;

use super::{INIT, Kernel, NO_PROCESS};
use crate::linux::state::call::{Call, Reply, count};
use crate::linux::tracing::signals::bit;
use crate::model::scheduler::Tid;
use crate::{Error, Job};

/// The signals that report a process's own failure. Linux lets a fault kill process 1. It discards
/// `SIGABRT`, but `abort` then causes a fault, which would only hide the cause.
pub(in crate::linux) const FAILURES: u64 = bit(libc::SIGILL)
    | bit(libc::SIGTRAP)
    | bit(libc::SIGABRT)
    | bit(libc::SIGBUS)
    | bit(libc::SIGFPE)
    | bit(libc::SIGSEGV);

impl Kernel {
    /// Returns whether a program is running as process 1.
    pub(in crate::linux) fn has_guest_init(&self) -> bool {
        self.processes.contains_key(&INIT)
    }

    /// Translates a guest's id for the host's kernel.
    pub(in crate::linux) fn real_id(&self, id: Tid) -> Tid {
        if id == INIT { self.real_init } else { id }
    }

    /// Translates an id of the host's kernel for guests.
    pub(in crate::linux) fn shown_id(&self, id: Tid) -> Tid {
        if id == self.real_init { INIT } else { id }
    }

    pub(in crate::linux) fn getpid(&self, call: &Call) -> Reply {
        count(call.process as usize)
    }

    pub(in crate::linux) fn gettid(&self, call: &Call) -> Reply {
        count(call.tid as usize)
    }

    /// Returns whether a signal is discarded when it is sent, because process 1 has no use for it.
    /// The sender of the supervisor's signals is [`NO_PROCESS`].
    pub(in crate::linux) fn init_ignores(&self, tid: Tid, signal: i32, sender: Tid) -> Result<bool, Error> {
        if self.threads.get(&tid).is_none_or(|thread| thread.process != INIT) {
            return Ok(false);
        }
        let forced = match sender {
            NO_PROCESS => bit(libc::SIGKILL) | bit(libc::SIGSTOP),
            INIT => FAILURES,
            _ => 0,
        };
        let status = self.signal_status(tid)?;
        let wanted = status.signals("SigCgt") | status.signals("SigBlk") | bit(libc::SIGCONT);
        Ok((forced | wanted) & bit(signal) == 0)
    }

    /// Returns whether a signal that a thread is about to take is discarded. It was blocked when it
    /// was sent, or comes from the host's kernel.
    pub(in crate::linux) fn init_discards(&self, tid: Tid, signal: i32) -> Result<bool, Error> {
        let thread = &self.threads[&tid];
        Ok(thread.process == INIT && (FAILURES | self.signal_status(tid)?.signals("SigCgt")) & bit(signal) == 0)
    }

    /// Keeps process 1 from inheriting the processes of a job that is about to be killed.
    /// PostgreSQL would take them for crashed children.
    pub(in crate::linux) fn disown(&mut self, job: Job) {
        if self.has_guest_init() {
            for process in self.processes.values_mut().filter(|process| process.job == Some(job)) {
                process.parent = NO_PROCESS;
                process.zombies.clear();
            }
        }
    }

    /// Kills the descendants of process 1, which has ended. Jobs are left to the machine's owner,
    /// which must not take their death for a failure.
    pub(in crate::linux) fn end_container(&mut self) -> Result<(), Error> {
        self.ends_slice = true;
        while let Some((&pid, _)) = self.processes.iter().rfind(|(_, process)| process.job.is_none()) {
            self.kill_process(pid)?;
        }
        Ok(())
    }
}
