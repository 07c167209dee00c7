//! The IP stack of one machine: its sockets, their connections and the delivery of packets.

mod dns;
mod icmp;
pub(crate) mod interface;
pub(crate) mod namespace;
mod neighbors;
mod published;
mod resolver;
mod routing;
mod table;
mod udp;

use std::collections::{BTreeMap, VecDeque};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::rc::Rc;

use self::interface::{ETHERNET, LOOPBACK};
use self::routing::compete;
use self::table::Table;
use super::abi::{
    EADDRINUSE, EADDRNOTAVAIL, EALREADY, ECONNREFUSED, EINPROGRESS, EINVAL, EISCONN, EOPNOTSUPP, Nanos, Result,
};
use super::duplicate::duplicate;
use super::packet::{Body, ConnectionId, Flag, Packet, Segment};
use super::socket::message::Outgoing;
use super::socket::{Listener, Role, Shared, Socket, Stream};
use super::tcp::{Connection, State};
use super::watch::Watched;
use crate::TcpConnection;
use crate::network::NetworkOptions;

/// The address of the built-in name server. It leaves 127.0.0.1 to a guest's own.
pub(crate) const NAME_SERVER: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 11);

#[derive(Debug)]
pub(crate) struct Network {
    address: Ipv4Addr,
    /// The machines that it can reach.
    hosts: Vec<(String, Ipv4Addr)>,
    /// Those among them that are stopped containers.
    stopped: Vec<Ipv4Addr>,
    /// Those whose published ports have no proxy at present.
    unpublished: Vec<Ipv4Addr>,
    /// The machines that a container has heard from.
    neighbors: BTreeMap<Ipv4Addr, neighbors::Neighbor>,
    options: NetworkOptions,
    /// The clients of the queries that have been forwarded, by port.
    forwarded: BTreeMap<u16, SocketAddr>,
    dns_outage: resolver::Outage,
    membership: Option<namespace::Membership>,
    sockets: Table,
    /// The source of ephemeral ports and connection ids.
    counter: u32,
    outgoing: VecDeque<Packet>,
}

duplicate!(Network: deep [sockets, membership] clone [address, hosts, stopped, unpublished, neighbors, options,
    forwarded, dns_outage, counter, outgoing]);

fn interface_of(ip: IpAddr) -> u32 {
    if ip.is_loopback() { LOOPBACK } else { ETHERNET }
}

impl Network {
    /// `nonce` must differ between boots, so that old connections are not taken for new ones.
    pub(crate) fn in_cluster(
        address: Ipv4Addr,
        hosts: Vec<(String, Ipv4Addr)>,
        options: NetworkOptions,
        nonce: u32,
    ) -> Network {
        Network {
            address,
            hosts,
            stopped: Vec::new(),
            unpublished: Vec::new(),
            neighbors: BTreeMap::new(),
            options,
            forwarded: BTreeMap::new(),
            dns_outage: resolver::Outage::default(),
            membership: None,
            sockets: Table::default(),
            counter: nonce,
            outgoing: VecDeque::new(),
        }
    }

    /// Drops the sockets that have outlived their processes. The faults in force remain.
    pub(crate) fn restart(&mut self, nonce: u32) {
        self.sockets = Table::default();
        self.neighbors.clear();
        self.counter = nonce;
        self.forget_queries();
    }

    pub(crate) fn socket(&mut self, udp: bool, ipv6: bool) -> Shared {
        self.add(Socket::new(ipv6, if udp { Role::Udp(Box::default()) } else { Role::Idle }))
    }

    fn add(&mut self, socket: Socket) -> Shared {
        let shared = Rc::new(Watched::new(socket));
        self.sockets.add(&shared);
        self.publish(&shared);
        shared
    }

    /// Returns whether a socket waits for requests from other machines.
    pub(crate) fn is_server(&self) -> bool {
        self.sockets.iter().any(|socket| {
            let socket = socket.borrow();
            let is_udp_server = matches!(socket.role, Role::Udp(_)) && socket.requested.port() != 0;
            (socket.is_listening() || is_udp_server) && !socket.local.ip().to_canonical().is_loopback()
        })
    }

    pub(crate) fn listeners(&self) -> Vec<SocketAddr> {
        self.sockets
            .iter()
            .filter(|socket| socket.borrow().is_listening())
            .map(|socket| socket.borrow().local)
            .collect()
    }

    pub(crate) fn connections(&self) -> Vec<TcpConnection> {
        self.sockets.iter().filter_map(|socket| socket.borrow().describe_connection()).collect()
    }

    fn next_number(&mut self) -> u32 {
        self.counter = self.counter.wrapping_add(1);
        self.counter
    }

    pub(crate) fn listen(&mut self, socket: &Shared, backlog: usize) -> Result<()> {
        self.ensure_bound(socket)?;
        let taken = self.find_in_namespace(|other| other.is_listening() && compete(&socket.borrow(), other));
        let socket = &mut *socket.borrow_mut();
        match &mut socket.role {
            Role::Idle if taken.is_some() => return Err(EADDRINUSE),
            Role::Idle => socket.role = Role::Listener(Listener::new(backlog)),
            Role::Listener(listener) => listener.backlog = backlog,
            Role::Stream(_) => return Err(EINVAL),
            Role::Udp(_) => return Err(EOPNOTSUPP),
        }
        Ok(())
    }

    /// Starts a connection, or reports the progress of the one that was started.
    pub(crate) fn connect(&mut self, socket: &Shared, to: SocketAddr) -> Result<()> {
        if matches!(socket.borrow().role, Role::Idle | Role::Udp(_)) {
            let (from, to, _) = self.route(socket, to, &Outgoing::default())?;
            let has_same_ends = |other: &Socket| other.local == from && !other.is_udp() && other.peer() == Ok(to);
            if !socket.borrow().is_udp() && self.find(has_same_ends).is_some() {
                return Err(EADDRNOTAVAIL);
            }
            let socket = &mut *socket.borrow_mut();
            (socket.local, socket.peer) = (from, Some(to));
            if socket.is_udp() {
                return Ok(());
            }
            let connection = Connection::new(ConnectionId { client: self.next_number(), server: None }, State::SynSent);
            socket.role = Role::Stream(Box::new(Stream { connection, reported: false, passive: false }));
            return Err(EINPROGRESS);
        }
        let socket = &mut *socket.borrow_mut();
        let Role::Stream(stream) = &mut socket.role else { return Err(EISCONN) };
        match stream.connection.state {
            _ if stream.reported => Err(EISCONN),
            State::SynSent | State::SynReceived => Err(EALREADY),
            State::Closed if !stream.connection.was_established => {
                let error = stream.connection.error.unwrap_or(ECONNREFUSED);
                (socket.role, socket.peer, socket.local) = (Role::Idle, None, socket.requested);
                Err(error)
            }
            State::Established | State::Closed => {
                stream.reported = true;
                Ok(())
            }
        }
    }

    /// Dissolves the association of a socket. That resets a connection.
    pub(crate) fn disconnect(&mut self, shared: &Shared, now: Nanos) {
        if let Role::Stream(stream) = &mut shared.borrow_mut().role {
            stream.connection.close(true);
        }
        advance(shared, now, &mut self.outgoing);
        let socket = &mut *shared.borrow_mut();
        (socket.peer, socket.local) = (None, socket.requested);
        if !socket.is_udp() {
            socket.role = Role::Idle;
        }
    }

    pub(crate) fn send(&mut self, socket: &Shared, bytes: &[u8], outgoing: &Outgoing) -> Result<usize> {
        if let Socket { role: Role::Stream(stream), options, .. } = &mut *socket.borrow_mut() {
            return stream.connection.write(bytes, outgoing, options);
        }
        self.send_datagram(socket, bytes, outgoing).map(|()| bytes.len())
    }

    fn find(&self, matches: impl Fn(&Socket) -> bool) -> Option<Shared> {
        self.sockets.iter().find(|socket| matches(&socket.borrow())).cloned()
    }

    pub(crate) fn receive(&mut self, packet: Packet, now: Nanos) {
        self.note_neighbor(&packet, now);
        if let Some(packet) = self.distribute(packet) {
            self.answer_echo(&packet);
            self.deliver(packet, now);
        }
    }

    fn deliver(&mut self, Packet { from, to, source, destination, body }: Packet, now: Nanos) {
        let (from, to) = (SocketAddr::new(source, from.port()), SocketAddr::new(destination, to.port()));
        match body {
            Body::Tcp(segment) => self.receive_segment(from, to, segment, now),
            Body::Udp(header, data) => self.receive_datagram(from, to, header, data, now),
            Body::Icmp(header, data) => self.receive_icmp(source, header, &data, now),
            Body::PortUnreachable => self.receive_port_unreachable(from, to),
        }
    }

    /// Responds to a packet that no socket takes.
    fn reject(&mut self, from: SocketAddr, to: SocketAddr, response: Body) {
        self.outgoing.push_back(Packet::new(to, from, response));
    }

    /// Returns the socket to whose connection a segment belongs.
    fn owner(&self, from: SocketAddr, to: SocketAddr, segment: &Segment) -> Option<Shared> {
        let owns = |socket: &Socket| socket.connection().is_some_and(|connection| connection.owns(segment));
        let matches = |socket: &Socket| owns(socket) && (socket.local, socket.peer) == (to, Some(from));
        self.sockets.candidates(to.port(), from).find(|socket| matches(&socket.borrow())).cloned()
    }

    fn receive_segment(&mut self, from: SocketAddr, to: SocketAddr, segment: Segment, now: Nanos) {
        let owner = self.owner(from, to, &segment).or_else(|| self.translated_owner(from, to, &segment));
        if let Some(socket) = owner {
            let is_for_proxy = segment.flag == Flag::Reset && self.has_proxy(from, &socket);
            let Socket { role: Role::Stream(stream), options, .. } = &mut *socket.borrow_mut() else { return };
            if is_for_proxy && stream.connection.state == State::SynSent {
                return stream.connection.accept_by_proxy(now);
            }
            stream.connection.on_segment(segment, now, options);
        } else if let Some(socket) = self.receiver(false, from, to).filter(|_| segment.flag == Flag::Syn) {
            let Socket { role: Role::Listener(listener), options, ipv6, .. } = &mut *socket.borrow_mut() else {
                return;
            };
            if listener.pending.len() + listener.ready.len() <= listener.backlog {
                let id = ConnectionId { server: Some(self.next_number()), ..segment.connection };
                let stream =
                    Stream { connection: Connection::new(id, State::SynReceived), reported: false, passive: true };
                let mut server = Socket::new(*ipv6, Role::Stream(Box::new(stream)));
                (server.local, server.peer, server.options) = (to, Some(from), options.clone());
                listener
                    .pending
                    .push((self.add(server), (options.defer_accept > 0).then(|| now + options.defer_accept)));
            }
        } else {
            self.refuse(from, to, &segment);
        }
    }

    /// Responds to a segment that no socket takes.
    fn refuse(&mut self, from: SocketAddr, to: SocketAddr, segment: &Segment) {
        if segment.flag != Flag::Reset {
            let reset = Segment { flag: Flag::Reset, connection: segment.connection, ..Segment::default() };
            self.reject(from, to, Body::Tcp(reset));
        }
    }

    /// Returns when [`transmit`](Network::transmit) has something to do without further input.
    pub(crate) fn deadline(&self) -> Option<Nanos> {
        self.sockets.deadline()
    }

    /// Handles closed sockets and expired timers, and delivers local packets. Passes those for
    /// other machines to `send`.
    pub(crate) fn transmit(&mut self, now: Nanos, send: &mut dyn FnMut(Packet)) {
        self.read_inbox(now);
        loop {
            let mut changed = self.sockets.advance(now, &mut |socket| advance(socket, now, &mut self.outgoing));
            while let Some(packet) = self.outgoing.pop_front() {
                let mut packet = self.translate_outgoing(packet);
                self.locate(&mut packet);
                if self.is_local((*packet.to.ip()).into()) {
                    self.receive(packet, now);
                    changed = true;
                } else if let Some(packet) = self.resolve_neighbor(packet, now) {
                    self.pass_to_owner(packet).into_iter().for_each(&mut *send);
                } else {
                    changed = true;
                }
            }
            if !changed {
                return;
            }
        }
    }
}

/// Lets a socket send. Returns whether the network still needs it.
fn advance(shared: &Shared, now: Nanos, outgoing: &mut VecDeque<Packet>) -> bool {
    let open = Rc::strong_count(shared) > 1;
    match &mut *shared.borrow_mut() {
        Socket { role: Role::Stream(stream), local, peer: Some(peer), options, .. } => {
            if !open {
                stream.connection.close(options.linger == Some(0) || (stream.passive && !stream.reported));
            }
            let send = &mut |segment| outgoing.push_back(Packet::new(*local, *peer, Body::Tcp(segment)));
            stream.connection.transmit(now, options, send);
            open || stream.connection.state != State::Closed
        }
        Socket { role: Role::Listener(listener), .. } => {
            listener.advance(now);
            open
        }
        _ => open,
    }
}
