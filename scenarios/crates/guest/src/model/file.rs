//! Open file descriptions whose content is simulated. Regular files are real, and have none.

use std::any::Any;
use std::cell::{Cell, RefCell, RefMut};
use std::net::SocketAddr;
use std::rc::Rc;

use super::abi::{EBADF, EINVAL, ENOTSOCK, Edges, Events, IN, Nanos, OUT, Result, when};
use super::counters::{EventFd, SignalFd, Timer};
use super::device::Device;
use super::duplicate::{Copier, Duplicate, duplicate};
use super::epoll::{Epoll, Pollable};
use super::netlink::Netlink;
use super::network::Network;
use super::options::Options;
use super::pipe::{Reader, Received, Writer};
use super::socket::Shared;
use super::socket::message::{Incoming, Outgoing};
use super::unix::{Framing, UnixSocket};
use super::watch::Changes;
use crate::TcpConnection;

#[derive(Debug)]
pub(crate) struct File {
    pub(crate) kind: Kind,
    pub(crate) nonblocking: Cell<bool>,
    pub(crate) receive_timeout: Cell<Option<Nanos>>,
    pub(crate) send_timeout: Cell<Option<Nanos>>,
    /// The fields of `f_owner_ex`.
    pub(crate) owner: Cell<(i32, i32)>,
    /// The value of `F_SETSIG`.
    pub(crate) signal: Cell<i32>,
}

duplicate!(File: deep [kind] clone [nonblocking, receive_timeout, send_timeout, owner, signal]);

impl Drop for File {
    fn drop(&mut self) {
        if let Kind::Inet(socket) = &self.kind {
            socket.watchers.notify();
        }
    }
}

#[derive(Debug)]
pub(crate) enum Kind {
    PipeReader(Reader),
    PipeWriter(Writer),
    Inet(Shared),
    Unix(UnixSocket),
    Netlink(Box<RefCell<Netlink>>),
    Event(RefCell<EventFd>),
    Timer(RefCell<Timer>),
    Signal(RefCell<SignalFd>),
    Epoll(RefCell<Epoll<File>>),
    /// `/dev/urandom`. The caller generates what is read.
    Random,
    Device(Box<dyn Device>),
}

impl Duplicate for Kind {
    fn duplicate(&self, copier: &mut Copier) -> Self {
        match self {
            Kind::PipeReader(end) => Kind::PipeReader(end.duplicate(copier)),
            Kind::PipeWriter(end) => Kind::PipeWriter(end.duplicate(copier)),
            Kind::Inet(socket) => Kind::Inet(socket.duplicate(copier)),
            Kind::Unix(socket) => Kind::Unix(socket.duplicate(copier)),
            Kind::Epoll(epoll) => Kind::Epoll(epoll.duplicate(copier)),
            Kind::Netlink(state) => Kind::Netlink(state.clone()),
            Kind::Event(state) => Kind::Event(state.clone()),
            Kind::Timer(state) => Kind::Timer(state.clone()),
            Kind::Signal(state) => Kind::Signal(state.clone()),
            Kind::Random => Kind::Random,
            Kind::Device(device) => {
                let copy = device.copy(copier);
                copier.refuse_if(copy.is_none(), "terminals, open settings in /proc, or a wait on a full Unix socket");
                copy.map_or(Kind::Random, Kind::Device)
            }
        }
    }
}

/// A socket as `/proc/net` lists it.
pub(crate) enum Summary {
    /// `state` is that of `TCP_INFO`. For a listener, `unread` counts the waiting connections.
    Inet { udp: bool, local: SocketAddr, peer: Option<SocketAddr>, state: u8, unsent: usize, unread: usize },
    /// `kind` is the `SOCK_*` type. An abstract name starts with a null byte.
    Unix { kind: i32, name: Vec<u8>, listening: bool, connected: bool },
}

impl File {
    pub(crate) fn new(kind: Kind, nonblocking: bool) -> Rc<File> {
        let (receive_timeout, send_timeout, owner, signal) = Default::default();
        Rc::new(File { kind, nonblocking: Cell::new(nonblocking), receive_timeout, send_timeout, owner, signal })
    }

    /// Returns the file that a child process gets. A `signalfd` reports the child's own signals.
    pub(crate) fn inherited(self: &Rc<File>) -> Rc<File> {
        let Kind::Signal(signals) = &self.kind else { return Rc::clone(self) };
        let mut signals = signals.borrow().clone();
        signals.set_pending(0);
        File::new(Kind::Signal(RefCell::new(signals)), self.nonblocking.get())
    }

    /// Returns its device, if that has this type.
    pub(crate) fn device<D: Device>(&self) -> Option<&D> {
        let Kind::Device(device) = &self.kind else { return None };
        (&**device as &dyn Any).downcast_ref()
    }

    pub(crate) fn is_regular(&self) -> bool {
        matches!(&self.kind, Kind::Device(device) if device.is_regular())
    }

    pub(crate) fn is_socket(&self) -> bool {
        matches!(self.kind, Kind::Inet(_) | Kind::Unix(_) | Kind::Netlink(_))
    }

    pub(crate) fn is_listening(&self) -> bool {
        match &self.kind {
            Kind::Inet(socket) => socket.borrow().is_listening(),
            Kind::Unix(socket) => socket.is_listening(),
            _ => false,
        }
    }

    pub(crate) fn summary(&self) -> Option<Summary> {
        match &self.kind {
            Kind::Inet(socket) => socket.borrow().summary(),
            Kind::Unix(socket) => Some(socket.summary()),
            _ => None,
        }
    }

    pub(crate) fn options(&self) -> Result<RefMut<'_, Options>> {
        match &self.kind {
            Kind::Inet(socket) => Ok(RefMut::map(socket.borrow_mut(), |socket| &mut socket.options)),
            Kind::Unix(socket) => Ok(socket.options()),
            Kind::Netlink(socket) => Ok(RefMut::map(socket.borrow_mut(), |socket| &mut socket.options)),
            _ => Err(ENOTSOCK),
        }
    }

    /// Reads from a socket, with everything that accompanies the data.
    pub(crate) fn receive(&self, max: usize, peek: bool) -> Result<Incoming> {
        match &self.kind {
            Kind::Inet(socket) => socket.borrow_mut().read(max, peek),
            Kind::Unix(socket) => socket.read(max, peek),
            Kind::Netlink(socket) => socket.borrow_mut().read(max, peek),
            _ => Err(ENOTSOCK),
        }
    }

    /// Returns whether its data has no message boundaries.
    pub(crate) fn is_stream(&self) -> bool {
        match &self.kind {
            Kind::PipeReader(_) | Kind::PipeWriter(_) => true,
            Kind::Inet(socket) => !socket.borrow().is_udp(),
            Kind::Unix(socket) => socket.framing() == Framing::Stream,
            Kind::Device(device) => device.is_stream(),
            _ => false,
        }
    }

    /// Returns whether this is `other`, or an epoll instance that watches it at any depth.
    pub(crate) fn contains(&self, other: &File) -> bool {
        std::ptr::eq(self, other)
            || matches!(&self.kind, Kind::Epoll(epoll) if epoll.borrow().files().any(|file| file.contains(other)))
    }

    /// Returns its TCP connection, or the connections that an epoll instance watches.
    pub(crate) fn connections(&self) -> Vec<TcpConnection> {
        match &self.kind {
            Kind::Inet(socket) => socket.borrow().describe_connection().into_iter().collect(),
            Kind::Epoll(epoll) => epoll.borrow().files().flat_map(|file| file.connections()).collect(),
            _ => Vec::new(),
        }
    }

    pub(crate) fn read(&self, max: usize, peek: bool) -> Result<Received> {
        let number = |value: u64| value.to_le_bytes().to_vec().into();
        match &self.kind {
            Kind::PipeReader(reader) => reader.read(max, peek),
            Kind::PipeWriter(_) => Err(EBADF),
            Kind::Inet(_) | Kind::Unix(_) | Kind::Netlink(_) => Ok(self.receive(max, peek)?.bytes.into()),
            Kind::Event(event) if max >= 8 => event.borrow_mut().read().map(number),
            Kind::Timer(timer) if max >= 8 => timer.borrow_mut().read().map(number),
            Kind::Device(device) => device.read(max).map(Received::from),
            _ => Err(EINVAL),
        }
    }

    pub(crate) fn write_data(&self, bytes: &[u8], network: &mut Network) -> Result<usize> {
        match &self.kind {
            Kind::PipeReader(_) => Err(EBADF),
            Kind::PipeWriter(_) if bytes.is_empty() => Ok(0),
            Kind::PipeWriter(writer) => writer.write(bytes),
            Kind::Inet(socket) => network.send(socket, bytes, &Outgoing::default()),
            Kind::Unix(socket) => socket.send(bytes, None, &Outgoing::default()),
            Kind::Netlink(netlink) => netlink.borrow_mut().write(bytes),
            Kind::Event(event) => {
                event.borrow_mut().write(u64::from_le_bytes(*bytes.first_chunk().ok_or(EINVAL)?)).map(|()| 8)
            }
            Kind::Device(device) => device.write(bytes),
            Kind::Timer(_) | Kind::Signal(_) | Kind::Epoll(_) | Kind::Random => Err(EINVAL),
        }
    }

    /// Returns the result of `FIONREAD`, for the kinds that have one.
    pub(crate) fn available(&self) -> Option<usize> {
        match &self.kind {
            Kind::PipeReader(reader) => Some(reader.available()),
            Kind::Inet(socket) => Some(socket.borrow().available()),
            Kind::Unix(socket) => Some(socket.available()),
            Kind::Device(device) => device.available(),
            _ => None,
        }
    }
}

impl Pollable for File {
    fn poll(&self) -> Events {
        match &self.kind {
            Kind::PipeReader(reader) => reader.poll(),
            Kind::PipeWriter(writer) => writer.poll(),
            Kind::Inet(socket) => socket.borrow().poll(),
            Kind::Unix(socket) => socket.poll(),
            Kind::Netlink(netlink) => netlink.borrow().poll(),
            Kind::Event(event) => event.borrow().poll(),
            Kind::Timer(timer) => timer.borrow().poll(),
            Kind::Signal(signals) => signals.borrow().poll(),
            Kind::Epoll(epoll) => when(epoll.borrow().is_ready(), IN),
            Kind::Random => IN | OUT,
            Kind::Device(device) => device.poll(),
        }
    }

    fn edges(&self) -> Edges {
        match &self.kind {
            Kind::PipeReader(reader) => reader.edges(),
            Kind::PipeWriter(writer) => writer.edges(),
            Kind::Inet(socket) => socket.borrow().edges(),
            Kind::Unix(socket) => socket.edges(),
            Kind::Netlink(netlink) => netlink.borrow().edges,
            Kind::Event(event) => event.borrow().edges,
            Kind::Timer(timer) => timer.borrow().edges,
            Kind::Signal(signals) => signals.borrow().edges,
            Kind::Epoll(epoll) => {
                let read = epoll.borrow().files().map(|file| file.edges()).map(|edges| edges.read + edges.write).sum();
                Edges { read, write: 0 }
            }
            Kind::Random => Edges::default(),
            Kind::Device(device) => device.edges(),
        }
    }

    /// Only sockets are numerous enough to be worth watching.
    fn watch(&self, changes: &Changes, key: u64) {
        match &self.kind {
            Kind::Inet(socket) => socket.watchers.add(changes, key),
            Kind::Unix(socket) => socket.watch(changes, key),
            _ => return,
        }
        changes.remove(key);
    }
}
