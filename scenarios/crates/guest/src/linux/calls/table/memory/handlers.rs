//! The calls on memory whose results would depend on the host's paging or configuration.

use nix::libc;
use syscalls::Sysno;

use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, OK, Outcome, Pointer, Reply, count, fail};
use crate::linux::tracing::memory::Data;
use crate::linux::tracing::sys::PAGE;
use crate::model::abi::{EINVAL, EPERM, ESRCH};
use crate::model::scheduler::Tid;

/// All commands of `membarrier` except those for restartable sequences.
const BARRIERS: u32 = 0x7f;

/// A longer read of another process is partial, which bounds the memory of the supervisor.
const MAX_COPY: usize = 256 << 20;

impl Kernel {
    /// Returns 0 if a range is mapped. An asynchronous `msync` does nothing but this check.
    fn check_mapped(&mut self, call: &Call, start: Pointer, len: u64) -> Reply {
        self.execute(call, Sysno::msync, &[start, len, libc::MS_ASYNC as u64]).map(Outcome::Return)
    }

    /// A machine has no swap, so only the arguments matter.
    pub(super) fn lock_pages(&mut self, call: &Call, start: Pointer, len: u64, flags: u32) -> Reply {
        if flags & !libc::MLOCK_ONFAULT != 0 || start.checked_add(len).is_none() {
            return fail(EINVAL);
        }
        let within = start % PAGE as u64;
        self.check_mapped(call, start - within, len + within)
    }

    pub(super) fn mlockall(&mut self, _call: &Call, flags: i32) -> Reply {
        let scope = flags & !libc::MCL_ONFAULT;
        if scope == 0 || scope & !(libc::MCL_CURRENT | libc::MCL_FUTURE) != 0 { fail(EINVAL) } else { OK }
    }

    pub(super) fn mincore(&mut self, call: &Call, start: Pointer, len: u64, vector: Pointer) -> Reply {
        // `msync` would round the greatest lengths up to 0.
        let outcome = self.check_mapped(call, start, len.min(u64::MAX / 2))?;
        if let Outcome::Return(0) = outcome {
            let pages = len.div_ceil(PAGE as u64);
            for done in (0..pages).step_by(PAGE) {
                call.memory.write(vector.wrapping_add(done), &[1; PAGE][..PAGE.min((pages - done) as usize)])?;
            }
        }
        Ok(outcome)
    }

    /// All other threads are stopped, so they have passed a barrier already.
    pub(super) fn membarrier(&mut self, _call: &Call, command: u32, flags: u32) -> Reply {
        match (command, flags) {
            (0, 0) => Ok(Outcome::Return(BARRIERS.into())),
            (..=BARRIERS, 0) if command.is_power_of_two() => OK,
            _ => fail(EINVAL),
        }
    }

    /// Access to another process would depend on the host's ptrace policy.
    pub(super) fn copy_process_memory(&mut self, call: &Call, target: Tid) -> Reply {
        match self.threads.get(&target) {
            Some(thread) if thread.process == call.process => Ok(Outcome::Pass),
            Some(_) => fail(EPERM),
            None => fail(ESRCH),
        }
    }

    /// The supervisor copies for an attached command, so that tools such as py-spy work.
    pub(super) fn read_process_memory(&mut self, call: &Call, target: Tid, local: Data, remote: Data) -> Reply {
        let job = self.processes[&call.process].job.and_then(|job| self.jobs.get(&job));
        let source = self.threads.get(&target).filter(|_| job.is_some_and(|job| job.is_attached));
        let Some(source) = source.map(|thread| thread.tracee.memory()) else {
            return self.copy_process_memory(call, target);
        };
        let (local, remote) = (call.memory.buffers(local)?, call.memory.buffers(remote)?);
        let bytes = source.gather(&remote, local.len().min(remote.len()).min(MAX_COPY))?;
        call.memory.scatter(&local, &bytes)?;
        count(bytes.len())
    }
}
