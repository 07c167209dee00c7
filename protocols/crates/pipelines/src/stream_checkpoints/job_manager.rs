//! A job manager. The holder of the lease deploys the job on the live task managers, and
//! coordinates its checkpoints. Any change of those task managers restarts the job.

use shaketable_protocols::shared::coordination::Expiry;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::sorted::Map;
use shaketable_sim::base::time::{Instant, Span};

use super::ids::{Attempt, CheckpointId};
use super::messages::{Checkpoint, Deployment, JobMsg, Msg};
use super::rules::JobStatus;
use super::{Config, Ctx, milestones};
use crate::Tick;
use crate::log_server::LOG_SERVER;

#[derive(Clone, Debug)]
pub(super) struct JobManager {
    config: Config,
    /// The incarnation and the attempt in each live task manager's last heartbeat.
    task_managers: Map<NodeId, (u64, Attempt)>,
    /// The sessions of the task managers, and that of the log server.
    sessions: Expiry<NodeId>,
    /// The latest attempt that the log server has reported.
    attempt: Attempt,
    state: State,
}

#[derive(Clone, Debug)]
enum State {
    Standby,
    /// The leadership is lost, and the log server is to be told once it responds.
    Suspended,
    Restarting {
        after: Attempt,
        nonce: u64,
    },
    Running(Box<Execution>),
}

#[derive(Clone, Debug)]
struct Execution {
    attempt: Attempt,
    deployment: Deployment,
    /// The last checkpoint that was triggered or restored, and when.
    last: (CheckpointId, Instant),
    /// The checkpoint in progress, and the task managers that have not acknowledged it.
    pending: Option<(Checkpoint, Vec<NodeId>)>,
}

impl JobManager {
    pub(super) fn new(config: Config) -> JobManager {
        JobManager { config, task_managers: Map::new(), sessions: Expiry::new(), attempt: 0, state: State::Standby }
    }

    pub(super) fn is_leader(&self) -> bool {
        matches!(self.state, State::Restarting { .. } | State::Running(_))
    }

    fn slots(&self) -> impl Iterator<Item = (NodeId, u64)> {
        self.task_managers.iter().map(|(id, (incarnation, _))| (*id, *incarnation))
    }

    pub(super) fn tick(&mut self, ctx: &mut Ctx<'_>) {
        ctx.set_timer(Tick, self.config.tick());
        ctx.send(LOG_SERVER, Msg::Renew);
        let log_server = self.is_leader().then_some(LOG_SERVER);
        for silent in self.sessions.tick(log_server.into_iter().chain(self.task_managers.keys().copied())) {
            if self.task_managers.remove(&silent).is_none() {
                self.state = State::Suspended;
            }
        }
        let is_outdated = match &self.state {
            State::Running(job) => job.attempt < self.attempt || !self.slots().eq(job.deployment.slots.iter().copied()),
            State::Restarting { after, .. } => *after + 1 < self.attempt,
            State::Standby | State::Suspended => false,
        };
        if is_outdated {
            self.prepare_restart(ctx);
        }
        match &mut self.state {
            State::Restarting { after, nonce } if !self.task_managers.is_empty() => {
                ctx.send(LOG_SERVER, Msg::Restart { after: *after, nonce: *nonce });
            }
            State::Running(job) => job.tick(&self.config, &self.task_managers, ctx),
            _ => {}
        }
    }

    fn prepare_restart(&mut self, ctx: &mut Ctx<'_>) {
        self.state = State::Restarting { after: self.attempt, nonce: ctx.rng().next() };
    }

    pub(super) fn on_message(&mut self, from: NodeId, msg: Msg, ctx: &mut Ctx<'_>) {
        match (msg, &mut self.state) {
            (Msg::Heartbeat { incarnation, attempt }, _) => {
                self.sessions.renew(from);
                self.task_managers.insert(from, (incarnation, attempt));
            }
            (Msg::Lease { holder, attempt }, _) => {
                self.sessions.renew(LOG_SERVER);
                self.attempt = self.attempt.max(attempt);
                match (&self.state, holder == ctx.me()) {
                    (State::Standby, true) => self.prepare_restart(ctx),
                    (State::Standby, false) | (State::Restarting { .. } | State::Running(_), true) => {}
                    (State::Suspended, _) | (_, false) => {
                        let discard_checkpoints = self.config.rules.discards_checkpoints(JobStatus::Suspended);
                        ctx.send(LOG_SERVER, Msg::Resign { discard_checkpoints });
                        self.state = State::Standby;
                    }
                }
            }
            (Msg::Restarted { attempt, nonce, checkpoint }, &mut State::Restarting { after, nonce: own }) => {
                self.attempt = self.attempt.max(attempt);
                // Without a subtask, an empty checkpoint would complete at once.
                if nonce == own && !self.task_managers.is_empty() {
                    self.deploy(attempt, checkpoint.map(|checkpoint| *checkpoint), ctx);
                } else if nonce != own && attempt != after {
                    self.attempt = attempt;
                    self.prepare_restart(ctx);
                }
            }
            (Msg::Job(attempt, msg), State::Running(job)) if attempt == job.attempt => job.on_message(from, msg, ctx),
            _ => {}
        }
    }

    fn deploy(&mut self, attempt: Attempt, checkpoint: Option<Checkpoint>, ctx: &mut Ctx<'_>) {
        if checkpoint.is_some() {
            ctx.reached(milestones::RESTORED);
        }
        let last = (checkpoint.as_ref().map_or(0, |checkpoint| checkpoint.id), ctx.monotonic());
        let deployment = Deployment { slots: self.slots().collect(), checkpoint };
        let mut job = Execution { attempt, deployment, last, pending: None };
        job.tick(&self.config, &self.task_managers, ctx);
        self.state = State::Running(Box::new(job));
    }
}

impl Execution {
    fn send(&self, to: NodeId, msg: JobMsg, ctx: &mut Ctx<'_>) {
        ctx.send(to, Msg::Job(self.attempt, msg));
    }

    fn nodes(&self) -> impl Iterator<Item = NodeId> {
        self.deployment.slots.iter().map(|(id, _)| *id)
    }

    fn tick(&mut self, config: &Config, task_managers: &Map<NodeId, (u64, Attempt)>, ctx: &mut Ctx<'_>) {
        for node in self.nodes().filter(|node| task_managers[node].1 != self.attempt) {
            self.send(node, JobMsg::Deploy(Box::new(self.deployment.clone())), ctx);
        }
        let age: Span = ctx.monotonic().since(self.last.1);
        if self.pending.take_if(|_| age >= config.checkpoint_timeout).is_some() {
            ctx.reached(milestones::EXPIRED);
        }
        if self.pending.is_none() && age >= config.checkpoint_interval {
            self.last = (self.last.0 + 1, ctx.monotonic());
            self.pending = Some((Checkpoint { id: self.last.0, ..Checkpoint::default() }, self.nodes().collect()));
            ctx.reached(milestones::TRIGGERED);
        }
        self.send_requests(ctx);
    }

    fn send_requests(&self, ctx: &mut Ctx<'_>) {
        let Some((checkpoint, missing)) = &self.pending else { return };
        missing.iter().for_each(|node| self.send(*node, JobMsg::TriggerCheckpoint(checkpoint.id), ctx));
        if missing.is_empty() {
            self.send(LOG_SERVER, JobMsg::StoreCheckpoint(Box::new(checkpoint.clone())), ctx);
        }
    }

    fn on_message(&mut self, from: NodeId, msg: JobMsg, ctx: &mut Ctx<'_>) {
        let Some((checkpoint, missing)) = &mut self.pending else { return };
        match msg {
            JobMsg::AcknowledgeCheckpoint(part) if part.id == checkpoint.id && missing.contains(&from) => {
                missing.retain(|node| *node != from);
                part.offsets.iter().for_each(|(partition, offset)| _ = checkpoint.offsets.insert(*partition, *offset));
                part.counts.iter().for_each(|(partition, count)| _ = checkpoint.counts.insert(*partition, *count));
                checkpoint.transactions.extend(part.transactions);
                if missing.is_empty() {
                    self.send_requests(ctx);
                }
            }
            // The notification is best effort: that of a later checkpoint subsumes it.
            JobMsg::CheckpointComplete(id) if id == checkpoint.id => {
                self.pending = None;
                ctx.reached(milestones::COMPLETED);
                self.nodes().for_each(|node| self.send(node, JobMsg::CheckpointComplete(id), ctx));
            }
            _ => {}
        }
    }
}
