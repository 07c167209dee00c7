//! Checks of sets that need no search. If neither is conclusive, use
//! [`linearizable`](super::linearizable).

use super::call::{Call, Status};
use super::intern::Table;
use super::packed::PackedSort;

/// An operation on a set that is initially empty.
#[derive(Clone, Debug)]
pub enum Action {
    /// Adds an element.
    Add(u64),
    /// Removes an element.
    Remove(u64),
    /// Reads all elements, in any order. Ignored unless the call returned.
    Read(Vec<u64>),
    /// Any other operation that leaves the set unchanged.
    Query,
}

/// A read that lacks an element which was added before it and never removed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Lost {
    /// Index of the read.
    pub read: usize,
    /// Index of the addition.
    pub add: usize,
}

fn distinct(elements: &[u64]) -> Vec<u64> {
    let mut elements = elements.to_vec();
    elements.sort_unstable();
    elements.dedup();
    elements
}

/// Returns whether the calls only read the set and add distinct elements, and are linearizable.
///
/// Reads are ordered by size, and each addition precedes the first read that contains its element.
/// This order must agree with real time.
pub fn grows_linearizably(calls: &[Call<Action>]) -> bool {
    // The addition of each element.
    let mut adds: Table<u64, Option<usize>> = Table::default();
    // The linearization: reads have odd ranks, and the additions between them even ones.
    let mut ranks: Vec<Option<u32>> = vec![None; calls.len()];
    let mut reads = Vec::new();
    let mut order = Vec::new();
    for (index, call) in calls.iter().enumerate() {
        match (&call.action, call.status) {
            (_, Status::Failed) | (Action::Read(_), Status::Unknown) => continue,
            (Action::Read(elements), _) => reads.push((index, distinct(elements))),
            (&Action::Add(element), _) if adds.at(element).replace(index).is_none() => {}
            _ => return false,
        }
        order.push(index);
    }
    reads.packed_sort_by_key(|(_, elements)| elements.len() as u64);
    let mut size = 0;
    for (rank, (read, elements)) in (0..).zip(&reads) {
        for &element in elements {
            let Some(add) = *adds.at(element) else { return false };
            size += usize::from(*ranks[add].get_or_insert(2 * rank) == 2 * rank);
        }
        if size != elements.len() {
            return false;
        }
        ranks[*read] = Some(2 * rank + 1);
    }
    order.packed_sort_by_key(|&index| ranks[index].unwrap_or(u32::MAX));
    let mut last_invoked = 0;
    order.iter().all(|&index| {
        last_invoked = calls[index].invoked.max(last_invoked);
        calls[index].end() > last_invoked
    })
}

/// Checks that each read contains the elements that were added before it and never removed.
///
/// # Errors
/// Returns the first read, in response order, that lacks one.
pub fn check_durable(calls: &[Call<Action>]) -> Result<(), Lost> {
    // The elements that are removed, or already listed in `added`.
    let mut skipped: Table<u64, bool> = Table::default();
    for call in calls {
        if let Action::Remove(element) = call.action {
            *skipped.at(element) = true;
        }
    }
    let mut returned: Vec<usize> = (0..calls.len()).filter(|&index| calls[index].has_returned()).collect();
    returned.packed_sort_by_key(|&index| calls[index].end());
    let mut added: Vec<(usize, u64)> = Vec::new();
    for index in returned {
        match &calls[index].action {
            &Action::Add(element) if !std::mem::replace(skipped.at(element), true) => added.push((index, element)),
            Action::Read(elements) => {
                let elements = distinct(elements);
                let mut before = added.iter().take_while(|&&(add, _)| calls[add].end() < calls[index].invoked);
                if let Some(&(add, _)) = before.find(|(_, element)| elements.binary_search(element).is_err()) {
                    return Err(Lost { read: index, add });
                }
            }
            _ => {}
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::Action::{Add, Read, Remove};
    use super::*;
    use crate::check::call::sequential;

    #[test]
    fn only_an_acknowledged_element_can_be_lost() {
        let mut calls = sequential([Add(1), Add(2), Read(vec![1])]);
        assert_eq!((grows_linearizably(&calls), check_durable(&calls)), (false, Err(Lost { read: 2, add: 1 })));
        calls[1].status = Status::Unknown;
        assert_eq!((grows_linearizably(&calls), check_durable(&calls)), (true, Ok(())));
    }

    #[test]
    fn other_histories_are_left_to_the_search() {
        for actions in [[Add(1), Remove(1), Read(vec![])], [Add(1), Read(vec![1, 2]), Add(2)]] {
            let calls = sequential(actions);
            assert_eq!((grows_linearizably(&calls), check_durable(&calls)), (false, Ok(())));
        }
    }
}
