//! The spout: emits input records, replays them on a timeout, and commits its offsets.

use shaketable_protocols::shared::coordination::Expiry;
use shaketable_sim::base::id::Key;
use shaketable_sim::base::sorted::Map;

use super::{Config, Ctx, Msg, TupleId, milestones};
use crate::log_server::{LOG_SERVER, Output};
use crate::records::Offset;

#[derive(Clone, Debug)]
pub(super) struct Spout {
    /// The next offset to read in each partition.
    offsets: Vec<Offset>,
    /// The records whose trees are not complete, each with its current tree.
    pending: Map<(Key, Offset), Tree>,
    /// The record whose tree completed last.
    pub(super) completed: Option<(Key, Offset)>,
}

#[derive(Clone, Copy, Debug)]
struct Tree {
    root: TupleId,
    record: Output,
    /// The number of ticks since it was emitted.
    age: u32,
}

/// Emits a record as the root of a new tree.
fn emit(record: Output, config: &Config, ctx: &mut Ctx<'_>) -> Tree {
    let (root, worker) = (ctx.rng().next(), config.any_worker(ctx));
    ctx.send(config.acker(root), Msg::AckInit { root });
    ctx.send(worker, Msg::Split { root, record });
    Tree { root, record, age: 0 }
}

impl Spout {
    pub(super) fn new(config: &Config) -> Spout {
        Spout { offsets: vec![0; config.partitions], pending: Map::new(), completed: None }
    }

    fn pending_in(&self, partition: Key) -> impl Iterator<Item = Offset> {
        self.pending.range((partition, 0)..=(partition, Offset::MAX)).map(|((_, offset), _)| *offset)
    }

    pub(super) fn tick(&mut self, config: &Config, ctx: &mut Ctx<'_>) {
        for tree in self.pending.values_mut() {
            tree.age += 1;
            if config.rules.replays(tree.age > Expiry::TICKS) && !ctx.has_backlog() {
                *tree = emit(tree.record, config, ctx);
                ctx.reached(milestones::REPLAYED);
            }
        }
        for (partition, &offset) in (0..).map(Key::at).zip(&self.offsets) {
            let commit = config.rules.offset_to_commit(self.pending_in(partition).next(), offset);
            ctx.send(LOG_SERVER, Msg::Fetch { partition, offset, commit });
        }
    }

    pub(super) fn on_message(&mut self, msg: Msg, config: &Config, ctx: &mut Ctx<'_>) {
        match msg {
            Msg::Fetched { partition, offset, first, values } if offset == self.offsets[partition.index()] => {
                let room = config.max_spout_pending.saturating_sub(self.pending_in(partition).count());
                for (origin, value) in (first..).zip(values).take(room) {
                    self.pending.insert((partition, origin), emit(Output { partition, origin, value }, config, ctx));
                    self.offsets[partition.index()] = origin + 1;
                }
            }
            Msg::TreeComplete { root } => {
                let record = self.pending.iter().find(|(_, tree)| tree.root == root).map(|(record, _)| *record);
                if let Some(record) = record {
                    self.pending.remove(&record);
                    self.completed = Some(record);
                    ctx.reached(milestones::COMPLETED);
                }
            }
            _ => {}
        }
    }
}
