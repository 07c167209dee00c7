//! The consumer group: its members, their partitions and the committed offsets.

use serde::Serialize;
use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::base::sorted::Map;

use super::rules::Rules;
use crate::records::Offset;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize)]
pub(super) struct Group {
    /// Increases with every rebalance.
    pub(super) generation: u32,
    pub(super) members: Map<NodeId, Assignment>,
    /// The committed offset of each partition that has one.
    pub(super) offsets: Map<Key, Offset>,
}

/// The partitions that a member owns, or last owned.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize)]
pub(super) struct Assignment {
    pub(super) generation: u32,
    pub(super) partitions: Vec<Key>,
}

impl Group {
    pub(super) fn offset(&self, partition: Key) -> Offset {
        self.offsets.get(&partition).copied().unwrap_or(0)
    }

    /// Starts a generation with a sticky assignment: members keep partitions up to their share,
    /// and each other partition goes to a member with the fewest.
    pub(super) fn rebalance(&mut self, partitions: usize, rules: &dyn Rules) {
        let latest = self.members.values().map(|owned| owned.generation).max().unwrap_or(0);
        let share = partitions.div_ceil(self.members.len().max(1));
        self.generation += 1;
        for owned in self.members.values_mut() {
            owned.partitions.truncate(if rules.keeps_partitions(owned.generation, latest) { share } else { 0 });
            owned.generation = self.generation;
        }
        for partition in (0..partitions).map(Key::at) {
            if self.members.values().all(|owned| !owned.partitions.contains(&partition))
                && let Some(owned) = self.members.values_mut().min_by_key(|owned| owned.partitions.len())
            {
                owned.partitions.push(partition);
            }
        }
    }

    /// Commits offsets, unless they come from an earlier generation. Returns whether any changed.
    pub(super) fn commit(&mut self, generation: u32, offsets: &[(Key, Offset)]) -> bool {
        let mut changed = false;
        for &(partition, offset) in offsets {
            if generation == self.generation && offset > self.offset(partition) {
                self.offsets.insert(partition, offset);
                changed = true;
            }
        }
        changed
    }
}
