//! At-least-once stream processing after Apache Storm: tuple trees and ackers.
//!
//! The *spout* reads the input and emits a root tuple for each record. A `split` bolt emits child
//! tuples that are *anchored* to it, and a `sink` bolt writes each child to an output. An *acker*
//! keeps the XOR of the ids of all tuples that were emitted or acked in a tree; it is zero when the
//! tree is complete. The spout replays a tree that does not complete in time.

use std::collections::BTreeSet;

use serde::Serialize;
use shaketable_sim::base::id::{Key, NodeId, RequestId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::base::time::Span;
use shaketable_sim::facts::{Milestone, VoterSet};
use shaketable_sim::node::{self, Message, Node, Recovered};

mod bolts;
mod bugs;
mod catalogue;
mod invariants;
mod milestones;
mod rules;
mod spout;

pub use catalogue::descriptor;

use shaketable_protocols::shared::coordination::Expiry;

use super::log_server::{JobState, LOG_SERVER, LogServer, Output, Record, Topics};
use super::records::{Offset, Op, Topic};
use super::{Tick, all_of};
use bolts::{Acker, Worker};
use rules::Rules;
use spout::Spout;

type Ctx<'a> = node::Ctx<'a, Part>;

/// The random id of a tuple. That of the root tuple also names its tree.
type TupleId = u64;

const SPOUT: NodeId = NodeId::at(1);
const FIRST_ACKER: usize = 2;

/// A node. Its only timer ticks five times per message timeout.
#[derive(Clone, Debug)]
struct Part {
    config: Config,
    role: Role,
}

#[derive(Clone, Debug)]
enum Role {
    LogServer(LogServer<Offsets>),
    Spout(Spout),
    Acker(Acker),
    Worker(Worker),
}

#[derive(Clone, Copy, Debug)]
struct Config {
    partitions: usize,
    ackers: usize,
    fan_out: usize,
    message_timeout: Span,
    max_spout_pending: usize,
    rules: &'static dyn Rules,
}

impl Config {
    /// Returns the time for 20 replays of a tuple.
    fn recovery(&self) -> Span {
        self.message_timeout.times(24)
    }

    fn acker(&self, root: TupleId) -> NodeId {
        NodeId::at(FIRST_ACKER + (root % self.ackers as u64) as usize)
    }

    /// Chooses a worker at random, as a shuffle grouping does.
    fn any_worker(&self, ctx: &mut Ctx<'_>) -> NodeId {
        let (first, last) = (FIRST_ACKER + self.ackers, ctx.nodes() - 1);
        NodeId::at(ctx.rng().between(first as u64, last as u64) as usize)
    }
}

#[derive(Clone, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
enum Msg {
    /// Commits the spout's offset, and asks for records. Offset 0 means the committed offset.
    Fetch {
        partition: Key,
        offset: Offset,
        commit: Offset,
    },
    Fetched {
        partition: Key,
        offset: Offset,
        first: Offset,
        values: Vec<u64>,
    },
    /// A root tuple, for the `split` bolt.
    Split {
        root: TupleId,
        record: Output,
    },
    /// A child tuple, for the `sink` bolt. Without an anchor, it belongs to no tree.
    Sink {
        anchor: Option<(TupleId, TupleId)>,
        record: Output,
    },
    Write {
        batch: u64,
        records: Vec<Output>,
    },
    Written {
        batch: u64,
    },
    AckInit {
        root: TupleId,
    },
    /// The XOR of the id of an acked tuple and the ids of its children.
    Ack {
        root: TupleId,
        xor: u64,
    },
    TreeComplete {
        root: TupleId,
    },
}

const MESSAGES: &[&str] = &["Fetch", "Fetched", "Split", "Sink", "Write", "Written", "AckInit", "Ack", "TreeComplete"];

impl Message for Msg {
    fn kind(&self) -> &'static str {
        match self {
            Msg::Fetch { .. } => "Fetch",
            Msg::Fetched { .. } => "Fetched",
            Msg::Split { .. } => "Split",
            Msg::Sink { .. } => "Sink",
            Msg::Write { .. } => "Write",
            Msg::Written { .. } => "Written",
            Msg::AckInit { .. } => "AckInit",
            Msg::Ack { .. } => "Ack",
            Msg::TreeComplete { .. } => "TreeComplete",
        }
    }

    fn is_routine(&self) -> bool {
        matches!(self, Msg::Fetch { .. })
    }
}

/// The offsets that the spout has committed on the log server.
#[derive(Clone, Hash, Debug, Default, Serialize)]
struct Offsets(Map<Key, Offset>);

#[derive(Clone, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
enum Change {
    Commit(Key, Offset),
    Write(Vec<Output>),
}

impl JobState for Offsets {
    type Change = Change;

    fn apply(&mut self, change: &Change, topics: &mut Topics) {
        match change {
            Change::Commit(partition, offset) => _ = self.0.insert(*partition, *offset),
            Change::Write(records) => topics.write(records),
        }
    }

    fn consumed(&self, partition: Key, _: &Topics) -> Offset {
        self.0.get(&partition).copied().unwrap_or(0)
    }
}

fn serve(server: &mut LogServer<Offsets>, from: NodeId, msg: Msg, ctx: &mut Ctx<'_>) {
    let response = match msg {
        Msg::Fetch { partition, offset, commit } => {
            let committed = server.job.consumed(partition, &server.topics);
            if commit > committed {
                server.write(Record::Job(Change::Commit(partition, commit)), ctx);
            }
            let (first, values) = server.topics.fetch(partition, offset.max(committed), ctx);
            if values.is_empty() || !server.repeats.admit(from, (partition, offset), ctx) {
                return;
            }
            Msg::Fetched { partition, offset, first, values }
        }
        Msg::Write { batch, records } => {
            server.write(Record::Job(Change::Write(records)), ctx);
            Msg::Written { batch }
        }
        _ => return,
    };
    ctx.after_sync(|ctx| ctx.send(from, response));
}

impl Node for Part {
    type Config = Config;
    type Msg = Msg;
    type Timer = Tick;
    type Record = Record<Offsets>;
    type Service = Topic;
    type Invariants = invariants::Monitor;

    const MILESTONES: &'static [Milestone] = milestones::ALL;

    fn boot(config: &Config, disk: Recovered<Self::Record>, ctx: &mut Ctx<'_>) -> Self {
        let topics = Topics::new(config.partitions, config.partitions * config.fan_out);
        let role = match ctx.me() {
            LOG_SERVER => {
                return Part {
                    config: *config,
                    role: Role::LogServer(LogServer::boot(topics, Offsets::default(), disk)),
                };
            }
            SPOUT => Role::Spout(Spout::new(config)),
            node if node.index() < FIRST_ACKER + config.ackers => Role::Acker(Acker::new()),
            _ => Role::Worker(Worker::new()),
        };
        ctx.set_timer(Tick, Expiry::interval(config.message_timeout));
        Part { config: *config, role }
    }

    fn on_message(&mut self, from: NodeId, msg: Msg, ctx: &mut Ctx<'_>) {
        match &mut self.role {
            Role::LogServer(server) => serve(server, from, msg, ctx),
            Role::Spout(spout) => spout.on_message(msg, &self.config, ctx),
            Role::Acker(acker) => acker.on_message(&msg, &self.config, ctx),
            Role::Worker(worker) => worker.on_message(&msg, &self.config, ctx),
        }
    }

    fn on_request(&mut self, id: RequestId, op: Op, ctx: &mut Ctx<'_>) {
        match &mut self.role {
            Role::LogServer(server) => server.on_request(id, &op, ctx),
            _ => ctx.reject(id, Some(LOG_SERVER)),
        }
    }

    fn on_timer(&mut self, _: Tick, ctx: &mut Ctx<'_>) {
        ctx.set_timer(Tick, Expiry::interval(self.config.message_timeout));
        match &mut self.role {
            Role::LogServer(_) => {}
            Role::Spout(spout) => spout.tick(&self.config, ctx),
            Role::Acker(acker) => acker.tick(),
            Role::Worker(worker) => worker.flush(ctx),
        }
    }

    fn replicas(_: &Config, _: usize) -> BTreeSet<NodeId> {
        BTreeSet::from([LOG_SERVER])
    }

    /// Tasks are not reassigned, so liveness needs all nodes.
    fn other_quorums(_: &Config, nodes: usize) -> Vec<VoterSet> {
        vec![all_of(NodeId::all(nodes))]
    }
}
