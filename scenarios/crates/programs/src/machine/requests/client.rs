//! Performs the steps of one operation at a time.

use std::collections::VecDeque;
use std::net::SocketAddrV4;
use std::rc::Rc;
use std::sync::Arc;

use serde_json::{Value, json};
use shaketable_guest::{Packet, Probe, TcpClient};
use shaketable_sim::base::id::{NodeId, RequestId};
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::node::hosted::HostedEvent;
use shaketable_sim::result::remark::{Remark, RemarkClass};

use super::Failure;
use super::connection::Connection;
use super::ledger::REQUEST;
use super::outcome::{self, Meaning};
use super::request::{self, Request, Values};
use crate::machine::config::Config;
use crate::machine::guest::Cluster;
use crate::machine::io::Action;
use crate::spec::operations::workloads::{BACKUP, RESTORE};
use crate::spec::operations::{Reply, Step, Template, Templates, Transport};
use crate::spec::program::RESPONSES;
use crate::spec::text::printable;

/// The pause before a step with `until` is repeated.
const POLL_INTERVAL: Span = Span::millis(50);

/// The most bytes of a response that a log line quotes.
const QUOTED: usize = 200;

struct Operation {
    id: RequestId,
    target: NodeId,
    values: Values,
    step: usize,
    /// Whether the step's request is under way. Otherwise it is sent at `due`.
    is_sent: bool,
    /// When the request is sent, or times out.
    due: Instant,
    /// When polling ends.
    give_up: Instant,
    /// Whether an earlier request may have had an effect.
    has_effect: bool,
    /// The number of disruptions at its start, unless one was in progress.
    calm_since: Option<u64>,
    /// The number of disruptions at the step's request.
    disruptions: u64,
    found: Value,
}

/// How an operation ends.
enum End {
    Result(Value),
    /// The backup exists, but a command cannot read it.
    Unreadable(String),
    /// The last step has succeeded with a value that is no result.
    Invalid {
        why: String,
        is_corrupt: bool,
    },
    /// The result has a padded value of the wrong length.
    Damaged(String),
    Failure(Failure),
}

pub(crate) struct Client {
    me: NodeId,
    config: Config,
    cluster: Rc<Cluster>,
    /// With the index of its template.
    operation: Option<(usize, Operation)>,
    /// With its destination. Consecutive `tcp` steps share it.
    connection: Option<(Connection, (NodeId, u16, bool))>,
    /// The connections that are being closed.
    closing: Vec<TcpClient>,
    requests: u32,
    /// The acknowledged elements, each with the time at which it must be durable.
    settling: VecDeque<(Instant, (String, u64))>,
    now: Instant,
    packets: Vec<Packet>,
    actions: Vec<Action>,
}

fn quote(reply: &Reply) -> String {
    let text = reply.text.trim();
    let status = reply.status.map_or_else(String::new, |status| format!("status {status}, "));
    format!("{status}`{}`", &text[..text.floor_char_boundary(QUOTED)])
}

impl Client {
    pub(crate) fn new(me: NodeId, config: &Config, cluster: &Rc<Cluster>) -> Client {
        Client {
            me,
            config: config.clone(),
            cluster: Rc::clone(cluster),
            operation: None,
            connection: None,
            closing: Vec::new(),
            requests: 0,
            settling: VecDeque::new(),
            now: Instant::ZERO,
            packets: Vec::new(),
            actions: Vec::new(),
        }
    }

    fn templates(&self) -> Arc<Templates> {
        Arc::clone(self.config.program.operations.as_ref().expect("only templates have this client"))
    }

    fn disruptions(&self) -> u64 {
        self.cluster.peers.borrow().disruptions
    }

    /// Starts an operation, which has the JSON form of client programs. It replaces any other.
    pub(crate) fn start(&mut self, id: RequestId, mut target: NodeId, body: &Value, now: Instant) {
        self.now = now;
        self.end_request();
        self.close();
        self.operation = None;
        if let Some(why) = &self.config.template_error {
            return self.actions.push(Action::Abort(why.clone()));
        }
        let name = body["f"].as_str().unwrap_or_default();
        let Some(index) = self.templates().operations.iter().position(|template| template.kind.name == name) else {
            return self.actions.push(Action::Abort(format!("[program.operations] has no template for `{name}`")));
        };
        let mut values = request::values(body);
        if name == RESTORE {
            let backup = self.cluster.ledger.borrow().backups.get(&body["value"].as_u64().unwrap_or(0)).cloned();
            // A shrunk script may have lost the backup.
            let Some(backup) = backup else { return self.actions.push(Action::Respond(id, json!({ "type": "fail" }))) };
            (target, values) = backup;
        }
        request::add_identity(&mut values, id.op, &self.config);
        let disruptions = self.disruptions();
        let operation = Operation {
            id,
            target,
            values,
            step: 0,
            is_sent: false,
            due: now,
            give_up: now + self.config.client_give_up,
            has_effect: false,
            calm_since: (!self.cluster.peers.borrow().has_outage()).then_some(disruptions),
            disruptions,
            found: Value::Null,
        };
        self.operation = Some((index, operation));
    }

    pub(crate) fn receive(&mut self, packet: &Packet, now: Instant) {
        let current = self.connection.iter_mut().map(|(connection, _)| &mut connection.tcp);
        if !current.chain(&mut self.closing).any(|tcp| tcp.receive(packet, now)) {
            self.packets.extend(Probe::reject(packet));
        }
    }

    /// Does what is due. Returns the packets to send, and the other actions.
    pub(crate) fn advance(&mut self, now: Instant) -> (Vec<Packet>, Vec<Action>) {
        self.now = now;
        self.settle();
        let templates = self.templates();
        while let Some((index, mut operation)) = self.operation.take() {
            let template = &templates.operations[index];
            let end = self.proceed(template, &mut operation).unwrap_or_else(|failure| Some(End::Failure(failure)));
            if let Some(end) = end {
                self.finish(template, operation, end);
                break;
            }
            let must_wait = operation.is_sent || operation.due > now;
            self.operation = Some((index, operation));
            if must_wait {
                break;
            }
        }
        if let Some((connection, _)) = &mut self.connection {
            connection.transmit(now, &mut self.packets);
        }
        self.closing.iter_mut().for_each(|tcp| tcp.transmit(now, &mut self.packets));
        self.closing.retain(|tcp| !tcp.is_finished());
        (std::mem::take(&mut self.packets), std::mem::take(&mut self.actions))
    }

    pub(crate) fn next_wakeup(&self) -> Option<Instant> {
        let operation = self.operation.as_ref().map(|(_, operation)| operation.due);
        let connection = self.connection.as_ref().and_then(|(connection, _)| connection.next_wakeup());
        let settling = self.settling.front().map(|(at, _)| *at);
        let closing = self.closing.iter().map(TcpClient::deadline);
        [operation, connection, settling].into_iter().chain(closing).flatten().min()
    }

    /// Marks the elements as durable that have had their time without a fault.
    fn settle(&mut self) {
        while let Some((_, element)) = self.settling.pop_front_if(|(at, _)| *at <= self.now) {
            let volatile = &mut self.cluster.ledger.borrow_mut().volatile;
            if volatile.get(&element) == Some(&Some(self.disruptions())) {
                volatile.remove(&element);
            }
        }
    }

    /// Sends the step's request if it is due, and handles its response if that has arrived.
    fn proceed(&mut self, template: &Template, operation: &mut Operation) -> Result<Option<End>, Failure> {
        let step = &template.steps[operation.step];
        if !operation.is_sent {
            if operation.due > self.now {
                return Ok(None);
            }
            self.send(step, operation)?;
        }
        let Some(reply) = self.poll(step, operation)? else { return Ok(None) };
        self.end_request();
        if !matches!(step.transport, Transport::Tcp { .. }) {
            self.close();
        }
        let status = reply.status.map_or_else(String::new, |status| format!("status {status}\n"));
        self.cluster.ledger.borrow_mut().record("response", || status + &reply.text);
        self.on_reply(template, operation, &reply)
    }

    fn send(&mut self, step: &Step, operation: &mut Operation) -> Result<(), Failure> {
        let node = step.node(operation.target);
        let request = request::build(step, &operation.values, &self.config, self.me, node).map_err(Failure::Fatal)?;
        self.cluster.ledger.borrow_mut().record(REQUEST, || request.show());
        self.requests += 1;
        operation.is_sent = true;
        operation.due = self.now + self.config.client_timeout;
        operation.disruptions = self.disruptions();
        match (request, step.socket()) {
            (Request::Command(machine, command), _) => {
                self.cluster.ledger.borrow_mut().orders.place((self.me, self.requests), machine, command);
                self.actions.push(Action::Program(HostedEvent::Wake(machine)));
            }
            (Request::Bytes(text, end), socket) => {
                let socket = socket.expect("only commands have no socket");
                let destination = (node, socket.port, socket.has_tls);
                let is_tcp = matches!(step.transport, Transport::Tcp { .. });
                // A broken connection is not replaced: a step may rely on the session's state.
                if !self.connection.as_ref().is_some_and(|(_, to)| is_tcp && *to == destination) {
                    self.connect(destination)?;
                }
                let (connection, _) = self.connection.as_mut().expect("it is open");
                connection.send(text.as_bytes(), end, self.now);
            }
        }
        Ok(())
    }

    fn connect(&mut self, (node, port, has_tls): (NodeId, u16, bool)) -> Result<(), Failure> {
        self.close();
        let address = |machine: NodeId| self.cluster.faults.borrow().addresses.of(machine, &self.config);
        let tcp = TcpClient::new(address(self.me), self.requests, SocketAddrV4::new(address(node), port));
        let connection = Connection::new(tcp, has_tls.then(|| self.config.name(node)).as_deref())?;
        self.connection = Some((connection, (node, port, has_tls)));
        Ok(())
    }

    fn poll(&mut self, step: &Step, operation: &Operation) -> Result<Option<Reply>, Failure> {
        let is_undisturbed = operation.disruptions == self.disruptions();
        let orders = &mut self.cluster.ledger.borrow_mut().orders;
        let connection = self.connection.as_mut().filter(|_| step.socket().is_some());
        let ticket = (self.me, self.requests);
        let (reply, connection) = match connection {
            Some((connection, _)) => (connection.poll(step, is_undisturbed, self.now)?, Some(&*connection)),
            None => (orders.poll(ticket)?, None),
        };
        if reply.is_some() || self.now < operation.due {
            return Ok(reply);
        }
        let why = format!("timed out after {}", self.config.client_timeout);
        Err(connection.map_or_else(|| orders.failure(ticket, &why), |connection| connection.failure(&why)))
    }

    fn on_reply(&self, template: &Template, operation: &mut Operation, reply: &Reply) -> Result<Option<End>, Failure> {
        let step = &template.steps[operation.step];
        let unknown = |why: &str| Failure::Unanswered(format!("{why}: {}", quote(reply)));
        let result = |found: &Value, values: &Values| {
            let invalid = |expected| End::Invalid {
                why: format!("expected {expected}: {}", quote(reply)),
                is_corrupt: outcome::is_corrupt(step, template.kind.returns, found),
            };
            Ok(Some(outcome::result(template.kind.returns, found, values).map_or_else(invalid, End::Result)))
        };
        let is_last = operation.step + 1 == template.steps.len();
        let reads_backup = template.kind.name == RESTORE && step.socket().is_none();
        match outcome::interpret(step, reply, &mut operation.values) {
            Meaning::Rejected => return Err(Failure::Unsent(format!("rejected: {}", quote(reply)))),
            Meaning::Absent => return result(&Value::Null, &operation.values),
            Meaning::Declined => return Ok(Some(End::Result(false.into()))),
            Meaning::Error if reads_backup && operation.disruptions == self.disruptions() => {
                return Ok(Some(End::Unreadable(printable(&quote(reply)))));
            }
            // The command has read the whole backup, which has no elements.
            Meaning::Mismatch("each") if reads_backup => return result(&Value::Null, &operation.values),
            Meaning::Error => return Err(unknown("no acknowledgement")),
            Meaning::Mismatch(key) => return Err(unknown(&format!("`{key}` matches nothing"))),
            Meaning::Pending if self.now + POLL_INTERVAL.times(2) >= operation.give_up => {
                return Err(unknown("`until` has not matched within `give-up`"));
            }
            Meaning::Pending => {
                self.cluster.ledger.borrow_mut().forget_request();
                operation.due = self.now + POLL_INTERVAL;
            }
            Meaning::Success(_) if is_last && outcome::is_only_accepted(step, reply) => {
                return Err(unknown("status 202 is no acknowledgement; wait with `until`, or write `ok = 202`"));
            }
            Meaning::Success(found) => {
                if let Some(why) = found.as_ref().and_then(|found| self.damage(template, operation, found, reply)) {
                    // Without faults, the cause may be a template that returns a part of the value.
                    let is_rehearsal = self.cluster.ledger.borrow().transcript.is_some();
                    return if is_rehearsal { Err(Failure::Fatal(why)) } else { Ok(Some(End::Damaged(why))) };
                }
                operation.found = found.unwrap_or(operation.found.take());
                if is_last {
                    return result(&operation.found, &operation.values);
                }
                operation.step += 1;
                operation.due = self.now;
            }
        }
        operation.is_sent = false;
        operation.has_effect = true;
        Ok(None)
    }

    /// Describes a result that is valid as a number, but whose padding is not what was written.
    fn damage(&self, template: &Template, operation: &Operation, found: &Value, reply: &Reply) -> Option<String> {
        let size = self.config.value_size?;
        let length = outcome::damaged_length(found, reply, size)?;
        let is_result = outcome::result(template.kind.returns, found, &operation.values).is_ok();
        is_result.then(|| format!("a value was written with {size} bytes, but returned with {length}"))
    }

    /// Withdraws the command of the last request, if it has one.
    fn end_request(&mut self) {
        let machine = self.cluster.ledger.borrow_mut().orders.remove((self.me, self.requests));
        self.actions.extend(machine.map(|machine| Action::Program(HostedEvent::Wake(machine))));
    }

    fn close(&mut self) {
        if let Some((mut connection, _)) = self.connection.take() {
            connection.tcp.close();
            self.closing.push(connection.tcp);
        }
    }

    fn finish(&mut self, template: &Template, operation: Operation, end: End) {
        self.end_request();
        self.close();
        let step = &template.steps[operation.step];
        let node = self.config.name(step.node(operation.target));
        let id = operation.id;
        let (kind, why) = match end {
            End::Result(value) => return self.succeed(template, operation, value),
            End::Unreadable(why) => {
                return self.respond(id, json!({ "type": "ok", "value": [], "unreadable": why, "line": step.line }));
            }
            End::Invalid { why, is_corrupt } => {
                self.report_invalid(printable(&format!("{} at {node}: {why}", step.name)), step, is_corrupt);
                ("info", why)
            }
            End::Damaged(why) => {
                self.actions.push(Action::InvalidResult(printable(&format!("{} at {node}: {why}", step.name))));
                ("info", why)
            }
            End::Failure(Failure::Fatal(why)) => {
                let why = format!("line {}: {}: {why}", step.line, step.name);
                return self.actions.push(Action::Abort(printable(&why)));
            }
            End::Failure(Failure::Unsent(why)) if !operation.has_effect => ("fail", why),
            End::Failure(Failure::Unsent(why) | Failure::Unanswered(why)) => ("info", why),
        };
        let error = printable(&format!("{} at {node}: {why}", step.name));
        self.actions.push(Action::Log(error.clone()));
        self.cluster.ledger.borrow_mut().last_error = Some(format!("line {}: {error}", step.line));
        self.respond(id, json!({ "type": kind, "error": error, "line": step.line }));
    }

    fn report_invalid(&mut self, error: String, step: &Step, is_corrupt: bool) {
        self.actions.push(if is_corrupt {
            Action::InvalidResult(format!("{error}\nif that is an error response, describe it with `ok` or `rejected`"))
        } else {
            let reason = format!("some responses to {} were no valid result, so their outcome is unknown", step.name);
            let remedy = "see them in a trace; describe error responses with `ok` or `rejected`";
            Action::Program(HostedEvent::Remark(Box::new(Remark::new(
                RemarkClass::Gap,
                "invalid-results",
                &reason,
                remedy,
            ))))
        });
    }

    fn succeed(&mut self, template: &Template, operation: Operation, value: Value) {
        let templates = self.templates();
        let disruptions = self.disruptions();
        let mut ledger = self.cluster.ledger.borrow_mut();
        ledger.last_error = None;
        let key = operation.values["key"].as_str().unwrap_or_default().to_owned();
        let number = operation.values["value"].as_u64().unwrap_or(0);
        let mut response = json!({ "type": "ok", "value": value, "line": template.steps[operation.step].line });
        match (template.kind.name, templates.guarantees.durable_within) {
            (BACKUP, _) => drop(ledger.backups.insert(number, (operation.target, operation.values))),
            ("add", Some(within)) => {
                ledger.volatile.insert((key.clone(), number), operation.calm_since);
                self.settling.push_back((self.now + within, (key, number)));
            }
            ("read" | RESTORE, _) if templates.guarantees.are_weak() && disruptions > 0 => {
                let lacks = |element: &u64| value.as_array().is_some_and(|all| !all.contains(&(*element).into()));
                response["excused"] = ledger.at_risk(&key, disruptions).filter(lacks).collect();
            }
            _ => {}
        }
        drop(ledger);
        self.respond(operation.id, response);
    }

    fn respond(&mut self, id: RequestId, response: Value) {
        self.actions.extend([Action::Reached(RESPONSES), Action::Respond(id, response)]);
    }
}
