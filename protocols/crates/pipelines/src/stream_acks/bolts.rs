//! The bolts of a worker, and the acker.

use shaketable_protocols::shared::coordination::Expiry;
use shaketable_sim::base::id::Key;
use shaketable_sim::base::sorted::Map;

use super::{Config, Ctx, Msg, SPOUT, TupleId, milestones};
use crate::log_server::{LOG_SERVER, Output};

/// The number of ticks after which the state of a tree or a batch is dropped: two message timeouts.
const MAX_AGE: u32 = 2 * Expiry::TICKS;

/// A worker runs one task of the `split` bolt and one of the `sink` bolt.
#[derive(Clone, Debug)]
pub(super) struct Worker {
    /// The records of the next batch, and the tuples to ack once it is written.
    records: Vec<Output>,
    unacked: Vec<(TupleId, TupleId)>,
    /// The batches in flight, each with its age and its tuples. They are not retried.
    batches: Map<u64, (u32, Vec<(TupleId, TupleId)>)>,
}

fn ack(root: TupleId, xor: u64, config: &Config, ctx: &mut Ctx<'_>) {
    ctx.send(config.acker(root), Msg::Ack { root, xor });
}

impl Worker {
    pub(super) fn new() -> Worker {
        Worker { records: Vec::new(), unacked: Vec::new(), batches: Map::new() }
    }

    pub(super) fn on_message(&mut self, msg: &Msg, config: &Config, ctx: &mut Ctx<'_>) {
        match *msg {
            Msg::Split { root, record } => {
                let mut xor = root;
                for output in 0..config.fan_out {
                    let anchor = config.rules.anchors_children().then(|| (root, ctx.rng().next()));
                    xor ^= anchor.map_or(0, |(_, id)| id);
                    let partition = Key::at(output * config.partitions + record.partition.index());
                    let worker = config.any_worker(ctx);
                    ctx.send(worker, Msg::Sink { anchor, record: Output { partition, ..record } });
                }
                ack(root, xor, config, ctx);
            }
            Msg::Sink { anchor, record } => {
                self.records.push(record);
                match anchor {
                    Some((root, id)) if config.rules.may_ack(false) => ack(root, id, config, ctx),
                    anchor => self.unacked.extend(anchor),
                }
            }
            Msg::Written { batch } if config.rules.may_ack(true) => {
                let tuples = self.batches.remove(&batch).into_iter().flat_map(|(_, tuples)| tuples);
                tuples.for_each(|(root, id)| ack(root, id, config, ctx));
            }
            _ => {}
        }
    }

    pub(super) fn flush(&mut self, ctx: &mut Ctx<'_>) {
        self.batches.retain(|_, (age, _)| {
            *age += 1;
            *age <= MAX_AGE
        });
        if !self.records.is_empty() {
            let batch = ctx.rng().next();
            self.batches.insert(batch, (0, std::mem::take(&mut self.unacked)));
            ctx.send(LOG_SERVER, Msg::Write { batch, records: std::mem::take(&mut self.records) });
            ctx.reached(milestones::FLUSHED);
        }
    }
}

#[derive(Clone, Debug)]
pub(super) struct Acker {
    trees: Map<TupleId, Ledger>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Ledger {
    xor: u64,
    /// Whether the spout has announced the tree. Acks may arrive before that.
    is_initialized: bool,
    age: u32,
}

impl Acker {
    pub(super) fn new() -> Acker {
        Acker { trees: Map::new() }
    }

    pub(super) fn on_message(&mut self, msg: &Msg, config: &Config, ctx: &mut Ctx<'_>) {
        let (Msg::AckInit { root } | Msg::Ack { root, .. }) = *msg else { return };
        let ledger = self.trees.get_or_default(root);
        match *msg {
            Msg::Ack { xor, .. } => ledger.xor ^= xor,
            // A duplicate would cancel the root's id.
            _ if ledger.is_initialized => {}
            _ => (ledger.xor, ledger.is_initialized) = (ledger.xor ^ root, true),
        }
        if config.rules.is_complete(ledger.xor, ledger.is_initialized) {
            self.trees.remove(&root);
            ctx.send(SPOUT, Msg::TreeComplete { root });
        }
    }

    pub(super) fn tick(&mut self) {
        self.trees.retain(|_, ledger| {
            ledger.age += 1;
            ledger.age <= MAX_AGE
        });
    }
}
