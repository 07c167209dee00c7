//! An agent's work for clients: idempotent sends, transactions and polls.
//!
//! The producer id is the client's, and the sequence number is that of its operation. So a retry
//! is deduplicated even if it goes through another agent.

use shaketable_sim::base::id::{ClientId, Key, OpId, RequestId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::base::time::Span;
use shaketable_stores::host::layer::Call;

use super::log::{Body, Epoch, Record};
use super::machine::{Outcome, Step};
use super::messages::Msg;
use super::metadata::Metadata;
use super::{Acks, Ctx, Settings};
use crate::records::{Batch, Offset, Op, Ret};

/// How long an agent keeps retrying after the client's last request.
const DELIVERY_TIMEOUT: Span = Span::secs(2);

#[derive(Clone, Debug)]
pub(super) struct Producer {
    settings: Settings,
    /// The latest operation of each client.
    jobs: Map<ClientId, Job>,
}

#[derive(Clone, Debug)]
struct Job {
    id: RequestId,
    op: Op,
    stage: Stage,
    /// The number of ticks since the client's last request.
    age: u64,
}

#[derive(Clone, Debug)]
enum Stage {
    /// The transaction has to begin, or to begin again.
    Begin,
    /// The transaction coordinator has not responded yet.
    Calling(Call),
    /// The records are being written. Those that are acknowledged have an offset.
    Writing {
        transaction: Epoch,
        offsets: Vec<Option<Offset>>,
    },
    Polling(Key, Offset),
    /// With `acks = 0`, a record waits only until its partition has a known leader.
    Dispatching(Key, u64),
    Done,
}

impl Job {
    /// Sends the requests of the current stage, for the first time or again.
    fn send(&mut self, settings: &Settings, metadata: &Metadata, ctx: &mut Ctx<'_, '_>) {
        let op = self.id.op;
        match self.stage {
            Stage::Calling(_) | Stage::Done => {}
            Stage::Dispatching(partition, value) => {
                if let Some(leader) = metadata.leader(partition) {
                    let body = Body::Data { sequence: op.seq, value };
                    ctx.send(
                        leader,
                        Msg::Produce { partition, record: Record { producer: op.client, transaction: 0, body } },
                    );
                    ctx.reply(self.id, Ret::Dispatched { partition, group_offset: metadata.group.offset(partition) });
                    self.stage = Stage::Done;
                }
            }
            Stage::Begin => {
                let partitions = self.op.records().into_iter().map(|(partition, _)| partition).collect();
                self.stage = Stage::Calling(settings.call(Step::Begin { op, partitions }, ctx));
            }
            Stage::Writing { transaction, ref offsets } => {
                for ((partition, value), offset) in self.op.records().into_iter().zip(offsets) {
                    if let (None, Some(leader)) = (offset, metadata.leader(partition)) {
                        let record =
                            Record { producer: op.client, transaction, body: Body::Data { sequence: op.seq, value } };
                        ctx.send(leader, Msg::Produce { partition, record });
                    }
                }
            }
            Stage::Polling(partition, offset) => {
                if let Some(leader) = metadata.leader(partition) {
                    ctx.send(leader, Msg::Poll { client: Some(op), partition, offset });
                }
            }
        }
    }

    fn abandon(&self, ctx: &mut Ctx<'_, '_>) {
        if let Stage::Calling(call) = self.stage {
            ctx.drop_call(call);
        }
    }
}

impl Producer {
    pub(super) fn new(settings: Settings) -> Producer {
        Producer { settings, jobs: Map::new() }
    }

    pub(super) fn on_request(&mut self, id: RequestId, op: Op, metadata: &Metadata, ctx: &mut Ctx<'_, '_>) {
        if let Some(job) = self.jobs.get_mut(&id.op.client).filter(|job| job.id.op.seq >= id.op.seq) {
            if job.id.op == id.op {
                (job.id, job.age) = (job.id.max(id), 0);
                // The coordinator may have aborted the transaction, which fences its writes.
                if matches!(job.stage, Stage::Writing { transaction: 1.., .. }) {
                    job.stage = Stage::Begin;
                }
            }
            return;
        }
        let stage = match op {
            _ if !op.fits(self.settings.topic.partitions) => return ctx.reject(id, None),
            Op::Assign(..) => return ctx.reply(id, Ret::Assigned),
            Op::Poll(partition, offset) => Stage::Polling(partition, offset),
            Op::Send(partition, value) if self.settings.acks == Acks::None => Stage::Dispatching(partition, value),
            Op::Send(..) => Stage::Writing { transaction: 0, offsets: vec![None] },
            Op::Txn(_) => Stage::Begin,
        };
        let mut job = Job { id, op, stage, age: 0 };
        job.send(&self.settings, metadata, ctx);
        let previous = match job.stage {
            Stage::Done => self.jobs.remove(&id.op.client),
            _ => self.jobs.insert(id.op.client, job),
        };
        previous.inspect(|previous| previous.abandon(ctx));
    }

    pub(super) fn tick(&mut self, metadata: &Metadata, ctx: &mut Ctx<'_, '_>) {
        let limit = self.settings.ticks(DELIVERY_TIMEOUT);
        self.jobs.retain(|_, job| {
            job.age += 1;
            match job.age {
                age if age > limit => job.abandon(ctx),
                1 if !matches!(job.stage, Stage::Begin) => {}
                _ => job.send(&self.settings, metadata, ctx),
            }
            job.age <= limit && !matches!(job.stage, Stage::Done)
        });
    }

    pub(super) fn on_return(&mut self, call: Call, outcome: Outcome, metadata: &Metadata, ctx: &mut Ctx<'_, '_>) {
        let Some(job) = self.jobs.values_mut().find(|job| matches!(job.stage, Stage::Calling(own) if own == call))
        else {
            return;
        };
        match outcome {
            Outcome::Begun(transaction) => {
                job.stage = Stage::Writing { transaction, offsets: vec![None; job.op.records().len()] };
                job.send(&self.settings, metadata, ctx);
            }
            Outcome::Committed(offsets) => {
                let (client, ret) = (job.id.op.client, job.op.sent(offsets));
                self.finish(client, ret, ctx);
            }
            Outcome::Retry | Outcome::Changed(_) => job.stage = Stage::Begin,
        }
    }

    pub(super) fn on_produced(&mut self, partition: Key, record: Record, offset: Offset, ctx: &mut Ctx<'_, '_>) {
        let Some(Job { id, op, stage, .. }) = self.jobs.get_mut(&record.producer) else { return };
        let (Stage::Writing { transaction, offsets }, Body::Data { sequence, .. }) = (&mut *stage, record.body) else {
            return;
        };
        let index = op.records().iter().position(|(own, _)| *own == partition);
        let Some(index) = index.filter(|_| (sequence, record.transaction) == (id.op.seq, *transaction)) else { return };
        offsets[index] = Some(offset);
        let Some(offsets) = offsets.iter().copied().collect::<Option<Vec<Offset>>>() else { return };
        if record.transaction == 0 {
            let ret = op.sent(offsets);
            self.finish(record.producer, ret, ctx);
        } else {
            let step = Step::End { producer: record.producer, epoch: record.transaction, offsets: Some(offsets) };
            *stage = Stage::Calling(self.settings.call(step, ctx));
        }
    }

    pub(super) fn on_polled(&mut self, op: OpId, partition: Key, batch: Batch, ctx: &mut Ctx<'_, '_>) {
        if self.jobs.get(&op.client).is_some_and(|job| job.id.op == op) {
            self.finish(op.client, Ret::Polled(partition, batch), ctx);
        }
    }

    fn finish(&mut self, client: ClientId, ret: Ret, ctx: &mut Ctx<'_, '_>) {
        if let Some(job) = self.jobs.remove(&client) {
            ctx.reply(job.id, ret);
        }
    }
}
