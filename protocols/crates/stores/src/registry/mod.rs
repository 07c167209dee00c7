//! A coordination service on Raft: entries with revisions, watches, sessions with leases, and locks
//! with fencing tokens.
//!
//! Sources: etcd's "API guarantees"; Burrows, "The Chubby lock service for loosely-coupled
//! distributed systems", OSDI 2006.
//!
//! The first nodes are servers. The last are agents: applications with the service's client
//! library, which clients ask. Every agent keeps a session and stands for *primary*, a lock that
//! its owner keeps while its session lasts. What it does for clients is its recipe:
//!
//! - `direct`: it hands each operation to the servers.
//! - `cache`: it answers reads from a copy that a watch keeps up to date.
//! - `lock`: it reads an object from a store, changes it and writes it back, under a lock. The
//!   store is the node after the servers. So the lock is judged by what it protects.
//!
//! An owner can be paused between its lease check and its write, without any clock error or bug in
//! the lock service. Only the store can reject that late write, by its fencing token. It must also
//! record the tokens of reads, or the write can land between the next owner's read and write.

use shaketable_sim::base::id::{Key, NodeId, RequestId};
use shaketable_sim::base::time::{Ppm, Span};
use shaketable_sim::facts::{Milestone, VoterSet};
use shaketable_sim::spec::any::{self, Any};

mod agent;
pub mod bugs;
mod catalogue;
mod hunt;
pub mod invariants;
pub mod machine;
mod milestones;
mod partial;
pub mod rules;
mod server;
mod store;
pub mod types;

pub use catalogue::{PARAMS, config, descriptor};

use shaketable_protocols::shared::coordination::{Agents, Expiry};
use shaketable_protocols::shared::replicated::ByRules;

use crate::host::layer::{Call, Layer, LayerCtx};
use crate::host::{self, Host};
use agent::Agent;
use machine::{Machine, Op, Ret, Step};
use rules::Rules;
use server::Server;
use store::Store;
use types::{Msg, Record};

/// A node.
pub type Registry = Host<Part>;

/// The configuration of a node.
pub type Config = host::Config<Settings>;

/// The part of a node in the system.
#[derive(Clone, Debug)]
pub enum Part {
    /// It has a replica, serves watches and, as leader, keeps the leases.
    Server(Box<Server>),
    /// It keeps the objects that locks protect.
    Store(Box<Store>),
    /// It works for clients.
    Agent(Box<Agent>),
}

/// The parameters of a registry.
#[derive(Clone, Copy, Debug)]
pub struct Settings {
    servers: usize,
    recipe: Recipe,
    /// How long a session lasts after a renewal.
    lease: Span,
    /// The drift that an agent allows for when it trusts its lease.
    clock_bound: Ppm,
    /// Number of events that a compaction keeps.
    history: usize,
    /// How long an agent takes between reading an object and writing it back.
    work: Span,
    rules: &'static dyn Rules,
}

/// What agents do for clients.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Recipe {
    Direct,
    Cache { fresh: bool },
    Lock { tokens: bool },
}

/// The timers of a part.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// A leader counts leases down; an agent renews its own, and repeats what has no answer.
    Tick,
    /// An agent has worked on this object.
    Worked(Key),
}

type Ctx<'a, 'c> = LayerCtx<'a, 'c, Part>;

impl Settings {
    fn store(&self) -> Option<NodeId> {
        matches!(self.recipe, Recipe::Lock { .. }).then(|| NodeId::at(self.servers))
    }

    fn agents(&self, nodes: usize) -> Agents {
        Agents { first: self.servers + usize::from(self.store().is_some()), nodes }
    }

    /// Returns the server that an agent tries after this one.
    fn next_server(&self, server: NodeId) -> NodeId {
        NodeId::at((server.index() + 1) % self.servers)
    }

    fn tick(&self) -> Span {
        Expiry::interval(self.lease)
    }

    /// How long it may take after a heal until every agent has a session and has caught up: a
    /// leader is elected, and the agent tries every server.
    fn recovery(&self) -> Span {
        Span::secs(2) + self.lease.times(self.servers as u64)
    }

    fn call(&self, step: Step, ctx: &mut Ctx<'_, '_>) -> Call {
        ctx.call(0, Op { step, rules: ByRules(self.rules) })
    }
}

impl Layer for Part {
    type Config = Settings;
    type Store = Machine;
    type Service = Any;
    type Msg = Msg;
    type Timer = Timer;
    type Record = Record;
    type Invariants = invariants::Guarantees;

    const MILESTONES: &'static [Milestone] = milestones::OF_NODES;

    fn other_quorums(config: &Config, nodes: usize) -> Vec<VoterSet> {
        let store = config.layer.store().map(|store| VoterSet::majority([store].into()));
        store.into_iter().chain([config.layer.agents(nodes).voter_set()]).collect()
    }

    /// An owner that is heard and hears nothing keeps its lock for its grace period and a lease.
    fn blocks_for(config: &Settings) -> Span {
        config.lease.times(4) + config.work
    }

    fn boot(config: &Settings, records: Option<Vec<Record>>, ctx: &mut LayerCtx<'_, '_, Self>) -> Self {
        if config.store() == Some(ctx.me()) {
            return Part::Store(Box::new(Store::boot(*config, records, ctx)));
        }
        ctx.set_timer(Timer::Tick, config.tick());
        if ctx.groups().is_empty() {
            Part::Agent(Box::new(Agent::boot(*config, ctx)))
        } else {
            Part::Server(Box::new(Server::new(*config)))
        }
    }

    fn direct(_: &any::Op, _: usize) -> Option<(usize, Op)> {
        None
    }

    fn answer(_: Ret) -> any::Ret {
        unreachable!("no client asks the group")
    }

    fn on_request(&mut self, id: RequestId, op: any::Op, ctx: &mut LayerCtx<'_, '_, Self>) {
        let config = match self {
            Part::Agent(agent) => return agent.on_request(id, op, ctx),
            Part::Server(server) => &server.config,
            Part::Store(store) => &store.config,
        };
        ctx.reject(id, Some(config.agents(ctx.nodes()).home(id)));
    }

    fn on_message(&mut self, from: NodeId, msg: Msg, ctx: &mut LayerCtx<'_, '_, Self>) {
        match self {
            Part::Server(server) => server.on_message(from, msg, ctx),
            Part::Store(store) => store.on_message(from, msg, ctx),
            Part::Agent(agent) => agent.on_message(from, msg, ctx),
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut LayerCtx<'_, '_, Self>) {
        match self {
            Part::Server(server) => server.tick(ctx),
            Part::Agent(agent) => agent.on_timer(timer, ctx),
            Part::Store(_) => {}
        }
    }

    fn on_return(&mut self, call: Call, ret: Ret, ctx: &mut LayerCtx<'_, '_, Self>) {
        match self {
            Part::Server(server) => server.on_return(call, ret, ctx),
            Part::Agent(agent) => agent.on_return(call, ret, ctx),
            Part::Store(_) => {}
        }
    }

    fn on_advanced(&mut self, _: usize, restored: bool, ctx: &mut LayerCtx<'_, '_, Self>) {
        if let Part::Server(server) = self {
            server.on_advanced(restored, ctx);
        }
    }
}
