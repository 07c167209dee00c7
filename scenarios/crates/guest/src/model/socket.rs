//! IP sockets. [`Network`](super::network::Network) binds them and moves their packets.
//!
//! The models store an IPv4-mapped address as the IPv4 address that it stands for.

pub(crate) mod message;

use std::collections::VecDeque;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::rc::Rc;

use self::message::{Address, Incoming, Notification, Outgoing};
use super::abi::{
    EAGAIN, EINVAL, ENOTCONN, EOPNOTSUPP, ERR, Edges, Errno, Events, HUP, IN, Nanos, OUT, RDHUP, Result, when,
};
use super::duplicate::{Copier, Duplicate, duplicate};
use super::file::Summary;
use super::options::Options;
use super::tcp::info::{CLOSE, ESTABLISHED, Info};
use super::tcp::{Connection, State};
use super::watch::Watched;
use crate::TcpConnection;

/// A socket is open as long as anything besides the network refers to it. Such an owner must
/// notify the watchers when it lets go.
pub(crate) type Shared = Rc<Watched<Socket>>;

/// `POLLPRI`: urgent data has arrived.
pub(crate) const PRI: Events = 0x2;

/// Linux charges each datagram for its buffer as well.
pub(super) const DATAGRAM_OVERHEAD: usize = 768;

/// The kinds of ICMP sockets.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Icmp {
    /// It sends only echo requests, with its port as their identifier, and receives their replies.
    Echo,
    /// It receives every message.
    Raw,
}

#[derive(Debug)]
pub(crate) struct Socket {
    /// An ICMP socket queues datagrams, and so has the role of a UDP socket.
    pub(crate) icmp: Option<Icmp>,
    pub(crate) ipv6: bool,
    pub(super) local: SocketAddr,
    /// The argument of `bind`. What the stack has chosen beyond it ends with the association.
    pub(super) requested: SocketAddr,
    pub(super) peer: Option<SocketAddr>,
    pub(crate) options: Options,
    pub(super) role: Role,
    pub(super) notifications: VecDeque<Notification>,
    /// Number of sends with `MSG_ZEROCOPY`.
    copies: u32,
}

duplicate!(Socket: deep [role] clone [icmp, ipv6, local, requested, peer, options, notifications, copies]);

#[derive(Debug)]
pub(super) enum Role {
    /// A TCP socket that neither listens nor connects.
    Idle,
    Listener(Listener),
    Stream(Box<Stream>),
    Udp(Box<Udp>),
}

impl Duplicate for Role {
    fn duplicate(&self, copier: &mut Copier) -> Self {
        match self {
            Role::Idle => Role::Idle,
            Role::Listener(listener) => Role::Listener(listener.duplicate(copier)),
            Role::Stream(stream) => Role::Stream(stream.clone()),
            Role::Udp(udp) => Role::Udp(udp.clone()),
        }
    }
}

#[derive(Debug)]
pub(super) struct Listener {
    /// Connections in their handshake, each with the end of its `TCP_DEFER_ACCEPT`.
    pub(super) pending: Vec<(Shared, Option<Nanos>)>,
    pub(super) ready: VecDeque<Shared>,
    pub(super) backlog: usize,
    pub(super) arrivals: u64,
}

duplicate!(Listener: deep [pending, ready] clone [backlog, arrivals]);

#[derive(Clone, Debug)]
pub(super) struct Stream {
    pub(super) connection: Connection,
    /// Whether `accept` or `connect` has returned it.
    pub(super) reported: bool,
    /// Whether a listener created it.
    pub(super) passive: bool,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Udp {
    pub(super) queue: VecDeque<Incoming>,
    /// The part of the receive buffer that the queue takes.
    pub(super) used: usize,
    /// The datagram that `MSG_MORE` or `UDP_CORK` holds back.
    pub(super) corked: Option<(Vec<u8>, Outgoing)>,
    pub(super) error: Option<Errno>,
    pub(super) edges: Edges,
    read_shut: bool,
    pub(super) write_shut: bool,
}

impl Drop for Listener {
    fn drop(&mut self) {
        let pending = self.pending.iter().map(|(socket, _)| socket);
        pending.chain(&self.ready).for_each(|socket| socket.watchers.notify());
    }
}

impl Listener {
    pub(super) fn new(backlog: usize) -> Listener {
        Listener { pending: Vec::new(), ready: VecDeque::new(), backlog, arrivals: 0 }
    }

    /// Queues the connections that can be accepted, and drops those that have failed.
    pub(super) fn advance(&mut self, now: Nanos) {
        self.pending.retain_mut(|(shared, deferred)| {
            deferred.take_if(|until| *until <= now);
            let socket = shared.borrow();
            let Some(connection) = socket.connection() else { return false };
            let is_ready = connection.was_established && (deferred.is_none() || socket.poll() & IN != 0);
            if is_ready {
                self.ready.push_back(Rc::clone(shared));
                self.arrivals += 1;
            }
            let has_failed = connection.state == State::Closed;
            if has_failed {
                shared.watchers.notify();
            }
            !is_ready && !has_failed
        });
    }
}

impl Socket {
    pub(super) fn new(ipv6: bool, role: Role) -> Socket {
        let local = SocketAddr::new(if ipv6 { Ipv6Addr::UNSPECIFIED.into() } else { Ipv4Addr::UNSPECIFIED.into() }, 0);
        let (options, notifications) = (Options::new(), VecDeque::new());
        Socket { icmp: None, ipv6, local, requested: local, peer: None, options, role, notifications, copies: 0 }
    }

    pub(super) fn connection(&self) -> Option<&Connection> {
        if let Role::Stream(stream) = &self.role { Some(&stream.connection) } else { None }
    }

    pub(crate) fn is_udp(&self) -> bool {
        matches!(self.role, Role::Udp(_))
    }

    pub(crate) fn is_listening(&self) -> bool {
        matches!(self.role, Role::Listener(_))
    }

    pub(super) fn has_handshakes(&self) -> bool {
        matches!(&self.role, Role::Listener(listener) if !listener.pending.is_empty())
    }

    /// Returns whether its local address is `ip`, or a wildcard that includes it.
    pub(super) fn covers(&self, ip: IpAddr) -> bool {
        let own = self.local.ip();
        let has_family = own.is_ipv4() == ip.is_ipv4() || (own.is_ipv6() && !self.options.ipv6_only);
        own == ip || (own.is_unspecified() && has_family)
    }

    /// Returns an address in the socket's own family.
    pub(crate) fn shown(&self, address: SocketAddr) -> SocketAddr {
        match address.ip() {
            IpAddr::V4(ip) if self.ipv6 => SocketAddr::new(ip.to_ipv6_mapped().into(), address.port()),
            _ => address,
        }
    }

    pub(crate) fn name(&self) -> SocketAddr {
        self.shown(self.local)
    }

    pub(crate) fn peer(&self) -> Result<SocketAddr> {
        let connected = self.connection().is_none_or(|connection| connection.state == State::Established);
        self.peer.filter(|peer| connected && peer.port() != 0).ok_or(ENOTCONN)
    }

    /// Returns the accepted socket and the address of its peer.
    pub(crate) fn accept(&mut self) -> Result<(Shared, SocketAddr)> {
        let accepted = match &mut self.role {
            Role::Listener(listener) => listener.ready.pop_front().ok_or(EAGAIN)?,
            Role::Udp(_) => return Err(EOPNOTSUPP),
            _ => return Err(EINVAL),
        };
        if let Role::Stream(stream) = &mut accepted.borrow_mut().role {
            stream.reported = true;
        }
        let peer = accepted.borrow().peer.ok_or(ENOTCONN)?;
        Ok((accepted, self.shown(peer)))
    }

    pub(crate) fn shutdown(&mut self, read: bool, write: bool) -> Result<()> {
        match &mut self.role {
            Role::Stream(stream) if stream.connection.state != State::Closed => stream.connection.shutdown(read, write),
            Role::Listener(_) if read => self.role = Role::Idle,
            Role::Listener(_) => {}
            Role::Udp(udp) => {
                udp.read_shut |= read;
                udp.write_shut |= write;
                udp.edges.wake_all();
                self.peer.ok_or(ENOTCONN)?; // It takes effect despite this error.
            }
            _ => return Err(ENOTCONN),
        }
        Ok(())
    }

    pub(crate) fn take_error(&mut self) -> Option<Errno> {
        match &mut self.role {
            Role::Stream(stream) => stream.connection.error.take(),
            Role::Udp(udp) => udp.error.take(),
            Role::Idle | Role::Listener(_) => None,
        }
    }

    pub(super) fn read(&mut self, max: usize, peek: bool) -> Result<Incoming> {
        match &mut self.role {
            Role::Stream(stream) => stream.connection.read(max, peek, &self.options).map(Incoming::from),
            Role::Udp(udp) => {
                udp.error.take().map_or(Ok(()), Err)?;
                let next = if peek { udp.queue.front().cloned() } else { udp.queue.pop_front() }.ok_or(EAGAIN)?;
                udp.used -= if peek { 0 } else { next.bytes.len() + DATAGRAM_OVERHEAD };
                Ok(next.truncate(max))
            }
            Role::Idle | Role::Listener(_) => Err(ENOTCONN),
        }
    }

    pub(crate) fn read_urgent(&mut self, peek: bool) -> Result<Incoming> {
        match &mut self.role {
            Role::Stream(stream) if !self.options.urgent_inline => {
                Ok(vec![stream.connection.read_urgent(peek)?].into())
            }
            Role::Listener(_) => Err(ENOTCONN),
            _ => Err(EINVAL),
        }
    }

    pub(crate) fn is_at_mark(&self) -> bool {
        self.connection().is_some_and(Connection::is_at_mark)
    }

    /// Takes an entry from the error queue.
    pub(crate) fn read_notification(&mut self) -> Result<Incoming> {
        let mut incoming =
            Incoming { notification: Some(self.notifications.pop_front().ok_or(EAGAIN)?), ..Incoming::default() };
        if let Some(Notification::PortUnreachable(peer)) = incoming.notification {
            incoming.from = Some(Address::Inet(self.shown(peer)));
            if self.notifications.is_empty() {
                self.take_error();
            }
        }
        Ok(incoming)
    }

    /// Completes a send with `MSG_ZEROCOPY`. The data is always copied, which Linux allows.
    pub(crate) fn complete_zero_copy(&mut self) {
        match self.notifications.back_mut() {
            _ if !self.options.zero_copy => return,
            Some(Notification::Copied(_, last)) => *last = self.copies,
            _ => self.notifications.push_back(Notification::Copied(self.copies, self.copies)),
        }
        self.copies = self.copies.wrapping_add(1);
    }

    pub(super) fn available(&self) -> usize {
        match &self.role {
            Role::Udp(udp) => udp.queue.front().map_or(0, |next| next.bytes.len()),
            _ => self.connection().map_or(0, |connection| connection.available(&self.options)),
        }
    }

    pub(crate) fn info(&self, now: Nanos) -> Info {
        match &self.role {
            Role::Stream(stream) => stream.connection.info(now, &self.options),
            Role::Listener(listener) => Info::of_listener(listener.ready.len(), listener.backlog),
            Role::Udp(_) if self.peer.is_some() => Info::new(ESTABLISHED),
            Role::Udp(_) | Role::Idle => Info::new(CLOSE),
        }
    }

    pub(super) fn describe_connection(&self) -> Option<TcpConnection> {
        let Role::Stream(stream) = &self.role else { return None };
        Some(stream.connection.describe(self.local, self.peer?, stream.passive))
    }

    pub(super) fn summary(&self) -> Option<Summary> {
        let (Info { state, queued: unsent, .. }, udp) = (self.info(0), self.is_udp());
        let unread = match &self.role {
            Role::Listener(listener) => listener.ready.len(),
            Role::Udp(udp) => udp.used,
            _ => self.available(),
        };
        let peer = self.peer.map(|peer| self.shown(peer));
        let is_listed = if udp { self.local.port() != 0 && self.icmp.is_none() } else { state != CLOSE };
        is_listed.then(|| Summary::Inet { udp, local: self.name(), peer, state, unsent, unread })
    }

    pub(super) fn poll(&self) -> Events {
        let events = match &self.role {
            Role::Idle => OUT | HUP,
            Role::Listener(listener) => when(!listener.ready.is_empty(), IN),
            Role::Stream(stream) => stream.connection.poll(&self.options),
            Role::Udp(udp) => {
                OUT | when(!udp.queue.is_empty(), IN)
                    | when(udp.error.is_some(), ERR)
                    | when(udp.read_shut, IN | RDHUP)
                    | when(udp.read_shut && udp.write_shut, HUP)
            }
        };
        events | when(!self.notifications.is_empty(), ERR)
    }

    pub(super) fn edges(&self) -> Edges {
        let Edges { read, write } = match &self.role {
            Role::Idle => Edges::default(),
            Role::Listener(listener) => Edges { read: listener.arrivals, write: 0 },
            Role::Stream(stream) => stream.connection.edges,
            Role::Udp(udp) => udp.edges,
        };
        Edges { read: read + u64::from(self.copies), write: write + u64::from(self.copies) }
    }

    pub(super) fn deadline(&self) -> Option<Nanos> {
        match &self.role {
            Role::Listener(listener) => listener.pending.iter().filter_map(|(_, deferred)| *deferred).min(),
            _ => self.connection()?.deadline(&self.options),
        }
    }
}
