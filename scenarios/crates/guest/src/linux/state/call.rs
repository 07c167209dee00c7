//! A system call in progress, and the ways in which it can end.

use std::rc::Rc;

use nix::libc;
use syscalls::Sysno;

use crate::Error;
use crate::linux::data_directory::PendingSync;
use crate::linux::tracing::memory::Memory;
use crate::model::abi::{Errno, Nanos};
use crate::model::clock::Deadline;
use crate::model::duplicate::duplicate;
use crate::model::file::File;
use crate::model::scheduler::{Tid, Until};

/// A file descriptor of a guest.
pub(in crate::linux) type Fd = i32;

/// An address in the memory of a guest.
pub(in crate::linux) type Pointer = u64;

/// A trapped system call. One that blocks is attempted again whenever its thread is woken.
#[derive(Debug)]
pub(in crate::linux) struct Call {
    pub(in crate::linux) tid: Tid,
    pub(in crate::linux) process: Tid,
    pub(in crate::linux) memory: Memory,
    pub(in crate::linux) number: Sysno,
    /// The raw registers, for forwarding and tracing. Handlers get their arguments from the table.
    pub(in crate::linux) args: [u64; 6],
    /// When the thread made the call.
    pub(in crate::linux) since: Nanos,
    /// Whether this is a later attempt.
    pub(in crate::linux) retried: bool,
    /// Whether it takes no time and does not let another thread run. Calls that only read the file
    /// system are free, so that the host's files have little influence on the schedule.
    pub(in crate::linux) free: bool,
    pub(in crate::linux) deadline: Option<Deadline>,
    /// Number of bytes that earlier attempts have transferred.
    pub(in crate::linux) progress: usize,
    /// Whether a futex wakeup has ended its wait.
    pub(in crate::linux) woken: bool,
    /// The signal mask during the wait, if the call replaces the thread's.
    pub(in crate::linux) mask: Option<u64>,
    /// The signals that it accepts synchronously.
    pub(in crate::linux) awaited: u64,
    /// Where to store the time that is left if a signal interrupts it, and the unit.
    pub(in crate::linux) remainder: Option<(u64, u64)>,
    /// Whether the crash point before it has been reported.
    pub(in crate::linux) announced: bool,
    pub(in crate::linux) sync: Option<PendingSync>,
    /// The files that it keeps while it is blocked, even if their descriptors are closed.
    pub(in crate::linux) held: Vec<(Fd, Rc<File>)>,
}

duplicate! {
    Call: deep [held] clone [tid, process, memory, number, args, since, retried, free, deadline, progress, woken,
        mask, awaited, remainder, announced, sync]
}

impl Call {
    pub(in crate::linux) fn new(tid: Tid, process: Tid, memory: Memory, number: Sysno, args: [u64; 6]) -> Call {
        let (retried, free, deadline, progress, woken, mask, awaited, remainder, announced, sync) = Default::default();
        Call {
            tid,
            process,
            memory,
            number,
            args,
            since: 0,
            retried,
            free,
            deadline,
            progress,
            woken,
            mask,
            awaited,
            remainder,
            announced,
            sync,
            held: Vec::new(),
        }
    }
}

/// What a signal with a handler does to a blocked call.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::linux) enum OnSignal {
    /// It fails with `EINTR`.
    Fail,
    /// It is restarted if the handler has `SA_RESTART`.
    Restart,
    /// It continues to wait.
    Wait,
}

pub(in crate::linux) enum Outcome {
    Return(i64),
    /// The host's kernel executes the call when the thread resumes.
    Pass,
    Block(Until, OnSignal),
    /// The slice ends, and the call is the first thing that the next one attempts.
    Yield,
    /// The handler has dealt with the thread itself.
    Done,
}

pub(in crate::linux) enum Failure {
    Errno(Errno),
    /// The call, or this use of it, is not implemented.
    Unsupported(&'static str),
    Fatal(Error),
}

impl From<Errno> for Failure {
    fn from(errno: Errno) -> Failure {
        Failure::Errno(errno)
    }
}

impl<E> From<E> for Failure
where
    Error: From<E>,
{
    #[track_caller]
    fn from(error: E) -> Failure {
        Failure::Fatal(Error::from(error))
    }
}

pub(in crate::linux) type Reply = Result<Outcome, Failure>;

pub(in crate::linux) const OK: Reply = Ok(Outcome::Return(0));

pub(in crate::linux) fn count(number: usize) -> Reply {
    Ok(Outcome::Return(number as i64))
}

pub(in crate::linux) fn fail(errno: Errno) -> Reply {
    Err(errno.into())
}

/// Returns whether a call locks a futex with priority inheritance.
pub(in crate::linux) fn is_lock(call: &Call) -> bool {
    call.number == Sysno::futex && [libc::FUTEX_LOCK_PI, libc::FUTEX_LOCK_PI2].contains(&command(call.args[1] as i32))
}

pub(in crate::linux) fn command(operation: i32) -> i32 {
    operation & !(libc::FUTEX_PRIVATE_FLAG | libc::FUTEX_CLOCK_REALTIME)
}

pub(in crate::linux) fn descriptor_path(call: &Call, fd: i32) -> String {
    format!("/proc/{}/fd/{fd}", call.memory.0)
}
