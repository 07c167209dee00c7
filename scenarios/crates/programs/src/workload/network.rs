//! The agents of programs that use sockets: servers, and clients that speak JSON lines.

use serde_json::Value;
use shaketable_sim::base::id::{NodeId, RequestId};
use shaketable_sim::base::time::Span;
use shaketable_sim::faults::hosted::Control;

use super::agent::{Agent, Request};
use super::test_commands;
use crate::machine::config::Config;
use crate::machine::guest::Guest;
use crate::machine::io::{Action, Io, Wire};
use crate::spec::program::RESPONSES;
use crate::spec::text::printable;

/// A server gets requests only for test commands, and its standard output is part of its log.
struct NetworkAgent {
    guest: Guest,
    /// The operation that the client program is working on.
    pending: Option<RequestId>,
    config: Config,
}

pub(super) fn agent(guest: Option<Guest>, me: NodeId, config: &Config, io: &mut Io<'_>) -> Box<dyn Agent> {
    if me.index() == 0 {
        io.actions.splice(..0, test_commands::declarations(&config.program));
    }
    let Some(guest) = guest else { return Box::new(Vacant) };
    // The simulator sets the disk's faults after the boot.
    io.actions.push(Action::WakeAfter(Span::ZERO));
    Box::new(NetworkAgent { guest, pending: None, config: config.clone() })
}

/// The machine of a client that runs no program.
struct Vacant;

impl Agent for Vacant {
    fn on_message(&mut self, _: NodeId, _: Wire, _: &mut Io<'_>) {}

    fn on_timer(&mut self, _: &mut Io<'_>) {}

    fn on_control(&mut self, _: &Control, _: &mut Io<'_>) {}

    fn guest(&self) -> Option<&Guest> {
        None
    }
}

impl Agent for NetworkAgent {
    fn on_message(&mut self, _: NodeId, message: Wire, io: &mut Io<'_>) {
        if let Wire::Packet { packet, .. } = message {
            self.guest.receive(packet, io);
        }
        self.on_timer(io);
    }

    fn on_timer(&mut self, io: &mut Io<'_>) {
        for line in self.guest.run(io).iter().filter(|line| !line.is_empty()) {
            match (serde_json::from_str(line), self.pending.take()) {
                (Ok(response @ Value::Object(_)), Some(id)) => {
                    if let Some(error) = response["error"].as_str() {
                        io.actions.push(Action::Log(printable(error)));
                    }
                    io.actions.extend([Action::Reached(RESPONSES), Action::Respond(id, response)]);
                }
                _ => return self.guest.reject_output(line, io),
            }
        }
    }

    fn on_request(&mut self, Request { id, target, mut body }: Request, io: &mut Io<'_>) {
        if self.config.program.tests.is_some() {
            self.on_timer(io);
            self.guest.start_test_command(id, &body, io);
            return self.guest.begin_suite();
        }
        if self.config.program.operations.is_some() {
            self.guest.start_operation(id, target, &body, io);
            return self.on_timer(io);
        }
        if self.pending.replace(id).is_some() {
            io.actions.push(Action::Log("the client has not responded in time, and is restarted".to_owned()));
            self.guest.restart(io);
        }
        body["node"] = self.config.name(target).into();
        body["timeout_ms"] = (self.config.client_timeout.as_nanos() / 1_000_000).into();
        self.guest.write_line(&body.to_string());
        self.on_timer(io);
    }

    fn on_control(&mut self, control: &Control, io: &mut Io<'_>) {
        let result = match *control {
            Control::Cancel(slot) | Control::Expire(slot) => {
                self.on_timer(io);
                let is_late = *control == Control::Expire(slot);
                if is_late {
                    self.guest.note_timeout(slot);
                }
                self.guest.tests.kill(&self.guest.host, slot, is_late, io)
            }
            Control::FinishTests => Ok(()),
            _ => self.guest.control(control, io),
        };
        if let Err(error) = result {
            self.guest.abort(&error.to_string(), io);
        }
    }

    fn guest(&self) -> Option<&Guest> {
        Some(&self.guest)
    }
}
