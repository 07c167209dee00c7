//! The log server's part in the job: the job managers' lease, the last completed checkpoint, and
//! the sinks' transactions.

use serde::Serialize;
use shaketable_protocols::shared::coordination::Expiry;
use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::node::Recovered;

use super::ids::{Attempt, TransactionId};
use super::messages::{Checkpoint, JobMsg, Msg};
use super::{Config, Ctx, milestones};
use crate::Tick;
use crate::log_server::{JobState, LogServer, Output, Record, Topics};
use crate::records::Offset;

#[derive(Clone, Hash, Debug, Default, Serialize)]
pub(super) struct Durable {
    pub(super) attempt: Attempt,
    /// The nonce of the request that started the attempt.
    nonce: u64,
    pub(super) checkpoint: Option<Checkpoint>,
    /// The records of open transactions, in the order of their writes.
    pub(super) open: Vec<(TransactionId, Output)>,
    /// The number of records that each sink has written in this attempt.
    written: Map<usize, u64>,
}

#[derive(Clone, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Change {
    Restart { nonce: u64 },
    Checkpoint(Option<Box<Checkpoint>>),
    Write(Vec<(TransactionId, Output)>),
    End { commit: Vec<TransactionId>, abort: Vec<TransactionId> },
}

impl JobState for Durable {
    type Change = Change;

    fn apply(&mut self, change: &Change, topics: &mut Topics) {
        match change {
            Change::Restart { nonce } => {
                (self.attempt, self.nonce, self.written) = (self.attempt + 1, *nonce, Map::new())
            }
            Change::Checkpoint(checkpoint) => self.checkpoint = checkpoint.as_deref().cloned(),
            Change::Write(records) => {
                records.iter().for_each(|(id, _)| *self.written.get_or_default(id.subtask) += 1);
                self.open.extend(records);
            }
            Change::End { commit, abort } => {
                self.open.extract_if(.., |(id, _)| commit.contains(id)).for_each(|(_, record)| topics.write(&[record]));
                self.open.retain(|(id, _)| !abort.contains(id));
            }
        }
    }

    fn consumed(&self, partition: Key, topics: &Topics) -> Offset {
        topics.output[partition.index()].end()
    }
}

#[derive(Clone, Debug)]
pub(super) struct Store {
    config: Config,
    pub(super) server: LogServer<Durable>,
    /// The lease is volatile. It only avoids duels; attempts provide the fencing.
    holder: Option<NodeId>,
    lease: Expiry<NodeId>,
}

impl Store {
    pub(super) fn boot(config: Config, disk: Recovered<Record<Durable>>) -> Store {
        let server = LogServer::boot(Topics::new(config.partitions, config.partitions), Durable::default(), disk);
        Store { config, server, holder: None, lease: Expiry::new() }
    }

    pub(super) fn tick(&mut self, ctx: &mut Ctx<'_>) {
        ctx.set_timer(Tick, self.config.tick());
        if !self.lease.tick(self.holder.into_iter()).is_empty() {
            (self.holder, self.lease) = (None, Expiry::new());
            ctx.reached(milestones::LEASE_EXPIRED);
        }
    }

    pub(super) fn on_message(&mut self, from: NodeId, msg: Msg, ctx: &mut Ctx<'_>) {
        let attempt = self.server.job.attempt;
        let response = match msg {
            Msg::Renew => {
                self.lease.renew(from);
                Some(Msg::Lease { holder: *self.holder.get_or_insert(from), attempt })
            }
            Msg::Resign { discard_checkpoints } => {
                if discard_checkpoints {
                    self.change(Change::Checkpoint(None), ctx);
                }
                self.holder.take_if(|holder| *holder == from);
                None
            }
            Msg::Restart { after, nonce } if self.holder == Some(from) => {
                if after == attempt {
                    self.change(Change::Restart { nonce }, ctx);
                }
                let Durable { attempt, nonce, checkpoint, .. } = &self.server.job;
                Some(Msg::Restarted { attempt: *attempt, nonce: *nonce, checkpoint: checkpoint.clone().map(Box::new) })
            }
            Msg::Job(_, JobMsg::Fetch { partition, offset })
                if !self.server.repeats.admit(from, (partition, offset), ctx) =>
            {
                None
            }
            Msg::Job(of, msg) if of == attempt => {
                self.on_job_message(msg, ctx).map(|response| Msg::Job(attempt, response))
            }
            _ => None,
        };
        if let Some(response) = response {
            ctx.after_sync(|ctx| ctx.send(from, response));
        }
    }

    fn on_job_message(&mut self, msg: JobMsg, ctx: &mut Ctx<'_>) -> Option<JobMsg> {
        let job = &self.server.job;
        match msg {
            JobMsg::Fetch { partition, offset } => {
                let (first, values) = self.server.topics.fetch(partition, offset, ctx);
                (first != offset || !values.is_empty()).then_some(JobMsg::Fetched { partition, offset, first, values })
            }
            JobMsg::Write(subtask, window) => {
                let received = job.written.get(&subtask).copied().unwrap_or(0);
                let new = window.after(received);
                if !new.is_empty() {
                    self.change(Change::Write(new.to_vec()), ctx);
                }
                Some(JobMsg::Received(received + new.len() as u64))
            }
            JobMsg::StoreCheckpoint(checkpoint) => {
                let id = checkpoint.id;
                if job.checkpoint.as_ref().is_none_or(|last| last.id < id) {
                    self.change(Change::Checkpoint(Some(checkpoint)), ctx);
                }
                Some(JobMsg::CheckpointComplete(id))
            }
            JobMsg::Commit { transactions, abort } => {
                let mut open: Vec<TransactionId> = job.open.iter().map(|(id, _)| *id).collect();
                open.dedup();
                let is_requested = |id: &mut TransactionId| {
                    transactions.iter().any(|wanted| self.config.rules.is_same_transaction(*wanted, *id))
                };
                let commit: Vec<TransactionId> = open.extract_if(.., is_requested).collect();
                open.retain(|id| id.attempt < job.attempt && abort.contains(&id.subtask));
                if !open.is_empty() {
                    ctx.reached(milestones::LINGERING_ABORTED);
                }
                if commit.iter().any(|id| id.attempt < job.attempt) {
                    ctx.reached(milestones::RECOVERED_COMMIT);
                }
                if !commit.is_empty() || !open.is_empty() {
                    self.change(Change::End { commit, abort: open }, ctx);
                }
                Some(JobMsg::Committed(transactions))
            }
            _ => None,
        }
    }

    fn change(&mut self, change: Change, ctx: &mut Ctx<'_>) {
        self.server.write(Record::Job(change), ctx);
    }
}
