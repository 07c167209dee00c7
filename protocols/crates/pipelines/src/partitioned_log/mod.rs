//! A partitioned log after Apache Kafka: leaders, in-sync replicas (ISR), consumer groups and
//! transactions.
//!
//! - *Controllers* replicate the metadata with Raft. They elect partition leaders, and are also
//!   the group coordinator and the transaction coordinator.
//! - *Brokers* store partitions. Followers fetch from the leader. The *high watermark* is the
//!   offset that every member of the ISR has reached; records below it are committed.
//! - *Agents* run the client library. They produce and poll for clients, and each is a member of
//!   one consumer group.
//!
//! Differences from the documentation of Kafka 4.0 and 4.1, and from KIP-966:
//!
//! - Group offsets and transaction state are in the controller quorum, not in internal topics.
//! - Eligible leader replicas (ELR) are always on. They are optional in 4.0, and the default in
//!   4.1.
//! - If all of the ISR and ELR have restarted, the most complete log is elected, not the last known
//!   leader.
//! - A producer has one record in flight per partition, not up to five requests. Idempotence and
//!   transactions work with any `acks`, whereas Kafka requires `acks=all`.
//! - `flush-messages` also syncs at a leader change, and ignores background syncs. Kafka counts
//!   since any flush.
//! - Consumers always read committed records. Kafka's default is `read_uncommitted`.
//! - Retention is by record count and only below the group's offset, not by time or size.

use shaketable_sim::base::id::{NodeId, RequestId};
use shaketable_sim::base::time::Span;
use shaketable_sim::facts::{Milestone, VoterSet};

mod broker;
mod bugs;
mod catalogue;
mod consumer;
mod controller;
mod group;
mod invariants;
mod leader;
mod log;
mod machine;
mod messages;
mod metadata;
mod milestones;
mod producer;
mod replica;
mod rules;

pub use catalogue::descriptor;

use log::Epoch;
use shaketable_protocols::shared::coordination::{Agents, Expiry};
use shaketable_protocols::shared::replicated::ByRules;
use shaketable_protocols::shared::slice::Shared;
use shaketable_stores::host::layer::{Call, Layer, LayerCtx};
use shaketable_stores::host::{self, Host};

use super::all_of;
use super::records::{self, Topic};
use broker::Broker;
use consumer::Consumer;
use controller::Controller;
use machine::{Command, Outcome, Quorum, Step};
use messages::{JournalRecord, Msg};
use metadata::{Metadata, TopicConfig};
use producer::Producer;
use rules::Rules;

type Server = Host<Part>;
type Config = host::Config<Settings>;
type Ctx<'a, 'c> = LayerCtx<'a, 'c, Part>;

/// The role of a node.
#[derive(Clone, Debug)]
enum Part {
    Controller(Box<Controller>),
    Broker(Box<Broker>),
    Agent(Box<Agent>),
}

/// The client library.
#[derive(Clone, Debug)]
struct Agent {
    settings: Settings,
    metadata: Cache,
    producer: Producer,
    consumer: Consumer,
}

#[derive(Clone, Copy, Debug)]
struct Settings {
    controllers: usize,
    topic: TopicConfig,
    /// `min-insync-replicas` as configured. `topic` has it bounded by the replication factor.
    configured_min_isr: usize,
    acks: Acks,
    /// The number of unsynced records at which a replica syncs, before they count towards the high
    /// watermark.
    flush_messages: Option<u64>,
    flush_interval: Span,
    retention: Option<u64>,
    replica_lag: Span,
    broker_session: Span,
    member_session: Span,
    transaction_timeout: Span,
    imbalance_check: Span,
    rules: &'static dyn Rules,
}

/// When a send outside a transaction completes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Acks {
    /// When the agent has sent it. The leader does not respond.
    None,
    /// When the leader has appended it.
    Leader,
    /// When it is committed.
    All,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    /// Heartbeats and retries; at a controller, the expiry of broker sessions.
    Tick,
    Flush,
    ExpireMembers,
    ExpireTransactions,
    CheckImbalance,
}

/// What a replica knows of its broker.
struct Env<'a> {
    settings: &'a Settings,
    metadata: &'a Metadata,
    broker_epoch: Epoch,
}

/// The latest metadata that a broker or an agent has received.
#[derive(Clone, Debug)]
struct Cache(Shared<Metadata>);

impl Cache {
    fn new() -> Cache {
        Cache(Shared::one(Metadata::default()))
    }

    fn get(&self) -> &Metadata {
        &self.0[0]
    }

    /// Keeps `image` if it is newer, and returns whether it is.
    fn update(&mut self, image: &Shared<Metadata>) -> bool {
        let is_newer = image[0].version > self.get().version;
        if is_newer {
            self.0 = image.clone();
        }
        is_newer
    }

    /// Sends a heartbeat. The active controller responds if it has newer metadata.
    fn heartbeat(&self, settings: &Settings, ctx: &mut Ctx<'_, '_>) {
        let version = self.get().version;
        NodeId::all(settings.controllers).for_each(|controller| ctx.send(controller, Msg::Heartbeat { version }));
        ctx.set_timer(Timer::Tick, settings.tick());
    }
}

impl Settings {
    fn tick(&self) -> Span {
        Expiry::interval(self.broker_session.min(self.member_session))
    }

    /// Returns the number of ticks in a timeout.
    fn ticks(&self, timeout: Span) -> u64 {
        timeout.as_nanos().div_ceil(self.tick().as_nanos())
    }

    fn agents(&self, nodes: usize) -> Agents {
        Agents { first: self.controllers + self.topic.brokers, nodes }
    }

    /// Returns the time for an election of the active controller, and for every timeout to expire.
    fn recovery(&self) -> Span {
        Span::secs(3)
            + (self.broker_session + self.member_session).times(2)
            + self.transaction_timeout
            + self.replica_lag
    }

    fn call(&self, step: Step, ctx: &mut Ctx<'_, '_>) -> Call {
        ctx.call(0, Command { step, topic: self.topic, rules: ByRules(self.rules) })
    }
}

impl Layer for Part {
    type Config = Settings;
    type Store = Quorum;
    type Service = Topic;
    type Msg = Msg;
    type Timer = Timer;
    type Record = JournalRecord;
    type Invariants = invariants::Monitor;

    const MILESTONES: &'static [Milestone] = milestones::WITH_RAFT;

    /// Any broker may be the only eligible leader of a partition, so liveness needs all of them.
    fn other_quorums(config: &Config, nodes: usize) -> Vec<VoterSet> {
        vec![all_of(config.layer.topic.all_brokers()), config.layer.agents(nodes).voter_set()]
    }

    /// A broker with an empty disk fetches its partitions again (KIP-903). Each committed record is
    /// on at least the minimum number of in-sync replicas.
    fn replaceable_disks(config: &Config, _: usize) -> Option<VoterSet> {
        let topic = config.layer.topic;
        Some(VoterSet { members: topic.all_brokers().collect(), quorum: topic.brokers + 1 - topic.min_isr })
    }

    fn blocks_for(settings: &Settings) -> Span {
        settings.recovery()
    }

    fn boot(settings: &Settings, records: Option<Vec<JournalRecord>>, ctx: &mut Ctx<'_, '_>) -> Self {
        if !ctx.groups().is_empty() {
            return Part::Controller(Box::new(Controller::boot(*settings, ctx)));
        }
        let metadata = Cache::new();
        metadata.heartbeat(settings, ctx);
        if ctx.me().index() < settings.agents(ctx.nodes()).first {
            return Part::Broker(Box::new(Broker::boot(*settings, metadata, records.unwrap_or_default(), ctx)));
        }
        let (producer, consumer) = (Producer::new(*settings), Consumer::new(*settings));
        Part::Agent(Box::new(Agent { settings: *settings, metadata, producer, consumer }))
    }

    fn direct(_: &records::Op, _: usize) -> Option<(usize, Command)> {
        None
    }

    fn answer(_: Outcome) -> records::Ret {
        unreachable!("clients send no requests to the controller quorum")
    }

    fn on_request(&mut self, id: RequestId, op: records::Op, ctx: &mut Ctx<'_, '_>) {
        let settings = match self {
            Part::Agent(agent) => return agent.producer.on_request(id, op, agent.metadata.get(), ctx),
            Part::Controller(controller) => &controller.settings,
            Part::Broker(broker) => &broker.settings,
        };
        ctx.reject(id, Some(settings.agents(ctx.nodes()).home(id)));
    }

    fn on_message(&mut self, from: NodeId, msg: Msg, ctx: &mut Ctx<'_, '_>) {
        match self {
            Part::Controller(controller) => controller.on_message(from, msg, ctx),
            Part::Broker(broker) => broker.on_message(from, msg, ctx),
            Part::Agent(agent) => agent.on_message(msg, ctx),
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Ctx<'_, '_>) {
        match self {
            Part::Controller(controller) => controller.on_timer(timer, ctx),
            Part::Broker(broker) => broker.on_timer(timer, ctx),
            Part::Agent(agent) => {
                agent.metadata.heartbeat(&agent.settings, ctx);
                agent.producer.tick(agent.metadata.get(), ctx);
                agent.consumer.tick(agent.metadata.get(), ctx);
            }
        }
    }

    fn on_return(&mut self, call: Call, outcome: Outcome, ctx: &mut Ctx<'_, '_>) {
        if let Outcome::Changed(changes) = &outcome {
            changes.iter().for_each(|change| ctx.reached(milestones::of(*change)));
        }
        match self {
            Part::Controller(controller) => controller.on_return(call),
            Part::Broker(broker) => broker.on_return(call),
            Part::Agent(agent) => {
                agent.consumer.on_return(call);
                agent.producer.on_return(call, outcome, agent.metadata.get(), ctx);
            }
        }
    }

    fn on_applied(&mut self, _: usize, ctx: &mut Ctx<'_, '_>) {
        if let Part::Controller(controller) = self {
            controller.on_applied(ctx);
        }
    }
}

impl Agent {
    fn on_message(&mut self, msg: Msg, ctx: &mut Ctx<'_, '_>) {
        match msg {
            Msg::Metadata(image) if self.metadata.update(&image) => self.consumer.on_metadata(self.metadata.get(), ctx),
            Msg::Produced { partition, record, offset } => self.producer.on_produced(partition, record, offset, ctx),
            Msg::Polled { client: Some(op), partition, batch, .. } => {
                self.producer.on_polled(op, partition, batch, ctx)
            }
            Msg::Polled { client: None, partition, offset, batch } => {
                self.consumer.on_polled(partition, offset, &batch, self.metadata.get(), ctx);
            }
            _ => {}
        }
    }
}
