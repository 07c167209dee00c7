//! Probes the published ports of one machine, as a user on the host would.
//!
//! The packets go straight to the machine, so network faults and Compose networks do not apply.

mod http;
mod port;

use std::net::Ipv4Addr;

use shaketable_guest::{Packet, Probe};
use shaketable_sim::base::time::Instant;

use crate::spec::probe_target::Target;
use port::{Failure, Port};

pub(crate) struct Probes {
    pub(crate) address: Ipv4Addr,
    ports: Vec<Port>,
    /// The HTTP probes of an exploration that have not begun. Each port also has one with TCP.
    postponed: Vec<Port>,
    /// Whether the probes find out what works, instead of demanding it.
    is_exploring: bool,
    started: u32,
    resets: Vec<Packet>,
}

impl Probes {
    pub(crate) fn new(address: Ipv4Addr, targets: Vec<Target>, is_exploring: bool, now: Instant) -> Probes {
        let ports = targets.into_iter().map(|target| Port::new(target, is_exploring, now)).collect();
        Probes { address, ports, postponed: Vec::new(), is_exploring, started: 0, resets: Vec::new() }
    }

    /// Discards the results so far.
    pub(crate) fn reset(&mut self, now: Instant) {
        self.ports.iter_mut().for_each(|port| port.reset(now));
    }

    /// Gives each port one TCP probe until [`Probes::begin_requests`], whether exploring or not.
    pub(crate) fn postpone_requests(&mut self) {
        self.postponed.extend(self.ports.extract_if(.., |port| self.is_exploring && port.target.path.is_some()));
        self.ports.iter_mut().for_each(Port::postpone_requests);
    }

    /// Starts the postponed HTTP probes. Returns whether there are any.
    pub(crate) fn begin_requests(&mut self, now: Instant) -> bool {
        let mut has_requests = !self.postponed.is_empty();
        self.ports.iter_mut().for_each(|port| has_requests |= port.begin_requests(now));
        self.postponed.iter_mut().for_each(|port| port.reset(now));
        self.ports.append(&mut self.postponed);
        has_requests
    }

    pub(crate) fn all_work(&self) -> bool {
        self.ports.iter().all(|port| port.failure.is_none())
    }

    /// Starts the HTTP probes that would have disturbed the workload.
    pub(crate) fn end_workload(&mut self, now: Instant) {
        self.ports.iter_mut().for_each(|port| port.end_workload(now));
    }

    /// Describes a port that should work and does not.
    pub(crate) fn problem(&self) -> Option<String> {
        let describe = |port: &Port| {
            Some(format!("{} works without faults, but not now: {}", port.target.describe(), port.failure?))
        };
        self.ports.iter().filter(|_| !self.is_exploring).find_map(describe)
    }

    /// Returns the targets that work, each with the time since which it has.
    pub(crate) fn working(&self) -> impl Iterator<Item = (&Target, Instant)> {
        self.ports.iter().filter(|port| port.failure.is_none()).map(|port| (&port.target, port.since))
    }

    /// Returns the HTTP targets whose requests reach the program.
    pub(crate) fn requests(&self) -> impl Iterator<Item = &Target> {
        let open = self.ports.iter().filter(|port| port.failure != Some(Failure::Refused));
        open.map(|port| &port.target).filter(|target| target.path.is_some())
    }

    pub(crate) fn receive(&mut self, packet: &Packet, now: Instant) {
        let mut probes = self.ports.iter_mut().filter_map(|port| port.probe.as_mut());
        if !probes.any(|probe| probe.receive(packet, now)) {
            self.resets.extend(Probe::reject(packet));
        }
    }

    /// Ends and starts probes, and passes each change to `log`. Returns the packets to deliver.
    pub(super) fn advance(&mut self, now: Instant, log: &mut dyn FnMut(String)) -> Vec<Packet> {
        let mut packets = std::mem::take(&mut self.resets);
        for port in &mut self.ports {
            let before = port.failure;
            port.evaluate(now);
            if port.failure != before {
                let state = port.failure.map_or("ok".to_owned(), |failure| failure.to_string());
                log(format!("(probe of {}: {state})", port.target.describe()));
            }
            if !port.is_pending && port.due <= now {
                if let Some(old) = &mut port.probe {
                    old.close();
                    old.transmit(now, &mut packets);
                }
                self.started += 1;
                port.start(self.address, self.started, now);
            }
            port.probe.iter_mut().for_each(|probe| probe.transmit(now, &mut packets));
        }
        if self.is_exploring {
            // An open connection could block a server that handles one at a time.
            for mut probe in self.ports.extract_if(.., |port| port.is_hopeless()).filter_map(|port| port.probe) {
                probe.close();
                probe.transmit(now, &mut packets);
            }
        }
        packets
    }

    pub(super) fn next_wakeup(&self) -> Option<Instant> {
        let timers = self.ports.iter().filter_map(|port| port.probe.as_ref()?.deadline());
        self.ports.iter().map(|port| port.due).chain(timers).min()
    }
}
