//! Message queues on Raft, with acknowledgements: each message is delivered at least once.
//!
//! Source: RabbitMQ's guides "Quorum Queues" and "Consumer Acknowledgements and Publisher
//! Confirms". Unlike RabbitMQ, these queues deduplicate repeated publications. And unlike RabbitMQ
//! 3.13 without a delivery limit, they never requeue a message at the back.
//!
//! The first nodes are servers, one group for all queues. The others are agents: applications,
//! which clients ask.
//!
//! 1. For `enqueue`, an agent *publishes* a message. It is confirmed when it is applied.
//! 2. For `dequeue`, it *takes* a message, works on it, answers with it, and then *settles* it. Or
//!    it *returns* the message and takes again.
//! 3. It tells the servers what it works on. The leader *suspects* the consumer of a delivery of
//!    which it hears nothing, and the message is ready again, ahead of those never delivered.
//! 4. A message that comes back too often becomes a *dead letter*.

use serde::Serialize;
use shaketable_sim::base::id::{NodeId, OpId, RequestId};
use shaketable_sim::base::time::{Ppm, Span};
use shaketable_sim::facts::{Milestone, VoterSet};
use shaketable_sim::node::Message;
use shaketable_sim::spec::any::{self, Any};

mod agent;
pub mod bugs;
mod catalogue;
mod hunt;
pub mod invariants;
pub mod machine;
mod milestones;
pub mod rules;
mod server;

pub use catalogue::{PARAMS, config, descriptor};

use shaketable_protocols::shared::coordination::{Agents, Expiry};
use shaketable_protocols::shared::replicated::ByRules;

use crate::host::layer::{Call, Layer, LayerCtx};
use crate::host::{self, Host};
use agent::Agent;
use machine::{Deliveries, Op, Ret, Step};
use rules::Rules;
use server::Server;

/// A node.
pub type Broker = Host<Part>;

/// The configuration of a node.
pub type Config = host::Config<Settings>;

/// The part of a node in the system.
#[derive(Clone, Debug)]
pub enum Part {
    /// It has a replica and, as leader, watches the consumers.
    Server(Server),
    /// It publishes and consumes for clients.
    Agent(Agent),
}

/// The parameters of the queues.
#[derive(Clone, Copy, Debug)]
pub struct Settings {
    servers: usize,
    /// How long a leader waits for a sign that a consumer works on a delivery.
    suspect_after: Span,
    /// How long a consumer works on a message.
    work: Span,
    /// How often a consumer returns a message.
    rejects: Ppm,
    /// How often a message is delivered, at most.
    limit: Option<u32>,
    rules: &'static dyn Rules,
}

/// An agent tells the servers that it works on these operations of clients. It may not know their
/// deliveries yet.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct Alive(pub Vec<OpId>);

impl Message for Alive {
    fn kind(&self) -> &'static str {
        "Alive"
    }

    fn is_routine(&self) -> bool {
        true
    }
}

/// The timers of a part.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// An agent tells what it works on; a leader looks for what nobody works on.
    Tick,
    /// An agent has worked on the delivery with this tag.
    Worked(machine::Tag),
}

type Ctx<'a, 'c> = LayerCtx<'a, 'c, Part>;

impl Settings {
    fn agents(&self, nodes: usize) -> Agents {
        Agents { first: self.servers, nodes }
    }

    /// How long it may take after a heal until what nobody works on is ready again: a leader is
    /// elected, and waits for the consumer.
    fn recovery(&self) -> Span {
        Span::secs(3) + self.suspect_after.times(2)
    }

    fn await_tick(&self, ctx: &mut Ctx<'_, '_>) {
        ctx.set_timer(Timer::Tick, Expiry::interval(self.suspect_after));
    }

    fn call(&self, step: Step, ctx: &mut Ctx<'_, '_>) -> Call {
        ctx.call(0, Op { step, limit: self.limit, rules: ByRules(self.rules) })
    }
}

impl Layer for Part {
    type Config = Settings;
    type Store = Deliveries;
    type Service = Any;
    type Msg = Alive;
    type Timer = Timer;
    type Record = ();
    type Invariants = invariants::Messages;

    const MILESTONES: &'static [Milestone] = milestones::OF_NODES;

    fn other_quorums(config: &Config, nodes: usize) -> Vec<VoterSet> {
        vec![config.layer.agents(nodes).voter_set()]
    }

    /// A client whose agent is gone waits until its message is ready again.
    fn blocks_for(config: &Settings) -> Span {
        config.suspect_after.times(4) + config.work
    }

    fn boot(config: &Settings, _: Option<Vec<()>>, ctx: &mut LayerCtx<'_, '_, Self>) -> Self {
        config.await_tick(ctx);
        if ctx.groups().is_empty() { Part::Agent(Agent::new(*config)) } else { Part::Server(Server::new(*config)) }
    }

    fn direct(_: &any::Op, _: usize) -> Option<(usize, Op)> {
        None
    }

    fn answer(_: Ret) -> any::Ret {
        unreachable!("no client asks the group")
    }

    fn on_request(&mut self, id: RequestId, op: any::Op, ctx: &mut LayerCtx<'_, '_, Self>) {
        match (self, op) {
            (Part::Agent(agent), any::Op::Queue(op)) => agent.on_request(id, op, ctx),
            (Part::Agent(_), _) => ctx.reject(id, None),
            (Part::Server(server), _) => ctx.reject(id, Some(server.config.agents(ctx.nodes()).home(id))),
        }
    }

    fn on_message(&mut self, from: NodeId, Alive(ops): Alive, ctx: &mut LayerCtx<'_, '_, Self>) {
        if let Part::Server(server) = self {
            server.on_alive(from, &ops, ctx);
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut LayerCtx<'_, '_, Self>) {
        match (self, timer) {
            (Part::Server(server), _) => server.tick(ctx),
            (Part::Agent(agent), Timer::Tick) => agent.tick(ctx),
            (Part::Agent(agent), Timer::Worked(tag)) => agent.on_worked(tag, ctx),
        }
    }

    fn on_return(&mut self, call: Call, ret: Ret, ctx: &mut LayerCtx<'_, '_, Self>) {
        if let Ret::Returned { dead } = ret {
            (0..dead).for_each(|_| ctx.reached(milestones::DEAD));
        }
        if let Part::Agent(agent) = self {
            agent.on_return(call, ret, ctx);
        }
    }
}
