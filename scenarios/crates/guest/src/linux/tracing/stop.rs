//! Waits for traced threads, and tells why they have stopped.

use nix::errno::Errno;
use nix::libc;
use nix::unistd::Pid;

use super::status::Status;
use super::ticker;
use crate::{Error, ExitStatus};

/// A thread that sleeps in the host's kernel for this many ticks is stuck.
const STUCK_TICKS: u32 = 200;

/// Why a thread has stopped.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::linux) enum Stop {
    /// The filter has trapped a system call.
    Trap,
    /// It enters or leaves a system call that is being stepped through.
    Syscall,
    Signal(i32),
    /// It has created a thread or a process.
    Cloned,
    Exec,
    /// The supervisor has interrupted it, or it is new.
    Interrupted,
    Gone(ExitStatus),
}

impl Stop {
    pub(in crate::linux) fn from_status(status: i32) -> Stop {
        match status >> 16 {
            _ if libc::WIFEXITED(status) => Stop::Gone(ExitStatus::Code(libc::WEXITSTATUS(status))),
            _ if libc::WIFSIGNALED(status) => Stop::Gone(ExitStatus::Signal(libc::WTERMSIG(status))),
            libc::PTRACE_EVENT_SECCOMP => Stop::Trap,
            libc::PTRACE_EVENT_FORK | libc::PTRACE_EVENT_VFORK | libc::PTRACE_EVENT_CLONE => Stop::Cloned,
            libc::PTRACE_EVENT_EXEC => Stop::Exec,
            0 if libc::WSTOPSIG(status) == libc::SIGTRAP | 0x80 => Stop::Syscall,
            0 => Stop::Signal(libc::WSTOPSIG(status)),
            _ => Stop::Interrupted,
        }
    }

    pub(in crate::linux) fn unexpected(self) -> Error {
        match self {
            Stop::Gone(status) => Error(format!("a process {status} outside the simulation")),
            other => Error(format!("a thread stopped unexpectedly: {other:?}")),
        }
    }
}

/// Notices a thread that is blocked in the host's kernel.
#[derive(Default)]
pub(in crate::linux) struct Watchdog(pub(in crate::linux) u32);

impl Watchdog {
    pub(in crate::linux) fn tick(&mut self, tid: Pid) -> Result<(), Error> {
        self.0 = if Status::of(tid).is_ok_and(|status| status.is_sleeping()) { self.0 + 1 } else { 0 };
        if self.0 < STUCK_TICKS {
            return Ok(());
        }
        Err(Error("a thread blocks on a file that is not simulated, such as a named pipe".to_owned()))
    }
}

/// Waits until a thread stops, or any thread with -1.
pub(in crate::linux) fn wait_any(tid: Pid) -> Result<(Pid, Stop), Error> {
    let mut watchdog = Watchdog::default();
    loop {
        match ticker::wait(tid) {
            Err(Errno::EINTR) => watchdog.tick(tid)?,
            found => return Ok(found.map(|(tid, status)| (tid, Stop::from_status(status)))?),
        }
    }
}
