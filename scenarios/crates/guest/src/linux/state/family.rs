//! The relations between processes: groups, sessions, and the state of children.

use nix::libc;

use super::usage::Account;
use crate::ExitStatus;
use crate::model::scheduler::Tid;

/// A process has stopped, continued or exited.
#[derive(Clone, Copy)]
pub(in crate::linux) struct StateChange {
    pub(in crate::linux) pid: Tid,
    /// One of the `CLD_*` values.
    pub(in crate::linux) code: i32,
    /// The signal or the exit code.
    pub(in crate::linux) status: i32,
}

impl StateChange {
    pub(in crate::linux) fn exit(pid: Tid, status: ExitStatus) -> StateChange {
        match status {
            ExitStatus::Code(status) => StateChange { pid, code: libc::CLD_EXITED, status },
            ExitStatus::Signal(status) => StateChange { pid, code: libc::CLD_KILLED, status },
        }
    }
}

/// The action of a process for `SIGCHLD`.
#[derive(Clone, Copy, Default)]
pub(in crate::linux) struct ChildAction {
    pub(in crate::linux) is_ignored: bool,
    /// `SA_NOCLDSTOP`.
    pub(in crate::linux) skips_stops: bool,
    /// `SA_NOCLDWAIT`.
    pub(in crate::linux) skips_zombies: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::linux) struct Membership {
    pub(in crate::linux) group: Tid,
    pub(in crate::linux) session: Tid,
}

impl Membership {
    pub(in crate::linux) fn led_by(pid: Tid) -> Membership {
        Membership { group: pid, session: pid }
    }
}

/// A process that has exited, and has not been waited for.
#[derive(Clone)]
pub(in crate::linux) struct Zombie {
    pub(in crate::linux) status: ExitStatus,
    pub(in crate::linux) account: Account,
    pub(in crate::linux) membership: Membership,
    pub(in crate::linux) exit_signal: i32,
    /// Its `comm`, padded with null bytes.
    pub(in crate::linux) name: [u8; 16],
}
