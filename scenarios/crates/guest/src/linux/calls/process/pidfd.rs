//! Descriptors that refer to processes.

use std::cell::Cell;
use std::rc::Rc;

use nix::libc;
use syscalls::Sysno;

use crate::linux::kernel::{INIT, Kernel};
use crate::linux::state::call::{Call, Fd, Pointer, Reply, descriptor_path, fail};
use crate::model::abi::{EBADF, EINVAL, Edges, Events, IN, Result, when};
use crate::model::device::Device;
use crate::model::duplicate::{Copier, Duplicate, duplicate};
use crate::model::file::{File, Kind};
use crate::model::scheduler::Tid;

#[derive(Clone, Debug)]
pub(super) struct PidFd {
    pub(super) pid: Tid,
    exited: Rc<Cell<bool>>,
}

duplicate!(PidFd: deep [exited] clone [pid]);

impl Device for PidFd {
    fn copy(&self, copier: &mut Copier) -> Option<Box<dyn Device>> {
        Some(Box::new(self.duplicate(copier)))
    }

    fn poll(&self) -> Events {
        when(self.exited.get(), IN)
    }

    fn edges(&self) -> Edges {
        Edges { read: self.exited.get().into(), write: 0 }
    }
}

impl Kernel {
    pub(super) fn install_pidfd(&mut self, call: &Call, fd: i64, pid: Tid, nonblocking: bool) -> Reply {
        let exited =
            self.processes.get(&pid).map_or_else(|| Rc::new(Cell::new(pid != INIT)), |one| Rc::clone(&one.exited));
        self.install(call, fd, File::new(Kind::Device(Box::new(PidFd { pid, exited })), nonblocking))
    }

    pub(super) fn pidfd(&self, call: &Call, fd: Fd) -> Result<PidFd> {
        self.file(call, fd).and_then(|file| file.device().cloned()).ok_or(EBADF)
    }

    pub(in crate::linux) fn pidfd_open(&mut self, call: &Call, pid: Tid, flags: i32) -> Reply {
        if pid <= 0
            || flags & !libc::O_NONBLOCK != 0
            || self.threads.get(&pid).is_some_and(|thread| thread.process != pid)
        {
            return fail(EINVAL);
        }
        self.membership(pid)?;
        // The host has no zombies, and the placeholder may refer to any process.
        let fd = self.execute(call, Sysno::pidfd_open, &[INIT as u64])?;
        self.install_pidfd(call, fd, pid, flags != 0)
    }

    pub(in crate::linux) fn pidfd_send_signal(
        &mut self,
        call: &Call,
        fd: Fd,
        signal: i32,
        info: Pointer,
        flags: u32,
    ) -> Reply {
        if flags != 0 {
            return fail(EINVAL);
        }
        let pid = match self.pidfd(call, fd) {
            Ok(pidfd) => pidfd.pid,
            Err(errno) => process_of_directory(call, fd).ok_or(errno)?,
        };
        if info != 0 && call.memory.read_i32(info)? != signal {
            return fail(EINVAL);
        }
        let number = if info == 0 { Sysno::kill } else { Sysno::rt_sigqueueinfo };
        let call = Call::new(call.tid, call.process, call.memory, number, [pid as u64, signal as u64, info, 0, 0, 0]);
        if info == 0 { self.kill(&call, pid, signal) } else { self.queue_signal(&call, pid, None, signal, info) }
    }
}

/// Returns the process whose directory in `/proc` a descriptor refers to.
fn process_of_directory(call: &Call, fd: Fd) -> Option<Tid> {
    let path = std::fs::read_link(descriptor_path(call, fd)).ok()?;
    path.to_str()?.strip_prefix("/proc/")?.parse().ok().filter(|&pid| pid > 0)
}
