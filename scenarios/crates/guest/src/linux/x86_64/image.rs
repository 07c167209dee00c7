//! Prepares the address space of a new program.

use nix::libc;
use syscalls::Sysno;

use super::sys::ARCH_SET_CPUID;
use super::tracee::Tracee;
use super::{cpuid, patch, vdso};
use crate::Error;
use crate::linux::tracing::memory::to_bytes;
use crate::linux::tracing::stop::Stop;
use crate::linux::tracing::sys::{self, PAGE};

/// The code segment of 64-bit programs.
const USER_CS: u64 = 0x33;

/// Completes the `execve` in which a thread is stopped. Returns the auxiliary vector.
pub(in crate::linux) fn prepare(
    tracee: &mut Tracee,
    random: &[u8],
    ids: [u32; 4],
    is_privileged: bool,
) -> Result<Vec<u8>, Error> {
    tracee.complete()?;
    tracee.load(Stop::Syscall)?;
    if tracee.regs.cs != USER_CS {
        return Err(Error("32-bit programs are not supported".to_owned()));
    }
    map_clock_and_trap_instructions(tracee)?;
    patch_auxiliary_vector(tracee, random, ids, is_privileged).map_err(|_| Error("cannot read a new stack".to_owned()))
}

fn map_clock_and_trap_instructions(tracee: &mut Tracee) -> Result<(), Error> {
    let mask = sys::swap_signal_mask(tracee.tid, |_| u64::MAX)?;
    let instruction = tracee.plant_syscall()?;
    let path = tracee.regs.rsp - 64;
    let _ = tracee.memory().write(path, format!("{}\0", vdso::PATH).as_bytes()); // Else `open` fails.
    let fd = tracee.inject(Sysno::open, &[path, libc::O_RDWR as u64])?;
    for (address, access, sharing) in [
        (vdso::LIBRARY_ADDRESS, libc::PROT_EXEC, libc::MAP_PRIVATE),
        (vdso::CLOCK_ADDRESS, libc::PROT_WRITE, libc::MAP_SHARED),
    ] {
        let (access, flags) = ((libc::PROT_READ | access) as u64, (libc::MAP_FIXED | sharing) as u64);
        tracee.inject(Sysno::mmap, &[address, PAGE as u64, access, flags, fd, address - vdso::LIBRARY_ADDRESS])?;
    }
    tracee.inject(Sysno::close, &[fd])?;
    tracee.inject(Sysno::prctl, &[libc::PR_SET_TSC as u64, libc::PR_TSC_SIGSEGV as u64])?;
    if cpuid::can_trap() {
        tracee.inject(Sysno::arch_prctl, &[ARCH_SET_CPUID, 0])?;
    }
    tracee.patch(instruction)?;
    if !cpuid::can_trap() {
        patch::program(tracee)?;
    }
    sys::swap_signal_mask(tracee.tid, |_| mask)?;
    Ok(())
}

/// Points a new program at our vDSO, and replaces its random bytes and ids. Returns the vector.
fn patch_auxiliary_vector(
    tracee: &Tracee,
    random: &[u8],
    ids: [u32; 4],
    is_privileged: bool,
) -> crate::model::abi::Result<Vec<u8>> {
    let (memory, stack) = (tracee.memory(), tracee.regs.rsp);
    let [argc] = memory.read_words(stack)?;
    let mut at = stack + 8 * (argc + 2);
    while memory.read_words(at)? != [0] {
        at += 8; // Skips the environment.
    }
    let (start, mut vector) = (at + 8, Vec::new());
    loop {
        let [key, value] = memory.read_words(start + 8 * vector.len() as u64)?;
        let shown = match key {
            libc::AT_SYSINFO_EHDR => vdso::LIBRARY_ADDRESS,
            libc::AT_HWCAP => cpuid::BASE_FEATURES.into(),
            libc::AT_UID..=libc::AT_EGID => ids[(key - libc::AT_UID) as usize].into(),
            libc::AT_SECURE if is_privileged => 1,
            libc::AT_HWCAP2 => 0,
            libc::AT_MINSIGSTKSZ => cpuid::SIGNAL_FRAME_SIZE,
            _ => value,
        };
        vector.extend([key, shown]);
        match key {
            libc::AT_RANDOM => memory.write(value, random)?,
            libc::AT_NULL => return memory.write(start, &to_bytes(&vector)).map(|()| to_bytes(&vector)),
            _ => {}
        }
    }
}
