//! The sockets that the machines of a run share.
//!
//! Only one machine runs at a time, so both ends of a connection can be in the same model. A
//! machine only has to learn that it must run.

use std::rc::Rc;

use crate::linux::kernel::Kernel;
use crate::linux::state::sockets::{Key, SharedSockets};
use crate::{Error, Machine};

impl Kernel {
    pub(in crate::linux) fn share_sockets(&mut self, shared: &Rc<SharedSockets>) {
        let Some(machine) = self.config.network.machine else { return };
        self.sockets.shared = Some(Rc::clone(shared));
        if let Some(owner) = self.config.network.namespace_owner {
            self.network.join(shared.namespaces.borrow_mut().entry(owner).or_default(), machine, owner);
        }
    }

    /// Returns the table that has a name, and this machine's number, unless the name is private.
    pub(super) fn shared_names(&self, key: &Key) -> Option<(&SharedSockets, usize)> {
        let is_shared = match key {
            Key::Abstract(owner, ..) => owner.is_some(),
            Key::Path(device, _) => self.root.is_shared(*device),
        };
        self.sockets.shared.as_deref().zip(self.config.network.machine).filter(|_| is_shared)
    }

    pub(in crate::linux) fn uses_shared_sockets(&self) -> bool {
        let Some((shared, machine)) = self.sockets.shared.as_ref().zip(self.config.network.machine) else {
            return false;
        };
        self.config.network.namespace_owner.is_some()
            || shared.connected.borrow().iter().any(|pair| pair.contains(&machine))
    }

    pub(in crate::linux) fn servers_of_shared_sockets(&self) -> Vec<usize> {
        let Some(shared) = &self.sockets.shared else { return Vec::new() };
        let pairs = shared.connected.borrow();
        let own = pairs.iter().filter(|[client, _]| Some(*client) == self.config.network.machine);
        own.map(|[_, server]| *server).chain(self.network.local_servers()).collect()
    }

    /// Reports only changes. Two busy machines would otherwise wake each other, and stop the time.
    pub(in crate::linux) fn poll_shared_sockets(&mut self) -> Result<bool, Error> {
        let wakeup = self.scheduler.next_wakeup(self.time);
        let outputs = self.outputs.len();
        self.signal_descriptors()?;
        self.distribute_exclusive_events();
        self.scheduler.poll(self.time);
        let has_packets = self.network.take_arrival();
        let has_requests =
            self.rings.next_wakeup() != std::mem::replace(&mut self.sockets.ring_wakeup, self.rings.next_wakeup());
        Ok(has_packets
            || has_requests
            || self.scheduler.next_wakeup(self.time) != wakeup
            || self.outputs.len() > outputs)
    }

    pub(in crate::linux) fn close_shared_sockets(&mut self) -> Result<(), Error> {
        if self.sockets.shared.is_some() {
            self.kill_all()?;
            self.network.leave(self.time.now);
        }
        Ok(())
    }
}
