//! Exactly-once stream processing after Apache Flink: aligned checkpoints and a two-phase-commit
//! sink.
//!
//! Each task manager runs one subtask of the job `source → count → sink`. A source reads input
//! partitions and sends each record to the subtask that owns its key, which is its partition. The
//! `count` operator numbers the records of each key, and the sink writes them in transactions.
//!
//! The job manager with the lease triggers a checkpoint. Sources record their offsets and emit a
//! *barrier*; an operator takes its snapshot once the barrier has arrived on all channels. When the
//! checkpoint is stored, sinks commit. After a failure, a new *attempt* restores the last
//! checkpoint.
//!
//! That attempt commits the checkpoint's transactions, and aborts all others. The log server, which
//! also stores the checkpoint and the lease, ignores earlier attempts. Input and output have the
//! same offsets, so the `log` model checks the pipeline from end to end.

use std::collections::BTreeSet;

use shaketable_sim::base::id::{NodeId, RequestId};
use shaketable_sim::base::time::Span;
use shaketable_sim::facts::{Milestone, Observation, Role, VoterSet};
use shaketable_sim::node::{self, Node, Recovered};

mod bugs;
mod catalogue;
mod channel;
mod ids;
mod invariants;
mod job_manager;
mod messages;
mod milestones;
mod rules;
mod sink;
mod store;
mod subtask;

pub use catalogue::descriptor;

use shaketable_protocols::shared::coordination::Expiry;

use super::log_server::{LOG_SERVER, Record};
use super::records::{Op, Topic};
use super::{Tick, all_of};
use job_manager::JobManager;
use messages::Msg;
use rules::Rules;
use store::{Durable, Store};
use subtask::TaskManager;

type Ctx<'a> = node::Ctx<'a, Part>;

/// A node. Its only timer ticks five times per heartbeat timeout.
#[derive(Clone, Debug)]
enum Part {
    LogServer(Box<Store>),
    JobManager(Box<JobManager>),
    TaskManager(Box<TaskManager>),
}

#[derive(Clone, Copy, Debug)]
struct Config {
    partitions: usize,
    job_managers: usize,
    heartbeat_timeout: Span,
    checkpoint_interval: Span,
    checkpoint_timeout: Span,
    rules: &'static dyn Rules,
}

impl Config {
    fn tick(&self) -> Span {
        Expiry::interval(self.heartbeat_timeout)
    }

    /// Returns the time for a failover of the job manager, a restart, and two checkpoints.
    fn recovery(&self) -> Span {
        Span::secs(1) + self.heartbeat_timeout.times(6) + (self.checkpoint_interval + self.checkpoint_timeout).times(2)
    }
}

impl Node for Part {
    type Config = Config;
    type Msg = Msg;
    type Timer = Tick;
    type Record = Record<Durable>;
    type Service = Topic;
    type Invariants = invariants::Monitor;

    const MILESTONES: &'static [Milestone] = milestones::ALL;

    fn boot(config: &Config, disk: Recovered<Self::Record>, ctx: &mut Ctx<'_>) -> Self {
        // Nodes start out of phase with each other.
        let phase = config.tick().as_nanos() / ctx.nodes() as u64 * (ctx.me().index() as u64 + 1);
        ctx.set_timer(Tick, Span::nanos(phase));
        match ctx.me().index() {
            0 => Part::LogServer(Box::new(Store::boot(*config, disk))),
            index if index <= config.job_managers => Part::JobManager(Box::new(JobManager::new(*config))),
            _ => Part::TaskManager(Box::new(TaskManager::new(*config, ctx))),
        }
    }

    fn on_message(&mut self, from: NodeId, msg: Msg, ctx: &mut Ctx<'_>) {
        match self {
            Part::LogServer(store) => store.on_message(from, msg, ctx),
            Part::JobManager(manager) => manager.on_message(from, msg, ctx),
            Part::TaskManager(manager) => manager.on_message(from, msg, ctx),
        }
    }

    fn on_request(&mut self, id: RequestId, op: Op, ctx: &mut Ctx<'_>) {
        match self {
            Part::LogServer(store) => store.server.on_request(id, &op, ctx),
            _ => ctx.reject(id, Some(LOG_SERVER)),
        }
    }

    fn on_timer(&mut self, _: Tick, ctx: &mut Ctx<'_>) {
        match self {
            Part::LogServer(store) => store.tick(ctx),
            Part::JobManager(manager) => manager.tick(ctx),
            Part::TaskManager(manager) => manager.tick(ctx),
        }
    }

    fn observe(&self) -> Observation {
        let role = match self {
            Part::JobManager(manager) if manager.is_leader() => Role::Leader,
            Part::JobManager(_) => Role::Follower,
            Part::LogServer(_) | Part::TaskManager(_) => Role::Peer,
        };
        Observation { role, ..Observation::default() }
    }

    fn replicas(_: &Config, _: usize) -> BTreeSet<NodeId> {
        BTreeSet::from([LOG_SERVER])
    }

    /// A job manager does not notice a cut between two task managers, so liveness needs all nodes.
    fn other_quorums(_: &Config, nodes: usize) -> Vec<VoterSet> {
        vec![all_of(NodeId::all(nodes))]
    }
}
