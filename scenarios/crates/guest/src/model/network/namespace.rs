//! A network namespace that several machines share.
//!
//! Each machine keeps its own IP stack, because the timers of a connection follow that machine's
//! clock. The stacks share their ports, and hand each packet to the one that has its socket. Only
//! the owner exchanges packets with the simulated network.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::rc::{Rc, Weak};

use super::{NAME_SERVER, Network, dns};
use crate::model::abi::Nanos;
use crate::model::duplicate::duplicate;
use crate::model::packet::{Body, Flag, Packet};
use crate::model::probe::Probe;
use crate::model::socket::{Role, Shared, Socket};
use crate::model::watch::Watched;

/// A paused machine loses the packets beyond this number.
const MAX_INBOX: usize = 10_000;

/// The machines that are up, by number.
#[derive(Clone, Debug, Default)]
pub(crate) struct Namespace(Rc<RefCell<BTreeMap<usize, Member>>>);

duplicate!(Namespace: deep [0]);

#[derive(Debug, Default)]
struct Member {
    sockets: Vec<Weak<Watched<Socket>>>,
    inbox: Vec<Packet>,
    /// Whether the machine has yet to be woken for its inbox.
    has_arrival: bool,
}

duplicate!(Member: deep [sockets] clone [inbox, has_arrival]);

#[derive(Debug)]
pub(super) struct Membership {
    namespace: Namespace,
    me: usize,
    owner: usize,
    /// The members that it has handed a connection request.
    servers: BTreeSet<usize>,
    /// The ports for which packets from outside have bypassed the owner, as those of probes do.
    probed: BTreeSet<u16>,
}

duplicate!(Membership: deep [namespace] clone [me, owner, servers, probed]);

/// How closely a socket matches a packet.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Match {
    /// This suffices for the response to a forwarded query.
    Port,
    Wildcard,
    Address,
    Connection,
}

fn matching(socket: &Socket, packet: &Packet) -> Option<Match> {
    let from = SocketAddr::new(packet.source, packet.from.port());
    let to = SocketAddr::new(packet.destination, packet.to.port());
    let is_candidate = match (&packet.body, &socket.role) {
        (Body::Tcp(segment), Role::Stream(stream)) => stream.connection.owns(segment),
        (Body::Tcp(segment), Role::Listener(_)) => segment.flag == Flag::Syn,
        (Body::Udp(..) | Body::PortUnreachable, Role::Udp(_)) => socket.icmp.is_none(),
        _ => false,
    };
    match socket.peer {
        _ if !is_candidate || socket.local.port() != to.port() => None,
        Some(peer) if peer == from && socket.local == to => Some(Match::Connection),
        None if socket.local == to => Some(Match::Address),
        _ if to == SocketAddr::new(NAME_SERVER.into(), dns::PORT) => None,
        None if socket.covers(to.ip()) => Some(Match::Wildcard),
        _ => socket.is_udp().then_some(Match::Port),
    }
}

impl Member {
    fn sockets(&self) -> impl Iterator<Item = Shared> {
        self.sockets.iter().filter_map(Weak::upgrade)
    }

    fn push(&mut self, packet: Packet) {
        if self.inbox.len() < MAX_INBOX {
            self.inbox.push(packet);
            self.has_arrival = true;
        }
    }
}

impl Network {
    /// Enters a namespace. The stack must have no sockets yet.
    pub(crate) fn join(&mut self, namespace: &Namespace, me: usize, owner: usize) {
        namespace.0.borrow_mut().insert(me, Member::default());
        self.membership = Some(Membership {
            namespace: namespace.clone(),
            me,
            owner,
            servers: BTreeSet::new(),
            probed: BTreeSet::new(),
        });
    }

    /// Leaves the namespace at a crash. It resets the connections, since nothing would retransmit.
    pub(crate) fn leave(&mut self, now: Nanos) {
        if self.membership.is_none() {
            return;
        }
        for socket in self.sockets.iter() {
            if let Role::Stream(stream) = &mut socket.borrow_mut().role {
                stream.connection.abort();
            }
        }
        self.transmit(now, &mut drop);
        if let Some(Membership { namespace, me, .. }) = self.membership.take() {
            namespace.0.borrow_mut().remove(&me);
        }
    }

    fn with_own_member<T>(&self, action: impl FnOnce(&mut Member) -> T) -> Option<T> {
        let Membership { namespace, me, .. } = self.membership.as_ref()?;
        namespace.0.borrow_mut().get_mut(me).map(action)
    }

    /// Lets the other members see a new socket.
    pub(super) fn publish(&self, socket: &Shared) {
        self.with_own_member(|member| {
            member.sockets.retain(|socket| socket.strong_count() > 0);
            member.sockets.push(Rc::downgrade(socket));
        });
    }

    pub(super) fn find_in_namespace(&self, matches: impl Fn(&Socket) -> bool) -> Option<Shared> {
        let Some(membership) = &self.membership else { return self.find(matches) };
        membership.namespace.0.borrow().values().flat_map(Member::sockets).find(|socket| matches(&socket.borrow()))
    }

    /// Hands a packet to the other members that it is for. Returns it if this one must handle it.
    pub(super) fn distribute(&mut self, packet: Packet) -> Option<Packet> {
        let is_for_all = matches!(packet.body, Body::Icmp(..)) || self.is_group(packet.destination);
        let is_external = !self.is_local(packet.source);
        let Some(Membership { namespace, me, owner, servers, probed }) = &mut self.membership else {
            return Some(packet);
        };
        probed.extend((is_external && me != owner).then_some(packet.to.port()));
        let mut members = namespace.0.borrow_mut();
        if is_for_all {
            members.iter_mut().filter(|(number, _)| *number != me).for_each(|(_, other)| other.push(packet.clone()));
            return Some(packet);
        }
        let best = |member: &Member| member.sockets().filter_map(|socket| matching(&socket.borrow(), &packet)).max();
        match members.iter_mut().max_by_key(|(number, member)| (best(member), *number == me)) {
            Some((number, other)) if number != me => {
                servers.extend(packet.is_connection_request().then_some(*number));
                other.push(packet);
            }
            _ => return Some(packet),
        }
        None
    }

    /// Returns a packet for the simulated network if this machine has the interface.
    pub(super) fn pass_to_owner(&mut self, packet: Packet) -> Option<Packet> {
        let Some(Membership { namespace, me, owner, servers, probed }) = &mut self.membership else {
            return Some(packet);
        };
        if me == owner || (Probe::is_receiver(&packet) && probed.contains(&packet.from.port())) {
            return Some(packet);
        }
        servers.extend(packet.is_connection_request().then_some(*owner));
        namespace.0.borrow_mut().get_mut(owner)?.push(packet);
        None
    }

    pub(crate) fn local_servers(&self) -> impl Iterator<Item = usize> {
        self.membership.iter().flat_map(|membership| &membership.servers).copied()
    }

    /// Returns whether another member has handed it a packet since the last call.
    pub(crate) fn take_arrival(&self) -> bool {
        self.with_own_member(|member| std::mem::take(&mut member.has_arrival)) == Some(true)
    }

    pub(super) fn read_inbox(&mut self, now: Nanos) {
        for packet in self.with_own_member(|member| std::mem::take(&mut member.inbox)).unwrap_or_default() {
            if self.is_local((*packet.to.ip()).into()) {
                self.note_neighbor(&packet, now);
                self.deliver(packet, now);
            } else {
                self.outgoing.push_back(packet);
            }
        }
    }
}
