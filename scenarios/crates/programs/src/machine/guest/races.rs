//! A machine's part in a [race of two requests](crate::machine::races).

use shaketable_guest::{Job, Output, Packet, TcpClient};
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::node::hosted::HostedEvent;

use super::Guest;
use crate::machine::io::{Action, Io};
use crate::machine::races::Driver;

impl Guest {
    fn with_driver<T>(&self, action: impl FnOnce(&mut Driver) -> T) -> Option<T> {
        self.config.race.as_ref()?;
        self.cluster.faults.borrow_mut().races.active().map(action)
    }

    /// Runs the driver in place of the test machine, whose suite would time out. Returns `false` if
    /// the machine must run itself.
    pub(super) fn drive_race(&mut self, io: &mut Io<'_>) -> bool {
        if !self.config.is_client(self.me) {
            self.with_driver(|driver| driver.start_query(&self.host));
            return false;
        }
        let advance = |driver: &mut Driver| driver.advance(self.now, (&self.config, &self.cluster.hosts), io);
        let Some((packets, wakeup)) = self.with_driver(advance) else { return false };
        packets.into_iter().for_each(|packet| self.send(packet, io));
        // The servers must notice that the connections of the suite are reset.
        let servers =
            Vec::from_iter(self.cluster.faults.borrow().machines_with_tasks().filter(|machine| *machine != self.me));
        io.actions.extend(servers.into_iter().map(|server| Action::Program(HostedEvent::Wake(server))));
        let has_ended = self.with_driver(|_| ()).is_none();
        io.actions.push(Action::WakeAfter(if has_ended { Span::ZERO } else { wakeup.max(self.now).since(self.now) }));
        if let Some(suite) = self.tests.suite().filter(|_| has_ended) {
            io.actions.push(Action::Log("(the tables are compared with those of the serial orders)".to_owned()));
            self.host.machine.borrow_mut().kill_job(suite).unwrap_or_else(|error| self.abort(&error.to_string(), io));
        }
        true
    }

    /// Returns whether the driver has taken a packet.
    pub(super) fn receive_for_race(&self, packet: &Packet) -> bool {
        let is_own = self.config.is_client(self.me) && TcpClient::is_receiver(packet);
        is_own && self.with_driver(|driver| driver.receive(packet, self.now)).is_some()
    }

    /// Sends a packet, unless it has a held statement or follows one.
    pub(super) fn send_or_hold(&self, packet: Packet, send: impl FnOnce(Packet) -> Action, io: &mut Io<'_>) {
        let mut faults = self.cluster.faults.borrow_mut();
        let queue = faults.races.driver.as_mut().and_then(|driver| driver.gate.queue_of(&packet));
        queue.unwrap_or(&mut io.actions).push(send(packet));
    }

    /// Sends the held packets that are due. Returns when the next ones are.
    pub(super) fn release_statements(&self, io: &mut Io<'_>) -> Option<Instant> {
        self.cluster.faults.borrow_mut().races.driver.as_mut()?.gate.advance(self.me, self.now, &mut io.actions)
    }

    pub(super) fn is_dump(&self, job: Job) -> bool {
        self.with_driver(|driver| driver.owns(self.me, job)) == Some(true)
    }

    pub(super) fn on_dump_output(&self, output: Output) {
        self.with_driver(|driver| match output {
            Output::JobLine(_, line) => driver.on_line(line),
            Output::JobExit(_, status) => driver.on_exit(status),
            _ => unreachable!("a job has no other outputs"),
        });
    }
}
