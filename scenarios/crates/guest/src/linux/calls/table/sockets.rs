//! The entries for sockets.

use super::entry::{Entry, call};
use crate::linux::calls::socket::End;
use crate::linux::calls::socket::transfer::Message;
use crate::linux::state::call::{Fd, Pointer};
use crate::linux::tracing::memory::Data::Buffer;

const BATCH: &str = "On a stream, a message that is transferred only in part ends the batch.";

#[rustfmt::skip]
pub(super) const SOCKETS: &[Entry] = &[
    call!(socket(family: i32, kind: i32, protocol: i32) => socket(family, kind, protocol)).trace("nnn")
        .partial("Supports TCP and UDP over IPv4 and IPv6, Unix sockets and `NETLINK_ROUTE`. Other families fail \
                  with `EAFNOSUPPORT`, other protocols with `EPROTONOSUPPORT`, and raw IP sockets with `EPERM`. \
                  ICMP sockets are an exception. `NETLINK_SOCK_DIAG` requests fail with `ENOENT`."),
    call!(socketpair(family: i32, kind: i32, protocol: i32, fds: Pointer) => socketpair(family, kind, protocol, fds)),
    call!(bind(fd: Fd, address: Pointer, len: u64) => bind(fd, address, len)).trace("nxn"),
    call!(listen(fd: Fd, backlog: u32) => listen(fd, backlog)).trace("nn"),
    call!(accept(fd: Fd, address: Pointer, len: Pointer) => accept(fd, address, len, 0)).trace("nx"),
    call!(accept4(fd: Fd, address: Pointer, len: Pointer, flags: i32) => accept(fd, address, len, flags)).trace("nx"),
    call!(connect(fd: Fd, address: Pointer, len: u64) => connect(fd, address, len)).trace("nxn"),
    call!(shutdown(fd: Fd, how: i32) => shutdown(fd, how)).trace("nn"),
    call!(getsockname(fd: Fd, address: Pointer, len: Pointer) => socket_name(fd, End::Local, address, len)).trace("nx"),
    call!(getpeername(fd: Fd, address: Pointer, len: Pointer) => socket_name(fd, End::Peer, address, len)).trace("nx"),
    call!(setsockopt(fd: Fd, level: i32, name: i32, value: Pointer, len: i32)
        => setsockopt(fd, level, name, value, len)).trace("nnn")
        .partial("Supports [these options](linux.md). `SO_LINGER` never makes `close` wait."),
    call!(getsockopt(fd: Fd, level: i32, name: i32, value: Pointer, len: Pointer)
        => getsockopt(fd, level, name, value, len)).trace("nnn")
        .partial("As `setsockopt`. The fields of `TCP_INFO` that the model lacks, such as rates, are zero."),
    call!(sendto(fd: Fd, data: Pointer, len: u64, flags: i32, address: Pointer, address_len: u64)
        => sendmsg(fd, Message::Addressed(Buffer(data, len), address, address_len), flags)).trace("nbn")
        .partial("`MSG_OOB` works only on TCP, and raises no `SIGURG`. `MSG_FASTOPEN` fails with `EOPNOTSUPP`."),
    call!(sendmsg(fd: Fd, header: Pointer, flags: i32) => sendmsg(fd, Message::Header(header), flags))
        .partial("As `sendto`. A machine can have 512 descriptors in flight."),
    call!(sendmmsg(fd: Fd, headers: Pointer, count: u32, flags: i32) => sendmmsg(fd, (headers, count), flags))
        .partial(BATCH),
    call!(recvfrom(fd: Fd, data: Pointer, len: u64, flags: i32, address: Pointer, address_len: Pointer)
        => recvmsg(fd, Message::Addressed(Buffer(data, len), address, address_len), flags)).trace("nxn"),
    call!(recvmsg(fd: Fd, header: Pointer, flags: i32) => recvmsg(fd, Message::Header(header), flags))
        .partial("Entries of the error queue lack the original datagram. Streams have no timestamps."),
    call!(recvmmsg(fd: Fd, headers: Pointer, count: u32, flags: i32, timeout: Pointer)
        => recvmmsg(fd, (headers, count), flags, timeout)).partial(BATCH),
];
