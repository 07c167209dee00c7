//! Runs a machine for one slice, and handles its outputs.

use shaketable_core::runtime::keys::BETWEEN_READINGS;
use shaketable_guest::{Output, Packet, Probe};
use shaketable_sim::facts::Milestone;
use shaketable_sim::node::hosted::HostedEvent;

use super::Guest;
use crate::machine::io::{Action, Io};
use crate::machine::properties::{is_sdk_banner, panic_advice};
use crate::machine::{inputs, observer, refusals};
use crate::spec::text::printable;

impl Guest {
    /// Runs the machine. Returns the lines of standard output, if they are messages and not a log.
    pub(crate) fn run(&mut self, io: &mut Io<'_>) -> Vec<String> {
        self.set_time(io);
        if self.host.is_frozen.get() {
            self.run_network(io);
            return Vec::new();
        }
        if self.drive_race(io) {
            return Vec::new();
        }
        self.update_stopped_peers();
        let prepared = self
            .perform_fault_tasks(io)
            .and_then(|()| self.enforce_grace_period())
            .and_then(|()| self.enforce_suite_limit(io))
            .and_then(|()| self.update_commands());
        let outputs = prepared.and_then(|()| self.host.machine.borrow_mut().run());
        let speaks = self.config.program.maelstrom.is_some() || self.config.is_client(self.me);
        let mut lines = Vec::new();
        let outputs = outputs.inspect_err(|error| self.abort(&error.to_string(), io)).unwrap_or_default();
        observer::note_outputs(|| self.config.name(self.me), &outputs);
        inputs::note(&self.config, self.me, &outputs);
        self.note_local_servers();
        let mut next_verbatim = None;
        for output in outputs {
            let verbatim = next_verbatim.take();
            // Test commands report under their own names, and a dump has only data.
            if let Output::JobLine(job, line) = &output
                && !self.tests.owns(*job)
                && !self.is_dump(*job)
            {
                io.actions.extend(panic_advice(&format!("a command on {}", self.config.name(self.me)), line));
            }
            match output {
                Output::Packet(packet) => self.on_packet(packet, io),
                Output::Stdout(line) if speaks && self.setup_input.is_none() && !is_sdk_banner(&line) => {
                    lines.push(line)
                }
                Output::Stdout(line) | Output::Stderr(line) => self.add_to_log(&line, verbatim.as_deref(), io),
                Output::Verbatim(line) => next_verbatim = Some(line),
                Output::Exit(status) => {
                    self.on_exit(status, io).unwrap_or_else(|error| self.abort(&error.to_string(), io))
                }
                Output::Point(point) if self.setup_input.is_none() && !self.config.is_client(self.me) => {
                    io.actions.push(Action::Reached(point.milestone()));
                }
                Output::Site(site) if self.is_set_up() => io.actions.push(Action::Program(HostedEvent::Site(site))),
                Output::BetweenReadings => {
                    io.actions.push(Action::Reached(Milestone { name: BETWEEN_READINGS, doc: "" }))
                }
                Output::Entered(function) => io.actions.push(Action::Program(HostedEvent::Entered(function))),
                Output::JobText { .. } => self.follow_suite(&output),
                Output::JobLine(job, _) | Output::JobExit(job, _) if self.tests.owns(job) => {
                    if self.host.machine.borrow().has_disk_error() {
                        self.tests.on_disk_error();
                    }
                    self.follow_suite(&output);
                    self.tests.on_output(output, io);
                }
                Output::JobLine(job, _) | Output::JobExit(job, _) if self.is_dump(job) => self.on_dump_output(output),
                Output::JobLine(job, line) if self.commands.owns(job) => {
                    self.commands.on_line(job, &line, &mut self.cluster.ledger.borrow_mut().orders)
                }
                Output::JobExit(job, status) if self.commands.owns(job) => self.on_command_exit(job, status, io),
                Output::JobLine(job, line) => self.on_job_line(job, &line, io),
                Output::JobExit(job, status) => self.on_job_exit(job, status, io),
                Output::Slowed(factor) if factor > self.host.slowdown.get() => {
                    self.host.slowdown.set(factor);
                    io.actions
                        .push(Action::Log(format!("(the machine is busy: system calls take {factor} times as long)")));
                }
                Output::Record { file, line, job } => self.on_record(&file, &line, job, io),
                Output::Crashed { description, job } => self.on_child_crash(&printable(&description), job, io),
                Output::FatalSignal(crash) => self.on_fatal_signal(*crash, io),
                Output::LookupFailed(address) => self.on_failed_lookup(address, io),
                Output::Failed(call) => io.actions.push(Action::Failed(call)),
                Output::Spinning(process) => {
                    let note =
                        format!("(a thread of {process} waits in a loop without a system call, and is preempted)");
                    io.actions.push(Action::Log(printable(&note)));
                }
                Output::OutOfMemory(refusal) => {
                    io.actions.push(Action::Log(printable(&format!("({refusal})"))));
                    refusals::note(&self.config.name(self.me), &refusal);
                }
                Output::Unsupported(need) => refusals::note_unsupported(&self.config.name(self.me), &need),
                Output::Preempted(stall) => {
                    self.host.stalls.set(self.host.stalls.get() + 1);
                    io.actions.push(Action::Log(printable(&format!("(preempted {stall})"))));
                }
                Output::Point(_) | Output::Site(_) | Output::Call(_) | Output::HostFile(_) | Output::Slowed(_) => {}
            }
        }
        io.actions.extend(self.cluster.faults.borrow_mut().events.drain(..).map(Action::Program));
        if !io.actions.iter().any(Action::ends_program) {
            self.supervise(io).unwrap_or_else(|error| self.abort(&error.to_string(), io));
        }
        if self.config.program.has_services() {
            self.publish_phase();
        }
        let probe = self.advance_probes(io);
        let client = self.advance_client(io);
        let held = self.release_statements(io);
        let retry = self.tests.retry_postponed(&self.host, &self.config, self.now, io);
        self.wake_neighbors(io);
        let task = self.cluster.faults.borrow().has_tasks(self.me).then_some(self.now);
        let wakeups = [self.host.machine.borrow().next_wakeup(), self.starts.restart_at, self.next_check(), retry];
        let others = [self.next_admission(), self.kill_at, self.suite_deadline(), probe, client, held, task];
        let wakeup = wakeups.into_iter().chain(others).flatten().min();
        io.actions.extend(wakeup.map(|at| Action::WakeAfter(at.max(self.now).since(self.now))));
        lines
    }

    /// Runs the kernel of a machine whose processes are paused.
    fn run_network(&mut self, io: &mut Io<'_>) {
        let result = self.host.machine.borrow_mut().run_network();
        let (packets, wakeup) = result.inspect_err(|error| self.abort(&error.to_string(), io)).unwrap_or_default();
        packets.into_iter().for_each(|packet| self.on_packet(packet, io));
        self.wake_neighbors(io);
        io.actions.extend(self.cluster.faults.borrow_mut().events.drain(..).map(Action::Program));
        io.actions.extend(wakeup.map(|at| Action::WakeAfter(at.max(self.now).since(self.now))));
    }

    fn on_packet(&mut self, packet: Packet, io: &mut Io<'_>) {
        if Probe::is_receiver(&packet) {
            return self.probes.receive(&packet, self.now);
        }
        self.note_suite_packet(&packet);
        self.send(packet, io);
    }

    fn add_to_log(&mut self, line: &str, verbatim: Option<&str>, io: &mut Io<'_>) {
        let elections = &self.cluster.elections;
        let next_epoch = || elections.replace(elections.get() + 1) + 1;
        let patterns = if self.setup_input.is_some() { &[][..] } else { &self.config.software(self.me).patterns };
        let matched = self.log.add(line, patterns, &next_epoch);
        self.note_log_line(line, io);
        self.note_consensus_state(line, verbatim, &matched, io);
        io.actions.push(Action::Log(printable(line)));
        io.actions.extend(matched.into_iter().map(|name| Action::Reached(Milestone { name, doc: "" })));
        let name = self.config.name(self.me);
        let is_violation = self.config.software(self.me).log_properties.check(&name, line, &mut io.actions);
        if !is_violation {
            io.actions.extend(panic_advice(&name, line));
        }
    }
}
