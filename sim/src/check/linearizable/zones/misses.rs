//! Positions for calls that only miss a value, such as failed compare-and-sets, in an order of all
//! other calls.
//!
//! Each miss goes in as early as possible. For this order of the other calls, that is as good as
//! any position: only later misses depend on it. Another order of the other calls may have room for
//! a miss that does not fit here.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::{CallEffect, CallKind, Number};
use crate::check::packed::PackedSort;

/// Returns the order of the other calls with all misses in it, or `None` if one does not fit.
pub(super) fn placed(effects: &[CallEffect], initial: Number, others: Vec<u32>) -> Option<Vec<u32>> {
    let misses = || (0_u32..).zip(effects).filter(|(_, effect)| effect.kind == CallKind::Misses);
    if misses().next().is_none() {
        return Some(others);
    }
    let gaps = Gaps::new(effects, initial, &others);
    let mut placed: Vec<(u32, u32)> = Vec::new();
    let mut returns: BinaryHeap<Reverse<(u32, u32)>> = BinaryHeap::new();
    let mut after_misses = 0;
    for (call, effect) in misses() {
        while let Some(&Reverse((returned, gap))) = returns.peek()
            && returned < effect.invoked
        {
            returns.pop();
            after_misses = after_misses.max(gap);
        }
        let gap = gaps.first_without(effect.found, gaps.after_returns_before(effect.invoked).max(after_misses));
        if gap > gaps.before_invocations_after(effect.returned?) {
            return None;
        }
        returns.push(Reverse((effect.returned?, gap)));
        placed.push((gap, call));
    }
    placed.packed_sort_by_key(|&(gap, _)| gap);
    let mut order = Vec::with_capacity(others.len() + placed.len());
    let mut placed = placed.into_iter().peekable();
    for (gap, call) in (0..).zip(others) {
        while let Some((_, miss)) = placed.next_if(|&(at, _)| at <= gap) {
            order.push(miss);
        }
        order.push(call);
    }
    order.extend(placed.map(|(_, miss)| miss));
    Some(order)
}

/// The gaps in an order. The index of a gap is the number of calls before it.
struct Gaps {
    /// For each gap: the value there.
    values: Vec<Number>,
    /// For each gap: the next one with another value, or one past the last if there is none.
    changes: Vec<u32>,
    /// For each call in the order: the last invocation of it and all before it.
    latest: Vec<u32>,
    /// For each call in the order: the first return of it and all after it.
    earliest: Vec<u32>,
}

impl Gaps {
    fn new(effects: &[CallEffect], initial: Number, order: &[u32]) -> Gaps {
        let effect = |&call: &u32| effects[call as usize];
        let values: Vec<Number> = std::iter::once(initial).chain(order.iter().map(|call| effect(call).left)).collect();
        let mut changes = vec![values.len() as u32; values.len()];
        for gap in (1..values.len()).rev() {
            changes[gap - 1] = if values[gap] == values[gap - 1] { changes[gap] } else { gap as u32 };
        }
        let mut latest: Vec<u32> = order.iter().map(|call| effect(call).invoked).collect();
        let mut earliest: Vec<u32> = order.iter().map(|call| effect(call).returned.unwrap_or(u32::MAX)).collect();
        for at in 1..order.len() {
            latest[at] = latest[at].max(latest[at - 1]);
        }
        for at in (1..order.len()).rev() {
            earliest[at - 1] = earliest[at - 1].min(earliest[at]);
        }
        Gaps { values, changes, latest, earliest }
    }

    /// Returns the first gap from this one on with another value.
    fn first_without(&self, value: Number, gap: u32) -> u32 {
        if self.values[gap as usize] == value { self.changes[gap as usize] } else { gap }
    }

    /// Returns the first gap that comes after all calls that returned before a moment.
    fn after_returns_before(&self, moment: u32) -> u32 {
        self.earliest.partition_point(|&returned| returned < moment) as u32
    }

    /// Returns the last gap that comes before all calls that were invoked after a moment.
    fn before_invocations_after(&self, moment: u32) -> u32 {
        self.latest.partition_point(|&invoked| invoked < moment) as u32
    }
}
