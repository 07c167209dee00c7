//! Large allocations. They follow Linux's default policy for the machine's memory, whatever the
//! host has: one that exceeds all memory is refused, and untouched pages do not count.

use std::fs;

use nix::libc;
use nix::sys::resource::Resource;
use syscalls::Sysno;

use crate::linux::kernel::Kernel;
use crate::linux::sandbox::limits::is_lower_on_host;
use crate::linux::state::call::{Call, Failure, Outcome, Pointer, Reply, fail};
use crate::linux::tracing::status::mappings;
use crate::model::abi::ENOMEM;
use crate::{Error, Output};

impl Kernel {
    /// Returns whether an allocation exceeds the memory, and reports the first one of a process.
    fn exceeds_memory(&mut self, call: &Call, bytes: u64) -> bool {
        let memory = self.config.limits.memory;
        let exceeds = bytes > memory;
        if exceeds && !std::mem::replace(&mut self.process(call.process).was_refused_memory, true) {
            let (process, wanted, memory) = (self.describe_process(call.process), bytes >> 20, memory >> 20);
            let refusal = format!("{process} was refused {wanted} MiB, because the machine has {memory} MiB");
            self.outputs.push(Output::OutOfMemory(refusal));
        }
        exceeds
    }

    /// Handles a large mapping that no file backs, or that is private.
    pub(super) fn map_large(&mut self, call: &Call, len: u64, protection: i32, flags: i32) -> Reply {
        let is_charged = protection & libc::PROT_WRITE != 0 || flags & libc::MAP_SHARED != 0;
        if is_charged && flags & libc::MAP_NORESERVE == 0 && self.exceeds_memory(call, len) {
            return fail(ENOMEM);
        }
        let mut args = call.args;
        args[3] |= libc::MAP_NORESERVE as u64;
        let mapped = self.execute(call, Sysno::mmap, &args);
        if matches!(mapped, Err(Failure::Errno(ENOMEM))) {
            self.check_host_memory(call, len)?;
        }
        mapped.map(Outcome::Return)
    }

    /// Ends the run if the host restricts the address space, and so may have refused a mapping.
    fn check_host_memory(&self, call: &Call, len: u64) -> Result<(), Error> {
        let is_strict = || fs::read_to_string("/proc/sys/vm/overcommit_memory").is_ok_and(|mode| mode.trim() == "2");
        let remedy = if is_lower_on_host(Resource::RLIMIT_AS, self.limit(call.process, libc::RLIMIT_AS)[0]) {
            "raise `ulimit -Hv`"
        } else if is_strict() {
            "run `sudo sysctl vm.overcommit_memory=0`"
        } else {
            return Ok(());
        };
        Err(Error(format!("the host has refused to map {} MiB; {remedy}", len >> 20)))
    }

    pub(super) fn mremap(&mut self, call: &Call, start: Pointer, old_len: u64, new_len: u64) -> Reply {
        let growth = new_len.saturating_sub(old_len);
        if growth > self.config.limits.memory && is_private_memory(call, start) && self.exceeds_memory(call, growth) {
            return fail(ENOMEM);
        }
        Ok(Outcome::Pass)
    }

    pub(super) fn brk(&mut self, call: &Call, end: Pointer) -> Reply {
        let current = self.execute(call, Sysno::brk, &[0])?;
        if self.exceeds_memory(call, end.saturating_sub(current as u64)) {
            return Ok(Outcome::Return(current));
        }
        self.forward(call).map(Outcome::Return)
    }
}

fn is_private_memory(call: &Call, address: Pointer) -> bool {
    let mut all = mappings(call.memory.0).into_iter().flatten();
    all.any(|mapping| mapping.range.contains(&address) && mapping.permissions == "rw-p")
}
