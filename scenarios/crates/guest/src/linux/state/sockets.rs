//! The names of Unix sockets, and the descriptors that they carry.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::os::fd::OwnedFd;
use std::rc::{Rc, Weak};

use crate::model::abi::Nanos;
use crate::model::duplicate::{Copier, Duplicate, duplicate};
use crate::model::file::File;
use crate::model::network::namespace::Namespace;
use crate::model::scheduler::Tid;
use crate::model::unix::{Endpoint, Framing};

/// The machine's socket state outside the IP stack.
#[derive(Default)]
pub(in crate::linux) struct Sockets {
    pub(in crate::linux) names: Names,
    pub(in crate::linux) shared: Option<Rc<SharedSockets>>,
    pub(in crate::linux) in_flight: InFlight,
    /// The wakeup of the rings at the last poll for what neighbors have done.
    pub(in crate::linux) ring_wakeup: Option<Nanos>,
    /// When the timeout of a thread's `recvmmsg` ends.
    pub(in crate::linux) batch_ends: BTreeMap<Tid, Nanos>,
}

duplicate!(Sockets: deep [names, shared, in_flight] clone [ring_wakeup, batch_ends]);

#[derive(Default)]
pub(in crate::linux) struct Names {
    pub(in crate::linux) bound: BTreeMap<Key, Endpoint>,
    pub(in crate::linux) autobinds: u32,
}

duplicate!(Names: deep [bound] clone [autobinds]);

impl Names {
    /// Returns `false` if the name is taken.
    pub(in crate::linux) fn claim(&mut self, key: Key, endpoint: Endpoint) -> bool {
        self.bound.retain(|_, endpoint| endpoint.is_open());
        let is_free = !self.bound.contains_key(&key);
        self.bound.entry(key).or_insert(endpoint);
        is_free
    }
}

/// The name of a Unix socket.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::linux) enum Key {
    /// Each network namespace has its own abstract names for each type of socket.
    Abstract(Option<usize>, Framing, Vec<u8>),
    /// The host's device and inode.
    Path(u64, u64),
}

#[derive(Default)]
pub(in crate::linux) struct SharedSockets {
    /// The bound Unix sockets, each with the number of its machine.
    pub(in crate::linux) names: RefCell<BTreeMap<Key, (usize, Endpoint)>>,
    /// The clients and servers of lookups. Other machines with shared volumes need no polling.
    pub(in crate::linux) connected: RefCell<BTreeSet<[usize; 2]>>,
    /// The network namespaces, by owner.
    pub(in crate::linux) namespaces: RefCell<BTreeMap<usize, Namespace>>,
}

duplicate!(SharedSockets: deep [names, namespaces] clone [connected]);

impl SharedSockets {
    /// Returns `false` if the name is taken.
    pub(in crate::linux) fn claim(&self, key: Key, machine: usize, endpoint: Endpoint) -> bool {
        let mut names = self.names.borrow_mut();
        names.retain(|_, (_, endpoint)| endpoint.is_open());
        let is_free = !names.contains_key(&key);
        names.entry(key).or_insert((machine, endpoint));
        is_free
    }

    pub(in crate::linux) fn find(&self, key: &Key, client: usize) -> Option<Endpoint> {
        let (server, endpoint) = self.names.borrow().get(key)?.clone();
        if server != client {
            self.connected.borrow_mut().insert([client, server]);
        }
        Some(endpoint)
    }
}

/// The descriptors of one message, each with its simulated file if it has one.
pub(in crate::linux) type Bundle = RefCell<Vec<(OwnedFd, Option<Rc<File>>)>>;

#[derive(Default)]
pub(in crate::linux) struct InFlight(pub(in crate::linux) Vec<Weak<Bundle>>);

impl Duplicate for InFlight {
    fn duplicate(&self, copier: &mut Copier) -> Self {
        copier.refuse_if(self.0.iter().any(|bundle| bundle.strong_count() > 0), "descriptors in transit");
        InFlight::default()
    }
}

impl Drop for InFlight {
    /// Frees the sockets that wait in their own queues, or in each other's.
    fn drop(&mut self) {
        self.0.iter().filter_map(Weak::upgrade).for_each(|bundle| drop(bundle.take()));
    }
}
