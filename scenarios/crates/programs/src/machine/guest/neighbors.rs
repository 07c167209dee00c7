//! Wakes the machines that share sockets with a guest.

use shaketable_sim::base::id::NodeId;
use shaketable_sim::node::hosted::HostedEvent;

use super::Guest;
use crate::machine::io::{Action, Io};

impl Guest {
    pub(super) fn note_local_servers(&self) {
        for server in self.host.machine.borrow().local_servers() {
            self.cluster.peers.borrow_mut().on_local_connection(self.me, NodeId::at(server));
        }
    }

    pub(super) fn wake_neighbors(&self, io: &mut Io<'_>) {
        match self.host.neighbors_to_wake() {
            Ok(nodes) => {
                // The actions after an exit are discarded, so these come first.
                io.actions.splice(..0, nodes.into_iter().map(|node| Action::Program(HostedEvent::Wake(node))));
            }
            Err(error) => self.abort(&error.to_string(), io),
        }
    }
}
