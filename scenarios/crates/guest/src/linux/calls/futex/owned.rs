//! Futexes whose word names an owner: robust futexes, and those with priority inheritance.

use nix::libc;
use syscalls::Sysno;

use super::{ANY, Futex, futex_key};
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, OK, OnSignal, Outcome, Pointer, Reply, command, fail, is_lock};
use crate::linux::x86_64::vdso::SCRATCH_ADDRESS;
use crate::model::abi::{EAGAIN, EDEADLK, EPERM, ESRCH, ETIMEDOUT};
use crate::model::clock::{Clock, Deadline};
use crate::model::scheduler::{Tid, Until};

const WAITERS: i32 = i32::MIN;
const OWNER_DIED: i32 = 1 << 30;
const OWNER: i32 = OWNER_DIED - 1;

/// Linux follows a robust list for this many entries.
const ROBUST_LIST_LIMIT: usize = 2048;

impl Kernel {
    fn is_alive(&self, tid: Tid) -> bool {
        self.threads.contains_key(&tid) && !self.processes.get(&tid).is_some_and(|process| process.leader_exited)
    }

    /// Returns the owner of the lock that a thread waits for.
    fn awaited_owner(&self, tid: Tid) -> Option<Tid> {
        let call = self.threads.get(&tid)?.call.as_ref().filter(|call| is_lock(call) && call.retried && !call.woken)?;
        Some(call.memory.read_i32(call.args[0]).ok()? & OWNER)
    }

    pub(super) fn futex_lock(&mut self, call: &mut Call, futex: Futex) -> Reply {
        let Futex { word, operation, timeout, .. } = futex;
        if !call.retried && is_lock(call) {
            let is_wall = command(operation) == libc::FUTEX_LOCK_PI || operation & libc::FUTEX_CLOCK_REALTIME != 0;
            let clock = if is_wall { Clock::Wall } else { Clock::Monotonic };
            call.deadline = call.memory.read_timeout(timeout, 1)?.map(|at| Deadline { clock, at });
        }
        let (key, value) = (futex_key(call, word, operation)?, call.memory.read_i32(word)?);
        let (owner, store) = (value & OWNER, |value: i32| call.memory.write(word, &value.to_le_bytes()));
        if owner == 0 || (call.retried && !self.is_alive(owner)) {
            let waiters = if self.scheduler.first_futex_waiter(key).is_some() { WAITERS } else { 0 };
            store(call.tid | waiters | if owner == 0 { value & OWNER_DIED } else { OWNER_DIED })?;
            return OK;
        }
        let chain = std::iter::successors(Some(owner), |&tid| self.awaited_owner(tid).filter(|_| is_lock(call)));
        if chain.take(self.threads.len()).any(|tid| tid == call.tid) {
            return fail(EDEADLK);
        }
        store(value | WAITERS)?;
        if !self.is_alive(owner) {
            return fail(ESRCH);
        } else if !is_lock(call) {
            return fail(EAGAIN);
        }
        self.block(call, Until::Futex { key, bits: ANY }, OnSignal::Restart, fail(ETIMEDOUT))
    }

    /// Hands a lock to its oldest waiter.
    pub(super) fn futex_unlock(&mut self, call: &Call, futex: Futex) -> Reply {
        if call.memory.read_i32(futex.word)? & OWNER != call.tid {
            return fail(EPERM);
        }
        let key = futex_key(call, futex.word, futex.operation)?;
        call.memory
            .write(futex.word, &self.scheduler.first_futex_waiter(key).map_or(0, |tid| tid | WAITERS).to_le_bytes())?;
        self.wake_futex(key, 1, ANY);
        OK
    }

    /// Wakes the threads that wait for a lock whose owner has just exited. The host's kernel has
    /// marked the words on its robust list, but does not know the waiters.
    pub(in crate::linux) fn wake_abandoned_futexes(&mut self) {
        let is_abandoned = |call: &&Call| {
            let (operation, expected) = (call.args[1] as i32, call.args[2] as i32);
            let is_robust = operation & libc::FUTEX_PRIVATE_FLAG == 0 && expected & WAITERS != 0;
            let has_no_owner = |value: i32| !self.is_alive(value & OWNER) && (is_lock(call) || value != expected);
            (is_robust || is_lock(call)) && call.memory.read_i32(call.args[0]).is_ok_and(has_no_owner)
        };
        let waits = self.threads.values().filter_map(|thread| thread.call.as_ref());
        let waits = waits.filter(|call| call.number == Sysno::futex && call.retried);
        let waiters: Vec<Tid> = waits.filter(is_abandoned).map(|call| call.tid).collect();
        waiters.into_iter().for_each(|tid| self.scheduler.wake(tid));
    }

    /// Marks the robust futexes of a first thread, whose real exit is deferred.
    pub(in crate::linux) fn abandon_robust_list(&mut self, call: &Call) -> Result<(), Failure> {
        self.execute(call, Sysno::get_robust_list, &[0, SCRATCH_ADDRESS, SCRATCH_ADDRESS + 8])?;
        let [head] = call.memory.read_words(SCRATCH_ADDRESS)?;
        let Ok([first, offset, in_progress]) = call.memory.read_words(head) else { return Ok(()) };
        // The lowest bit of a link marks priority inheritance.
        let next = |entry: &Pointer| call.memory.read_words(entry & !1).ok().map(|[next]| next);
        let entries = std::iter::successors(Some(first), next).take_while(|entry| entry & !1 != head);
        for word in entries.take(ROBUST_LIST_LIMIT).chain([in_progress]).map(|entry| (entry & !1).wrapping_add(offset))
        {
            if let Ok(value) = call.memory.read_i32(word)
                && value & OWNER == call.tid
            {
                let _ = call.memory.write(word, &(value & WAITERS | OWNER_DIED).to_le_bytes());
            }
        }
        Ok(())
    }

    pub(in crate::linux) fn get_robust_list(&mut self, call: &Call, tid: Tid) -> Reply {
        if self.real_id(tid) != tid {
            return self.execute(call, call.number, &[self.real_id(tid) as u64, call.args[1], call.args[2]]).and(OK);
        }
        self.target_thread(call, tid).map_or(fail(ESRCH), |_| Ok(Outcome::Pass))
    }
}
