//! The state that the host's kernel keeps for each thread.

use std::fs;

use nix::libc;
use syscalls::Sysno;

use crate::Error;
use crate::linux::state::task::Thread;
use crate::linux::tracing::memory::{i32_at, to_bytes};
use crate::linux::tracing::sys;
use crate::linux::x86_64::remote::{self, Remote};
use crate::linux::x86_64::sys::{extended_state, set_extended_state};
use crate::linux::x86_64::tracee::Tracee;
use crate::model::scheduler::Tid;

pub(super) struct SavedThread {
    /// Its real id in the PID namespace.
    pub(super) id: Tid,
    name: Vec<u8>,
    extended_state: Vec<u8>,
    mask: u64,
    /// The `siginfo_t` of each signal that is pending for this thread alone.
    signals: Vec<[u8; 128]>,
    /// Its `stack_t` for signal handlers.
    signal_stack: [u64; 3],
    robust_list: [u64; 2],
    clear_tid: u64,
}

impl SavedThread {
    pub(super) fn new(id: Tid, thread: &mut Thread) -> Result<SavedThread, Error> {
        let host = thread.tracee.tid;
        let [stack, flags, size, head, len] = remote::borrow(&mut thread.tracee, |remote| {
            remote.call(Sysno::sigaltstack, &[0, remote.scratch()])?;
            remote.call(Sysno::get_robust_list, &[0, remote.scratch() + 24, remote.scratch() + 32])?;
            remote.get()
        })?;
        let mut name = fs::read(format!("/proc/{host}/comm"))?;
        name.pop();
        Ok(SavedThread {
            id,
            name,
            extended_state: extended_state(host)?,
            mask: sys::swap_signal_mask(host, |mask| mask)?,
            signals: sys::pending_signals(host, false)?,
            signal_stack: [stack, flags & !(libc::SS_ONSTACK as u64), size],
            robust_list: [head, len],
            clear_tid: thread.clear_tid,
        })
    }

    /// Sets up a new thread, which has inherited from the first thread of its process.
    pub(super) fn restore(&self, new: Remote, first: &SavedThread) -> Result<(), Error> {
        if self.name != first.name {
            new.call(Sysno::prctl, &[libc::PR_SET_NAME as u64, new.put(&self.name)?])?;
        }
        if self.id != first.id && self.signal_stack[1] & libc::SS_DISABLE as u64 == 0 {
            new.call(Sysno::sigaltstack, &[new.put(&to_bytes(&self.signal_stack))?])?;
        }
        if self.robust_list[0] != 0 {
            new.call(Sysno::set_robust_list, &self.robust_list)?;
        }
        if self.clear_tid != 0 {
            new.call(Sysno::set_tid_address, &[self.clear_tid])?;
        }
        for info in &self.signals {
            new.call(
                Sysno::rt_tgsigqueueinfo,
                &[first.id as u64, self.id as u64, i32_at(info, 0) as u64, new.put(info)?],
            )?;
        }
        Ok(set_extended_state(new.tid, &self.extended_state)?)
    }

    /// Hands the new thread to the scheduler.
    pub(super) fn release(&self, tracee: &mut Tracee) -> Result<(), Error> {
        tracee.reinstate()?;
        Ok(sys::swap_signal_mask(tracee.tid, |_| self.mask).map(drop)?)
    }
}
