//! The `unsafe` calls that make instructions fault, or that access the `xsave` area.
#![allow(unsafe_code)]

use nix::errno::Errno;
use nix::unistd::Pid;
use nix::{Result, libc};

use crate::linux::tracing::sys::PAGE;

/// The register set with the whole `xsave` area.
const NT_X86_XSTATE: usize = 0x202;

/// Returns the x87, SSE and AVX registers of a tracee.
pub(in crate::linux) fn vector_registers(tid: Pid) -> Result<Vec<u8>> {
    let mut area = [0_u8; 832];
    read_xsave(tid, &mut area)?;
    // The rest of the `xsave` area holds control words and describes the host.
    Ok([&area[32..416], &area[576..]].concat())
}

/// Returns the `xsave` area of a tracee.
pub(in crate::linux) fn extended_state(tid: Pid) -> Result<Vec<u8>> {
    let mut area = vec![0_u8; 4 * PAGE];
    let len = read_xsave(tid, &mut area)?;
    Ok(area[..len].to_vec())
}

/// Reads the start of a tracee's `xsave` area. Returns the number of bytes.
fn read_xsave(tid: Pid, area: &mut [u8]) -> Result<usize> {
    let mut buffer = libc::iovec { iov_base: area.as_mut_ptr().cast(), iov_len: area.len() };
    // SAFETY: The kernel writes at most `iov_len` bytes to `area`, and the length to `buffer`.
    Errno::result(unsafe { libc::ptrace(libc::PTRACE_GETREGSET, tid.as_raw(), NT_X86_XSTATE, &raw mut buffer) })?;
    Ok(buffer.iov_len)
}

pub(in crate::linux) fn set_extended_state(tid: Pid, area: &[u8]) -> Result<()> {
    let mut buffer = libc::iovec { iov_base: area.as_ptr().cast_mut().cast(), iov_len: area.len() };
    // SAFETY: The kernel reads at most `iov_len` bytes of `area`, and writes only to `buffer`.
    Errno::result(unsafe { libc::ptrace(libc::PTRACE_SETREGSET, tid.as_raw(), NT_X86_XSTATE, &raw mut buffer) })
        .map(drop)
}

pub(in crate::linux) const ARCH_GET_CPUID: u64 = 0x1011;

/// The `arch_prctl` that allows `cpuid`, or makes it fault.
pub(in crate::linux) const ARCH_SET_CPUID: u64 = 0x1012;

/// Allows or forbids `cpuid` in this thread. Returns `false` on a processor that cannot trap it.
pub(in crate::linux) fn allow_cpuid(allowed: bool) -> bool {
    // SAFETY: The call takes no pointer. A forbidden `cpuid` is a fault, not undefined behaviour.
    unsafe { libc::syscall(libc::SYS_arch_prctl, ARCH_SET_CPUID, u64::from(allowed)) == 0 }
}

/// Allows or forbids `rdtsc` in this thread, and so reading the clock.
pub(in crate::linux) fn allow_rdtsc(allowed: bool) {
    let mode = if allowed { libc::PR_TSC_ENABLE } else { libc::PR_TSC_SIGSEGV };
    // SAFETY: The call takes no pointer. A forbidden `rdtsc` is a fault, not undefined behaviour.
    unsafe { libc::prctl(libc::PR_SET_TSC, mode) };
}
