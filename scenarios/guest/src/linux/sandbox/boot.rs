//! The PID and IPC namespaces of one boot of a machine. Its snapshots keep them alive.

use std::cell::Cell;
use std::rc::Rc;

use nix::libc;
use nix::unistd::Pid;
use syscalls::Sysno;

use crate::Error;
use crate::linux::tracing::memory::to_bytes;
use crate::linux::tracing::stop::{Stop, wait_any};
use crate::linux::tracing::sys;
use crate::linux::x86_64::remote::Remote;
use crate::linux::x86_64::tracee::Tracee;

/// Kills a traced process when dropped. It holds the threads, the first thread first.
pub(in crate::linux) struct ProcessGuard(pub(in crate::linux) Vec<Pid>);

impl Drop for ProcessGuard {
    fn drop(&mut self) {
        let _ = self.0.first().map(|&process| sys::send_signal(process, None, libc::SIGKILL));
        for &thread in self.0.iter().rev() {
            while matches!(wait_any(thread), Ok((_, stop)) if !matches!(stop, Stop::Gone(_))) {}
        }
    }
}

pub(in crate::linux) struct Boot {
    /// Process 1, which is stopped at a planted `syscall`.
    pub(in crate::linux) first: Tracee,
    pub(in crate::linux) remote: Remote,
    /// All System V objects that have ever existed here have lower ids.
    pub(in crate::linux) ipc_bound: Cell<i32>,
    _guard: ProcessGuard,
    /// The enclosing namespace must end last.
    _parent: Rc<ProcessGuard>,
}

impl Boot {
    pub(in crate::linux) fn new(first: Tracee, scratch: u64, parent: Rc<ProcessGuard>) -> Boot {
        let (remote, guard) = (Remote::planted(&first, scratch), ProcessGuard(vec![first.tid]));
        Boot { first, remote, ipc_bound: Cell::new(0), _guard: guard, _parent: parent }
    }

    /// Opens a setting of these namespaces in `/proc/sys/kernel`.
    pub(in crate::linux) fn counter(&self, name: &str) -> Result<Counter, Error> {
        // The working directory is the host's `/proc`.
        let path = self.remote.put(format!("sys/kernel/{name}").as_bytes())?;
        match self.remote.call(Sysno::open, &[path, libc::O_RDWR as u64]) {
            Ok(fd) => Ok(Counter { owner: self.remote, fd }),
            Err(error) => Err(Error(format!("/proc/sys/kernel/{name} is not writable ({error})"))),
        }
    }
}

/// The setting from which the host's kernel takes the next id of some kind.
pub(in crate::linux) struct Counter {
    owner: Remote,
    fd: u64,
}

impl Counter {
    pub(in crate::linux) fn get(&self) -> Result<i32, Error> {
        let len = self.owner.call(Sysno::pread64, &[self.fd, self.owner.scratch(), 16])?;
        let text = to_bytes(&self.owner.get::<2>()?);
        Ok(String::from_utf8_lossy(&text[..len as usize]).trim().parse().or(Err(nix::Error::EINVAL))?)
    }

    pub(in crate::linux) fn set(&self, value: i32) -> Result<(), Error> {
        let text = value.to_string();
        self.owner.call(Sysno::pwrite64, &[self.fd, self.owner.put(text.as_bytes())?, text.len() as u64]).map(drop)
    }
}

impl Drop for Counter {
    fn drop(&mut self) {
        let _ = self.owner.call(Sysno::close, &[self.fd]);
    }
}
