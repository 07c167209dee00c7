//! Entropy, and information about the machine.

use nix::libc;

use crate::linux::call::{Call, OK, Pointer, Reply, count, fail};
use crate::linux::kernel::Kernel;
use crate::linux::memory::to_bytes;
use crate::linux::root::{KERNEL_RELEASE, MEMORY};
use crate::model::abi::{EINVAL, MILLISECOND, SECOND};

/// The result of `getpriority` for a nice value of 0.
const DEFAULT_PRIORITY: usize = 20;

impl Kernel {
    pub(super) fn getrandom(&mut self, call: &Call, buffer: Pointer, len: u64, flags: u64) -> Reply {
        let exclusive = u64::from(libc::GRND_RANDOM | libc::GRND_INSECURE);
        if flags & !(exclusive | u64::from(libc::GRND_NONBLOCK)) != 0 || flags & exclusive == exclusive {
            return fail(EINVAL);
        }
        let bytes = self.entropy(len.min(32 << 20) as usize);
        call.memory.write(buffer, &bytes)?;
        count(bytes.len())
    }

    pub(super) fn sched_getaffinity(&self, call: &Call, size: u64, mask: Pointer) -> Reply {
        let cpus = (u64::MAX >> (64 - self.config.cpus)).to_le_bytes();
        if size < cpus.len() as u64 {
            return fail(EINVAL);
        }
        call.memory.write(mask, &cpus)?;
        count(cpus.len())
    }

    pub(super) fn getcpu(&self, call: &Call, cpu: Pointer, node: Pointer) -> Reply {
        call.memory.write_optional(cpu, &[0; 4])?;
        call.memory.write_optional(node, &[0; 4])?;
        OK
    }

    pub(super) fn uname(&self, call: &Call, names: Pointer) -> Reply {
        let fields = ["Linux", &self.config.name, KERNEL_RELEASE, "#1", "x86_64", "(none)"];
        call.memory.write(names, fields.map(|field| format!("{field:\0<65}")).concat().as_bytes())?;
        OK
    }

    pub(super) fn sysinfo(&self, call: &Call, info: Pointer) -> Reply {
        // Uptime, load, total and free memory, and at the end the unit of memory.
        let fields = [self.time.now / SECOND, 0, 0, 0, MEMORY, MEMORY, 0, 0, 0, 0, 1, 0, 0, 1];
        call.memory.write(info, &to_bytes(&fields))?;
        OK
    }

    pub(super) fn getrusage(&self, call: &Call, usage: Pointer) -> Reply {
        call.memory.write(usage, &[0; size_of::<libc::rusage>()])?;
        OK
    }

    pub(super) fn times(&self, call: &Call, usage: Pointer) -> Reply {
        call.memory.write_optional(usage, &[0; size_of::<libc::tms>()])?;
        count((self.time.now / (10 * MILLISECOND)) as usize)
    }

    pub(super) fn getpriority(&self, _: &Call) -> Reply {
        count(DEFAULT_PRIORITY)
    }

    pub(super) fn sched_getparam(&self, call: &Call, priority: Pointer) -> Reply {
        call.memory.write(priority, &[0; 4])?;
        OK
    }
}
