//! The agent of a client: sends each request once, and waits for its reply or a timeout.

use std::collections::BTreeSet;

use serde_json::json;
use shaketable_sim::base::id::{ClientId, NodeId, RequestId};
use shaketable_sim::base::time::Span;

use super::message::{Message, TIMEOUT, error, raw_body, with_field, with_id};
use super::services::Services;
use crate::machine::guest::Guest;
use crate::machine::io::{Action, Io, Wire};
use crate::spec::maelstrom::cluster::{Cluster, SERVICES};
use crate::workload::agent::{Agent, Request};

pub(super) struct Client {
    me: ClientId,
    cluster: Cluster,
    timeout: Span,
    /// The `msg_id` of the latest request.
    msg_id: u64,
    pending: Option<RequestId>,
    /// Number of messages that this machine has sent.
    sent: u64,
    /// Only the first client gets requests for them.
    services: Services,
    /// The requests that the services have executed, by machine and `id`.
    executed: BTreeSet<(NodeId, u64)>,
}

impl Client {
    pub(super) fn new(index: usize, cluster: Cluster, timeout: Span) -> Client {
        let (services, executed) = (Services::default(), BTreeSet::new());
        Client { me: ClientId::at(index), cluster, timeout, msg_id: 0, pending: None, sent: 0, services, executed }
    }

    fn serve(&mut self, from: NodeId, request: &Message, line: &str, io: &mut Io<'_>) {
        // A write that the network has duplicated must not take effect twice.
        if request.id.is_some_and(|id| !self.executed.insert((from, id))) {
            return;
        }
        let fields = raw_body(line);
        let mut body = self.services.execute(request, &fields, io.monotonic, io.rng);
        if let Some(msg_id) = fields.get("msg_id") {
            body = with_field(&body, "in_reply_to", msg_id.get());
        }
        let envelope = json!({ "src": request.dest, "dest": request.src }).to_string();
        self.sent += 1;
        let line = with_id(&with_field(&envelope, "body", &body), self.sent);
        let kind = Message::parse(&line).expect("it nests no deeper than a request").kind();
        io.actions.push(Action::Send(from, Wire::Line { kind, line }));
    }
}

impl Agent for Client {
    fn on_request(&mut self, Request { id, target, mut body }: Request, io: &mut Io<'_>) {
        self.msg_id += 1;
        self.pending = Some(id);
        body["msg_id"] = self.msg_id.into();
        self.sent += 1;
        let message = Message { id: Some(self.sent), src: self.me.to_string(), dest: self.cluster.name(target), body };
        io.actions.push(Action::Send(target, message.wire()));
        io.actions.push(Action::WakeAfter(self.timeout));
    }

    fn on_message(&mut self, from: NodeId, wire: Wire, io: &mut Io<'_>) {
        let Wire::Line { line, .. } = wire else { return };
        let Ok(message) = Message::parse(&line) else { return };
        if SERVICES.contains(&message.dest.as_str()) {
            return self.serve(from, &message, &line, io);
        }
        match message.in_reply_to() {
            Some(msg_id) if msg_id == self.msg_id => {
                io.actions.extend(self.pending.take().map(|id| Action::Respond(id, message.body)));
            }
            Some(_) => {}
            None => io.actions.push(Action::Log(format!("{} ignores a message without `in_reply_to`", self.me))),
        }
    }

    fn on_timer(&mut self, io: &mut Io<'_>) {
        io.actions.extend(self.pending.take().map(|id| Action::Respond(id, error(TIMEOUT, "no reply"))));
    }

    fn guest(&self) -> Option<&Guest> {
        None
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;
    use shaketable_sim::base::id::OpId;
    use shaketable_sim::base::rng::Seed;
    use shaketable_sim::base::time::Instant;

    use super::*;

    const N1: NodeId = NodeId::at(0);
    const CLUSTER: Cluster = Cluster { nodes: 1, clients: 1, has_n0: false };

    /// Returns the bodies that a handler sends or responds with.
    fn bodies(handler: impl FnOnce(&mut Io<'_>)) -> Vec<Value> {
        let rng = &mut Seed(0).stream("test");
        let mut io = Io { monotonic: Instant::ZERO, clock_step: 0, rng, actions: Vec::new() };
        handler(&mut io);
        let body = |action| match action {
            Action::Send(_, Wire::Line { line, .. }) => Some(Message::parse(&line).unwrap().body),
            Action::Respond(_, body) => Some(body),
            _ => None,
        };
        io.actions.into_iter().filter_map(body).collect()
    }

    fn wire(dest: &str, body: Value) -> Wire {
        Message { id: Some(1), src: "n1".to_owned(), dest: dest.to_owned(), body }.wire()
    }

    #[test]
    fn a_request_ends_once_with_its_own_reply_or_a_timeout() {
        let mut client = Client::new(0, CLUSTER, Span::secs(1));
        let id = |seq| RequestId { op: OpId { client: ClientId::at(0), seq }, attempt: 1 };
        let request = |seq| Request { id: id(seq), target: N1, body: json!({ "type": "read" }) };
        let reply = |msg_id: u64| json!({ "type": "read_ok", "in_reply_to": msg_id });
        assert_eq!(bodies(|io| client.on_request(request(1), io)), [json!({ "type": "read", "msg_id": 1 })]);
        assert_eq!(bodies(|io| client.on_timer(io)), [error(TIMEOUT, "no reply")]);
        bodies(|io| client.on_request(request(2), io));
        assert!(bodies(|io| client.on_message(N1, wire("c1", reply(1)), io)).is_empty());
        assert_eq!(bodies(|io| client.on_message(N1, wire("c1", reply(2)), io)), [reply(2)]);
        assert!(bodies(|io| client.on_message(N1, wire("c1", reply(2)), io)).is_empty());
        assert!(bodies(|io| client.on_timer(io)).is_empty());
    }

    #[test]
    fn a_service_executes_a_duplicated_request_once() {
        let mut client = Client::new(0, CLUSTER, Span::secs(1));
        let mut ask = || bodies(|io| client.on_message(N1, wire("lin-tso", json!({ "type": "ts", "msg_id": 4 })), io));
        assert_eq!(ask(), [json!({ "type": "ts_ok", "ts": 0, "in_reply_to": 4 })]);
        assert!(ask().is_empty());
    }
}
