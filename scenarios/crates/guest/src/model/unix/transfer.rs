//! Moves messages between Unix sockets.

use std::cell::Cell;
use std::rc::Rc;

use super::{Endpoint, Framing, MAX_DATAGRAMS, State, UnixSocket};
use crate::model::abi::{EAGAIN, ECONNREFUSED, EINVAL, EMSGSIZE, ENOTCONN, EPERM, EPIPE, EPROTOTYPE, Result};
use crate::model::duplicate::duplicate;
use crate::model::socket::DATAGRAM_OVERHEAD;
use crate::model::socket::message::{Address, Incoming, Outgoing};
use crate::model::watch::Watchers;

/// The size of the parts into which Linux splits a write to a stream.
const MAX_PART: usize = 36_544;

/// A message counts against its sender's buffer until it has been read.
#[derive(Debug, Default)]
pub(super) struct SendBuffer {
    used: Cell<usize>,
    pub(super) releases: Cell<u64>,
    pub(super) watchers: Watchers,
}

duplicate!(SendBuffer: deep [] clone [used, releases] reset [watchers]);

#[derive(Debug)]
pub(super) struct Message {
    content: Incoming,
    /// Number of bytes that have been read from a stream.
    consumed: usize,
    buffer: Rc<SendBuffer>,
}

duplicate!(Message: deep [buffer] clone [content, consumed]);

impl Message {
    fn charge(&self) -> usize {
        self.content.bytes.len().max(DATAGRAM_OVERHEAD)
    }

    fn unread(&self) -> &[u8] {
        &self.content.bytes[self.consumed..]
    }
}

impl Drop for Message {
    fn drop(&mut self) {
        self.buffer.used.set(self.buffer.used.get() - self.charge());
        self.buffer.releases.set(self.buffer.releases.get() + 1);
        self.buffer.watchers.notify();
    }
}

impl State {
    /// A read ends after data with descriptors, and before data with other credentials.
    fn read_stream(&mut self, max: usize, peek: bool) -> Incoming {
        let mut incoming = Incoming::default();
        for (index, message) in self.queue.iter_mut().enumerate() {
            if index == 0 {
                (incoming.from, incoming.credentials) = (message.content.from.clone(), message.content.credentials);
            }
            let has_other_sender = self.options.pass_credentials && message.content.credentials != incoming.credentials;
            let len = message.unread().len().min(max - incoming.bytes.len());
            if len == 0 || has_other_sender || incoming.rights.is_some() {
                break;
            }
            incoming.bytes.extend(&message.unread()[..len]);
            incoming.rights = message.content.rights.clone();
            if !peek {
                (message.consumed, message.content.rights) = (message.consumed + len, None);
            }
        }
        while self.queue.front().is_some_and(|message| message.unread().is_empty()) {
            self.queue.pop_front();
        }
        incoming
    }
}

impl UnixSocket {
    pub(in crate::model) fn read(&self, max: usize, peek: bool) -> Result<Incoming> {
        let state = &mut *self.0.borrow_mut();
        if state.framing != Framing::Stream || state.queue.is_empty() {
            state.error.take().map_or(Ok(()), Err)?;
        }
        match (state.framing, state.queue.front()) {
            (Framing::Stream, _) if state.peer.is_none() => Err(EINVAL),
            (Framing::SequencedPackets, _) if state.peer.is_none() => Err(ENOTCONN),
            (Framing::Stream, Some(_)) => Ok(state.read_stream(max, peek)),
            (_, Some(message)) => {
                let incoming = message.content.clone().truncate(max);
                if !peek {
                    state.drains += u64::from(state.queue.len() > MAX_DATAGRAMS);
                    state.queue.pop_front();
                }
                Ok(incoming)
            }
            (Framing::Stream | Framing::SequencedPackets, None) if state.read_shut => Ok(Incoming::default()),
            (_, None) => Err(EAGAIN),
        }
    }

    /// Sends to an endpoint, or else to the peer.
    pub(crate) fn send(&self, bytes: &[u8], to: Option<&Endpoint>, outgoing: &Outgoing) -> Result<usize> {
        let target = to.cloned().or_else(|| self.0.borrow().peer.clone()).ok_or(ENOTCONN)?;
        let (framing, capacity) = (self.framing(), self.0.borrow().options.send_buffer);
        if framing != Framing::Stream {
            self.take_error().map_or(Ok(()), Err)?;
        }
        if self.0.borrow().write_shut || target.0.borrow().read_shut {
            return Err(EPIPE);
        } else if framing == Framing::Stream {
            let mut written = 0;
            for part in bytes.chunks(MAX_PART.min(capacity / 2 - 64)).take_while(|_| self.unsent() < capacity) {
                self.deliver(part, &target, outgoing, written == 0);
                written += part.len();
            }
            return if written == 0 && !bytes.is_empty() { Err(EAGAIN) } else { Ok(written) };
        } else if bytes.len() > capacity - 32 {
            return Err(EMSGSIZE);
        } else if !target.is_open() {
            self.associate(None);
            return Err(ECONNREFUSED);
        } else if target.0.borrow().framing != framing {
            return Err(EPROTOTYPE);
        } else if target.0.borrow().has_peer(self) == Some(false) {
            return Err(EPERM);
        } else if self.unsent() >= capacity || target.is_full() {
            return Err(EAGAIN);
        }
        self.deliver(bytes, &target, outgoing, true);
        Ok(bytes.len())
    }

    fn deliver(&self, bytes: &[u8], target: &Endpoint, outgoing: &Outgoing, with_rights: bool) {
        let wants_credentials = |state: &State| state.options.pass_credentials || state.awaits_accept;
        let identified = outgoing.explicit_credentials
            || wants_credentials(&self.0.borrow())
            || wants_credentials(&target.0.borrow());
        let content = Incoming {
            from: Some(self.name()).filter(|name| !name.is_empty()).map(Address::Unix),
            time: Some(outgoing.time),
            rights: outgoing.rights.clone().filter(|_| with_rights),
            credentials: outgoing.credentials.filter(|_| identified),
            ..bytes.to_vec().into()
        };
        let message = Message { content, consumed: 0, buffer: Rc::clone(&self.0.borrow().sent) };
        message.buffer.used.set(self.unsent() + message.charge());
        let target = &mut *target.0.borrow_mut();
        target.queue.push_back(message);
        target.edges.read += 1;
    }

    /// Returns the part of the send buffer that is in use.
    pub(crate) fn unsent(&self) -> usize {
        self.0.borrow().sent.used.get()
    }

    pub(in crate::model) fn available(&self) -> usize {
        let state = self.0.borrow();
        let count = if state.framing == Framing::Datagrams { 1 } else { usize::MAX };
        state.queue.iter().take(count).map(|message| message.unread().len()).sum()
    }
}

impl Endpoint {
    /// Returns whether a send by this socket that had to wait would now succeed or fail.
    pub(crate) fn can_send(&self, to: Option<&Endpoint>) -> bool {
        let state = self.0.borrow();
        let target_is_full = to.or(state.peer.as_ref()).is_some_and(Endpoint::is_full);
        state.write_shut || (4 * state.sent.used.get() <= state.options.send_buffer && !target_is_full)
    }
}
