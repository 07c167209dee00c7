//! CPU time: the simulated time that passes while a thread runs.

use nix::libc;

use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, OK, Pointer, Reply, count, fail};
use crate::linux::state::usage::{Account, Source, TICK};
use crate::linux::tracing::memory::{time_bytes, to_bytes};
use crate::model::abi::{EINVAL, MICROSECOND, Nanos, Result};
use crate::model::clock::{Clock, Time};
use crate::model::scheduler::Tid;

/// The resident size that a process reports, in KiB.
const RESIDENT: u64 = 10240;

pub(in crate::linux) fn rusage(cpu_time: Nanos) -> Vec<u8> {
    let mut bytes =
        [time_bytes(cpu_time, MICROSECOND), to_bytes(&[0, 0, if cpu_time > 0 { RESIDENT } else { 0 }])].concat();
    bytes.resize(size_of::<libc::rusage>(), 0);
    bytes
}

impl Kernel {
    /// Starts to charge time to a thread.
    pub(in crate::linux) fn begin_turn(&mut self, tid: Tid) {
        self.turn = Some((tid, self.time.now));
    }

    /// Brings the CPU time of the running thread and of its process up to date.
    pub(in crate::linux) fn charge_turn(&mut self) {
        let Some((tid, since)) = &mut self.turn else { return };
        let used = self.time.now - std::mem::replace(since, self.time.now);
        if let Some(thread) = self.threads.get_mut(tid) {
            thread.cpu_time += used;
            let pid = thread.process;
            self.process(pid).cpu_time += used;
        }
    }

    /// Describes a thread's process, or a child of `parent` that has exited.
    pub(in crate::linux) fn account_of(&self, parent: Tid, tid: Tid) -> Account {
        let Some(process) = self.threads.get(&tid).map(|thread| &self.processes[&thread.process]) else {
            let unknown = Account { user: self.credentials(parent).user.real, cpu_time: 0, children_cpu_time: 0 };
            return self.processes[&parent].zombies.get(&tid).map_or(unknown, |zombie| zombie.account);
        };
        Account {
            user: self.credentials(tid).user.real,
            cpu_time: process.cpu_time,
            children_cpu_time: process.children_cpu_time,
        }
    }

    pub(super) fn clock_source(&self, call: &Call, id: i32) -> Result<Source> {
        // A negative id holds the complement of a pid, a flag for threads and the kind of time.
        let (owner, is_thread) = match id {
            libc::CLOCK_PROCESS_CPUTIME_ID => (0, false),
            libc::CLOCK_THREAD_CPUTIME_ID => (0, true),
            0.. => return Clock::from_id(id).map(Source::Machine),
            _ if id & 3 == 3 => return Err(EINVAL),
            _ => (!(id >> 3), id & 4 != 0),
        };
        let tid = self.target_thread(call, owner).or(Err(EINVAL))?;
        match self.threads[&tid].process {
            pid if is_thread && pid == call.process => Ok(Source::Thread(tid)),
            pid if !is_thread && (tid == pid || tid == call.tid) => Ok(Source::Process(pid)),
            _ => Err(EINVAL),
        }
    }

    /// Returns the time by which a source's timers run. It is 0 after its owner has exited.
    pub(super) fn time_of(&self, source: Source) -> Time {
        let now = match source {
            Source::Machine(_) => return self.time,
            Source::Process(pid) => self.processes.get(&pid).map(|process| process.cpu_time),
            Source::Thread(tid) => self.threads.get(&tid).map(|thread| thread.cpu_time),
        };
        Time { now: now.unwrap_or(0), ..Time::default() }
    }

    pub(in crate::linux) fn getrusage(&mut self, call: &Call, who: i32, usage: Pointer) -> Reply {
        self.charge_turn();
        let cpu_time = match who {
            libc::RUSAGE_SELF => self.process(call.process).cpu_time,
            libc::RUSAGE_CHILDREN => self.process(call.process).children_cpu_time,
            libc::RUSAGE_THREAD => self.thread(call.tid).cpu_time,
            _ => return fail(EINVAL),
        };
        call.memory.write(usage, &rusage(cpu_time))?;
        OK
    }

    pub(in crate::linux) fn times(&mut self, call: &Call, usage: Pointer) -> Reply {
        self.charge_turn();
        let process = self.process(call.process);
        call.memory
            .write_optional(usage, &to_bytes(&[process.cpu_time / TICK, 0, process.children_cpu_time / TICK, 0]))?;
        count((self.uptime() / TICK) as usize)
    }
}
