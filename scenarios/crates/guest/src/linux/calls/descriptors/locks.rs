//! File locks. The host's kernel keeps those on the machine's own files, but never waits for one.

use std::collections::BTreeSet;
use std::fs::{self, Metadata};
use std::mem::offset_of;
use std::os::unix::fs::MetadataExt;

use nix::libc;
use syscalls::Sysno;

use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, Fd, OK, OnSignal, Outcome, Pointer, Reply, descriptor_path};
use crate::linux::x86_64::vdso::SCRATCH_ADDRESS;
use crate::model::abi::{EAGAIN, EBADF, EDEADLK, Nanos, SECOND};
use crate::model::scheduler::{Tid, Until};

/// How often a waiter retries a lock in a shared volume. Another machine cannot wake it.
const RETRY_INTERVAL: Nanos = SECOND / 100;

impl Kernel {
    fn wait_for_lock(&self, call: &mut Call, fd: Fd) -> Reply {
        if self.root.is_shared(fs::metadata(descriptor_path(call, fd))?.dev()) {
            call.deadline = Some(self.time.after(RETRY_INTERVAL));
        }
        Ok(Outcome::Block(Until::Notified, OnSignal::Restart))
    }

    /// Returns the metadata of a descriptor's file, unless that is in the machine's file systems.
    fn shared_file(&self, call: &Call, fd: Fd) -> Result<Option<Metadata>, Failure> {
        let file = fs::metadata(descriptor_path(call, fd)).map_err(|_| EBADF)?;
        Ok(Some(file).filter(|file| !self.root.devices.contains(&file.dev())))
    }

    /// Makes the threads that wait for a lock try again, because a process may have released it.
    pub(super) fn wake_lock_waiters(&mut self, process: Tid) {
        self.descriptors.lock_waits.retain(|_, holder| *holder != process);
        self.scheduler.notify();
    }

    pub(in crate::linux::calls) fn lock_file(&mut self, call: &mut Call, fd: Fd, operation: i32) -> Reply {
        let result = match self.shared_file(call, fd)? {
            Some(file) => self.lock_shared_file(call, fd, &file, operation & !libc::LOCK_NB),
            None => self.execute(call, Sysno::flock, &[fd as u64, (operation | libc::LOCK_NB) as u64]).map(drop),
        };
        if !call.retried {
            self.scheduler.notify(); // Even a conversion that fails releases the old lock.
        }
        match result {
            Err(Failure::Errno(EAGAIN)) if operation & libc::LOCK_NB == 0 => self.wait_for_lock(call, fd),
            result => result.and(OK),
        }
    }

    /// Executes a lock command of `fcntl`.
    pub(super) fn lock_range(&mut self, call: &mut Call, fd: Fd, command: i32, lock: Pointer) -> Reply {
        self.descriptors.lock_waits.remove(&call.tid);
        let immediate = match command {
            libc::F_SETLKW => libc::F_SETLK,
            libc::F_OFD_SETLKW => libc::F_OFD_SETLK,
            libc::F_SETLK | libc::F_OFD_SETLK => command,
            _ => {
                call.free = true;
                return self.try_lock_range(call, fd, command, lock).and(OK);
            }
        };
        match self.try_lock_range(call, fd, immediate, lock) {
            Err(Failure::Errno(EAGAIN)) if command == libc::F_SETLKW => {
                self.record_wait(call, fd, lock).and_then(|()| self.wait_for_lock(call, fd))
            }
            Err(Failure::Errno(EAGAIN)) if command == libc::F_OFD_SETLKW => self.wait_for_lock(call, fd),
            result => result.map(|()| self.wake_lock_waiters(call.process)).and(OK),
        }
    }

    fn try_lock_range(&mut self, call: &Call, fd: Fd, command: i32, lock: Pointer) -> Result<(), Failure> {
        match self.shared_file(call, fd)? {
            Some(file) => self.lock_shared_range(call, fd, &file, command, lock),
            None => {
                self.execute(call, Sysno::fcntl, &[fd as u64, command as u64, lock])?;
                if matches!(command, libc::F_GETLK | libc::F_OFD_GETLK) {
                    let holder = lock + offset_of!(libc::flock, l_pid) as u64;
                    call.memory.write(holder, &self.shown_id(call.memory.read_i32(holder)?).to_le_bytes())?;
                }
                Ok(())
            }
        }
    }

    /// Records which process the caller waits for. Fails with `EDEADLK` if that closes a cycle.
    fn record_wait(&mut self, call: &Call, fd: Fd, lock: Pointer) -> Result<(), Failure> {
        call.memory.write(SCRATCH_ADDRESS, &call.memory.read(lock, size_of::<libc::flock>())?)?;
        self.try_lock_range(call, fd, libc::F_GETLK, SCRATCH_ADDRESS)?;
        let holder = call.memory.read_i32(SCRATCH_ADDRESS + offset_of!(libc::flock, l_pid) as u64)?;

        // A signal or an exit may have ended a wait.
        let (waits, threads) = (&mut self.descriptors.lock_waits, &self.threads);
        let is_blocked = |call: &Call| call.retried && call.number == Sysno::fcntl;
        waits.retain(|tid, _| threads.get(tid).and_then(|thread| thread.call.as_ref()).is_some_and(is_blocked));
        let (mut pending, mut visited) = (vec![holder], BTreeSet::new());
        while let Some(process) = pending.pop() {
            if process == call.process {
                return Err(EDEADLK.into());
            } else if visited.insert(process) {
                pending.extend(waits.iter().filter(|(tid, _)| threads[tid].process == process).map(|(_, next)| next));
            }
        }
        waits.insert(call.tid, holder);
        Ok(())
    }
}
