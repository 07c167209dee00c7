//! The entries for durability and kernel AIO.

use super::entry::{Entry, call};
use crate::linux::state::call::{Fd, Pointer};

#[rustfmt::skip]
pub(super) const DURABILITY: &[Entry] = &[
    call!(fsync(fd: Fd) => fsync(fd, false)).trace("n"),
    call!(fdatasync(fd: Fd) => fsync(fd, true)).trace("n"),
    call!(sync() => syncfs(None)).trace(""),
    call!(syncfs(fd: Fd) => syncfs(Some(fd))).trace("n"),
    call!(msync(start: Pointer, len: u64, flags: i32) => msync(start, len, flags)).trace("xnx"),
    call!(sync_file_range(fd: Fd, offset: u64, len: u64, flags: u32) => sync_file_range(fd, offset, len, flags))
        .trace("nnnx").partial("Has no disk latency, and disk faults do not affect it."),
    call!(io_setup(events: u32, id: Pointer) => io_setup(events, id)).trace("nx")
        .partial("The ring cannot be moved with `mremap`."),
    call!(io_destroy(ring: Pointer) => io_destroy(ring)).trace("x"),
    call!(io_submit(ring: Pointer, len: i64, list: Pointer) => io_submit(ring, len, list)).trace("xnx")
        .partial("Reads and writes of simulated descriptors, such as sockets, fail with `EINVAL`. Priorities have no \
                  effect."),
    call!(io_cancel(ring: Pointer, request: Pointer) => io_cancel(ring, request)).trace("xx"),
    call!(io_getevents(ring: Pointer, min: i64, max: i64, events: Pointer, timeout: Pointer)
        => io_getevents(ring, (min, max), events, timeout, 0)).trace("xnn"),
    call!(io_pgetevents(ring: Pointer, min: i64, max: i64, events: Pointer, timeout: Pointer, mask: Pointer)
        => io_getevents(ring, (min, max), events, timeout, mask)).trace("xnn"),
];
