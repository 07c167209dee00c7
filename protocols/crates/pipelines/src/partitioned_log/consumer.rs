//! An agent as a member of the consumer group. On each tick, it processes the records that it has
//! fetched, and polls for more. It commits its offsets when those arrive.

use shaketable_sim::base::id::Key;
use shaketable_sim::base::sorted::Map;
use shaketable_stores::host::layer::Call;

use super::group::Assignment;
use super::machine::Step;
use super::messages::Msg;
use super::metadata::Metadata;
use super::{Ctx, Settings};
use crate::records::{Batch, Offset};

#[derive(Clone, Debug)]
pub(super) struct Consumer {
    settings: Settings,
    owned: Assignment,
    pub(super) positions: Map<Key, Position>,
    /// The pending request to join the group or to commit offsets.
    call: Option<Call>,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Position {
    fetched: Offset,
    pub(super) processed: Offset,
}

impl Consumer {
    pub(super) fn new(settings: Settings) -> Consumer {
        Consumer { settings, owned: Assignment::default(), positions: Map::new(), call: None }
    }

    pub(super) fn on_metadata(&mut self, metadata: &Metadata, ctx: &Ctx<'_, '_>) {
        let Some(assigned) = metadata.group.members.get(&ctx.me()) else { return self.positions.clear() };
        if *assigned != self.owned {
            self.owned = assigned.clone();
            self.positions = assigned.partitions.iter().map(|partition| (*partition, Position::default())).collect();
        }
        for (partition, position) in self.positions.iter_mut() {
            let committed = metadata.group.offset(*partition);
            if position.fetched < committed {
                *position = Position { fetched: committed, processed: committed };
            }
        }
    }

    pub(super) fn tick(&mut self, metadata: &Metadata, ctx: &mut Ctx<'_, '_>) {
        if self.call.is_none() && !metadata.group.members.contains_key(&ctx.me()) {
            self.call = Some(self.settings.call(Step::JoinGroup { member: ctx.me(), owned: self.owned.clone() }, ctx));
        }
        // Without new records, nothing else would commit the last ones.
        if self.positions.values().all(|position| position.processed == position.fetched) {
            self.commit(metadata, ctx);
        }
        for (&partition, position) in self.positions.iter_mut() {
            position.processed = position.fetched;
            if let Some(leader) = metadata.leader(partition) {
                ctx.send(leader, Msg::Poll { client: None, partition, offset: position.fetched });
            }
        }
    }

    pub(super) fn on_polled(
        &mut self,
        partition: Key,
        offset: Offset,
        batch: &Batch,
        metadata: &Metadata,
        ctx: &mut Ctx<'_, '_>,
    ) {
        if let Some(position) = self.positions.get_mut(&partition).filter(|position| position.fetched == offset) {
            position.fetched = batch.next.unwrap_or(offset);
            self.commit(metadata, ctx);
        }
    }

    fn commit(&mut self, metadata: &Metadata, ctx: &mut Ctx<'_, '_>) {
        let offset = |position: &Position| self.settings.rules.offset_to_commit(position.processed, position.fetched);
        let offsets = self.positions.iter().map(|(partition, position)| (*partition, offset(position)));
        let offsets: Vec<_> =
            offsets.filter(|(partition, offset)| *offset > metadata.group.offset(*partition)).collect();
        if self.call.is_none() && !offsets.is_empty() {
            self.call =
                Some(self.settings.call(Step::CommitOffsets { generation: self.owned.generation, offsets }, ctx));
        }
    }

    pub(super) fn on_return(&mut self, call: Call) {
        self.call.take_if(|pending| *pending == call);
    }
}
