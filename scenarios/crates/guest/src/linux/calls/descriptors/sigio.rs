//! Signal-driven I/O. The model has the owner and the signal, and a placeholder never has
//! `O_ASYNC`.

use std::rc::Rc;

use nix::libc;
use syscalls::Sysno;

use super::control::F_GETOWN_EX;
use crate::Error;
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, Fd, OK, Reply};
use crate::linux::state::descriptors::Watch;
use crate::linux::x86_64::vdso::SCRATCH_ADDRESS;
use crate::model::epoll::Pollable;
use crate::model::file::{File, Kind};
use crate::model::pipe::Pipe;
use crate::model::scheduler::Tid;

const F_OWNER_TID: i32 = 0;
const F_OWNER_PID: i32 = 1;
const F_OWNER_PGRP: i32 = 2;

pub(super) fn supports_async(file: &File) -> bool {
    file.is_socket() || Pipe::of(file).is_some() || matches!(file.kind, Kind::Device(_))
}

impl Kernel {
    pub(super) fn is_async(&self, file: &Rc<File>) -> bool {
        self.descriptors.watches.iter().any(|watch| watch.file.as_ptr() == Rc::as_ptr(file))
    }

    /// Executes a call that sets the owner. The host's kernel checks and normalizes its argument.
    pub(super) fn set_owner(&mut self, call: &Call, fd: Fd, file: &Rc<File>) -> Reply {
        self.forward(call)?;
        self.execute(call, Sysno::fcntl, &[fd as u64, F_GETOWN_EX as u64, SCRATCH_ADDRESS])?;
        file.owner.set((call.memory.read_i32(SCRATCH_ADDRESS)?, call.memory.read_i32(SCRATCH_ADDRESS + 4)?));
        self.set_async(file, self.is_async(file)).and(OK)
    }

    pub(super) fn set_io_signal(&mut self, call: &Call, file: &Rc<File>, signal: i32) -> Reply {
        self.forward(call)?;
        file.signal.set(signal);
        self.set_async(file, self.is_async(file)).and(OK)
    }

    /// Returns the fields of `f_owner_ex`. An owner that has ended has the id 0.
    pub(super) fn owner_of(&self, file: &File) -> [i32; 2] {
        let (kind, id) = file.owner.get();
        [kind, if self.recipients((kind, id)).is_empty() { 0 } else { id }]
    }

    /// Returns the owner as `F_GETOWN` does: a process group is negative.
    pub(super) fn signed_owner(&self, file: &File) -> i32 {
        let [kind, id] = self.owner_of(file);
        if kind == F_OWNER_PGRP { -id } else { id }
    }

    /// Clears `O_ASYNC`, or sets it with the file's current owner.
    pub(super) fn set_async(&mut self, file: &Rc<File>, enabled: bool) -> Result<(), Failure> {
        self.descriptors.watches.retain(|watch| watch.file.as_ptr() != Rc::as_ptr(file));
        if !enabled || !supports_async(file) {
            return Ok(());
        } else if file.signal.get() != 0 {
            return Err(Failure::Unsupported(" with both O_ASYNC and F_SETSIG"));
        }
        let owner = file.owner.get();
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
