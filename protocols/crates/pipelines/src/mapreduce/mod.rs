//! MapReduce (Dean & Ghemawat, OSDI 2004) on the `files` protocol. Each job counts words.
//!
//! Every node runs the file system unchanged. The leading metadata server is also the *scheduler*,
//! and the chunk servers are also *workers*. All durable state of a job is in its files:
//!
//! 1. A client submits a job by uploading its input file, which has one piece per map task.
//! 2. A map attempt keeps its output in its worker's memory. A reduce attempt fetches one partition
//!    of each map output, and uploads its result under a name of its own.
//! 3. The scheduler commits the first attempt of each task that succeeds. It re-executes attempts
//!    that are lost, and starts a *speculative* attempt for one that is slow.
//! 4. It commits the job by uploading a *manifest* with the names of the committed reduce outputs.
//!
//! In the paper, reduce tasks commit by renaming, and a scheduler failure aborts the job. Here,
//! `files` has no rename, and the next scheduler restarts the job. A deposed scheduler may finish
//! it too. Both manifests are then valid, and its files stay until the job is deleted.

use std::collections::BTreeSet;

use shaketable_sim::base::id::{NodeId, RequestId};
use shaketable_sim::base::time::{Instant, Ppm, Span};
use shaketable_sim::facts::{Cluster, Command, Milestone, Observation, VoterSet};
use shaketable_sim::node::{Node, Recovered};
use shaketable_sim::{facts, node};

mod bugs;
mod catalogue;
mod file_access;
mod invariants;
mod jobs;
mod messages;
mod milestones;
mod reader;
mod rules;
mod scheduler;
mod worker;

pub use catalogue::descriptor;

use shaketable_protocols::shared::coordination::Expiry;
use shaketable_stores::files::{self, FileSystem};

use file_access::Gateway;
use jobs::{Jobs, Op};
use messages::{AttemptId, Msg};
use reader::Readers;
use rules::Rules;
use scheduler::Scheduler;
use worker::Worker;

type Ctx<'a> = node::Ctx<'a, MapReduce>;

#[derive(Clone, Debug)]
struct MapReduce {
    settings: Settings,
    files: FileSystem,
    /// A buffer for the effects of the file system. It is empty between handlers.
    effects: Vec<node::EffectOf<FileSystem>>,
    /// These three are idle on a worker. The scheduler exists only on the leader.
    gateway: Gateway,
    readers: Readers,
    scheduler: Option<Scheduler>,
    worker: Worker,
}

#[derive(Clone, Copy, Debug)]
struct Config {
    files: files::Config,
    settings: Settings,
}

#[derive(Clone, Copy, Debug)]
struct Settings {
    /// The number of metadata servers. The other nodes are workers.
    servers: usize,
    reduces: usize,
    task_duration: (Span, Span),
    task_timeout: Span,
    speculate_after: Span,
    rules: &'static dyn Rules,
}

impl Settings {
    fn tick(&self) -> Span {
        Expiry::interval(self.task_timeout)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Files(<FileSystem as Node>::Timer),
    Tick,
    /// An attempt has finished its computation.
    Computed(AttemptId),
}

impl MapReduce {
    /// Runs a handler of the file system.
    fn with_files(&mut self, ctx: &mut Ctx<'_>, handler: impl FnOnce(&mut FileSystem, &mut node::Ctx<'_, FileSystem>)) {
        handler(&mut self.files, &mut ctx.collecting(&mut self.effects));
        self.gateway.pass(&mut self.effects, ctx);
    }

    /// Starts or stops the scheduler as the leadership changes, and lets it act.
    fn schedule(&mut self, ctx: &mut Ctx<'_>) {
        let Observation { role, epoch: term, .. } = self.files.observe();
        self.scheduler.take_if(|scheduler| role != facts::Role::Leader || scheduler.term != term);
        if role == facts::Role::Leader {
            let scheduler = self.scheduler.get_or_insert_with(|| Scheduler::new(self.settings, term));
            scheduler.tick(&self.files.groups()[0], ctx);
        }
    }
}

impl Node for MapReduce {
    type Config = Config;
    type Msg = Msg;
    type Timer = Timer;
    type Record = <FileSystem as Node>::Record;
    type Service = Jobs;
    type Invariants = invariants::Monitor;

    const MILESTONES: &'static [Milestone] = milestones::WITH_FILES;

    fn boot(config: &Config, disk: Recovered<Self::Record>, ctx: &mut Ctx<'_>) -> Self {
        let (files, mut effects) = ctx.nested(|ctx| FileSystem::boot(&config.files, disk, ctx));
        let (settings, mut gateway) = (config.settings, Gateway::default());
        gateway.pass(&mut effects, ctx);
        ctx.set_timer(Timer::Tick, settings.tick());
        MapReduce {
            settings,
            files,
            effects,
            gateway,
            readers: Readers::default(),
            scheduler: None,
            worker: Worker::new(settings),
        }
    }

    fn on_message(&mut self, from: NodeId, msg: Msg, ctx: &mut Ctx<'_>) {
        match msg {
            Msg::Files(msg) => self.with_files(ctx, |files, ctx| files.on_message(from, msg, ctx)),
            Msg::FileRequest { tag, op } => {
                let id = self.gateway.begin(from, tag, ctx);
                self.with_files(ctx, |files, ctx| files.on_request(id, jobs::file_op(op), ctx));
            }
            msg if self.files.groups().is_empty() => self.worker.on_message(from, msg, ctx),
            msg => {
                self.readers.on_message(&msg, ctx);
                self.scheduler.iter_mut().for_each(|scheduler| scheduler.on_message(from, &msg, ctx));
            }
        }
    }

    fn on_request(&mut self, id: RequestId, op: Op, ctx: &mut Ctx<'_>) {
        if self.files.groups().is_empty() {
            return ctx.reject(id, Some(NodeId::at((ctx.me().index() + id.attempt as usize) % self.settings.servers)));
        }
        if ctx.is_overloaded() {
            return ctx.refuse(id);
        }
        match op.write() {
            // The file system deduplicates a retry by the client's own id.
            Some(write) => self.with_files(ctx, |files, ctx| files.on_request(id, jobs::file_op(write), ctx)),
            None => self.readers.begin(id, op.job, ctx),
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Ctx<'_>) {
        match timer {
            Timer::Files(timer) => self.with_files(ctx, |files, ctx| files.on_timer(timer, ctx)),
            Timer::Computed(attempt) => self.worker.on_computed(attempt, ctx),
            Timer::Tick => {
                ctx.set_timer(Timer::Tick, self.settings.tick());
                self.worker.tick(ctx);
                self.gateway.tick(ctx);
                self.files.groups().iter().for_each(|namespace| self.readers.tick(namespace, ctx));
                self.schedule(ctx);
            }
        }
    }

    fn on_command(&mut self, command: &Command, ctx: &mut Ctx<'_>) {
        self.with_files(ctx, |files, ctx| files.on_command(command, ctx));
    }

    fn observe(&self) -> Observation {
        self.files.observe()
    }

    fn voter_sets(&self, cluster: Cluster) -> Vec<VoterSet> {
        self.files.voter_sets(cluster)
    }

    fn replicas(config: &Config, nodes: usize) -> BTreeSet<NodeId> {
        FileSystem::replicas(&config.files, nodes)
    }

    fn other_quorums(config: &Config, nodes: usize) -> Vec<VoterSet> {
        FileSystem::other_quorums(&config.files, nodes)
    }

    fn replaceable_disks(config: &Config, nodes: usize) -> Option<VoterSet> {
        FileSystem::replaceable_disks(&config.files, nodes)
    }

    fn clock_bound(config: &Config) -> Option<Ppm> {
        FileSystem::clock_bound(&config.files)
    }

    fn lease_length(config: &Config) -> Option<Span> {
        FileSystem::lease_length(&config.files)
    }

    fn lease_until(&self) -> Option<Instant> {
        self.files.lease_until()
    }

    fn is_restored(&self) -> bool {
        self.files.is_restored()
    }

    fn details(&self) -> Vec<(&'static str, String)> {
        self.files.details()
    }
}
