//! Unix domain sockets: names, connections and readiness.

mod transfer;

use std::cell::RefMut;
use std::collections::VecDeque;
use std::rc::Rc;

use self::transfer::{Message, SendBuffer};
use super::abi::{
    EAGAIN, ECONNREFUSED, ECONNRESET, EINVAL, EISCONN, ENOTCONN, EOPNOTSUPP, EPERM, EPROTOTYPE, ERR, Edges, Errno,
    Events, HUP, IN, OUT, RDHUP, Result, when,
};
use super::duplicate::{Copier, Duplicate, duplicate};
use super::file::Summary;
use super::options::Options;
use super::socket::message::Credentials;
use super::watch::{Changes, Watched};

/// `net.unix.max_dgram_qlen`, as systemd sets it.
const MAX_DATAGRAMS: usize = 512;

/// The values are those of `SO_TYPE`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(crate) enum Framing {
    #[default]
    Stream = 1,
    Datagrams = 2,
    SequencedPackets = 5,
}

/// An open socket. Dropping it closes it.
#[derive(Debug)]
pub(crate) struct UnixSocket(Rc<Watched<State>>);

impl Duplicate for UnixSocket {
    fn duplicate(&self, copier: &mut Copier) -> Self {
        UnixSocket(copier.cyclic(&self.0))
    }
}

/// A reference to a socket that does not keep it open.
#[derive(Clone, Debug)]
pub(crate) struct Endpoint(Rc<Watched<State>>);

impl Duplicate for Endpoint {
    fn duplicate(&self, copier: &mut Copier) -> Self {
        Endpoint(copier.cyclic(&self.0))
    }
}

/// A message may hold the last reference to another socket, which borrows its peer when it closes.
/// So descriptors are never dropped while a state is borrowed.
#[derive(Debug, Default)]
struct State {
    framing: Framing,
    name: Vec<u8>,
    options: Options,
    peer: Option<Endpoint>,
    /// Those of the peer when it connected or listened. A listener has its own.
    credentials: Option<Credentials>,
    /// The argument of `listen`.
    backlog: Option<usize>,
    connections: VecDeque<UnixSocket>,
    awaits_accept: bool,
    queue: VecDeque<Message>,
    /// Number of times that a full queue has got room.
    drains: u64,
    sent: Rc<SendBuffer>,
    read_shut: bool,
    write_shut: bool,
    closed: bool,
    error: Option<Errno>,
    edges: Edges,
}

duplicate! {
    State: deep [peer, connections, queue, sent] clone [framing, name, options, credentials, backlog, awaits_accept,
        drains, read_shut, write_shut, closed, error, edges]
}

impl State {
    fn shut(&mut self, read: bool, write: bool) {
        self.read_shut |= read;
        self.write_shut |= write;
        self.edges.wake_all();
    }

    /// Returns whether it is connected to this socket, or `None` if it has no peer.
    fn has_peer(&self, socket: &UnixSocket) -> Option<bool> {
        self.peer.as_ref().map(|peer| Rc::ptr_eq(&peer.0, &socket.0))
    }
}

impl Endpoint {
    pub(crate) fn is_open(&self) -> bool {
        !self.0.borrow().closed
    }

    /// Returns whether a connection or a datagram must wait for room in its queue.
    pub(crate) fn is_full(&self) -> bool {
        let state = self.0.borrow();
        let has_too_many_datagrams = state.peer.is_none() && state.queue.len() > MAX_DATAGRAMS;
        !state.read_shut && state.backlog.map_or(has_too_many_datagrams, |backlog| state.connections.len() > backlog)
    }
}

impl UnixSocket {
    pub(crate) fn new(framing: Framing) -> UnixSocket {
        UnixSocket(Rc::new(Watched::new(State { framing, options: Options::new(), ..State::default() })))
    }

    pub(crate) fn pair(framing: Framing, creator: Credentials) -> [UnixSocket; 2] {
        let [one, other] = [framing; 2].map(UnixSocket::new);
        one.attach(&other, Some(creator));
        other.attach(&one, Some(creator));
        [one, other]
    }

    fn attach(&self, peer: &UnixSocket, credentials: Option<Credentials>) {
        let state = &mut *self.0.borrow_mut();
        (state.peer, state.credentials) = (Some(peer.endpoint()), credentials);
        state.edges.write += 1;
    }

    pub(crate) fn endpoint(&self) -> Endpoint {
        Endpoint(Rc::clone(&self.0))
    }

    pub(crate) fn framing(&self) -> Framing {
        self.0.borrow().framing
    }

    pub(crate) fn options(&self) -> RefMut<'_, Options> {
        RefMut::map(self.0.borrow_mut(), |state| &mut state.options)
    }

    pub(crate) fn name(&self) -> Vec<u8> {
        self.0.borrow().name.clone()
    }

    pub(crate) fn set_name(&self, name: Vec<u8>) {
        self.0.borrow_mut().name = name;
    }

    pub(crate) fn peer_name(&self) -> Result<Vec<u8>> {
        self.0.borrow().peer.as_ref().map(|peer| peer.0.borrow().name.clone()).ok_or(ENOTCONN)
    }

    pub(crate) fn peer_credentials(&self) -> Option<Credentials> {
        self.0.borrow().credentials
    }

    pub(crate) fn take_error(&self) -> Option<Errno> {
        self.0.borrow_mut().error.take()
    }

    pub(super) fn is_listening(&self) -> bool {
        self.0.borrow().backlog.is_some()
    }

    pub(crate) fn listen(&self, backlog: usize, caller: Credentials) -> Result<()> {
        let state = &mut *self.0.borrow_mut();
        if state.framing == Framing::Datagrams {
            return Err(EOPNOTSUPP);
        } else if state.name.is_empty() || state.peer.is_some() {
            return Err(EINVAL);
        }
        (state.backlog, state.credentials) = (Some(backlog), Some(caller));
        Ok(())
    }

    pub(crate) fn connect(&self, target: &Endpoint, caller: Credentials) -> Result<()> {
        let (framing, other) = (self.framing(), target.0.borrow());
        match framing {
            _ if other.framing != framing => return Err(EPROTOTYPE),
            Framing::Datagrams if other.has_peer(self) == Some(false) => return Err(EPERM),
            Framing::Datagrams => {
                drop(other);
                self.associate(Some(target));
                return Ok(());
            }
            _ if other.backlog.is_none() || other.read_shut => return Err(ECONNREFUSED),
            _ if target.is_full() => return Err(EAGAIN),
            _ if self.0.borrow().peer.is_some() => return Err(EISCONN),
            _ if self.is_listening() => return Err(EINVAL),
            _ => drop(other),
        }
        let (server, listener) = (UnixSocket::new(framing), &mut *target.0.borrow_mut());
        server.set_name(listener.name.clone());
        server.0.borrow_mut().awaits_accept = true;
        server.attach(self, Some(caller));
        self.attach(&server, listener.credentials);
        listener.connections.push_back(server);
        listener.edges.read += 1;
        Ok(())
    }

    /// Sets the peer of a datagram socket. Unread datagrams of a former peer are discarded.
    pub(crate) fn associate(&self, peer: Option<&Endpoint>) {
        let former = std::mem::replace(&mut self.0.borrow_mut().peer, peer.cloned());
        if former.is_some_and(|former| peer.is_none_or(|peer| !Rc::ptr_eq(&peer.0, &former.0))) {
            let unread = std::mem::take(&mut self.0.borrow_mut().queue);
            drop(unread);
        }
    }

    pub(crate) fn accept(&self) -> Result<UnixSocket> {
        let state = &mut *self.0.borrow_mut();
        let accepted = state.connections.pop_front().ok_or(match state.backlog {
            _ if state.framing == Framing::Datagrams => EOPNOTSUPP,
            Some(_) if !state.read_shut => EAGAIN,
            _ => EINVAL,
        })?;
        accepted.0.borrow_mut().awaits_accept = false;
        accepted.options().pass_credentials = state.options.pass_credentials;
        Ok(accepted)
    }

    pub(crate) fn shutdown(&self, read: bool, write: bool) {
        let state = &mut *self.0.borrow_mut();
        state.shut(read, write);
        if let Some(peer) = state.peer.as_ref().filter(|_| state.framing != Framing::Datagrams) {
            peer.0.borrow_mut().shut(write, read);
        }
    }

    pub(super) fn summary(&self) -> Summary {
        let (kind, connected) = (self.framing() as i32, self.0.borrow().peer.is_some());
        Summary::Unix { kind, name: self.name(), listening: self.is_listening(), connected }
    }

    pub(super) fn poll(&self) -> Events {
        let state = self.0.borrow();
        let is_idle = state.framing != Framing::Datagrams && state.peer.is_none() && state.backlog.is_none();
        let has_room =
            4 * self.unsent() <= state.options.send_buffer && !state.peer.as_ref().is_some_and(Endpoint::is_full);
        when(!state.queue.is_empty() || !state.connections.is_empty(), IN)
            | when(state.backlog.is_none() && has_room, OUT)
            | when(state.read_shut, IN | RDHUP)
            | when(is_idle || (state.read_shut && state.write_shut), HUP)
            | when(state.error.is_some(), ERR)
    }

    /// Watches all state that its readiness depends on.
    pub(super) fn watch(&self, changes: &Changes, key: u64) {
        let state = self.0.borrow();
        self.0.watchers.add(changes, key);
        state.sent.watchers.add(changes, key);
        state.peer.iter().for_each(|peer| peer.0.watchers.add(changes, key));
    }

    pub(super) fn edges(&self) -> Edges {
        let state = self.0.borrow();
        let drains = state.peer.as_ref().map_or(0, |peer| peer.0.borrow().drains);
        Edges { write: state.edges.write + state.sent.releases.get() + drains, ..state.edges }
    }
}

impl Drop for UnixSocket {
    fn drop(&mut self) {
        self.shutdown(true, true);
        let old = self.0.replace(State::default());
        let name = old.name.clone();
        self.0.replace(State { framing: old.framing, name, drains: old.drains + 1, closed: true, ..State::default() });
        let resets = old.framing != Framing::Datagrams && (old.awaits_accept || !old.queue.is_empty());
        if let Some(peer) = old.peer.as_ref().filter(|_| resets) {
            peer.0.borrow_mut().error = Some(ECONNRESET);
        }
    }
}
