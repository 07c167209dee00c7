//! Zab, the atomic broadcast of ZooKeeper, and the service on it: sessions, reads and watches.
//!
//! Sources: Junqueira, Reed & Serafini, DSN 2011; Hunt et al., ATC 2010. See [`rules`].
//!
//! The first nodes are servers that vote, then come observers, then agents. An agent is the client
//! library: it keeps a session at any server, and the clients of the workload ask it.
//!
//! 1. *Election*: servers vote for the one with the latest history.
//! 2. *Discovery*: that one lets a quorum accept a new epoch.
//! 3. *Synchronisation*: a quorum makes the leader's history durable, which commits it.
//! 4. *Broadcast*: the leader turns requests into transactions, and commits each when a quorum has
//!    logged it. Observers hear only of what is committed.
//!
//! Deviations from the papers:
//! - As in ZooKeeper, a leader does not fetch a later history from a follower: it steps down.
//! - A server that boots applies only what it knows to be committed, and not its whole log.
//! - The tree is flat, and its entries are the objects of the workload. None is ephemeral.
//! - The tree keeps each client's last result, so that a write can be repeated safely.
//!
//! Unlike in ZooKeeper, a server follows any server that claims to lead, without consulting a
//! quorum first. The discovery phase keeps this safe.

use std::collections::BTreeSet;

use shaketable_sim::base::id::{NodeId, RequestId};
use shaketable_sim::facts::log::Log;
use shaketable_sim::facts::{Command, Milestone, Observation, Role, VoterSet};
use shaketable_sim::node::{self, DiskError, Node, Recovered};
use shaketable_sim::spec::any::{Any, Op};

mod agent;
pub mod bugs;
mod catalogue;
mod config;
mod content;
mod history;
mod hunt;
mod invariants;
mod link;
mod messages;
mod milestones;
pub mod rules;
mod server;
mod tree;
mod types;
mod view;

pub use catalogue::descriptor;
pub use config::{Config, PARAMS};
pub use types::{Epoch, Rank, Stage, Vote, Zxid};

use shaketable_protocols::shared::commands::{NEEDS_FOLLOWER, UNSUPPORTED};
use shaketable_protocols::shared::coordination::Agents;

use agent::Agent;
use history::Record;
use messages::Msg;
use server::Server;
use types::{Output, Timer};

/// A server, an observer or an agent.
#[derive(Clone)]
pub struct Zab {
    part: Part,
    /// Number of events that this process has handled.
    events: u64,
}

/// Shows the fields that its traces have.
impl std::fmt::Debug for Zab {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let mut fields = f.debug_struct("Zab");
        for (name, value) in self.details() {
            fields.field(name, &format_args!("{value}"));
        }
        fields.finish_non_exhaustive()
    }
}

#[derive(Clone)]
enum Part {
    Server(Box<Server>),
    Agent(Box<Agent>),
    /// A server that has lost promises with its disk. It takes no part any more.
    Faulty,
}

type Ctx<'a> = node::Ctx<'a, Zab>;

impl Zab {
    /// Forgets the outputs of the last event, and returns the part that handles the next.
    fn next_event(&mut self) -> &mut Part {
        self.events += 1;
        match &mut self.part {
            Part::Server(server) => server.replica.history.outputs.clear(),
            Part::Agent(agent) => agent.outputs.clear(),
            Part::Faulty => {}
        }
        &mut self.part
    }

    /// Returns the outputs of the last event.
    fn outputs(&self) -> &[Output] {
        match &self.part {
            Part::Server(server) => &server.replica.history.outputs,
            Part::Agent(agent) => &agent.outputs,
            Part::Faulty => &[],
        }
    }

    fn tree(&self) -> Option<&tree::Tree> {
        if let Part::Server(server) = &self.part { Some(&server.replica.history.tree) } else { None }
    }
}

impl Node for Zab {
    type Config = Config;
    type Msg = Msg;
    type Timer = Timer;
    type Record = Record;
    type Service = Any;
    type Invariants = invariants::Monitor;

    const MILESTONES: &'static [Milestone] = milestones::ALL;
    const CONNECTED: bool = true;
    const LOG: Option<fn(&Self) -> &dyn Log> = Some(|node| node);

    fn boot(config: &Config, disk: Recovered<Record>, ctx: &mut Ctx<'_>) -> Zab {
        let part = if config.is_agent(ctx.me()) {
            Part::Agent(Box::new(Agent::boot(*config, ctx)))
        } else {
            Server::boot(*config, disk, ctx).map_or(Part::Faulty, |server| Part::Server(Box::new(server)))
        };
        Zab { part, events: 1 }
    }

    fn on_message(&mut self, from: NodeId, msg: Msg, ctx: &mut Ctx<'_>) {
        match (self.next_event(), msg) {
            (Part::Server(server), msg) => server.on_message(from, msg, ctx),
            (Part::Agent(agent), Msg::Frame(frame)) => agent.on_frame(from, *frame, ctx),
            (Part::Faulty, Msg::Frame(frame)) => link::refuse(from, &frame, ctx),
            _ => {}
        }
    }

    fn on_connection(&mut self, peer: NodeId, up: bool, ctx: &mut Ctx<'_>) {
        match self.next_event() {
            Part::Server(server) => server.on_connection(peer, up, ctx),
            Part::Agent(agent) => agent.on_connection(peer, up),
            Part::Faulty => {}
        }
    }

    fn on_request(&mut self, id: RequestId, op: Op, ctx: &mut Ctx<'_>) {
        match self.next_event() {
            Part::Server(server) => server.redirect(id, ctx),
            Part::Agent(_) if ctx.is_overloaded() => ctx.refuse(id),
            Part::Agent(agent) => agent.on_request(id, op, ctx),
            Part::Faulty => ctx.reject(id, None),
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Ctx<'_>) {
        match (self.next_event(), timer) {
            (Part::Server(server), Timer::Heartbeat) => server.tick(ctx),
            (Part::Server(server), Timer::Election) => server.end_election(ctx),
            (Part::Agent(agent), _) => agent.tick(ctx),
            (Part::Faulty, _) => {}
        }
    }

    fn on_command(&mut self, command: &Command, ctx: &mut Ctx<'_>) {
        match (self.next_event(), command) {
            (Part::Server(server), Command::Campaign) => server.look("an operator requested an election", ctx),
            (_, Command::Campaign) => ctx.ignore_command(NEEDS_FOLLOWER),
            _ => ctx.ignore_command(UNSUPPORTED),
        }
    }

    fn on_disk_error(&mut self, error: DiskError, ctx: &mut Ctx<'_>) {
        match self.next_event() {
            Part::Server(server) if !server.replica.config.rules.stops_after(error) => server.look(error.name(), ctx),
            _ => ctx.halt(error.name()),
        }
    }

    fn observe(&self) -> Observation {
        match &self.part {
            Part::Server(server) => server.observe(),
            Part::Agent(_) => Observation::default(),
            Part::Faulty => Observation { role: Role::Faulty, ..Observation::default() },
        }
    }

    fn learners(&self) -> Vec<NodeId> {
        let Part::Server(server) = &self.part else { return Vec::new() };
        NodeId::all(server.replica.config.replicas()).skip(server.replica.config.servers).collect()
    }

    fn replicas(config: &Config, _: usize) -> BTreeSet<NodeId> {
        NodeId::all(config.servers).collect()
    }

    /// Clients need one agent.
    fn other_quorums(config: &Config, nodes: usize) -> Vec<VoterSet> {
        vec![Agents { first: config.replicas(), nodes }.voter_set()]
    }

    fn details(&self) -> Vec<(&'static str, String)> {
        match &self.part {
            Part::Server(server) => server.details(),
            Part::Agent(agent) => agent.details(),
            Part::Faulty => Vec::new(),
        }
    }
}
