//! Signal-driven I/O. The placeholder keeps the owner and the signal, but never has `O_ASYNC`.

use std::rc::Rc;

use nix::libc;
use syscalls::Sysno;

use super::control::{F_GETOWN_EX, F_GETSIG};
use crate::Error;
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, Fd};
use crate::linux::state::descriptors::Watch;
use crate::linux::x86_64::vdso::SCRATCH_ADDRESS;
use crate::model::epoll::Pollable;
use crate::model::file::{File, Kind};
use crate::model::pipe::Pipe;
use crate::model::scheduler::Tid;

const F_OWNER_TID: i32 = 0;
const F_OWNER_PID: i32 = 1;

pub(super) fn supports_async(file: &File) -> bool {
    file.is_socket() || Pipe::of(file).is_some() || matches!(file.kind, Kind::Device(_))
}

impl Kernel {
    pub(super) fn is_async(&self, file: &Rc<File>) -> bool {
        self.descriptors.watches.iter().any(|watch| watch.file.as_ptr() == Rc::as_ptr(file))
    }

    /// Clears `O_ASYNC`, or sets it with the descriptor's current owner.
    pub(super) fn set_async(&mut self, call: &Call, fd: Fd, file: &Rc<File>, enabled: bool) -> Result<(), Failure> {
        self.descriptors.watches.retain(|watch| watch.file.as_ptr() != Rc::as_ptr(file));
        if !enabled || !supports_async(file) {
            return Ok(());
        } else if self.execute(call, Sysno::fcntl, &[fd as u64, F_GETSIG as u64])? != 0 {
            return Err(Failure::Unsupported(" with both O_ASYNC and F_SETSIG"));
        }
        self.execute(call, Sysno::fcntl, &[fd as u64, F_GETOWN_EX as u64, SCRATCH_ADDRESS])?;
        let owner = (call.memory.read_i32(SCRATCH_ADDRESS)?, call.memory.read_i32(SCRATCH_ADDRESS + 4)?);
        let seen = (file.poll(), file.edges().read);
        self.descriptors.watches.push(Watch { file: Rc::downgrade(file), owner, seen });
        Ok(())
    }

    pub(super) fn send_io_signals(&mut self) -> Result<(), Error> {
        self.descriptors.watches.retain(|watch| watch.file.strong_count() > 0);
        while let Some(owner) =
            self.descriptors.watches.iter_mut().find_map(|watch| watch.fires().then_some(watch.owner))
        {
            for (pid, thread) in self.recipients(owner) {
                self.raise(pid, thread, libc::SIGIO)?;
            }
        }
        Ok(())
    }

    fn recipients(&self, (kind, id): (i32, Tid)) -> Vec<(Tid, Option<Tid>)> {
        match kind {
            F_OWNER_TID => self.threads.get(&id).map(|thread| (thread.process, Some(id))).into_iter().collect(),
            F_OWNER_PID => self.processes.get(&id).map(|_| (id, None)).into_iter().collect(),
            _ => self
                .processes
                .iter()
                .filter(|(_, one)| one.membership.group == id)
                .map(|(pid, _)| (*pid, None))
                .collect(),
        }
    }
}
