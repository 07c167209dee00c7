//! Creates and connects sockets.
//!
//! The placeholder of every socket is a Unix datagram socket, so the host needs no other family.

mod control;
mod ioctl;
mod names;
pub(in crate::linux) mod neighbors;
mod rights;
pub(super) mod transfer;
mod wait;

use std::cell::RefCell;
use std::rc::Rc;

use nix::libc::{self, AF_INET, AF_INET6, AF_NETLINK, AF_UNIX, SOCK_DGRAM, SOCK_RAW, SOCK_STREAM};
use syscalls::Sysno;

use self::wait::Wait;
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, Fd, OK, Pointer, Reply, fail};
use crate::model::abi::{
    EAFNOSUPPORT, EAGAIN, EALREADY, EINPROGRESS, EINVAL, ENOTSOCK, EOPNOTSUPP, EPERM, EPROTONOSUPPORT, ESOCKTNOSUPPORT,
    Errno, IN, OUT,
};
use crate::model::epoll::Pollable;
use crate::model::file::{File, Kind};
use crate::model::netlink::Netlink;
use crate::model::socket::Icmp;
use crate::model::socket::message::{Address, Credentials};
use crate::model::unix::{Framing, UnixSocket};

const TYPE_FLAGS: i32 = libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC;
const MAX_BACKLOG: u32 = 4096;

/// One end of a connection.
pub(super) enum End {
    Local,
    Peer,
}

impl Kernel {
    /// Returns the socket of a descriptor.
    pub(super) fn socket_of(&self, call: &Call, fd: Fd) -> Result<Rc<File>, Failure> {
        self.check_open(call, fd)?;
        Ok(self.file(call, fd).filter(|file| file.is_socket()).ok_or(ENOTSOCK)?)
    }

    /// Returns the identity that the peer of a connection sees.
    fn socket_credentials(&self, call: &Call) -> Credentials {
        let own = self.credentials(call.tid);
        Credentials {
            process: call.process as u32,
            user: own.user.effective,
            group: own.group.effective,
            machine: self.config.network.machine,
        }
    }

    fn socket_placeholder(&mut self, call: &Call, flags: i32) -> Result<i64, Failure> {
        self.execute(call, Sysno::socket, &[AF_UNIX as u64, (SOCK_DGRAM | flags & TYPE_FLAGS) as u64])
    }

    /// Closes a new placeholder if a later step of its call has failed.
    fn or_close<T>(&mut self, call: &Call, fd: i64, step: Result<T, impl Into<Failure>>) -> Result<T, Failure> {
        step.or_else(|failure| self.execute(call, Sysno::close, &[fd as u64]).and(Err(failure.into())))
    }

    fn new_socket(&mut self, call: &Call, family: i32, kind: i32, protocol: i32) -> Result<Kind, Errno> {
        let unix = |framing| Ok(Kind::Unix(UnixSocket::new(framing)));
        match (family, kind & !TYPE_FLAGS, protocol) {
            (_, kind, _) if !(0..=10).contains(&kind) => Err(EINVAL),
            (AF_INET | AF_INET6, kind @ SOCK_STREAM, 0 | libc::IPPROTO_TCP)
            | (AF_INET | AF_INET6, kind @ SOCK_DGRAM, 0 | libc::IPPROTO_UDP) => {
                Ok(Kind::Inet(self.network.socket(kind == SOCK_DGRAM, family == AF_INET6)))
            }
            (AF_UNIX, SOCK_STREAM, 0 | AF_UNIX) => unix(Framing::Stream),
            (AF_UNIX, SOCK_DGRAM | SOCK_RAW, 0 | AF_UNIX) => unix(Framing::Datagrams),
            (AF_UNIX, libc::SOCK_SEQPACKET, 0 | AF_UNIX) => unix(Framing::SequencedPackets),
            (AF_NETLINK, kind @ (SOCK_DGRAM | SOCK_RAW), libc::NETLINK_ROUTE | libc::NETLINK_SOCK_DIAG) => {
                let socket = Netlink::new(self.config.interfaces(), kind, protocol, call.process as u32);
                Ok(Kind::Netlink(Box::new(RefCell::new(socket))))
            }
            (AF_INET, kind @ (SOCK_DGRAM | SOCK_RAW), libc::IPPROTO_ICMP)
            | (AF_INET6, kind @ (SOCK_DGRAM | SOCK_RAW), libc::IPPROTO_ICMPV6)
                if self.config.network.has_icmp && (kind == SOCK_DGRAM || self.socket_credentials(call).user == 0) =>
            {
                let icmp = if kind == SOCK_RAW { Icmp::Raw } else { Icmp::Echo };
                Ok(Kind::Inet(self.network.icmp_socket(icmp, family == AF_INET6)))
            }
            (AF_INET | AF_INET6, SOCK_RAW, _) => Err(EPERM),
            (AF_INET | AF_INET6 | AF_UNIX | AF_NETLINK, _, 0) => Err(ESOCKTNOSUPPORT),
            (AF_INET | AF_INET6 | AF_UNIX | AF_NETLINK, ..) => Err(EPROTONOSUPPORT),
            _ => Err(EAFNOSUPPORT),
        }
    }

    pub(super) fn socket(&mut self, call: &Call, family: i32, kind: i32, protocol: i32) -> Reply {
        let socket = self.new_socket(call, family, kind, protocol)?;
        let fd = self.socket_placeholder(call, kind)?;
        self.install(call, fd, File::new(socket, kind & libc::SOCK_NONBLOCK != 0))
    }

    /// The placeholders are not a pair, since each must be able to send to itself: see [`rights`].
    pub(super) fn socketpair(&mut self, call: &Call, family: i32, kind: i32, protocol: i32, fds: Pointer) -> Reply {
        let Kind::Unix(model) = self.new_socket(call, family, kind, protocol)? else { return fail(EOPNOTSUPP) };
        call.memory.write(fds, &call.memory.read(fds, 8)?)?;
        let (first, second) = (self.socket_placeholder(call, kind)?, self.socket_placeholder(call, kind));
        let second = self.or_close(call, first, second)?;
        call.memory.write(fds, &[first as Fd, second as Fd].map(Fd::to_le_bytes).concat())?;
        let pair = UnixSocket::pair(model.framing(), self.socket_credentials(call));
        self.install_pair(call, fds, pair.map(Kind::Unix), kind & libc::SOCK_NONBLOCK != 0)
    }

    pub(super) fn bind(&mut self, call: &Call, fd: Fd, address: Pointer, len: u64) -> Reply {
        match (&self.socket_of(call, fd)?.kind, Address::load(call.memory, address, len)?) {
            (Kind::Inet(socket), address) => {
                let address = address.inet(&socket.borrow())?;
                self.network.bind(socket, address)?;
            }
            (Kind::Unix(socket), Address::Unix(name)) => self.bind_unix(call, socket, name)?,
            (Kind::Netlink(_), Address::Netlink(0)) => {}
            (Kind::Netlink(socket), Address::Netlink(port)) => socket.borrow_mut().port = port,
            _ => return fail(EINVAL),
        }
        OK
    }

    pub(super) fn listen(&mut self, call: &Call, fd: Fd, backlog: u32) -> Reply {
        let backlog = backlog.min(MAX_BACKLOG) as usize;
        match &self.socket_of(call, fd)?.kind {
            Kind::Inet(socket) => self.network.listen(socket, backlog),
            Kind::Unix(socket) => socket.listen(backlog, self.socket_credentials(call)),
            _ => Err(EOPNOTSUPP),
        }?;
        OK
    }

    pub(super) fn accept(&mut self, call: &mut Call, fd: Fd, address: Pointer, len: Pointer, flags: i32) -> Reply {
        let file = self.socket_of(call, fd)?;
        if flags & !TYPE_FLAGS != 0 {
            return fail(EINVAL);
        } else if file.is_listening() && file.poll() & IN == 0 {
            return self.wait_for(call, &file, IN, 0);
        }
        // This comes first, so that `EMFILE` leaves the connection in the queue.
        let fd = self.socket_placeholder(call, flags)?;
        let accepted = match &file.kind {
            Kind::Inet(socket) => {
                socket.borrow_mut().accept().map(|(new, peer)| (Address::Inet(peer), Kind::Inet(new)))
            }
            Kind::Unix(socket) => {
                socket.accept().and_then(|new| Ok((Address::Unix(new.peer_name()?), Kind::Unix(new))))
            }
            _ => Err(EOPNOTSUPP),
        };
        let kind =
            accepted.and_then(|(peer, kind)| Address::store(Some(&peer), call.memory, address, len).map(|()| kind));
        let accepted = File::new(self.or_close(call, fd, kind)?, flags & libc::SOCK_NONBLOCK != 0);
        if matches!(file.kind, Kind::Inet(_)) {
            accepted.receive_timeout.set(file.receive_timeout.get());
            accepted.send_timeout.set(file.send_timeout.get());
        }
        self.install(call, fd, accepted)
    }

    pub(super) fn connect(&mut self, call: &mut Call, fd: Fd, address: Pointer, len: u64) -> Reply {
        let file = self.socket_of(call, fd)?;
        match (&file.kind, Address::load(call.memory, address, len)?) {
            (Kind::Inet(socket), Address::Unspecified) => self.network.disconnect(socket, self.time.now),
            (Kind::Inet(socket), address) => {
                let address = address.destination(&socket.borrow())?;
                match self.network.connect(socket, address) {
                    Err(EINPROGRESS | EALREADY) if !file.nonblocking.get() => {
                        return match self.wait_for(call, &file, OUT, 0) {
                            Err(Failure::Errno(EAGAIN)) => fail(EINPROGRESS),
                            other => other,
                        };
                    }
                    result => result?,
                }
            }
            (Kind::Unix(socket), Address::Unspecified) if socket.framing() == Framing::Datagrams => {
                socket.associate(None)
            }
            (Kind::Unix(socket), Address::Unix(name)) => {
                let target = self.find_unix(call, socket, &name)?;
                match socket.connect(&target, self.socket_credentials(call)) {
                    Err(EAGAIN) => {
                        return self.wait_on_socket(call, &file, Wait::until(OUT, move || !target.is_full()), 0);
                    }
                    result => result?,
                }
            }
            (Kind::Netlink(_), Address::Netlink(0) | Address::Unspecified) => {}
            (Kind::Netlink(_), Address::Netlink(_)) => return fail(EPERM),
            _ => return fail(EINVAL),
        }
        OK
    }

    pub(super) fn shutdown(&mut self, call: &Call, fd: Fd, how: i32) -> Reply {
        let (read, write) = (how != libc::SHUT_WR, how != libc::SHUT_RD);
        match &self.socket_of(call, fd)?.kind {
            _ if !matches!(how, libc::SHUT_RD | libc::SHUT_WR | libc::SHUT_RDWR) => return fail(EINVAL),
            Kind::Inet(socket) => socket.borrow_mut().shutdown(read, write)?,
            Kind::Unix(socket) => socket.shutdown(read, write),
            _ => return fail(EOPNOTSUPP),
        }
        OK
    }

    pub(super) fn socket_name(&mut self, call: &Call, fd: Fd, end: End, name: Pointer, len: Pointer) -> Reply {
        let address = match (&self.socket_of(call, fd)?.kind, end) {
            (Kind::Inet(socket), End::Local) => Address::Inet(socket.borrow().name()),
            (Kind::Inet(socket), End::Peer) => Address::Inet(socket.borrow().shown(socket.borrow().peer()?)),
            (Kind::Unix(socket), End::Local) => Address::Unix(socket.name()),
            (Kind::Unix(socket), End::Peer) => Address::Unix(socket.peer_name()?),
            (Kind::Netlink(socket), End::Local) => Address::Netlink(socket.borrow().port),
            _ => Address::Netlink(0),
        };
        Address::store(Some(&address), call.memory, name, len)?;
        OK
    }
}
