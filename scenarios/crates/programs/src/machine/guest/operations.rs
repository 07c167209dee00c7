//! Connects a machine to the operation templates: as their client, or as the place of a command.

use serde_json::Value;
use shaketable_guest::{Error, ExitStatus, Job};
use shaketable_sim::base::id::{NodeId, RequestId};
use shaketable_sim::base::time::Instant;
use shaketable_sim::node::hosted::HostedEvent;

use super::Guest;
use crate::machine::io::{Action, Io};

impl Guest {
    pub(crate) fn start_operation(&mut self, id: RequestId, target: NodeId, body: &Value, io: &Io<'_>) {
        self.set_time(io);
        self.client.iter_mut().for_each(|client| client.start(id, target, body, self.now));
    }

    /// Starts and kills commands. As with `docker exec`, a node runs them only beside its program.
    pub(super) fn update_commands(&mut self) -> Result<(), Error> {
        let is_ready = self.is_set_up() && !self.is_stopped && !self.log.is_starting;
        let orders = &mut self.cluster.ledger.borrow_mut().orders;
        self.commands.update(orders, (self.me, &mut **self.host.machine.borrow_mut()), is_ready)
    }

    pub(super) fn on_command_exit(&self, job: Job, status: ExitStatus, io: &mut Io<'_>) {
        let orders = &mut self.cluster.ledger.borrow_mut().orders;
        let client =
            self.commands.on_exit(job, status, self.has_bad_disk(), orders).filter(|client| *client != self.me);
        io.actions.extend(client.map(|client| Action::Program(HostedEvent::Wake(client))));
    }

    /// Runs the built-in client, if this is its machine. Returns when it must run again.
    pub(super) fn advance_client(&mut self, io: &mut Io<'_>) -> Option<Instant> {
        let client = self.client.as_mut()?;
        let (packets, actions) = client.advance(self.now);
        let mut wakeup = client.next_wakeup();
        packets.into_iter().for_each(|packet| self.send(packet, io));
        for action in actions {
            match action {
                // The machine has only one timer, which the caller sets.
                Action::Program(HostedEvent::Wake(machine)) if machine == self.me => wakeup = Some(self.now),
                other => io.actions.push(other),
            }
        }
        wakeup
    }
}
