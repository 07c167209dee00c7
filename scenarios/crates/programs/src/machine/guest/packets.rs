//! Passes packets between a machine and the simulated network.

use shaketable_guest::{Packet, TcpClient};

use super::Guest;
use crate::machine::io::{Action, Io, Wire};
use crate::spec::program::OTHER_PORT;

impl Guest {
    pub(crate) fn receive(&mut self, packet: Packet, io: &Io<'_>) {
        self.set_time(io);
        // An address may have changed while the packet was in flight.
        if !self.cluster.faults.borrow().has_stale_address(&packet, &self.config) && self.accepts(&packet) {
            self.deliver(packet);
        }
    }

    pub(super) fn deliver(&mut self, packet: Packet) {
        if self.config.program.has_services() {
            let sender = self.config.machine_at(*packet.from.ip());
            self.cluster.peers.borrow_mut().on_receive(self.me, sender, &packet, self.now);
        }
        if !self.config.request_triggers.is_empty() {
            self.cluster.faults.borrow_mut().on_delivery(&packet);
        }
        if self.receive_for_race(&packet) {
            return;
        }
        match self.client.as_mut().filter(|_| TcpClient::is_receiver(&packet)) {
            Some(client) => client.receive(&packet, self.now),
            None => self.host.machine.borrow_mut().receive(packet),
        }
    }

    pub(super) fn send(&self, packet: Packet, io: &mut Io<'_>) {
        if !self.exchanges_packets_with(*packet.to.ip()) {
            return;
        }
        let ports = [packet.to.port(), packet.from.port()];
        let named = self.config.program.ports.iter().find(|(_, port)| ports.contains(port));
        let (to, kind) = (self.config.machine_at(*packet.to.ip()), named.map_or(OTHER_PORT, |(name, _)| name));
        if self.config.program.has_services() {
            self.cluster.peers.borrow_mut().on_send(self.me, to, &packet);
        }
        if self.admit_packet(to, &packet, io) {
            self.send_or_hold(packet, |packet| Action::Send(to, Wire::Packet { kind, packet }), io);
        } else {
            crate::machine::payloads::note_discarded(|| self.config.name(to), kind, &packet);
        }
    }
}
