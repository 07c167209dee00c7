//! What accompanies the data that sockets send and receive.

use std::any::Any;
use std::net::{IpAddr, SocketAddr};
use std::rc::Rc;

use crate::model::abi::Nanos;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Address {
    Inet(SocketAddr),
    /// A path, an abstract name with its leading null byte, or nothing.
    Unix(Vec<u8>),
    Netlink(u32),
    Unspecified,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Credentials {
    pub(crate) process: u32,
    pub(crate) user: u32,
    pub(crate) group: u32,
    /// The number of the machine on which the process id is valid.
    pub(crate) machine: Option<usize>,
}

/// The descriptors of one message. The models only keep them alive.
pub(crate) type Rights = Rc<dyn Any>;

/// The flags and control messages of a send. `None` leaves a value to the socket's options.
#[derive(Clone, Debug, Default)]
pub(crate) struct Outgoing {
    pub(crate) to: Option<SocketAddr>,
    pub(crate) source: Option<IpAddr>,
    pub(crate) interface: Option<u32>,
    pub(crate) hops: Option<u8>,
    pub(crate) class: Option<u8>,
    pub(crate) segment_size: Option<usize>,
    pub(crate) more: bool,
    pub(crate) urgent: bool,
    pub(crate) rights: Option<Rights>,
    pub(crate) credentials: Option<Credentials>,
    /// Whether the credentials travel even if neither socket has `SO_PASSCRED`.
    pub(crate) explicit_credentials: bool,
    pub(crate) time: Nanos,
}

/// The fields of a datagram's IP header that a receiver can ask for, and its interface.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Header {
    pub(crate) to: IpAddr,
    pub(crate) interface: u32,
    pub(crate) hops: u8,
    pub(crate) class: u8,
}

/// An entry of the error queue.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Notification {
    PortUnreachable(SocketAddr),
    /// The first and the last of a range of sends with `MSG_ZEROCOPY`.
    Copied(u32, u32),
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Incoming {
    pub(crate) bytes: Vec<u8>,
    /// Number of bytes of the message that did not fit.
    pub(crate) truncated: usize,
    pub(crate) from: Option<Address>,
    pub(crate) header: Option<Header>,
    /// When a datagram arrived.
    pub(crate) time: Option<Nanos>,
    pub(crate) rights: Option<Rights>,
    pub(crate) credentials: Option<Credentials>,
    pub(crate) notification: Option<Notification>,
}

impl Incoming {
    pub(crate) fn truncate(mut self, max: usize) -> Incoming {
        self.truncated = self.bytes.len().saturating_sub(max);
        self.bytes.truncate(max);
        self
    }
}

impl From<Vec<u8>> for Incoming {
    fn from(bytes: Vec<u8>) -> Incoming {
        Incoming { bytes, ..Incoming::default() }
    }
}
