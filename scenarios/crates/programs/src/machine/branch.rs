//! Continues the machines of a stopped run, so that a user's command can run on one of them.
//!
//! The simulator has ended, so there are no further faults, checks or restarts. Packets arrive
//! after a fixed delay. Machines that are down or paused stay so.

use std::collections::VecDeque;
use std::rc::Rc;

use shaketable_guest::{Attached, ExitStatus, Output, Packet, Probe, WindowSize};
use shaketable_sim::base::time::{Instant, Span};

use super::diagnosis::End;
use super::host::Host;
use crate::spec::template::CommandLine;

const DELAY: Span = Span::millis(1);

/// The longest step, so that the caller can check for input while all machines are idle.
const MAX_STEP: Span = Span::millis(10);

struct Member {
    host: Rc<Host>,
    /// Its monotonic time when the branch begins.
    start: Instant,
    is_paused: bool,
    /// When it must run next, since the branch began.
    due: Option<Span>,
}

pub(crate) struct Branch {
    members: Vec<Member>,
    elapsed: Span,
    /// Each with its time of arrival, in that order.
    in_flight: VecDeque<(Span, Packet)>,
}

/// A command on a branch.
pub(crate) struct Execution {
    branch: Branch,
    /// The index of its machine.
    target: usize,
    attached: Attached,
    pub(crate) status: Option<ExitStatus>,
    /// Whether its machine was paused, and has been resumed for it.
    pub(crate) has_resumed: bool,
}

/// What a command and the program beside it have written.
#[derive(Default)]
pub(crate) struct Written {
    pub(crate) stdout: Vec<u8>,
    pub(crate) stderr: Vec<u8>,
    pub(crate) log: Vec<String>,
}

impl Member {
    fn set_time(&self, elapsed: Span) {
        let now = self.start + elapsed;
        let wall = now.as_nanos().wrapping_add(self.host.wall_offset.get());
        self.host.machine.borrow_mut().set_time(now, Span::nanos(wall));
    }

    fn run(&mut self, elapsed: Span) -> Result<Vec<Output>, String> {
        self.set_time(elapsed);
        let mut machine = self.host.machine.borrow_mut();
        let outputs = machine.run().map_err(|error| format!("{}: {error}", self.host.config.name(self.host.node)))?;
        self.due = machine.next_wakeup().map(|at| at.max(self.start + elapsed).since(self.start));
        Ok(outputs)
    }
}

impl Branch {
    pub(crate) fn new(end: End<'_>) -> Branch {
        let member = |host: Rc<Host>| Member {
            start: end.clock(&host),
            is_paused: end.machines[host.node.index()].is_paused,
            due: Some(Span::ZERO),
            host,
        };
        let members = end.running().into_iter().map(member).collect();
        Branch { members, elapsed: Span::ZERO, in_flight: VecDeque::new() }
    }

    /// Starts a command with the environment of a machine's program, on pipes or on a terminal.
    ///
    /// # Errors
    /// If the machine is down, or the command cannot be started.
    pub(crate) fn execute(
        mut self,
        machine: &str,
        words: &[String],
        terminal: Option<WindowSize>,
    ) -> Result<Execution, String> {
        let is_target = |member: &Member| member.host.config.name(member.host.node) == machine;
        let target = self.members.iter().position(is_target).ok_or_else(|| {
            format!("{machine} is down at this event; choose an earlier one, or read its files with `--export`")
        })?;
        let member = &mut self.members[target];
        let mut command = member.host.config.command(&CommandLine::literal(words), member.host.node);
        if terminal.is_some() && command.env.iter().all(|variable| !variable.starts_with("TERM=")) {
            command.env.push("TERM=xterm".to_owned());
        }
        member.set_time(Span::ZERO);
        let attached = member.host.machine.borrow_mut().attach(&command, terminal);
        let attached = attached.map_err(|error| error.to_string())?;
        let has_resumed = std::mem::take(&mut member.is_paused);
        Ok(Execution { branch: self, target, attached, status: None, has_resumed })
    }

    /// Advances to the next moment at which anything happens. Returns the outputs of `target`.
    fn step(&mut self, target: usize) -> Result<Vec<Output>, String> {
        let wakeups = self.members.iter().filter(|member| !member.is_paused).filter_map(|member| member.due);
        let arrival = self.in_flight.front().map(|(at, _)| *at);
        self.elapsed = wakeups.chain(arrival).fold(self.elapsed + MAX_STEP, Span::min);
        while let Some((_, packet)) = self.in_flight.pop_front_if(|(at, _)| *at <= self.elapsed) {
            self.deliver(packet);
        }

        let mut of_target = Vec::new();
        for (index, member) in self.members.iter_mut().enumerate().filter(|(_, member)| !member.is_paused) {
            if member.due.is_none_or(|due| due > self.elapsed) {
                continue;
            }
            for output in member.run(self.elapsed)? {
                match output {
                    Output::Packet(packet) => self.in_flight.push_back((self.elapsed + DELAY, packet)),
                    other if index == target => of_target.push(other),
                    _ => {}
                }
            }
        }
        for member in &mut self.members {
            if member.host.machine.borrow_mut().poll_neighbors().map_err(|error| error.to_string())? {
                member.due = Some(self.elapsed);
            }
        }
        Ok(of_target)
    }

    fn deliver(&mut self, packet: Packet) {
        let is_receiver = |member: &&mut Member| member.host.config.machine_at(*packet.to.ip()) == member.host.node;
        let receiver = self.members.iter_mut().find(is_receiver);
        if let Some(member) = receiver.filter(|member| !member.is_paused && !Probe::is_receiver(&packet)) {
            member.set_time(self.elapsed);
            member.host.machine.borrow_mut().receive(packet);
            member.due = Some(self.elapsed);
        }
    }
}

impl Execution {
    /// Returns the simulated time since the command has started.
    pub(crate) fn elapsed(&self) -> Span {
        self.branch.elapsed
    }

    /// Lets a little time pass.
    ///
    /// # Errors
    /// If a machine cannot be simulated.
    pub(crate) fn step(&mut self) -> Result<Written, String> {
        let mut log = Vec::new();
        for output in self.branch.step(self.target)? {
            match output {
                Output::JobExit(job, status) if job == self.attached.job() => self.status = Some(status),
                Output::Stdout(line) | Output::Stderr(line) | Output::JobLine(_, line) => log.push(line),
                Output::Exit(status) => log.push(format!("(the program {status})")),
                _ => {}
            }
        }
        let [stdout, stderr] = self.attached.take_output();
        Ok(Written { stdout, stderr, log })
    }

    /// Appends to the standard input of the command. No bytes end it.
    ///
    /// # Errors
    /// If its machine cannot be simulated.
    pub(crate) fn write(&mut self, bytes: &[u8]) -> Result<(), String> {
        match bytes {
            [] => self.attached.close_input(),
            _ => self.attached.write(bytes),
        }
        self.branch.members[self.target].due = Some(self.branch.elapsed);
        self.awaits_input().map(drop)
    }

    /// Returns whether the command waits for input.
    ///
    /// # Errors
    /// If its machine cannot be simulated.
    pub(crate) fn awaits_input(&mut self) -> Result<bool, String> {
        let machine = &self.branch.members[self.target].host.machine;
        machine.borrow_mut().attend(&self.attached).map_err(|error| error.to_string())
    }
}
