//! The log server of a stream processor: a single node with the input and output partitions.
//!
//! Clients append to the input and poll the output. The server syncs before every response, and its
//! disk is trusted. Each processor adds its own durable state, such as checkpoints.

use std::fmt::Debug;
use std::hash::Hash;

use serde::Serialize;
use shaketable_protocols::shared::compaction;
use shaketable_protocols::shared::repeats::Repeats;
use shaketable_sim::base::id::{ClientId, Key, NodeId, OpId, RequestId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::node::{Ctx, Node, Recovered};

use super::records::{Batch, MAX_POLL_RECORDS, Offset, Op, Ret, Topic};

pub(super) const LOG_SERVER: NodeId = NodeId::at(0);

/// The maximum number of input records in a response.
const MAX_FETCH_RECORDS: usize = 64;

/// The number of output records per partition that a long run retains.
const RETAINED_OUTPUT: Offset = 500;

/// A record of the output, with the input offset that the processor attributes it to.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize)]
pub(super) struct Output {
    pub(super) partition: Key,
    pub(super) origin: Offset,
    pub(super) value: u64,
}

/// The retained records of a partition.
#[derive(Clone, Hash, Debug, Serialize)]
pub(super) struct Partition<T> {
    start: Offset,
    records: Vec<T>,
}

impl<T> Partition<T> {
    pub(super) fn end(&self) -> Offset {
        self.start + self.records.len() as Offset
    }

    /// Returns the records from `offset` on; none if that offset is deleted.
    pub(super) fn since(&self, offset: Offset) -> &[T] {
        offset.checked_sub(self.start).and_then(|index| self.records.get(index as usize..)).unwrap_or_default()
    }

    fn delete_below(&mut self, offset: Offset) {
        let offset = offset.clamp(self.start, self.end());
        self.records.drain(..(offset - self.start) as usize);
        self.start = offset;
    }
}

#[derive(Clone, Hash, Debug, Serialize)]
pub(super) struct Topics {
    pub(super) input: Vec<Partition<u64>>,
    /// The first partitions correspond to those of the input. Clients can poll only these.
    pub(super) output: Vec<Partition<Output>>,
    /// The last write of each client: its sequence number and its offsets.
    producers: Map<ClientId, (u32, Vec<Offset>)>,
}

impl Topics {
    pub(super) fn new(inputs: usize, outputs: usize) -> Topics {
        Topics {
            input: vec![Partition { start: 0, records: Vec::new() }; inputs],
            output: vec![Partition { start: 0, records: Vec::new() }; outputs],
            producers: Map::new(),
        }
    }

    /// Returns input records, with the offset of the first. An offset beyond the end means the end.
    pub(super) fn fetch<N: Node>(&self, partition: Key, offset: Offset, ctx: &Ctx<'_, N>) -> (Offset, Vec<u64>) {
        let input = &self.input[partition.index()];
        let first = offset.min(input.end());
        let records = input.since(first);
        (first, records[..ctx.batch_len(records.iter().take(MAX_FETCH_RECORDS))].to_vec())
    }

    pub(super) fn write(&mut self, records: &[Output]) {
        records.iter().for_each(|record| self.output[record.partition.index()].records.push(*record));
    }

    fn poll(&self, partition: Key, offset: Offset) -> Batch {
        let output = &self.output[partition.index()];
        let values = output.since(offset).iter().map(|record| record.value).take(MAX_POLL_RECORDS);
        let records: Vec<_> = values.enumerate().map(|(index, value)| (offset + index as Offset, value)).collect();
        Batch { next: (offset >= output.start).then_some(offset + records.len() as Offset), records }
    }
}

/// The durable state that a stream processor keeps on the log server.
pub(super) trait JobState: Clone + Debug + Hash + Serialize + 'static {
    type Change: Clone + Debug + Hash + Serialize + 'static;

    fn apply(&mut self, change: &Self::Change, topics: &mut Topics);

    /// Returns the offset below which the processor no longer needs an input partition.
    fn consumed(&self, partition: Key, topics: &Topics) -> Offset;
}

#[derive(Clone, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Record<S: JobState> {
    Input(OpId, Vec<(Key, u64)>),
    Job(S::Change),
    Snapshot(Box<(Topics, S)>),
}

#[derive(Clone, Debug)]
pub(super) struct LogServer<S> {
    pub(super) topics: Topics,
    pub(super) job: S,
    /// The number of records since the last snapshot.
    journal: u64,
    /// The fetches of the job.
    pub(super) repeats: Repeats,
}

impl<S: JobState> LogServer<S> {
    /// Recovers the state. `topics` and `job` are the initial state.
    pub(super) fn boot(topics: Topics, job: S, disk: Recovered<Record<S>>) -> Self {
        let mut server = LogServer { topics, job, journal: 0, repeats: Repeats::default() };
        disk.intact().for_each(|record| server.apply(&record));
        server
    }

    fn apply(&mut self, record: &Record<S>) {
        self.journal += 1;
        match record {
            Record::Input(op, records) => {
                let append = |(partition, value): &(Key, u64)| {
                    let input = &mut self.topics.input[partition.index()];
                    input.records.push(*value);
                    input.end() - 1
                };
                let offsets = records.iter().map(append).collect();
                self.topics.producers.insert(op.client, (op.seq, offsets));
            }
            Record::Job(change) => self.job.apply(change, &mut self.topics),
            Record::Snapshot(state) => (self.topics, self.job) = (**state).clone(),
        }
    }

    /// Applies a record, and writes it to the journal.
    pub(super) fn write<N: Node<Record = Record<S>>>(&mut self, record: Record<S>, ctx: &mut Ctx<'_, N>) {
        if compaction::is_due(self.journal, || 0, ctx) {
            for partition in (0..self.topics.input.len()).map(Key::at) {
                let consumed = self.job.consumed(partition, &self.topics);
                self.topics.input[partition.index()].delete_below(consumed);
            }
            self.topics
                .output
                .iter_mut()
                .for_each(|output| output.delete_below(output.end().saturating_sub(RETAINED_OUTPUT)));
            ctx.compact(vec![Record::Snapshot(Box::new((self.topics.clone(), self.job.clone())))]);
            self.journal = 0;
        }
        self.apply(&record);
        ctx.write(record);
    }

    pub(super) fn on_request<N>(&mut self, id: RequestId, op: &Op, ctx: &mut Ctx<'_, N>)
    where
        N: Node<Record = Record<S>, Service = Topic>,
    {
        if ctx.is_overloaded() {
            return ctx.refuse(id);
        }
        let ret = match *op {
            _ if !op.fits(self.topics.input.len()) => return ctx.reject(id, None),
            Op::Assign(..) => Ret::Assigned,
            Op::Poll(partition, offset) => Ret::Polled(partition, self.topics.poll(partition, offset)),
            Op::Send(..) | Op::Txn(_) => {
                if self.topics.producers.get(&id.op.client).is_none_or(|(last, _)| *last < id.op.seq) {
                    self.write(Record::Input(id.op, op.records()), ctx);
                }
                match &self.topics.producers[&id.op.client] {
                    (last, offsets) if *last == id.op.seq => op.sent(offsets.iter().copied()),
                    _ => return,
                }
            }
        };
        ctx.after_sync(|ctx| ctx.reply(id, ret));
    }
}
