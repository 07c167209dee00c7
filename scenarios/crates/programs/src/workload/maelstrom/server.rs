//! The agent of a node: initializes its program, and connects it to the network.

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::text::first_chars;
use shaketable_sim::base::time::{Instant, Span};

use super::message::{Message, SETUP_CLIENT, renumbered, with_id};
use crate::machine::guest::Guest;
use crate::machine::io::{Action, Io, Wire};
use crate::spec::maelstrom::Options;
use crate::spec::maelstrom::cluster::{Cluster, N0, SERVICES};
use crate::spec::maelstrom::topology::Topology;
use crate::spec::program::READY;
use crate::workload::agent::Agent;

/// How long a program has to acknowledge a setup request.
const SETUP_TIMEOUT: Span = Span::secs(10);

/// Maximum number of characters that a message quotes of a line.
const MAX_QUOTED: usize = 200;

pub(super) struct Server {
    guest: Guest,
    me: NodeId,
    cluster: Cluster,
    options: Options,
    /// Number of messages that the program has received.
    received: u64,
    /// `None` once the program has acknowledged every setup request.
    setup: Option<Setup>,
    /// The `id` of the next request to a service. It starts at random, to differ between boots.
    next_id: u64,
    /// The messages that clients and services have delivered, by machine and `id`.
    delivered: BTreeSet<(NodeId, u64)>,
}

/// A setup request that awaits its acknowledgment.
struct Setup {
    kind: &'static str,
    msg_id: u64,
    deadline: Instant,
    /// Whether `topology` follows.
    topology: bool,
    /// The input that waits for the end of the setup.
    held: Vec<String>,
}

impl Server {
    pub(super) fn boot(
        guest: Guest,
        me: NodeId,
        (cluster, options): (Cluster, Options),
        topology: bool,
        io: &mut Io<'_>,
    ) -> Server {
        let next_id = io.rng.below(1 << 52);
        let delivered = BTreeSet::new();
        let mut server = Server { guest, me, cluster, options, received: 0, setup: None, next_id, delivered };
        let setup = Setup { kind: "init", msg_id: 1, deadline: io.monotonic + SETUP_TIMEOUT, topology, held: vec![] };
        server.request(setup, json!({ "type": "init", "node_id": cluster.name(me), "node_ids": names(cluster) }));
        io.actions.extend((cluster.name(me) == N0).then(|| Action::Log(format!("({me} is the programs' n0)"))));
        io.actions.push(Action::WakeAfter(Span::ZERO)); // The disk gets its faults after the boot.
        server
    }

    fn request(&mut self, setup: Setup, mut body: Value) {
        body["msg_id"] = setup.msg_id.into();
        let message = Message { id: None, src: SETUP_CLIENT.to_owned(), dest: self.cluster.name(self.me), body };
        self.deliver(&message.line());
        self.setup = Some(setup);
    }

    /// Passes a message to the program, with an `id` that no other node uses.
    fn deliver(&mut self, line: &str) {
        if self.options.is_first_revision {
            return self.guest.write_line(line);
        }
        let id = self.received * self.cluster.nodes as u64 + self.me.index() as u64;
        self.received += 1;
        self.guest.write_line(&renumbered(line, id));
    }

    /// Runs the program until it has no more input, and sends its output.
    fn run(&mut self, io: &mut Io<'_>) {
        loop {
            let awaited = self.awaited();
            // Antithesis's Python SDK prints an empty line when it is imported.
            for line in self.guest.run(io).into_iter().filter(|line| !line.is_empty()) {
                if let Err(problem) = self.on_output(&line, io) {
                    return io.actions.push(Action::Abort(format!("it {problem}: `{}`", quoted(&line))));
                }
            }
            if self.awaited() == awaited {
                return self.watch_setup(io);
            }
        }
    }

    fn awaited(&self) -> Option<u64> {
        self.setup.as_ref().map(|setup| setup.msg_id)
    }

    /// Ends the run if the setup is overdue, or else ensures a timer for its deadline.
    fn watch_setup(&self, io: &mut Io<'_>) {
        let Some(Setup { kind, deadline, .. }) = self.setup else { return };
        if io.monotonic >= deadline {
            return io.actions.push(Action::Abort(format!(
                "it did not answer `{kind}` with `{kind}_ok` within {SETUP_TIMEOUT}; \
                 a program must end each message with a newline, and flush its standard output"
            )));
        }
        let left = deadline.since(io.monotonic);
        let wake = |action: &Action| if let Action::WakeAfter(span) = action { Some(*span) } else { None };
        if io.actions.iter().rev().find_map(wake).is_none_or(|span| span > left) {
            io.actions.push(Action::WakeAfter(left));
        }
    }

    /// Handles a line of standard output. An error says what the program did wrong.
    fn on_output(&mut self, line: &str, io: &mut Io<'_>) -> Result<(), String> {
        let message = Message::parse(line)
            .map_err(|why| format!("printed a line that is no message ({why}; logs belong on standard error)"))?;
        if message.dest == SETUP_CLIENT {
            return self.on_setup_reply(&message, io);
        }
        let machine = self.cluster.machine(&message.dest).ok_or_else(|| unknown_dest(self.cluster, &message.dest))?;
        let line = if SERVICES.contains(&message.dest.as_str()) {
            self.next_id += 1;
            with_id(line, self.next_id)
        } else {
            line.to_owned()
        };
        io.actions.push(Action::Send(machine, Wire::Line { kind: message.kind(), line }));
        Ok(())
    }

    fn on_setup_reply(&mut self, reply: &Message, io: &mut Io<'_>) -> Result<(), String> {
        // A repeated reply to an earlier request is harmless.
        let is_current = |setup: &mut Setup| reply.in_reply_to().is_none_or(|id| !(1..setup.msg_id).contains(&id));
        let Some(setup) = self.setup.take_if(is_current) else { return Ok(()) };
        let Setup { kind, msg_id, .. } = setup;
        if reply.body["type"] != format!("{kind}_ok") || reply.in_reply_to() != Some(msg_id) {
            return Err(format!(
                "must answer `{kind}` with the type `{kind}_ok` and `in_reply_to` {msg_id}, but printed"
            ));
        }
        if setup.topology {
            let deadline = io.monotonic + SETUP_TIMEOUT;
            let next = Setup { kind: "topology", msg_id: msg_id + 1, deadline, topology: false, held: setup.held };
            self.request(
                next,
                json!({ "type": "topology", "topology": neighbors(self.cluster, self.options.topology) }),
            );
        } else {
            setup.held.iter().for_each(|line| self.deliver(line));
            io.actions.push(Action::Reached(READY));
        }
        Ok(())
    }
}

impl Agent for Server {
    fn on_message(&mut self, from: NodeId, wire: Wire, io: &mut Io<'_>) {
        let Wire::Line { kind, line } = wire else { return };
        let is_peer = from.index() < self.cluster.nodes;
        let message = if is_peer && self.setup.is_none() { None } else { Message::parse(&line).ok() };
        if let Some(message) = message.as_ref().filter(|_| !is_peer) {
            // Nodes cannot be expected to recognize a client's request when it comes again.
            if message.id.is_some_and(|id| !self.delivered.insert((from, id))) {
                return;
            }
            // A service answers the `src` of a request that this node has only forwarded.
            if let Some(other) = self.cluster.machine(&message.dest).filter(|&machine| machine != self.me) {
                return io.actions.push(Action::Send(other, Wire::Line { kind, line }));
            }
        }
        match &mut self.setup {
            // Replies pass, because a program may wait for one before it acknowledges `init`.
            Some(setup) if message.is_none_or(|message| message.body["in_reply_to"].is_null()) => setup.held.push(line),
            _ => self.deliver(&line),
        }
        self.run(io);
    }

    fn on_timer(&mut self, io: &mut Io<'_>) {
        self.run(io);
    }

    fn guest(&self) -> Option<&Guest> {
        Some(&self.guest)
    }
}

fn quoted(line: &str) -> String {
    first_chars(line, MAX_QUOTED)
}

/// Returns the neighbors of each node, by name.
fn neighbors(cluster: Cluster, topology: Topology) -> Map<String, Value> {
    let names = names(cluster);
    let of = |node| topology.neighbors(node, names.len()).map(|other| names[other].as_str()).collect();
    names.iter().enumerate().map(|(node, name)| (name.clone(), of(node))).collect()
}

fn names(cluster: Cluster) -> Vec<String> {
    cluster.members().into_iter().map(|node| cluster.name(node)).collect()
}

/// Returns what is wrong with a message to `dest`, which is no machine.
fn unknown_dest(cluster: Cluster, dest: &str) -> String {
    let names = names(cluster);
    let (first, last, services) = (&names[0], &names[names.len() - 1], SERVICES.join(", "));
    let help = if dest == N0 { "; to count from n0, write `first-node = \"n0\"` in [program.maelstrom]" } else { "" };
    let known = format!("the nodes are {first} to {last}, the services {services}{help}");
    format!("sent a message to the unknown `dest` \"{}\" ({known})", quoted(dest))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_lines_are_cut_between_characters() {
        assert_eq!(quoted(&"é".repeat(500)), format!("{}…", "é".repeat(MAX_QUOTED)));
    }
}
