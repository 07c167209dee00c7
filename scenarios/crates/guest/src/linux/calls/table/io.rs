//! The entries for descriptors, reads and writes, and polling.

use syscalls::Sysno::*;

use super::entry::{Entry, call, native};
use crate::linux::calls::poll::{Mask, Timeout};
use crate::linux::state::call::{Fd, Pointer};
use crate::linux::tracing::memory::Data::{Buffer, Vector};

const COPIES: &str = "The data is copied, so a later change of the source does not affect it.";

#[rustfmt::skip]
pub(super) const DESCRIPTORS: &[Entry] = &[
    call!(pipe(fds: Pointer) => pipe(fds, 0)),
    call!(pipe2(fds: Pointer, flags: i32) => pipe(fds, flags)),
    call!(eventfd(initial: u32) => eventfd(initial, 0)),
    call!(eventfd2(initial: u32, flags: i32) => eventfd(initial, flags)),
    call!(dup(fd: Fd) => duplicate(fd)).trace("n"),
    call!(dup2(fd: Fd, target: Fd) => duplicate_to(fd, target)).trace("nn"),
    call!(dup3(fd: Fd, target: Fd) => duplicate_to(fd, target)).trace("nnx"),
    call!(close(fd: Fd) => close(fd)).trace("n"),
    call!(close_range(_first: u32, _last: u32, flags: u32) => close_range(flags))
        .partial("`CLOSE_RANGE_UNSHARE` fails with `EINVAL` in a process with several threads."),
    call!(flock(fd: Fd, operation: i32) => lock_file(fd, operation)).trace("nn"),
    call!(fcntl(fd: Fd, command: i32, argument: u64) => fcntl(fd, command, argument)).trace("nnx")
        .partial("Leases, `F_NOTIFY` watches, write hints and a change of a pipe's `O_DIRECT` fail with `EINVAL`. \
                  `F_SETSIG` together with `O_ASYNC` ends the run."),
    call!(ioctl(fd: Fd, request: u32, argument: Pointer) => ioctl(fd, request, argument)).trace("nx")
        .partial("Supports the [generic and terminal requests](linux.md) and those of \
                  [sockets](linux.md). Others fail with `ENOTTY`."),
];

#[rustfmt::skip]
pub(super) const TRANSFERS: &[Entry] = &[
    call!(read(fd: Fd, data: Pointer, len: u64) => read(fd, Buffer(data, len), None, 0)).trace("nxn"),
    call!(readv(fd: Fd, iovec: Pointer, count: u32) => read(fd, Vector(iovec, count.into()), None, 0)).trace("nxn"),
    call!(pread64(fd: Fd, data: Pointer, len: u64, offset: u64) => read(fd, Buffer(data, len), Some(offset), 0))
        .trace("nxnn"),
    call!(preadv(fd: Fd, iovec: Pointer, count: u32, offset: u64)
        => read(fd, Vector(iovec, count.into()), Some(offset), 0)).trace("nxnn"),
    call!(preadv2(fd: Fd, iovec: Pointer, count: u32, offset: i64, _high: u64, flags: i32)
        => preadv2(fd, Vector(iovec, count.into()), offset, flags)).trace("nxnn"),
    call!(write(fd: Fd, data: Pointer, len: u64) => write(fd, Buffer(data, len))).trace("nbn"),
    call!(writev(fd: Fd, iovec: Pointer, count: u32) => write(fd, Vector(iovec, count.into()))).trace("nxn"),
    call!(pwrite64(fd: Fd, data: Pointer, len: u64, offset: u64)
        => pwrite(fd, Buffer(data, len), offset)).trace("nbnn"),
    call!(pwritev(fd: Fd, iovec: Pointer, count: u32, offset: u64)
        => pwrite(fd, Vector(iovec, count.into()), offset)).trace("nxnn"),
    call!(pwritev2(fd: Fd, iovec: Pointer, count: u32, offset: i64, _high: u64, flags: i32)
        => pwritev2(fd, Vector(iovec, count.into()), offset, flags)).trace("nxnn")
        .partial("`RWF_NOWAIT` fails with `EOPNOTSUPP` on a regular file."),
    call!(sendfile(output: Fd, input: Fd, offset: Pointer, len: u64) => sendfile(output, (input, offset), len))
        .trace("nnxn").partial(COPIES),
    call!(splice(input: Fd, from: Pointer, output: Fd, to: Pointer, len: u64, flags: u32)
        => splice((input, from), (output, to), len, flags)).trace("nxnxn").partial(COPIES),
    call!(tee(input: Fd, output: Fd, len: u64, flags: u32) => splice((input, 0), (output, 0), len, flags)).trace("nnn"),
    call!(vmsplice(fd: Fd, iovec: Pointer, count: u32, flags: u32) => vmsplice(fd, Vector(iovec, count.into()), flags))
        .trace("nxn").partial(COPIES),
    call!(copy_file_range(input: Fd, from: Pointer, output: Fd, to: Pointer, len: u64, flags: u32)
        => copy_file_range((input, from), (output, to), len, flags)).trace("nxnxn"),
    native(lseek),
    native(fadvise64),
    native(readahead),
    call!(io_uring_setup(entries: u32, parameters: Pointer) => io_uring_setup(entries, parameters)).trace("nx")
        .partial("Supports [these flags](linux.md)."),
    call!(io_uring_enter(fd: Fd, submissions: u32, wanted: u32, flags: u32, argument: Pointer, size: u64)
        => io_uring_enter(fd, (submissions, wanted), flags, (argument, size))).trace("nnnx")
        .partial("Supports [these operations](linux.md)."),
    call!(io_uring_register(fd: Fd, command: u32, argument: Pointer, len: u32)
        => io_uring_register(fd, command, argument, len)).trace("nnxn")
        .partial("Registers buffers and an `eventfd`, and lists the operations. Other commands fail with `EINVAL`."),
];

#[rustfmt::skip]
pub(super) const POLLING: &[Entry] = &[
    call!(poll(fds: Pointer, len: u32, timeout: i32) => poll(fds, len.into(), timeout)),
    call!(ppoll(fds: Pointer, len: u32, timeout: Pointer, mask: Pointer, mask_size: u64)
        => ppoll(fds, len.into(), timeout, Mask(mask, mask_size))),
    call!(select(len: i32, readable: Pointer, writable: Pointer, urgent: Pointer, timeout: Pointer)
        => select(len, [readable, writable, urgent], timeout)),
    call!(pselect6(len: i32, readable: Pointer, writable: Pointer, urgent: Pointer, timeout: Pointer, mask: Pointer)
        => pselect(len, [readable, writable, urgent], timeout, mask)),
    call!(epoll_create() => epoll_create()),
    call!(epoll_create1() => epoll_create()),
    call!(epoll_ctl(epoll: Fd, operation: i32, fd: Fd, event: Pointer) => epoll_ctl(epoll, operation, fd, event))
        .trace("nnn"),
    call!(epoll_wait(epoll: Fd, events: Pointer, capacity: i32, timeout: i32)
        => epoll_wait(epoll, events, capacity, Timeout::Milliseconds(timeout), Mask::NONE)).trace("nxnn"),
    call!(epoll_pwait(epoll: Fd, events: Pointer, capacity: i32, timeout: i32, mask: Pointer, mask_size: u64)
        => epoll_wait(epoll, events, capacity, Timeout::Milliseconds(timeout), Mask(mask, mask_size))).trace("nxnn"),
    call!(epoll_pwait2(epoll: Fd, events: Pointer, capacity: i32, timeout: Pointer, mask: Pointer, mask_size: u64)
        => epoll_wait(epoll, events, capacity, Timeout::Timespec(timeout), Mask(mask, mask_size))),
];
