//! A task manager, and its subtask: a source, the `count` operator and a sink.

use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::base::sorted::Map;

use super::channel::{Element, InputGate, Window};
use super::ids::{Attempt, CheckpointId};
use super::messages::{Checkpoint, Deployment, JobMsg, Msg};
use super::rules::Rules;
use super::sink::Sink;
use super::{Config, Ctx, milestones};
use crate::Tick;
use crate::log_server::{LOG_SERVER, Output};
use crate::records::Offset;

/// The number of unacknowledged elements of a channel above which a source stops reading.
const BACKPRESSURE: usize = 128;

#[derive(Clone, Debug)]
pub(super) struct TaskManager {
    config: Config,
    /// A random number that identifies this process. A restarted one cannot resume an attempt.
    incarnation: u64,
    subtask: Option<Subtask>,
}

#[derive(Clone, Debug)]
struct Subtask {
    rules: &'static dyn Rules,
    attempt: Attempt,
    job_manager: NodeId,
    /// The task manager of each subtask, and the source's channel to its operator.
    peers: Vec<(NodeId, Window<Element>)>,
    offsets: Map<Key, Offset>,
    gate: InputGate,
    counts: Map<Key, u64>,
    sink: Sink,
    /// This subtask's part of the latest checkpoint that was triggered.
    snapshot: Checkpoint,
    stage: Stage,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Stage {
    Aligning,
    Flushing,
    Acknowledged,
}

/// Returns the subtask whose operator owns a key. If possible, that is not the subtask whose source
/// reads the partition.
fn owner(key: Key, parallelism: usize) -> usize {
    (key.index() + 1) % parallelism
}

impl TaskManager {
    pub(super) fn new(config: Config, ctx: &mut Ctx<'_>) -> TaskManager {
        TaskManager { config, incarnation: ctx.rng().next(), subtask: None }
    }

    fn attempt(&self) -> Attempt {
        self.subtask.as_ref().map_or(0, |subtask| subtask.attempt)
    }

    pub(super) fn tick(&mut self, ctx: &mut Ctx<'_>) {
        ctx.set_timer(Tick, self.config.tick());
        for job_manager in (1..=self.config.job_managers).map(NodeId::at) {
            ctx.send(job_manager, Msg::Heartbeat { incarnation: self.incarnation, attempt: self.attempt() });
        }
        self.subtask.iter().for_each(|subtask| subtask.tick(ctx));
    }

    pub(super) fn on_message(&mut self, from: NodeId, msg: Msg, ctx: &mut Ctx<'_>) {
        let Msg::Job(attempt, msg) = msg else { return };
        match msg {
            JobMsg::Deploy(deployment) if attempt > self.attempt() => {
                if let Some(index) = deployment.slots.iter().position(|slot| *slot == (ctx.me(), self.incarnation)) {
                    let subtask = Subtask::new(&self.config, attempt, from, index, &deployment, ctx);
                    self.subtask.insert(subtask).tick(ctx);
                }
            }
            msg => {
                if let Some(subtask) = self.subtask.as_mut().filter(|subtask| subtask.attempt == attempt) {
                    subtask.on_message(from, msg, ctx);
                }
            }
        }
    }
}

impl Subtask {
    /// Takes this subtask's share of the checkpoint, which may have had another parallelism.
    fn new(
        config: &Config,
        attempt: Attempt,
        job_manager: NodeId,
        index: usize,
        deployment: &Deployment,
        ctx: &Ctx<'_>,
    ) -> Subtask {
        let (rules, parallelism) = (config.rules, deployment.slots.len());
        let (restored, partitions) =
            (deployment.checkpoint.clone().unwrap_or_default(), (0..config.partitions).map(Key::at));
        let offset = |key| (key, restored.offsets.get(&key).map_or(0, |offset| rules.restored_offset(*offset)));
        let count = |key| (key, restored.counts.get(&key).copied().unwrap_or(0));
        Subtask {
            rules,
            attempt,
            job_manager,
            peers: deployment.slots.iter().map(|(node, _)| (*node, Window::new())).collect(),
            offsets: partitions.clone().filter(|key| key.index() % parallelism == index).map(offset).collect(),
            gate: InputGate::new(parallelism),
            counts: partitions.filter(|key| owner(*key, parallelism) == index).map(count).collect(),
            sink: Sink::new(attempt, (index, parallelism), &restored.transactions, rules, ctx),
            snapshot: Checkpoint::default(),
            stage: Stage::Acknowledged,
        }
    }

    fn send(&self, to: NodeId, msg: JobMsg, ctx: &mut Ctx<'_>) {
        ctx.send(to, Msg::Job(self.attempt, msg));
    }

    /// Polls the input, and retransmits all that is unacknowledged.
    fn tick(&self, ctx: &mut Ctx<'_>) {
        if !self.sink.has_backlog(BACKPRESSURE)
            && self.peers.iter().all(|(_, channel)| channel.elements.len() <= BACKPRESSURE)
        {
            for (&partition, &offset) in self.offsets.iter() {
                self.send(LOG_SERVER, JobMsg::Fetch { partition, offset }, ctx);
            }
        }
        (0..self.peers.len()).for_each(|peer| self.send_buffer(peer, ctx));
        self.sink.send_writes(ctx);
        self.sink.send_commit(ctx);
    }

    fn send_buffer(&self, peer: usize, ctx: &mut Ctx<'_>) {
        let (node, channel) = &self.peers[peer];
        if !channel.elements.is_empty() && ctx.backlog(*node) == 0 {
            self.send(*node, JobMsg::Buffer(channel.clone()), ctx);
        }
    }

    fn on_message(&mut self, from: NodeId, msg: JobMsg, ctx: &mut Ctx<'_>) {
        match (msg, self.peers.iter().position(|(node, _)| *node == from)) {
            (JobMsg::Fetched { partition, offset, first, values }, _) => {
                if let Some(position) = self.offsets.get_mut(&partition).filter(|position| **position == offset) {
                    *position = first + values.len() as Offset;
                    let peer = owner(partition, self.peers.len());
                    self.peers[peer]
                        .1
                        .elements
                        .extend(values.into_iter().map(|value| Element::Record(partition, value)));
                    self.send_buffer(peer, ctx);
                }
            }
            (JobMsg::TriggerCheckpoint(id), _) => self.on_trigger(id, ctx),
            (JobMsg::CheckpointComplete(id), _) => self.sink.on_checkpoint(id, true, ctx),
            (JobMsg::Buffer(buffer), Some(peer)) => {
                let received = self.gate.receive(peer, &buffer);
                self.send(from, JobMsg::Received(received), ctx);
                self.process(ctx);
            }
            (JobMsg::Received(received), Some(peer)) => self.peers[peer].1.acknowledge(received),
            (msg, _) => self.sink.on_message(&msg, ctx),
        }
        if self.stage == Stage::Flushing && self.sink.is_ready() {
            self.stage = Stage::Acknowledged;
            self.acknowledge(ctx);
            self.sink.on_checkpoint(self.snapshot.id, false, ctx);
        }
    }

    fn acknowledge(&self, ctx: &mut Ctx<'_>) {
        self.send(self.job_manager, JobMsg::AcknowledgeCheckpoint(Box::new(self.snapshot.clone())), ctx);
    }

    /// Records the source's offsets, and emits the barrier on all channels.
    fn on_trigger(&mut self, id: CheckpointId, ctx: &mut Ctx<'_>) {
        if id > self.snapshot.id {
            self.snapshot = Checkpoint { id, offsets: self.offsets.clone(), ..Checkpoint::default() };
            self.stage = Stage::Aligning;
            for peer in 0..self.peers.len() {
                self.peers[peer].1.elements.push(Element::Barrier(id));
                self.send_buffer(peer, ctx);
            }
        } else if id == self.snapshot.id && self.stage == Stage::Acknowledged {
            self.acknowledge(ctx);
        }
    }

    /// Runs the operator on all input that the alignment does not hold back.
    fn process(&mut self, ctx: &mut Ctx<'_>) {
        let (mut aligned, mut has_written) = (None, false);
        while let Some(element) = self.gate.next(self.rules) {
            match element {
                Element::Record(partition, value) => {
                    let count = self.counts.get_or_default(partition);
                    self.sink.write(Output { partition, origin: *count, value });
                    (*count, has_written) = (*count + 1, true);
                }
                Element::Barrier(id) => aligned = Some(id),
            }
            if let Some(id) = aligned.take_if(|_| self.rules.snapshots_before_resuming()) {
                self.take_snapshot(id);
            }
        }
        aligned.into_iter().for_each(|id| self.take_snapshot(id));
        if self.gate.is_blocking() {
            ctx.reached(milestones::BLOCKED);
        }
        if has_written {
            self.sink.send_writes(ctx);
        }
    }

    fn take_snapshot(&mut self, id: CheckpointId) {
        // Otherwise the source has moved on to a newer checkpoint, so this one has expired.
        if id == self.snapshot.id {
            (self.snapshot.counts, self.snapshot.transactions) = (self.counts.clone(), self.sink.pre_commit(id));
            self.stage = Stage::Flushing;
        }
    }
}
