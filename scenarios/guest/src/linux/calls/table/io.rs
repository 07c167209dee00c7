//! The entries for descriptors, reads and writes, polling and sockets.

use syscalls::Sysno::*;

use super::entry::{Entry, call, native, refused, stub};
use crate::linux::call::{Fd, Pointer};
use crate::linux::calls::io::Messages;
use crate::linux::calls::poll::{Mask, Timeout};
use crate::linux::calls::socket::End;
use crate::linux::memory::Data::{Buffer, Vector};
use crate::model::abi::{EINVAL, ENOSYS};

const LOST_CONNECTION: &str = "A call that fails with `EMFILE` or `EFAULT` loses the connection.";
const SEND_MESSAGE: &str =
    "Control messages, such as descriptors, and `MSG_OOB` end the run. `MSG_MORE` has no effect.";

#[rustfmt::skip]
pub(super) const DESCRIPTORS: &[Entry] = &[
    call!(pipe(fds: Pointer) => pipe(fds, 0)),
    call!(pipe2(fds: Pointer, flags: i32) => pipe(fds, flags)),
    call!(eventfd(initial: u32) => eventfd(initial, 0)),
    call!(eventfd2(initial: u32, flags: i32) => eventfd(initial, flags)),
    call!(dup(fd: Fd) => duplicate(fd)).trace("n"),
    call!(dup2(fd: Fd) => duplicate(fd)).trace("nn"),
    call!(dup3(fd: Fd) => duplicate(fd)),
    call!(close(fd: Fd) => close(fd)).trace("n"),
    call!(close_range() => close_range()),
    call!(flock(fd: Fd, operation: i32) => flock(fd, operation)).trace("nn"),
    call!(fcntl(fd: Fd, command: i32, argument: u64) => fcntl(fd, command, argument)).trace("nnx")
        .partial("`O_ASYNC` ends the run. On a simulated descriptor, `F_SETFL` changes only `O_NONBLOCK`, and \
                  `F_SETPIPE_SZ` does not change the capacity. Locks never fail with `EDEADLK`."),
    call!(ioctl(fd: Fd, request: u32, argument: Pointer) => ioctl(fd, request, argument)).trace("nx")
        .partial("Requests other than `FIONBIO`, `FIONREAD`, `FIOCLEX`, `FIONCLEX` and `SIOCGIFINDEX` fail with \
                  `ENOTTY`."),
];

#[rustfmt::skip]
pub(super) const TRANSFERS: &[Entry] = &[
    call!(read(fd: Fd, data: Pointer, len: u64) => read(fd, Buffer(data, len))).trace("nxn"),
    call!(readv(fd: Fd, iovec: Pointer, count: u64) => read(fd, Vector(iovec, count))).trace("nxn"),
    call!(pread64(fd: Fd, data: Pointer, len: u64) => pread(fd, Buffer(data, len))).trace("nxnn"),
    call!(preadv(fd: Fd, iovec: Pointer, count: u64) => pread(fd, Vector(iovec, count))),
    call!(write(fd: Fd, data: Pointer, len: u64) => write(fd, Buffer(data, len))).trace("nbn"),
    call!(writev(fd: Fd, iovec: Pointer, count: u64) => write(fd, Vector(iovec, count))).trace("nxn"),
    call!(pwrite64(fd: Fd, data: Pointer, len: u64, offset: u64)
        => write_file_call(fd, Buffer(data, len), Some(offset))).trace("nbnn"),
    call!(pwritev(fd: Fd, iovec: Pointer, count: u64, offset: u64)
        => write_file_call(fd, Vector(iovec, count), Some(offset))),
    call!(sendfile(output: Fd, input: Fd, offset: Pointer, len: u64) => sendfile(output, input, offset, len))
        .partial("Fails if the input is a simulated descriptor, such as a socket."),
    native(lseek),
    native(fadvise64),
    stub(readahead, "Nothing is read."),
    refused(preadv2, ENOSYS),
    refused(pwritev2, ENOSYS),
    refused(copy_file_range, ENOSYS),
    refused(io_uring_setup, ENOSYS),
    refused(splice, EINVAL),
    refused(tee, EINVAL),
    refused(vmsplice, EINVAL),
];

#[rustfmt::skip]
pub(super) const POLLING: &[Entry] = &[
    call!(poll(fds: Pointer, len: u64, timeout: i32) => poll(fds, len, timeout)),
    call!(ppoll(fds: Pointer, len: u64, timeout: Pointer, mask: Pointer, mask_size: u64)
        => ppoll(fds, len, timeout, Mask(mask, mask_size))),
    call!(select(len: i32, readable: Pointer, writable: Pointer, urgent: Pointer, timeout: Pointer)
        => select(len, [readable, writable, urgent], timeout)),
    call!(pselect6(len: i32, readable: Pointer, writable: Pointer, urgent: Pointer, timeout: Pointer, mask: Pointer)
        => pselect(len, [readable, writable, urgent], timeout, mask)),
    call!(epoll_create() => epoll_create()),
    call!(epoll_create1() => epoll_create()),
    call!(epoll_ctl(epoll: Fd, operation: i32, fd: Fd, event: Pointer) => epoll_ctl(epoll, operation, fd, event))
        .trace("nnn").partial("`EPOLLEXCLUSIVE` has no effect."),
    call!(epoll_wait(epoll: Fd, events: Pointer, capacity: i32, timeout: i32)
        => epoll_wait(epoll, events, capacity, Timeout::Milliseconds(timeout), Mask::NONE)).trace("nxnn"),
    call!(epoll_pwait(epoll: Fd, events: Pointer, capacity: i32, timeout: i32, mask: Pointer, mask_size: u64)
        => epoll_wait(epoll, events, capacity, Timeout::Milliseconds(timeout), Mask(mask, mask_size))).trace("nxnn"),
    call!(epoll_pwait2(epoll: Fd, events: Pointer, capacity: i32, timeout: Pointer, mask: Pointer, mask_size: u64)
        => epoll_wait(epoll, events, capacity, Timeout::Timespec(timeout), Mask(mask, mask_size))),
];

#[rustfmt::skip]
pub(super) const SOCKETS: &[Entry] = &[
    call!(socket(family: i32, kind: i32, protocol: i32) => socket(family, kind, protocol, None)).trace("nnn")
        .partial("Supports TCP and UDP over IPv4, Unix sockets and `NETLINK_ROUTE`. Other families, such as IPv6, \
                  fail with `EAFNOSUPPORT`, other protocols with `EPROTONOSUPPORT`, and raw IP sockets with `EPERM`."),
    call!(socketpair(family: i32, kind: i32, protocol: i32, fds: Pointer) => socket(family, kind, protocol, Some(fds))),
    call!(bind(fd: Fd, address: Pointer, len: u64) => bind(fd, address, len)).trace("nxn")
        .partial("Naming a Unix datagram socket ends the run. Autobind assigns no name to a Unix socket."),
    call!(listen(fd: Fd, backlog: u32) => listen(fd, backlog)).trace("nn").partial("Unix sockets ignore the backlog."),
    call!(accept(fd: Fd, address: Pointer, len: Pointer) => accept(fd, address, len, 0)).trace("nx")
        .partial(LOST_CONNECTION),
    call!(accept4(fd: Fd, address: Pointer, len: Pointer, flags: i32) => accept(fd, address, len, flags)).trace("nx")
        .partial(LOST_CONNECTION),
    call!(connect(fd: Fd, address: Pointer, len: u64) => connect(fd, address, len)).trace("nxn")
        .partial("A connected UDP socket has no precedence over others on its port."),
    call!(shutdown(fd: Fd, how: i32) => shutdown(fd, how)).trace("nn")
        .partial("Does not wake the reader of a UDP socket."),
    call!(getsockname(fd: Fd, address: Pointer, len: Pointer) => socket_name(fd, End::Local, address, len)).trace("nx"),
    call!(getpeername(fd: Fd, address: Pointer, len: Pointer) => socket_name(fd, End::Peer, address, len)).trace("nx"),
    call!(setsockopt(fd: Fd, level: i32, name: i32, value: Pointer) => setsockopt(fd, level, name, value)).trace("nnn")
        .partial("Only the send and receive timeouts take effect, and on IP sockets also buffer sizes, keep-alive, \
                  `TCP_USER_TIMEOUT`, `SO_LINGER` 0, `SO_REUSEADDR` and `SO_REUSEPORT`, which does not spread \
                  connections."),
    call!(getsockopt(fd: Fd, level: i32, name: i32, value: Pointer, len: Pointer)
        => getsockopt(fd, level, name, value, len)).trace("nnn")
        .partial("`TCP_INFO` is all zeros. `SO_PEERCRED` identifies the peer only after `socketpair`."),
    call!(sendto(fd: Fd, data: Pointer, len: u64, flags: i32, address: Pointer, address_len: u64)
        => send(fd, Messages::Addressed(Buffer(data, len), address, address_len), flags)).trace("nbn")
        .partial("`MSG_OOB` ends the run. `MSG_MORE` has no effect."),
    call!(sendmsg(fd: Fd, header: Pointer, flags: i32) => send(fd, Messages::Header(header), flags))
        .partial(SEND_MESSAGE),
    call!(sendmmsg(fd: Fd, headers: Pointer, count: u64, flags: i32)
        => send(fd, Messages::Batch(headers, count), flags)).partial(SEND_MESSAGE),
    call!(recvfrom(fd: Fd, data: Pointer, len: u64, flags: i32, address: Pointer, address_len: Pointer)
        => recv(fd, Messages::Addressed(Buffer(data, len), address, address_len), flags)).trace("nxn")
        .partial("`MSG_OOB` ends the run. The error queue is always empty."),
    call!(recvmsg(fd: Fd, header: Pointer, flags: i32) => recv(fd, Messages::Header(header), flags))
        .partial("As `recvfrom`. Returns no control messages."),
    call!(recvmmsg(fd: Fd, headers: Pointer, count: u64, flags: i32)
        => recv(fd, Messages::Batch(headers, count), flags))
        .partial("As `recvmsg`. Waits only for the first message, and ignores its timeout argument."),
];
