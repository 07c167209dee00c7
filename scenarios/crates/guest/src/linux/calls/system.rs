//! Entropy, and information about the machine.

pub(in crate::linux) mod ipc;

use nix::libc;

use crate::linux::kernel::Kernel;
use crate::linux::sandbox::root::KERNEL_RELEASE;
use crate::linux::state::call::{Call, OK, Pointer, Reply, count, fail};
use crate::linux::tracing::memory::to_bytes;
use crate::linux::x86_64::ARCHITECTURE;
use crate::model::abi::{EINVAL, SECOND};

impl Kernel {
    pub(super) fn getrandom(&mut self, call: &Call, buffer: Pointer, len: u64, flags: u64) -> Reply {
        let exclusive = u64::from(libc::GRND_RANDOM | libc::GRND_INSECURE);
        if flags & !(exclusive | u64::from(libc::GRND_NONBLOCK)) != 0 || flags & exclusive == exclusive {
            return fail(EINVAL);
        }
        let bytes = self.entropy(call.process, len.min(32 << 20) as usize);
        call.memory.write(buffer, &bytes)?;
        count(bytes.len())
    }

    pub(super) fn uname(&self, call: &Call, names: Pointer) -> Reply {
        let fields =
            ["Linux", &self.config.name, KERNEL_RELEASE, "#1", ARCHITECTURE, self.config.network.domain_name()];
        call.memory.write(names, fields.map(|field| format!("{field:\0<65}")).concat().as_bytes())?;
        OK
    }

    pub(super) fn sysinfo(&self, call: &Call, info: Pointer) -> Reply {
        // Uptime, load, total and free memory, and later the threads and the unit of memory.
        let fields = [
            self.uptime().div_ceil(SECOND),
            0,
            0,
            0,
            self.config.limits.memory,
            self.config.limits.memory,
            0,
            0,
            0,
            0,
            self.threads.len() as u64 + 1,
            0,
            0,
            1,
        ];
        call.memory.write(info, &to_bytes(&fields))?;
        OK
    }
}
