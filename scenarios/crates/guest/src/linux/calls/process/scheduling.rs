//! Priorities, policies and affinity. They are checked and kept, but do not affect the schedule.

use nix::libc::{self, SCHED_BATCH, SCHED_FIFO, SCHED_IDLE, SCHED_OTHER, SCHED_RESET_ON_FORK, SCHED_RR};

use super::read_extensible;
use crate::linux::kernel::{INIT, Kernel};
use crate::linux::state::call::{Call, Failure, OK, Pointer, Reply, count, fail};
use crate::linux::state::credentials::Capability;
use crate::linux::state::settings::Scheduling;
use crate::linux::tracing::memory::{i32_at, time_bytes, u64_at};
use crate::model::abi::{E2BIG, EACCES, EINVAL, EOPNOTSUPP, EPERM, ESRCH, Errno, MILLISECOND};
use crate::model::scheduler::Tid;

const SCHED_DEADLINE: i32 = 6;

/// The sizes of the first and the last version of `sched_attr`.
const ATTRIBUTE_SIZES: [u32; 2] = [48, 56];

const FLAG_RESET_ON_FORK: u64 = 0x1;
const FLAG_KEEP_POLICY: u64 = 0x8;
const FLAG_KEEP_PARAMS: u64 = 0x10;
const FLAG_UTIL_CLAMP: u64 = 0x60;

/// Returns the lowest and the highest real-time priority.
fn priorities(policy: i32) -> Result<[i32; 2], Errno> {
    match policy {
        SCHED_FIFO | SCHED_RR => Ok([1, 99]),
        SCHED_OTHER | SCHED_BATCH | SCHED_IDLE | SCHED_DEADLINE => Ok([0, 0]),
        _ => Err(EINVAL),
    }
}

fn required(address: Pointer) -> Result<Pointer, Errno> {
    if address == 0 { Err(EINVAL) } else { Ok(address) }
}

impl Kernel {
    fn scheduling(&self, call: &Call, tid: Tid) -> Result<Scheduling, Errno> {
        if tid == INIT && !self.has_guest_init() {
            return Ok(Scheduling::default());
        }
        Ok(self.threads[&self.target_thread(call, tid)?].settings.scheduling)
    }

    fn scheduling_mut(&mut self, call: &Call, tid: Tid) -> Result<&mut Scheduling, Errno> {
        let tid = self.target_thread(call, tid)?;
        let (own, other) = (self.credentials(call.tid), self.credentials(tid).user);
        let allowed = own.has(Capability::SysNice) || [other.real, other.effective].contains(&own.user.effective);
        if allowed { Ok(&mut self.thread(tid).settings.scheduling) } else { Err(EPERM) }
    }

    /// Returns one thread, those of a process group, or those of a user.
    fn select_threads(&self, call: &Call, which: i32, who: i32) -> Result<Vec<Tid>, Failure> {
        let threads: Vec<Tid> = match which as _ {
            libc::PRIO_PROCESS => self.target_thread(call, who).into_iter().collect(),
            libc::PRIO_PGRP => self.process_group(call, who).into_iter().flat_map(|pid| self.threads_of(pid)).collect(),
            libc::PRIO_USER => {
                let user = if who == 0 { self.credentials(call.tid).user.real } else { who as u32 };
                self.threads.keys().copied().filter(|&tid| self.credentials(tid).user.real == user).collect()
            }
            _ => return Err(EINVAL.into()),
        };
        if threads.is_empty() { Err(ESRCH.into()) } else { Ok(threads) }
    }

    fn may_lower_nice(&self, call: &Call, tid: Tid, nice: i32) -> bool {
        (20 - nice) as u64 <= self.limit(self.threads[&tid].process, libc::RLIMIT_NICE)[0]
            || self.credentials(call.tid).has(Capability::SysNice)
    }

    pub(in crate::linux) fn getpriority(&self, call: &Call, which: i32, who: i32) -> Reply {
        let values =
            self.select_threads(call, which, who)?.into_iter().map(|tid| self.threads[&tid].settings.scheduling.nice);
        count((20 - values.min().unwrap_or(0)) as usize)
    }

    pub(in crate::linux) fn setpriority(&mut self, call: &Call, which: i32, who: i32, nice: i32) -> Reply {
        let (nice, mut reply) = (nice.clamp(-20, 19), OK);
        for tid in self.select_threads(call, which, who)? {
            match (self.may_lower_nice(call, tid, nice), self.scheduling_mut(call, tid)) {
                (false, Ok(old)) if nice < old.nice => reply = fail(EACCES),
                (_, Ok(old)) => old.nice = nice,
                (_, Err(errno)) => reply = fail(errno),
            }
        }
        reply
    }

    pub(in crate::linux) fn ioprio_get(&self, call: &Call, which: i32, who: i32) -> Reply {
        let threads = self.select_threads(call, which.wrapping_sub(1), who)?;
        count(threads.iter().map(|tid| self.threads[tid].settings.scheduling.io_priority).min().unwrap_or(0) as usize)
    }

    pub(in crate::linux) fn ioprio_set(&mut self, call: &Call, which: i32, who: i32, priority: i32) -> Reply {
        // The classes are none, real-time, best-effort and idle.
        match (priority >> 13, priority & 0x1fff) {
            (1, _) if !self.credentials(call.tid).has(Capability::SysNice) => return fail(EPERM),
            (0, 0) | (1 | 2, 0..8) | (3, _) => {}
            _ => return fail(EINVAL),
        }
        for tid in self.select_threads(call, which.wrapping_sub(1), who)? {
            self.scheduling_mut(call, tid)?.io_priority = priority;
        }
        OK
    }

    fn all_cpus(&self) -> u64 {
        u64::MAX >> (64 - self.config.cpus)
    }

    pub(in crate::linux) fn sched_getaffinity(&self, call: &Call, tid: Tid, size: u32, mask: Pointer) -> Reply {
        if size == 0 || !size.is_multiple_of(8) {
            return fail(EINVAL);
        }
        let cpus = self.all_cpus() & !self.scheduling(call, tid).or(Err(ESRCH))?.excluded_cpus;
        call.memory.write(mask, &cpus.to_le_bytes())?;
        count(8)
    }

    pub(in crate::linux) fn sched_setaffinity(&mut self, call: &Call, tid: Tid, size: u32, mask: Pointer) -> Reply {
        let mut bytes = call.memory.read(mask, size.min(8) as usize)?;
        bytes.resize(8, 0);
        let (cpus, tid) = (u64_at(&bytes, 0) & self.all_cpus(), self.target_thread(call, tid).or(Err(ESRCH))?);
        if cpus == 0 {
            return fail(EINVAL);
        }
        self.scheduling_mut(call, tid)?.excluded_cpus = !cpus;
        OK
    }

    pub(in crate::linux) fn getcpu(&self, call: &Call, cpu: Pointer, node: Pointer) -> Reply {
        call.memory.write_optional(cpu, &self.scheduling(call, 0)?.excluded_cpus.trailing_ones().to_le_bytes())?;
        call.memory.write_optional(node, &[0; 4])?;
        OK
    }

    pub(in crate::linux) fn priority_bound(&self, _: &Call, policy: i32, highest: bool) -> Reply {
        count(priorities(policy)?[usize::from(highest)] as usize)
    }

    pub(in crate::linux) fn sched_getscheduler(&self, call: &Call, tid: Tid) -> Reply {
        let Scheduling { policy, reset_on_fork, .. } = self.scheduling(call, tid)?;
        count((policy | if reset_on_fork { SCHED_RESET_ON_FORK } else { 0 }) as usize)
    }

    pub(in crate::linux) fn sched_getparam(&self, call: &Call, tid: Tid, priority: Pointer) -> Reply {
        call.memory.write(required(priority)?, &self.scheduling(call, tid)?.priority.to_le_bytes())?;
        OK
    }

    pub(in crate::linux) fn sched_rr_get_interval(&self, call: &Call, tid: Tid, result: Pointer) -> Reply {
        let milliseconds = match self.scheduling(call, tid)?.policy {
            SCHED_FIFO => 0,
            SCHED_RR => 100,
            _ => 4,
        };
        call.memory.write(result, &time_bytes(milliseconds * MILLISECOND, 1))?;
        OK
    }

    pub(in crate::linux) fn sched_setscheduler(
        &mut self,
        call: &Call,
        tid: Tid,
        policy: Option<i32>,
        priority: Pointer,
    ) -> Reply {
        let mut new =
            Scheduling { priority: call.memory.read_i32(required(priority)?)?, ..self.scheduling(call, tid)? };
        if let Some(policy) = policy {
            (new.policy, new.reset_on_fork) = (policy & !SCHED_RESET_ON_FORK, policy & SCHED_RESET_ON_FORK != 0);
        }
        self.set_policy(call, tid, new)
    }

    fn set_policy(&mut self, call: &Call, tid: Tid, new: Scheduling) -> Reply {
        let (tid, old, [lowest, highest]) =
            (self.target_thread(call, tid)?, self.scheduling(call, tid)?, priorities(new.policy)?);
        if !(lowest..=highest).contains(&new.priority) {
            return fail(EINVAL);
        }
        let [limit, _] = self.limit(self.threads[&tid].process, libc::RLIMIT_RTPRIO);
        let gains_weight = new.nice < old.nice || (old.policy == SCHED_IDLE && new.policy != SCHED_IDLE);
        let needs_privilege = (new.priority > old.priority && new.priority as u64 > limit)
            || (gains_weight && !self.may_lower_nice(call, tid, new.nice))
            || (old.reset_on_fork && !new.reset_on_fork);
        if new.policy == SCHED_DEADLINE || (needs_privilege && !self.credentials(call.tid).has(Capability::SysNice)) {
            return fail(EPERM);
        }
        *self.scheduling_mut(call, tid)? = new;
        OK
    }

    pub(in crate::linux) fn sched_getattr(
        &self,
        call: &Call,
        tid: Tid,
        result: Pointer,
        size: u32,
        flags: u32,
    ) -> Reply {
        if flags != 0 || !(ATTRIBUTE_SIZES[0]..=4096).contains(&size) {
            return fail(EINVAL);
        }
        let (own, size) = (self.scheduling(call, tid)?, size.min(ATTRIBUTE_SIZES[1]));
        let mut bytes = [size as i32, own.policy, own.reset_on_fork.into(), 0, own.nice, own.priority]
            .map(i32::to_le_bytes)
            .concat();
        bytes.resize(size as usize, 0);
        call.memory.write(required(result)?, &bytes)?;
        OK
    }

    pub(in crate::linux) fn sched_setattr(&mut self, call: &Call, tid: Tid, attributes: Pointer, flags: u32) -> Reply {
        let size = match call.memory.read_i32(required(attributes)?)? as u32 {
            _ if flags != 0 => return fail(EINVAL),
            0 => ATTRIBUTE_SIZES[0],
            size if size < ATTRIBUTE_SIZES[0] => return fail(E2BIG),
            size => size,
        };
        let bytes = read_extensible(call, attributes, size.into(), ATTRIBUTE_SIZES[1] as usize)?;
        let (flags, mut new) = (u64_at(&bytes, 8), self.scheduling(call, tid)?);
        if flags > 0x7f {
            return fail(EINVAL);
        } else if flags & FLAG_UTIL_CLAMP != 0 {
            return fail(EOPNOTSUPP);
        }
        if flags & FLAG_KEEP_POLICY == 0 {
            (new.policy, new.reset_on_fork) = (i32_at(&bytes, 4), flags & FLAG_RESET_ON_FORK != 0);
        }
        if flags & FLAG_KEEP_PARAMS == 0 {
            new.priority = i32_at(&bytes, 20);
            if [SCHED_OTHER, SCHED_BATCH].contains(&new.policy) {
                new.nice = i32_at(&bytes, 16).clamp(-20, 19);
            }
        }
        self.set_policy(call, tid, new)
    }
}
