//! Hardware breakpoints. They apply to one thread and change no memory, so they also work in
//! generated code, and guests cannot see them.

use std::mem::offset_of;

use nix::libc;
use nix::sys::ptrace;
use nix::unistd::Pid;

use crate::Error;

/// The number of breakpoints of a thread.
pub(super) const SLOTS: usize = 4;

/// The register that enables them.
const CONTROL: usize = 7;

fn write(tid: Pid, register: usize, value: u64) -> Result<(), Error> {
    let offset = offset_of!(libc::user, u_debugreg) + 8 * register;
    ptrace::write_user(tid, offset as ptrace::AddressType, value as i64)
        .map_err(|error| Error(format!("the host has no hardware breakpoints, which a long loop needs: {error}")))
}

/// Replaces the breakpoints of a stopped thread.
pub(super) fn set(tid: Pid, addresses: &[u64]) -> Result<(), Error> {
    let mut control = 0;
    for (slot, &address) in addresses.iter().enumerate().take(SLOTS) {
        write(tid, slot, address)?;
        control |= 1 << (2 * slot);
    }
    write(tid, CONTROL, control)
}
