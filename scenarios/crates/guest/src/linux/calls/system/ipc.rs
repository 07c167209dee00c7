//! System V shared memory, semaphores and message queues. They are real, in the machine's own IPC
//! namespace. The supervisor does the waiting, and replaces owners and timestamps.

use std::collections::BTreeMap;

use nix::libc::{self, IPC_NOWAIT};
use syscalls::Sysno;

use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, OK, OnSignal, Outcome, Pointer, Reply, count, fail};
use crate::linux::state::ipc::{Family, Object, Operation, Stamp};
use crate::linux::tracing::memory::i32_at;
use crate::linux::tracing::status::mappings;
use crate::linux::x86_64::vdso::SCRATCH_ADDRESS;
use crate::model::abi::{EAGAIN, EIDRM, EINTR, EINVAL, ENOMEM, ENOMSG, ENOSPC, ENOSYS, EPERM, Errno, SECOND};
use crate::model::clock::Clock;
use crate::model::scheduler::{Tid, Until};

/// The most semaphores of a machine. They use the memory of the host's kernel.
const MAX_SEMAPHORES: u64 = 1 << 20;

const MSG_COPY: i32 = 0o40000;
const SHM_INFO: i32 = 14;

/// The offset of the owner's and the creator's ids in `ipc_perm`, and of its mode.
const OWNER: usize = 4;
const MODE: usize = 20;

/// The offset of `shm_cpid` and `shm_lpid`.
const PROCESSES: u64 = 80;

/// The offset of the resident and swapped pages in `shm_info`.
const RESIDENT: u64 = 16;

impl Kernel {
    fn stamp_ipc(&mut self, family: Family, id: i32, stamp: Stamp) {
        if let Some(object) = self.ipc.objects.get_mut(&(family, id)) {
            object.stamps[stamp as usize] = self.time.read(Clock::Wall) / SECOND;
        }
        self.scheduler.notify();
    }

    fn stamp_segment(&mut self, call: &Call, id: i32, stamp: Stamp) {
        let process = self.real_id(call.process);
        self.ipc.objects.entry((Family::Memory, id)).and_modify(|segment| segment.processes[1] = process);
        self.stamp_ipc(Family::Memory, id, stamp);
    }

    pub(in crate::linux) fn ipc_get(&mut self, call: &Call, family: Family, semaphores: u16, flags: i32) -> Reply {
        if family == Family::Memory && flags & libc::SHM_HUGETLB != 0 {
            return fail(ENOMEM);
        }
        // The host's own choice would depend on the runs since a snapshot.
        let boot = self.sandbox.boot()?;
        if !boot.set_counter(family.counter(), self.ipc.next_ids[family as usize])? && boot.is_rewound() {
            return Err(self.expose("new System V objects on a host with a read-only /proc/sys"));
        }
        let (id, semaphores) = (self.forward(call)? as i32, u64::from(semaphores));
        if !self.ipc.objects.contains_key(&(family, id)) {
            self.ipc.next_ids[family as usize] = id.saturating_add(1);
            boot.ipc_ids.borrow_mut().push(id);
            if self.ipc.objects.values().map(|object| object.semaphores).sum::<u64>() + semaphores > MAX_SEMAPHORES {
                return self.execute(call, Sysno::semctl, &[id as u64, 0, libc::IPC_RMID as u64]).and(fail(ENOSPC));
            }
            let own = self.credentials(call.tid);
            let ids = [own.user, own.group, own.user, own.group].map(|ids| ids.effective);
            let processes = [self.real_id(call.process), 0];
            self.ipc.objects.insert((family, id), Object { ids, stamps: [0; 3], semaphores, processes });
            self.stamp_ipc(family, id, Stamp::Changed);
        }
        count(id as usize)
    }

    pub(in crate::linux) fn ipc_control(
        &mut self,
        call: &Call,
        family: Family,
        id: i32,
        command: i32,
        data: Pointer,
    ) -> Reply {
        let result = match (family, command) {
            (_, libc::IPC_SET) => return self.set_ipc_status(call, family, id, data),
            // The result would depend on the host's limit on locked memory.
            (Family::Memory, libc::SHM_LOCK) => return fail(EPERM),
            (Family::Memory, _) => self.forward_segment(call, id)?,
            _ => self.forward(call)?,
        };
        match (family, command) {
            (_, libc::IPC_RMID) => {
                self.ipc.objects.remove(&(family, id));
                self.scheduler.notify();
            }
            (_, libc::IPC_STAT) => self.correct_ipc_status(call, family, id, data)?,
            _ if family.listing_commands().contains(&command) => {
                self.correct_ipc_status(call, family, result as i32, data)?
            }
            (Family::Memory, SHM_INFO) => call.memory.write(data + RESIDENT, &[0; 16])?,
            _ => {}
        }
        Ok(Outcome::Return(result))
    }

    /// Forwards a call whose first argument is the id of a segment.
    fn forward_segment(&mut self, call: &Call, id: i32) -> Result<i64, Failure> {
        let mut args = call.args;
        args[0] = self.ipc.host_segment(id) as u64;
        self.execute(call, call.number, &args)
    }

    fn correct_ipc_status(&mut self, call: &Call, family: Family, id: i32, status: Pointer) -> Result<(), Errno> {
        // A removed segment exists until it is detached.
        let removed = ([self.config.user; 4], [0; 3]);
        let (ids, stamps) = self.ipc.objects.get(&(family, id)).map_or(removed, |object| (object.ids, object.stamps));
        for (offset, stamp) in family.layout().1.into_iter().zip(stamps) {
            call.memory.write(status + offset as u64, &stamp.to_le_bytes())?;
        }
        match self.ipc.objects.get(&(family, id)) {
            _ if family != Family::Memory => {}
            Some(segment) => {
                call.memory.write(status + PROCESSES, &segment.processes.map(i32::to_le_bytes).concat())?
            }
            None => self.notice("the status of a removed System V segment"),
        }
        call.memory.write(status + OWNER as u64, &ids.map(u32::to_le_bytes).concat())
    }

    fn set_ipc_status(&mut self, call: &Call, family: Family, id: i32, status: Pointer) -> Reply {
        let (mut bytes, mut args) = (call.memory.read(status, family.layout().0)?, call.args);
        let owner = [OWNER, OWNER + 4].map(|offset| i32_at(&bytes, offset) as u32);
        bytes[OWNER..MODE].copy_from_slice(&self.config.user.to_le_bytes().repeat(4));
        call.memory.write(SCRATCH_ADDRESS, &bytes)?;
        if family == Family::Memory {
            args[0] = self.ipc.host_segment(id) as u64;
        }
        args[if family == Family::Semaphores { 3 } else { 2 }] = SCRATCH_ADDRESS;
        self.execute(call, call.number, &args)?;
        self.ipc.objects.entry((family, id)).and_modify(|object| object.ids[..2].copy_from_slice(&owner));
        self.stamp_ipc(family, id, Stamp::Changed);
        OK
    }

    pub(in crate::linux) fn shmat(&mut self, call: &Call, id: i32) -> Reply {
        let address = self.forward_segment(call, id)?;
        self.stamp_segment(call, id, Stamp::Used);
        Ok(Outcome::Return(address))
    }

    pub(in crate::linux) fn shmdt(&mut self, call: &Call, address: Pointer) -> Reply {
        let mapping = mappings(call.memory.0)?.into_iter().find(|mapping| mapping.range.start == address);
        self.forward(call)?;
        // The inode number of a segment is its id.
        let id = mapping.map_or(-1, |mapping| self.ipc.guest_segment(mapping.inode as i32));
        self.stamp_segment(call, id, Stamp::Released);
        OK
    }

    pub(in crate::linux) fn semctl(&mut self, call: &Call, id: i32, index: u16, command: i32, data: Pointer) -> Reply {
        let outcome = self.ipc_control(call, Family::Semaphores, id, command, data)?;
        match command {
            libc::GETNCNT | libc::GETZCNT => {
                let waiters = self.semaphore_waiters(id);
                return count(
                    waiters
                        .filter(|(_, at)| at.index == index && (at.change == 0) == (command == libc::GETZCNT))
                        .count(),
                );
            }
            libc::SETVAL | libc::SETALL => {
                self.stamp_ipc(Family::Semaphores, id, Stamp::Changed);
                self.complete_semaphore_waits(id)?;
            }
            _ => {}
        }
        Ok(outcome)
    }

    fn semaphore_waiters(&self, id: i32) -> impl Iterator<Item = (Tid, Operation)> {
        let waits =
            |call: &Call| call.retried && !call.woken && [Sysno::semop, Sysno::semtimedop].contains(&call.number);
        let waiters = self
            .ipc
            .waits
            .iter()
            .filter(move |(tid, (set, _))| *set == id && self.threads[tid].call.as_ref().is_some_and(waits));
        waiters.map(|(&tid, &(_, operation))| (tid, operation))
    }

    /// Executes the operations of a call if none would block. Returns whether it did.
    fn try_semop(&mut self, call: &Call) -> Result<bool, Failure> {
        let [id, operations, len, ..] = call.args;
        call.memory.write(SCRATCH_ADDRESS, &[0; size_of::<libc::timespec>()])?;
        match self.execute(call, Sysno::semtimedop, &[id, operations, len, SCRATCH_ADDRESS]) {
            Err(Failure::Errno(EAGAIN | EINTR)) => Ok(false),
            result => result.map(|_| true),
        }
    }

    /// Completes waits at once, as Linux does, so that none misses a value that lasts only briefly.
    fn complete_semaphore_waits(&mut self, id: i32) -> Result<(), Failure> {
        let waiters = self.semaphore_waiters(id).map(|(tid, _)| tid);
        for tid in waiters.filter(|tid| !self.processes[&self.threads[tid].process].is_stopped).collect::<Vec<_>>() {
            let Some(mut call) = self.thread(tid).call.take() else { continue };
            call.woken = match self.try_semop(&call) {
                Err(Failure::Errno(_)) => false, // Its own next attempt reports the error.
                result => result?,
            };
            self.thread(tid).call = Some(call);
        }
        Ok(())
    }

    pub(in crate::linux) fn semop(
        &mut self,
        call: &mut Call,
        id: i32,
        operations: Pointer,
        len: u32,
        timeout: Pointer,
    ) -> Reply {
        if call.woken {
            return OK;
        }
        self.check_not_removed(call, Family::Semaphores, id)?;
        self.start_timeout(call, call.memory.read_timeout(timeout, 1)?);
        if self.try_semop(call)? {
            self.stamp_ipc(Family::Semaphores, id, Stamp::Used);
            return self.complete_semaphore_waits(id).and(OK);
        }
        let operation = self.blocking_operation(call, id, &call.memory.read(operations, 6 * len as usize)?)?;
        if i32::from(operation.flags) & IPC_NOWAIT != 0 {
            return fail(EAGAIN);
        }
        self.ipc.waits.insert(call.tid, (id, operation));
        self.block(call, Until::Notified, OnSignal::Fail, fail(EAGAIN))
    }

    /// Returns the first operation that cannot proceed.
    fn blocking_operation(&mut self, call: &Call, id: i32, operations: &[u8]) -> Result<Operation, Failure> {
        let mut changes = BTreeMap::new();
        for bytes in operations.chunks(6) {
            let [index, change, flags] = [0, 2, 4].map(|at| i16::from_le_bytes([bytes[at], bytes[at + 1]]));
            let total: &mut i64 = changes.entry(index).or_default();
            *total += i64::from(change);
            let value = self.execute(call, Sysno::semctl, &[id as u64, index as u64, libc::GETVAL as u64])? + *total;
            if value < 0 || (change == 0 && value > 0) {
                return Ok(Operation { index: index as u16, change, flags });
            }
        }
        Err(EINVAL.into())
    }

    fn check_not_removed(&self, call: &Call, family: Family, id: i32) -> Result<(), Errno> {
        if call.retried && !self.ipc.objects.contains_key(&(family, id)) { Err(EIDRM) } else { Ok(()) }
    }

    /// Executes `msgsnd` or `msgrcv`.
    pub(in crate::linux) fn transfer_message(&mut self, call: &Call, id: i32, flags: i32) -> Reply {
        self.check_not_removed(call, Family::Messages, id)?;
        let (position, stamp) = match call.number {
            Sysno::msgsnd => (3, Stamp::Used),
            _ if flags & MSG_COPY != 0 => return fail(ENOSYS),
            _ => (4, Stamp::Released),
        };
        let mut args = call.args;
        args[position] |= IPC_NOWAIT as u64;
        match self.execute(call, call.number, &args) {
            Err(Failure::Errno(EAGAIN | ENOMSG)) if flags & IPC_NOWAIT == 0 => {
                Ok(Outcome::Block(Until::Notified, OnSignal::Fail))
            }
            result => result.inspect(|_| self.stamp_ipc(Family::Messages, id, stamp)).map(Outcome::Return),
        }
    }
}
