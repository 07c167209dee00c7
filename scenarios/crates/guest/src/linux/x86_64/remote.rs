//! Makes system calls in a stopped thread, wherever it has stopped.

use nix::errno::Errno;
use nix::libc::user_regs_struct;
use nix::sys::ptrace;
use nix::unistd::Pid;
use syscalls::Sysno;

use super::clone::{self, CloneArgs};
use super::tracee::Tracee;
use super::vdso::{self, SCRATCH_ADDRESS};
use crate::Error;
use crate::linux::tracing::memory::Memory;
use crate::linux::tracing::stop::{Stop, wait_any};
use crate::linux::tracing::sys;
use crate::model::scheduler::Tid;

/// The room for the data of a call.
const SCRATCH_SIZE: usize = sys::PAGE / 2;

/// A thread that runs only the supervisor's calls. All its signals are blocked.
#[derive(Clone, Copy)]
pub(in crate::linux) struct Remote {
    pub(in crate::linux) tid: Pid,
    /// They point at a `syscall` instruction.
    regs: user_regs_struct,
    scratch: u64,
}

/// Takes over a guest's thread that waits for its turn. The guest does not notice.
pub(in crate::linux) fn borrow<T>(
    tracee: &mut Tracee,
    action: impl FnOnce(Remote) -> Result<T, Error>,
) -> Result<T, Error> {
    let mask = sys::swap_signal_mask(tracee.tid, |_| u64::MAX)?;
    tracee.step_aside()?;
    let regs = user_regs_struct { rip: vdso::SYSCALL_ADDRESS, ..tracee.regs };
    let result = action(Remote { tid: tracee.tid, regs, scratch: SCRATCH_ADDRESS });
    tracee.reinstate()?;
    sys::swap_signal_mask(tracee.tid, |_| mask)?;
    result
}

impl Remote {
    /// Wraps a thread that is at a planted `syscall`.
    pub(in crate::linux) fn planted(tracee: &Tracee, scratch: u64) -> Remote {
        Remote { tid: tracee.tid, regs: tracee.regs, scratch }
    }

    pub(in crate::linux) fn tracee(&self) -> Tracee {
        Tracee::with_registers(self.tid, self.regs)
    }

    /// Makes a call that must succeed.
    pub(in crate::linux) fn call(&self, number: Sysno, args: &[u64]) -> Result<u64, Error> {
        self.tracee().inject(number, args)
    }

    /// Makes a call that may fail. Returns whether it has succeeded.
    pub(in crate::linux) fn attempt(&self, number: Sysno, args: &[u64]) -> Result<bool, Error> {
        let mut tracee = self.tracee();
        match tracee.inject_until_event(number, args)? {
            Stop::Syscall => Ok(!(-4095..0).contains(&tracee.result()?)),
            other => Err(other.unexpected()),
        }
    }

    /// Creates a thread or a process, with this id for guests or else the next.
    pub(in crate::linux) fn spawn(&self, flags: i32, id: Option<Tid>) -> Result<Remote, Error> {
        let mut tracee = self.tracee();
        let stop = match id {
            Some(_) => {
                let address = self.put(&CloneArgs::of_flags(flags).encode(self.scratch, id))?;
                tracee.inject_until_event(Sysno::clone3, &[address, clone::SIZE])?
            }
            None => tracee.inject_until_event(Sysno::clone, &[flags as u64])?,
        };
        if stop != Stop::Cloned {
            let errno = Errno::from_raw(-tracee.result()? as i32);
            return Err(Error::of_exhausted_host(errno).unwrap_or(Error(format!("cannot fork: {}", errno.desc()))));
        }
        let tid = Pid::from_raw(ptrace::getevent(self.tid)? as i32);
        tracee.complete()?;
        wait_any(tid)?;
        Ok(Remote { tid, ..*self })
    }

    /// Returns the address of the memory that [`Remote::put`] and [`Remote::get`] access.
    pub(in crate::linux) fn scratch(&self) -> u64 {
        self.scratch
    }

    /// Stores data for the next call, followed by a null byte. Returns its address.
    pub(in crate::linux) fn put(&self, bytes: &[u8]) -> Result<u64, Error> {
        let fits = bytes.len() < SCRATCH_SIZE && Memory(self.tid).write(self.scratch, &[bytes, &[0]].concat()).is_ok();
        if fits { Ok(self.scratch) } else { Err(Error("a path is too long for the supervisor".to_owned())) }
    }

    /// Reads the words that the last call has stored.
    pub(in crate::linux) fn get<const N: usize>(&self) -> Result<[u64; N], Error> {
        Ok(Memory(self.tid).read_words(self.scratch).or(Err(Errno::EFAULT))?)
    }
}
