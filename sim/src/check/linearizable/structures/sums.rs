//! Bounds on counters.
//!
//! Between two observations, a sum grows by at most all increments that can lie between them, less
//! the decrements that must. The initial 0 counts as an observation. The same rule for the negated
//! counter gives the lower bound.

use super::super::calls::Call;
use super::super::erased::ErasedHistory;
use crate::check::packed::PackedSort;
use crate::spec::semantics::Semantics;

/// The amount of a call, and the sum that it found.
type Addition = (i128, Option<i128>);

/// Returns calls that contradict each other, if some result is out of bounds.
pub(super) fn refute(history: &dyn ErasedHistory, calls: &[Call]) -> Option<Vec<u32>> {
    let mut additions: Vec<Addition> = Vec::with_capacity(calls.len());
    let mut events: Vec<(u32, u32)> = Vec::with_capacity(2 * calls.len());
    for (index, &call) in (0..).zip(calls) {
        let Semantics::Sum { amount, found } = history.semantics(call) else { return None };
        additions.push((amount, found));
        events.push((call.invoked, index));
        events.extend(call.returned().map(|order| (order, index)));
    }
    events.packed_sort_by_key(|&(order, _)| order);
    let found = [1, -1].map(|sign| {
        let signed = |call: u32| {
            let (amount, found) = additions[call as usize];
            (sign * amount, found.map(|found| sign * found))
        };
        let (before, after) = too_high(calls, &events, &signed)?;
        Some((calls[after as usize].returned(), evidence(calls, before, after, &signed)))
    });
    found.into_iter().flatten().min().map(|(_, calls)| calls)
}

/// Returns the first observation above its upper bound, after the one that gives the bound.
fn too_high(calls: &[Call], events: &[(u32, u32)], addition: &dyn Fn(u32) -> Addition) -> Option<(Option<u32>, u32)> {
    // Totals of the calls invoked and returned so far. Decrements of unknown outcome never count.
    let (mut up_invoked, mut up_returned, mut down_invoked, mut down_returned) = (0, 0, 0, 0);
    // At any time, the sum is at most `base + up_invoked - down_returned`.
    let mut base: (i128, Option<u32>) = (0, None);
    let mut at_invocation = vec![(base, 0, 0); calls.len()];
    for &(order, index) in events {
        let (call, (amount, found)) = (calls[index as usize], addition(index));
        let (up, down) = (amount.max(0), (-amount).max(0));
        if order == call.invoked {
            at_invocation[index as usize] = (base, up_returned, down_returned);
            up_invoked += up;
            down_invoked += if call.returned().is_some() { down } else { 0 };
            continue;
        }
        up_returned += up;
        down_returned += down;
        let Some(found) = found else { continue };
        let ((offset, before), up_before, down_before) = at_invocation[index as usize];
        if found > offset + up_invoked - up - down_before {
            return Some((before, index));
        }
        let offset = found - down - up_before + down_invoked;
        if offset <= base.0 {
            base = (offset, Some(index));
        }
    }
    None
}

/// Returns two observations, and the calls whose outcomes the bound between them depends on.
fn evidence(calls: &[Call], before: Option<u32>, after: u32, addition: &dyn Fn(u32) -> Addition) -> Vec<u32> {
    let (first, last) = (before.map(|call| calls[call as usize]), calls[after as usize]);
    let counts = |index: u32| {
        let call = calls[index as usize];
        let precedes = |other: Call| call.returned().is_some_and(|order| order < other.invoked);
        match addition(index).0 {
            1.. => first.is_some_and(precedes),
            0 => false,
            ..0 => precedes(last) && first.is_none_or(|first| first.returned() < Some(call.invoked)),
        }
    };
    (0..calls.len() as u32).filter(|&index| Some(index) == before || index == after || counts(index)).collect()
}
