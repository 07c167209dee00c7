//! Tracks the states that operations still have to find, and the updates that can still produce
//! them. An order that overwrites such a state for the last time cannot be completed.

use std::collections::BTreeMap;

use super::{Effect, Op};

/// Counts of the operations that are not placed.
pub(super) struct Demand {
    effects: Vec<Effect>,
    /// By object and state: how many operations must find it, and how many may leave it.
    counts: BTreeMap<(u32, u32), (i32, i32)>,
    /// By object: how many updates may leave any state.
    unclear: Vec<i32>,
    /// By object: whether some operation depends on its state without naming one.
    vague: Vec<bool>,
}

impl Demand {
    pub(super) fn new(ops: &[Op], effects: Vec<Effect>, objects: usize) -> Demand {
        let mut demand =
            Demand { effects, counts: BTreeMap::new(), unclear: vec![0; objects], vague: vec![false; objects] };
        for (index, op) in ops.iter().enumerate() {
            let effect = demand.effects[index];
            demand.vague[op.object as usize] |= !effect.is_blind && effect.finds.is_none();
            demand.count(index, op, 1);
        }
        demand
    }

    /// Adds `change` to the counts of the operation with this index.
    pub(super) fn count(&mut self, index: usize, op: &Op, change: i32) {
        let Effect { finds, leaves, is_unclear, .. } = self.effects[index];
        finds.into_iter().for_each(|state| self.counts.entry((op.object, state)).or_default().0 += change);
        leaves.into_iter().for_each(|state| self.counts.entry((op.object, state)).or_default().1 += change);
        self.unclear[op.object as usize] += change * i32::from(is_unclear);
    }

    /// Returns whether an operation has to find a state that no update can restore.
    pub(super) fn is_lost(&self, object: u32, state: u32) -> bool {
        let counts = self.counts.get(&(object, state));
        self.unclear[object as usize] == 0 && counts.is_some_and(|&(needed, possible)| needed > 0 && possible == 0)
    }

    /// Returns whether an update ignores the state that it finds.
    pub(super) fn is_blind(&self, index: usize) -> bool {
        self.effects[index].is_blind
    }

    /// Returns whether no operation can observe an update.
    pub(super) fn is_unobserved(&self, index: usize, op: &Op) -> bool {
        let needed = |state| self.counts.get(&(op.object, state)).is_some_and(|&(needed, _)| needed > 0);
        self.is_blind(index) && !self.vague[op.object as usize] && !self.effects[index].leaves.is_some_and(needed)
    }
}
