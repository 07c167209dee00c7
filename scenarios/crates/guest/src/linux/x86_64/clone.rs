//! Creates threads and processes with chosen ids.

use nix::libc;

use crate::linux::tracing::memory::to_bytes;
use crate::model::scheduler::Tid;

/// The size of `struct clone_args`.
pub(in crate::linux) const SIZE: u64 = 88;

/// The argument of `clone3`, up to the list of ids.
#[derive(Clone, Copy)]
pub(in crate::linux) struct CloneArgs(pub(in crate::linux) [u64; 8]);

impl CloneArgs {
    /// Translates the arguments of `clone`.
    pub(in crate::linux) fn of_clone([flags, stack, parent_tid, child_tid, tls, _]: [u64; 6]) -> CloneArgs {
        // `clone3` refuses what `clone` ignores: `CLONE_DETACHED`, and an unused exit signal.
        let has_signal = flags as i32 & (libc::CLONE_THREAD | libc::CLONE_PARENT) == 0;
        let exit_signal = if has_signal { flags & libc::CSIGNAL as u64 } else { 0 };
        let flags = u64::from(flags as u32) & !((libc::CSIGNAL | libc::CLONE_DETACHED) as u64);
        // Only the end of the stack matters.
        let stack_size = u64::from(stack != 0);
        CloneArgs([flags, parent_tid, child_tid, parent_tid, exit_signal, stack - stack_size, stack_size, tls])
    }

    pub(in crate::linux) fn of_flags(flags: i32) -> CloneArgs {
        CloneArgs::of_clone([flags as u64, 0, 0, 0, 0, 0])
    }

    /// Returns the bytes to store at `address`. Without an id, the host's kernel chooses one.
    pub(in crate::linux) fn encode(self, address: u64, id: Option<Tid>) -> Vec<u8> {
        let list = id.map_or([0; 4], |id| [address + SIZE, 1, 0, id as u64]);
        [to_bytes(&self.0), to_bytes(&list)].concat()
    }
}
