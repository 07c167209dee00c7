//! Decides a history, and selects the operations that explain a violation.

use super::search::{Found, search};
use super::{Budget, Machine, Op, Verdict};
use crate::base::sort::CompactSort;
use crate::check::intern::Table;
use crate::check::work::Work;

pub(super) fn decide(mut ops: Vec<Op>, machine: &mut dyn Machine, budget: Budget) -> Verdict {
    ops.retain(|op| op.returned.is_some() || !op.is_read);
    let stuck = match search(&ops, machine, &mut Work::new(budget)) {
        Ok(Found::Order(_)) => return Verdict::Holds,
        Ok(Found::Stuck(position)) => position,
        Err(limit) => return Verdict::Undecided(limit),
    };
    // The explanation has a budget of its own. If that runs out, it is only less concise.
    let mut explainer = Explainer { machine, work: Work::new(budget) };
    let (culprit, mut ops) = explainer.first_violation(&ops, stuck);
    explainer.reduce(&mut ops, &culprit);
    Verdict::Violated { culprit: culprit.index, story: explainer.story(&ops, &culprit) }
}

/// Returns the history as it was known at a position among its events. Every such prefix of a
/// correct history is correct.
fn prefix(ops: &[Op], end: u32) -> Vec<Op> {
    let invoked = ops.iter().filter(|op| op.invoked <= end);
    let known = invoked.map(|op| match op.returned {
        Some(position) if position > end => Op { returned: None, ..*op },
        _ => *op,
    });
    known.filter(|op| op.returned.is_some() || !op.is_read).collect()
}

struct Explainer<'a> {
    machine: &'a mut dyn Machine,
    work: Work,
}

impl Explainer<'_> {
    fn is_violated(&mut self, ops: &[Op]) -> bool {
        matches!(search(ops, self.machine, &mut self.work), Ok(Found::Stuck(_)))
    }

    /// Returns the first response from `stuck` on that cannot be explained, and the history up to
    /// it.
    fn first_violation(&mut self, ops: &[Op], stuck: u32) -> (Op, Vec<Op>) {
        let mut later: Vec<Op> = ops.iter().filter(|op| op.returned >= Some(stuck)).copied().collect();
        later.compact_sort_by_key(|op| op.returned);
        // The whole history is violated. A prefix that is undecided counts as correct.
        let up_to = |op: &Op| prefix(ops, op.returned.unwrap_or(stuck));
        let (mut low, mut high, mut stride) = (0, later.len() - 1, 0);
        while low < high {
            // The violation is usually close to `stuck`, so the steps start small.
            let middle = (low + stride).min((low + high) / 2);
            if self.is_violated(&up_to(&later[middle])) {
                high = middle;
            } else {
                (low, stride) = (middle + 1, 2 * stride + 1);
            }
        }
        (later[high], up_to(&later[high]))
    }

    /// Removes the objects and the reads that the violation does not need.
    fn reduce(&mut self, ops: &mut Vec<Op>, culprit: &Op) {
        let mut objects: Vec<u32> = ops.iter().map(|op| op.object).filter(|&other| other != culprit.object).collect();
        objects.compact_sort();
        objects.dedup();
        self.remove(ops, &objects, |op| op.object);
        let reads = ops.iter().filter(|op| op.is_read && op.index != culprit.index);
        let reads: Vec<u32> = reads.map(|op| op.index).collect();
        self.remove(ops, &reads, |op| op.index);
    }

    /// Removes the operations whose `key` is in the sorted `keys`, or else tries each half.
    fn remove(&mut self, ops: &mut Vec<Op>, keys: &[u32], key: fn(&Op) -> u32) {
        // Building a search takes linear time, even if it visits no state.
        if self.work.spend(ops.len() as u64).is_err() || keys.is_empty() {
            return;
        }
        let rest: Vec<Op> = ops.iter().filter(|op| keys.binary_search(&key(op)).is_err()).copied().collect();
        if self.is_violated(&rest) {
            *ops = rest;
        } else if keys.len() > 1 {
            let (early, late) = keys.split_at(keys.len() / 2);
            self.remove(ops, early, key);
            self.remove(ops, late, key);
        }
    }

    /// Finds an order of everything before the culprit's response, and selects from it: the reads
    /// with the updates that they observed, the previous operation of the culprit's process, and
    /// the updates that began and ended the last state that explains the culprit.
    fn story(&mut self, ops: &[Op], culprit: &Op) -> Vec<u32> {
        let before = prefix(ops, culprit.returned.unwrap_or(0).saturating_sub(1));
        let mut order = match search(&before, self.machine, &mut self.work) {
            Ok(Found::Order(order)) => order,
            _ => return Vec::new(),
        };
        order.retain(|op| op.index != culprit.index);
        let mut story = Vec::new();
        // The last update of each object, and the last completed operation of each process.
        let (mut updated, mut completed) = <(Table<u32, Option<Op>>, Table<u32, Option<Op>>)>::default();
        for &op in &order {
            if op.is_read {
                let previous = completed.at(op.process).filter(|previous| previous.object != op.object);
                story.extend(updated.at(op.object).iter().chain(&previous).chain([&op]).map(|op| op.index));
            } else {
                *updated.at(op.object) = Some(op);
            }
            if op.returned.is_some() {
                *completed.at(op.process) = Some(op);
            }
        }
        story.extend(completed.at(culprit.process).filter(|_| culprit.is_read).map(|op| op.index));
        let updates: Vec<&Op> = order.iter().filter(|op| !op.is_read && op.object == culprit.object).collect();
        // The number of updates after which the culprit's result was last right.
        let (mut state, mut right) = (0, None);
        for count in 0..=updates.len() {
            right = self.machine.step(state, culprit).map(|_| count).or(right);
            state = updates.get(count).and_then(|update| self.machine.step(state, update)).unwrap_or(state);
        }
        let first = right.map_or(updates.len().saturating_sub(2), |count| count.saturating_sub(1));
        let end = right.map_or(updates.len(), |count| updates.len().min(count + 1));
        story.extend(updates[first..end].iter().map(|op| op.index));
        story.compact_sort();
        story.dedup();
        story
    }
}
