//! The entries for memory.

mod handlers;

use nix::libc::{MADV_FREE, MAP_ANONYMOUS, MAP_SHARED, PROT_WRITE};
use syscalls::Sysno::*;

use super::entry::{Entry, Test, call, native, refused, stub};
use crate::linux::state::call::{Fd, Pointer};
use crate::linux::tracing::memory::Data::Vector;
use crate::model::abi::{ENOSYS, EPERM};

const NO_LOCKING: &str = "A machine has no swap, so locks are neither recorded nor limited.";
const OWN_PROCESS: &str = "Access to another process fails with `EPERM`.";

#[rustfmt::skip]
pub(super) const MEMORY: &[Entry] = &[
    call!(brk(end: Pointer) => brk(end)).free().native_if(&[("end", Test::IsSmall), ("end", Test::EndsSmallHeap)]),
    native(munmap),
    call!(mremap(start: Pointer, old_len: u64, new_len: u64) => mremap(start, old_len, new_len)).free()
        .native_if(&[("new_len", Test::IsSmall)]),
    call!(memfd_create() => memfd_create()).free().trace("sx"),
    // Only a shared mapping that is or becomes writable can change a file.
    call!(mmap(_start: Pointer, len: u64, protection: i32, flags: i32, fd: Fd) => mmap(len, protection, flags, fd))
        .free().native_if(&[("flags", Test::Lacks(MAP_SHARED)), ("flags", Test::Has(MAP_ANONYMOUS))]),
    call!(mprotect(start: Pointer, len: u64, _protection: i32) => mprotect(start, len)).free()
        .native_if(&[("_protection", Test::Lacks(PROT_WRITE))]),
    call!(madvise(start: Pointer, len: u64, _advice: i32) => free_pages(start, len))
        .native_if(&[("_advice", Test::IsNoneOf(&[MADV_FREE]))]).partial("`MADV_FREE` acts as `MADV_DONTNEED`."),
    call!(mlock(start: Pointer, len: u64) => lock_pages(start, len, 0)).partial(NO_LOCKING),
    call!(mlock2(start: Pointer, len: u64, flags: u32) => lock_pages(start, len, flags)).partial(NO_LOCKING),
    call!(munlock(start: Pointer, len: u64) => lock_pages(start, len, 0)).partial(NO_LOCKING),
    call!(mlockall(flags: i32) => mlockall(flags)).partial(NO_LOCKING),
    stub(munlockall, NO_LOCKING),
    call!(mincore(start: Pointer, len: u64, vector: Pointer) => mincore(start, len, vector))
        .partial("Every mapped page is resident."),
    call!(membarrier(command: u32, flags: u32) => membarrier(command, flags))
        .partial("Barriers succeed without registration."),
    call!(process_vm_readv(target: i32, local: Pointer, locals: u64, remote: Pointer, remotes: u64)
        => read_process_memory(target, Vector(local, locals), Vector(remote, remotes))).partial(OWN_PROCESS),
    call!(process_vm_writev(target: i32) => copy_process_memory(target)).partial(OWN_PROCESS),
    refused(process_madvise, ENOSYS),
    refused(process_mrelease, ENOSYS),
    refused(remap_file_pages, ENOSYS),
    refused(memfd_secret, ENOSYS),
    refused(modify_ldt, ENOSYS),
    // As in a kernel without protection keys and NUMA.
    refused(pkey_alloc, ENOSYS),
    refused(pkey_free, ENOSYS),
    refused(pkey_mprotect, ENOSYS),
    refused(move_pages, ENOSYS),
    refused(migrate_pages, ENOSYS),
    refused(set_mempolicy_home_node, ENOSYS),
    refused(get_mempolicy, ENOSYS),
    refused(set_mempolicy, ENOSYS),
    refused(mbind, ENOSYS),
    refused(userfaultfd, EPERM),
];
