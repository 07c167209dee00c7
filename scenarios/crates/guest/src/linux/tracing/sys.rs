//! The portable `unsafe` code. It wraps what `nix` cannot express safely, such as requests with
//! real-time signals.
#![allow(unsafe_code)]

use std::ffi::{c_int, c_uint, c_void};
use std::fs::File;
use std::num::NonZeroUsize;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd};
use std::ptr::{self, NonNull};
use std::sync::atomic::AtomicU64;

use nix::errno::Errno;
use nix::sched::CloneFlags;
use nix::sys::mman::{self, MapFlags, ProtFlags};
use nix::sys::signal::{self, SaFlags, SigAction, SigHandler, SigSet, Signal};
use nix::unistd::Pid;
use nix::{Result, libc};

pub(in crate::linux) const PAGE: usize = 4096;

/// Forks a process into new namespaces. It sleeps until it is traced, and dies with this thread.
pub(in crate::linux) fn fork_idle(namespaces: CloneFlags) -> Result<Pid> {
    let idle = Box::new(|| {
        let _ = nix::sys::prctl::set_pdeathsig(Signal::SIGKILL);
        loop {
            nix::unistd::pause();
        }
    });
    let mut stack = vec![0; 16 * PAGE];
    assert!(!namespaces.contains(CloneFlags::CLONE_VM));
    // SAFETY: The child has its own copy of the memory. It makes two async-signal-safe calls, which
    // neither allocate nor take a lock, and need far less than this stack.
    unsafe { nix::sched::clone(idle, &mut stack, namespaces, Some(libc::SIGCHLD)) }
}

/// Waits for a tracee of this thread, or for any with -1. Returns its id and its raw status.
pub(in crate::linux) fn wait(tid: Pid) -> Result<(Pid, c_int)> {
    let mut status = 0;
    // SAFETY: `status` is valid for the write.
    let found = unsafe { libc::waitpid(tid.as_raw(), &raw mut status, libc::__WALL | libc::__WNOTHREAD) };
    Errno::result(found).map(|found| (Pid::from_raw(found), status))
}

/// Resumes a tracee, and delivers a signal unless it is 0.
pub(in crate::linux) fn resume(tid: Pid, signal: c_int) -> Result<()> {
    // SAFETY: This request takes no pointer.
    Errno::result(unsafe { libc::ptrace(libc::PTRACE_CONT, tid.as_raw(), 0_usize, signal as usize) }).map(drop)
}

/// Returns the `siginfo_t` of the signal that a tracee is about to take.
pub(in crate::linux) fn signal_info(tid: Pid) -> Result<[u8; 128]> {
    let mut info = [0; 128];
    // SAFETY: The request writes one `siginfo_t`, which has the size of `info`.
    Errno::result(unsafe { libc::ptrace(libc::PTRACE_GETSIGINFO, tid.as_raw(), 0_usize, info.as_mut_ptr()) })?;
    Ok(info)
}

pub(in crate::linux) fn set_signal_info(tid: Pid, info: &[u8; 128]) -> Result<()> {
    // SAFETY: The request reads one `siginfo_t`, which has the size of `info`.
    Errno::result(unsafe { libc::ptrace(libc::PTRACE_SETSIGINFO, tid.as_raw(), 0_usize, info.as_ptr()) }).map(drop)
}

/// Replaces the signal mask of a tracee. Returns the old one.
pub(in crate::linux) fn swap_signal_mask(tid: Pid, change: impl FnOnce(u64) -> u64) -> Result<u64> {
    let request = |request: c_uint, mask: &mut u64| {
        // SAFETY: Both requests access the given number of bytes, and `mask` is valid for that.
        Errno::result(unsafe { libc::ptrace(request as _, tid.as_raw(), size_of::<u64>(), ptr::from_mut(mask)) })
    };
    let mut old = 0;
    request(0x420a, &mut old)?; // PTRACE_GETSIGMASK
    request(0x420b, &mut change(old))?; // PTRACE_SETSIGMASK
    Ok(old)
}

/// Returns the `siginfo_t` of each signal that is pending for a tracee, or for its process.
pub(in crate::linux) fn pending_signals(tid: Pid, of_process: bool) -> Result<Vec<[u8; 128]>> {
    let mut signals = Vec::new();
    loop {
        // The offset in the queue, the flags, and a count of 1.
        let (request, mut info) = ([signals.len() as u64, u64::from(of_process) | 1 << 32], [0_u8; 128]);
        // SAFETY: The kernel reads `request`, and writes at most one `siginfo_t` to `info`.
        let count =
            unsafe { libc::ptrace(libc::PTRACE_PEEKSIGINFO, tid.as_raw(), request.as_ptr(), info.as_mut_ptr()) };
        if Errno::result(count)? == 0 {
            return Ok(signals);
        }
        signals.push(info);
    }
}

/// Sends a signal to a process, or to one of its threads.
pub(in crate::linux) fn send_signal(process: Pid, thread: Option<Pid>, signal: c_int) -> Result<()> {
    assert!(process.as_raw() > 1 || thread.is_some(), "a signal goes to one process");
    // SAFETY: Neither call takes a pointer.
    let result = unsafe {
        match thread {
            Some(thread) => libc::syscall(libc::SYS_tgkill, process.as_raw(), thread.as_raw(), signal),
            None => libc::syscall(libc::SYS_kill, process.as_raw(), signal),
        }
    };
    Errno::result(result).map(drop)
}

/// Duplicates a descriptor of a tracee into the supervisor.
pub(in crate::linux) fn copy_descriptor(process: Pid, fd: c_int) -> Result<OwnedFd> {
    let create = |number, first: c_int, second: c_int| {
        // SAFETY: Neither call takes a pointer, and each returns a descriptor without an owner.
        unsafe { Errno::result(libc::syscall(number, first, second, 0)).map(|fd| OwnedFd::from_raw_fd(fd as c_int)) }
    };
    let process = create(libc::SYS_pidfd_open, process.as_raw(), 0)?;
    create(libc::SYS_pidfd_getfd, process.as_raw_fd(), fd)
}

/// Remounts the file system of a descriptor from `fspick`, which drops its unused cached lookups.
pub(in crate::linux) fn reconfigure(context: &OwnedFd) -> Result<()> {
    const FSCONFIG_CMD_RECONFIGURE: c_uint = 7;
    // SAFETY: This command takes no pointer.
    let result = unsafe {
        libc::syscall(libc::SYS_fsconfig, context.as_raw_fd(), FSCONFIG_CMD_RECONFIGURE, 0_usize, 0_usize, 0)
    };
    Errno::result(result).map(drop)
}

/// Returns whether a tracee's descriptor has the same open file description as `own`.
pub(in crate::linux) fn same_description(own: &OwnedFd, tid: Pid, fd: c_int) -> Result<bool> {
    let (own, fd) = (i64::from(own.as_raw_fd()), i64::from(fd));
    // SAFETY: `KCMP_FILE`, which is 0, takes no pointer.
    let order = unsafe { libc::syscall(libc::SYS_kcmp, Pid::this().as_raw(), tid.as_raw(), 0, own, fd) };
    Errno::result(order).map(|order| order == 0)
}

/// Makes a signal interrupt the system call of the thread that gets it, and do nothing else.
pub(in crate::linux) fn interrupt_on(signal: Signal) -> Result<()> {
    extern "C" fn ignore(_: c_int) {}
    let action = SigAction::new(SigHandler::Handler(ignore), SaFlags::empty(), SigSet::empty());
    // SAFETY: An empty handler is async-signal-safe, and the previous action is not inspected.
    unsafe { signal::sigaction(signal, &action) }.map(drop)
}

/// A page of a file that guests map, too.
#[derive(Debug)]
pub(in crate::linux) struct SharedPage(NonNull<c_void>);

impl SharedPage {
    pub(in crate::linux) fn map(file: &File, offset: i64) -> Result<SharedPage> {
        let (len, access) =
            (NonZeroUsize::new(PAGE).ok_or(Errno::EINVAL)?, ProtFlags::PROT_READ | ProtFlags::PROT_WRITE);
        // SAFETY: The kernel chooses the address, so that no existing mapping is replaced.
        unsafe { mman::mmap(None, len, access, MapFlags::MAP_SHARED, file, offset) }.map(SharedPage)
    }

    pub(in crate::linux) fn words(&self) -> &[AtomicU64; PAGE / 8] {
        // SAFETY: The page is aligned, and mapped while `self` lives. Every bit pattern is valid,
        // and atomics allow writes by other processes.
        unsafe { self.0.cast().as_ref() }
    }
}

impl Drop for SharedPage {
    fn drop(&mut self) {
        // SAFETY: The mapping is ours, and no reference from `words` outlives `self`.
        let _ = unsafe { mman::munmap(self.0, PAGE) };
    }
}
