//! A machine's part in the [application faults](crate::machine::faults).

use std::net::Ipv4Addr;
use std::rc::Weak;
use std::sync::Arc;

use shaketable_guest::{Error, ExitStatus, Packet};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::Instant;
use shaketable_sim::check::Verdict;
use shaketable_sim::faults::hosted::applications::ApplicationFault;
use shaketable_sim::node::hosted::{FaultHandler, FinalState, HostedEvent, Standing};
use shaketable_sim::result::{Diagnosis, Symptom};

use super::life_cycle::MIN_BACKOFF;
use super::{Cluster, Guest};
use crate::machine::faults::{Connection, Fate, Faults, Task};
use crate::machine::io::{Action, Io};
use crate::machine::suite::Observed;
use crate::spec::text::printable;

impl FaultHandler for Cluster {
    fn begin(&self, number: usize, node: NodeId, fault: &ApplicationFault) -> u64 {
        self.faults.borrow_mut().begin(number, node, fault)
    }

    fn end(&self, number: usize) {
        self.faults.borrow_mut().end(number);
    }

    fn machines_to_wake(&self) -> Vec<NodeId> {
        self.faults.borrow().machines_with_tasks().collect()
    }

    fn inspect(&self, end: Instant, machines: &[FinalState]) -> Option<String> {
        self.hand_over(end, machines)
    }

    fn explain(&self, verdict: &mut Verdict, symptom: &mut Option<Symptom>, end: Instant, machines: &[FinalState]) {
        self.on_end(verdict, symptom, end, machines);
    }

    fn set_standing(&self, node: NodeId, standing: Standing) {
        self.change_standing(node, standing);
    }

    fn on_overtime(&self, describe: &dyn Fn() -> String) {
        self.overtime.print_if_due(describe);
    }

    fn summarize(&self, diagnosis: &mut Diagnosis) {
        for host in self.hosts.borrow().values().filter_map(Weak::upgrade) {
            diagnosis.servers.extend(self.peers.borrow().has_clients(host.node).then_some(host.node));
            diagnosis.remarks.append(&mut host.remarks.borrow_mut());
            diagnosis.unflushed.extend(host.machine.borrow().has_unflushed_records().then_some(host.node));
        }
        let Faults { requests, races, .. } = &*self.faults.borrow();
        let (requests, recording) = (requests.clone(), Arc::new(races.recording.finished()));
        let race = races.driver.as_ref().and_then(|driver| driver.result.clone());
        let errors = self.evidence.borrow().errors.clone();
        diagnosis.requests = Some(Arc::new(Observed {
            requests,
            attempts: self.suite.borrow().attempts.clone(),
            recording,
            race,
            errors,
        }));
    }
}

fn report_effect(fault: usize, what: &str, io: &mut Io<'_>) {
    io.actions.push(Action::Log(printable(&format!("({what})"))));
    io.actions.push(Action::Program(HostedEvent::FaultActed(fault)));
}

impl Guest {
    pub(super) fn perform_fault_tasks(&mut self, io: &mut Io<'_>) -> Result<(), Error> {
        let tasks = self.cluster.faults.borrow_mut().take_tasks(self.me);
        for task in tasks {
            match task {
                Task::Reset(connection) => {
                    self.note_severed(connection, "reset", io);
                    let inbound =
                        if self.me == connection.client { connection.flow } else { connection.flow.reversed() };
                    self.deliver(inbound.reset());
                }
                Task::NoteDrop(connection) => self.note_severed(connection, "silently dropped", io),
                Task::Receive(packet) => self.deliver(packet),
                Task::UpdateAddressing => self.update_addressing(),
                Task::Recreate => self.recreate(io)?,
                Task::KillChild { fault, seed } => self.kill_child(fault, seed, io)?,
            }
        }
        Ok(())
    }

    fn note_severed(&self, Connection { flow, client, server }: Connection, how: &str, io: &mut Io<'_>) {
        if self.me == client {
            self.cluster.peers.borrow_mut().disturb(client, server);
        }
        let from = format!("{}:{}", self.config.name(client), flow.reversed().source_port());
        let to = format!("{}:{}", self.config.name(server), flow.source_port());
        io.actions.push(Action::Log(format!("(the connection from {from} to {to} is {how})")));
    }

    fn recreate(&mut self, io: &mut Io<'_>) -> Result<(), Error> {
        io.actions.push(Action::Log(format!("(the address changes to {})", self.probes.address)));
        self.cluster.peers.borrow_mut().disturb_clients(self.me);
        self.starts.owes_hooks = true;
        // A reboot during the fault has started the program early.
        if self.is_set_up() && !self.is_stopped {
            self.kill()?;
            self.start()?;
        }
        Ok(())
    }

    fn kill_child(&mut self, fault: usize, seed: u64, io: &mut Io<'_>) -> Result<(), Error> {
        if !self.is_set_up() {
            return Ok(());
        }
        let Some(victim) = self.host.machine.borrow_mut().kill_child(seed)? else { return Ok(()) };
        self.has_lost_child = true;
        self.tests.excuse();
        self.cluster.peers.borrow_mut().disturb_clients(self.me);
        report_effect(fault, &format!("the child {victim} is killed"), io);
        Ok(())
    }

    /// Returns whether `kill-child` explains an exit. A wrapper may notice the loss at any later
    /// time, and exit with any code.
    pub(super) fn follows_lost_child(&self, status: ExitStatus) -> bool {
        let is_completion = status == ExitStatus::Code(0) && self.config.program.discovery.jobs.contains(&self.me);
        self.has_lost_child && !is_completion && !status.is_crash()
    }

    /// Restarts the program, without using up the attempts of its restart policy.
    pub(super) fn restart_after_lost_child(&mut self, status: ExitStatus, io: &mut Io<'_>) -> Result<(), Error> {
        self.clean_up(&format!("{status} after its child was killed, and restarts in {MIN_BACKOFF}"), io)?;
        self.starts.restart_at = Some(self.now + MIN_BACKOFF);
        Ok(())
    }

    pub(super) fn on_failed_lookup(&mut self, address: Ipv4Addr, io: &mut Io<'_>) {
        let server = self.config.machine_at(address);
        let outage = self.cluster.faults.borrow().dns_fault(self.me);
        let Some((fault, _)) = outage else { return self.on_lookup_of_stopped(server, io) };
        self.cluster.peers.borrow_mut().disturb(self.me, server);
        report_effect(fault, &format!("a lookup of {} fails", self.config.name(server)), io);
    }

    /// Returns whether the faults let a packet leave the machine.
    pub(super) fn admit_packet(&self, to: NodeId, packet: &Packet, io: &mut Io<'_>) -> bool {
        let fate = self.cluster.faults.borrow_mut().on_send((self.me, to), packet, io.monotonic, &self.config);
        let (fault, effect) = match fate {
            Fate::Sent => return true,
            Fate::Dropped => return false,
            Fate::LostResponse(fault) => (fault, format!("a response to {} is lost", self.config.name(to))),
            Fate::RefusedRequest(fault) => (fault, format!("a request to {} is refused", self.config.name(to))),
        };
        report_effect(fault, &effect, io);
        // The actions after an exit are discarded, so this comes first.
        io.actions.insert(0, Action::Program(HostedEvent::Wake(to)));
        false
    }
}
