//! The linearizability checker for unordered queues: each value is dequeued at most as often as it
//! was enqueued, and the queue is found empty only when it can be.

use super::call::{Call, Status, Unwritten};
use super::packed::PackedSort;

/// An operation on a queue that is initially empty. Results are ignored unless the call returned.
#[derive(Clone, Debug)]
pub enum Action {
    /// Enqueues a value.
    Enqueue(u64),
    /// Dequeues a value, or finds the queue empty.
    Dequeue(Option<u64>),
    /// Dequeues these values one by one, and then finds the queue empty.
    Drain(Vec<u64>),
}

/// A call that fails the check.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Error {
    /// Index of the call.
    pub call: usize,
    /// The value concerned; the least, if there are several.
    pub value: u64,
    /// The reason.
    pub kind: Kind,
}

/// Why a call fails the check.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Kind {
    /// Not a violation: the value is enqueued again, but checking that the queue was empty requires
    /// distinct values.
    Ambiguous,
    /// No enqueue explains the dequeued value.
    NotEnqueued(Unwritten),
    /// These calls had already dequeued the value as often as they enqueued it.
    Duplicate(Vec<usize>),
    /// The queue was found empty while it held the value of this enqueue.
    Lost(usize),
}

/// The calls that concern one value.
#[derive(Default)]
struct Traffic {
    value: u64,
    /// Enqueues that may have taken effect, in invocation order.
    puts: Vec<usize>,
    /// Dequeues and drains, in response order.
    takes: Vec<usize>,
    first_failure: Option<usize>,
}

/// Checks the calls on one queue.
///
/// # Errors
/// Returns the first impossible value or, if there is none, the first impossible empty result.
pub fn check(calls: &[Call<Action>]) -> Result<(), Error> {
    let values = by_value(calls);
    if calls.iter().any(finds_empty)
        && let Some(twice) = values.iter().find(|traffic| traffic.puts.len() > 1)
    {
        return Err(Error { call: twice.puts[1], value: twice.value, kind: Kind::Ambiguous });
    }
    let excess = values.iter().filter_map(|traffic| excess_take(calls, traffic));
    excess.min_by_key(|error| calls[error.call].end()).map_or_else(|| check_empty(calls, &values), Err)
}

fn finds_empty(call: &Call<Action>) -> bool {
    call.has_returned() && matches!(call.action, Action::Dequeue(None) | Action::Drain(_))
}

fn by_value(calls: &[Call<Action>]) -> Vec<Traffic> {
    let mut uses: Vec<(u64, u32, usize)> = Vec::new();
    for (index, call) in calls.iter().enumerate() {
        let (values, position) = match (&call.action, call.status) {
            (Action::Enqueue(value), _) => (std::slice::from_ref(value), call.invoked),
            (Action::Dequeue(value), Status::Returned(end)) => (value.as_slice(), end),
            (Action::Drain(values), Status::Returned(end)) => (values.as_slice(), end),
            _ => continue,
        };
        uses.extend(values.iter().map(|&value| (value, position, index)));
    }
    uses.packed_sort_by_key(|&(value, position, _)| (value, position));
    let mut values = Vec::new();
    for uses in uses.chunk_by(|one, other| one.0 == other.0) {
        let mut traffic = Traffic { value: uses[0].0, ..Traffic::default() };
        for &(.., index) in uses {
            match (&calls[index].action, calls[index].status) {
                (_, Status::Failed) => traffic.first_failure = traffic.first_failure.or(Some(index)),
                (Action::Enqueue(_), _) => traffic.puts.push(index),
                _ => traffic.takes.push(index),
            }
        }
        values.push(traffic);
    }
    values
}

/// Matches the n-th take of a value with its n-th enqueue. Returns the first take without a match.
#[inline(never)]
fn excess_take(calls: &[Call<Action>], traffic: &Traffic) -> Option<Error> {
    let Traffic { value, puts, takes, first_failure } = traffic;
    let nth =
        (0..takes.len()).find(|&nth| puts.get(nth).is_none_or(|&put| calls[put].invoked > calls[takes[nth]].end()))?;
    let kind = match puts.get(nth) {
        Some(&later) => Kind::NotEnqueued(Unwritten::Later(later)),
        None if puts.is_empty() => Kind::NotEnqueued(first_failure.map_or(Unwritten::Never, Unwritten::Failed)),
        None => Kind::Duplicate([puts, &takes[..nth]].concat()),
    };
    Some(Error { call: takes[nth], value: *value, kind })
}

/// An event that bounds the contents of the queue.
enum Change {
    /// The count of the value with this index changes.
    Count(usize, i64),
    /// A call of unknown outcome may take this many values.
    Unseen(i64),
    /// This call returns, having found the queue empty.
    Empty(usize),
}

fn changes(calls: &[Call<Action>], values: &[Traffic]) -> Vec<(u32, Change)> {
    let mut changes = Vec::new();
    for (index, Traffic { puts, takes, .. }) in values.iter().enumerate() {
        changes.extend(puts.iter().map(|&put| (calls[put].end(), Change::Count(index, 1))));
        changes.extend(takes.iter().map(|&take| (calls[take].invoked, Change::Count(index, -1))));
    }
    for (index, call) in calls.iter().enumerate() {
        changes.push(match (&call.action, call.status) {
            (Action::Dequeue(_), Status::Unknown) => (call.invoked, Change::Unseen(1)),
            (Action::Drain(_), Status::Unknown) => (call.invoked, Change::Unseen(calls.len() as i64)),
            _ if finds_empty(call) => (call.end(), Change::Empty(index)),
            _ => continue,
        });
    }
    changes.packed_sort_by_key(|&(position, _)| position);
    changes
}

/// Checks the calls that found the queue empty.
///
/// A value is certainly queued from the response of its enqueue to the invocation of its take.
/// Calls of unknown outcome may have taken values that were never observed again.
fn check_empty(calls: &[Call<Action>], values: &[Traffic]) -> Result<(), Error> {
    let mut inside = vec![0_i64; values.len()];
    let (mut taken_later, mut never_taken, mut unseen, mut last_empty) = (0, 0, 0, 0);
    for (position, change) in changes(calls, values) {
        if taken_later == 0 && never_taken <= unseen {
            last_empty = position;
        }
        match change {
            Change::Count(index, by) => {
                let total = if values[index].takes.is_empty() { &mut never_taken } else { &mut taken_later };
                *total += (inside[index] + by).max(0) - inside[index].max(0);
                inside[index] += by;
            }
            Change::Unseen(count) => unseen += count,
            Change::Empty(call) if last_empty < calls[call].invoked => {
                // A value that never came out is the clearest evidence.
                let queued = values.iter().zip(&inside).filter(|(_, count)| **count > 0);
                let (lost, _) = queued.min_by_key(|(traffic, _)| traffic.takes.len()).expect("the queue is not empty");
                return Err(Error { call, value: lost.value, kind: Kind::Lost(lost.puts[0]) });
            }
            Change::Empty(_) => {}
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::Action::{Dequeue, Drain, Enqueue};
    use super::*;
    use crate::check::call::sequential;

    #[test]
    fn each_error_is_reported() {
        for (actions, call, kind) in [
            (vec![Dequeue(Some(7))], 0, Kind::NotEnqueued(Unwritten::Never)),
            (vec![Dequeue(Some(7)), Enqueue(7)], 0, Kind::NotEnqueued(Unwritten::Later(1))),
            (vec![Enqueue(7), Dequeue(Some(7)), Drain(vec![7])], 2, Kind::Duplicate(vec![0, 1])),
            (vec![Enqueue(1), Enqueue(7), Dequeue(None), Dequeue(Some(1))], 2, Kind::Lost(1)),
            (vec![Enqueue(7), Enqueue(7), Drain(vec![7, 7])], 1, Kind::Ambiguous),
        ] {
            assert_eq!(check(&sequential(actions)), Err(Error { call, value: 7, kind }));
        }
    }

    #[test]
    fn unknown_outcomes_may_take_effect_and_failures_do_not() {
        let mut calls = sequential([Enqueue(1), Enqueue(2), Dequeue(None), Drain(vec![1])]);
        calls[2].status = Status::Unknown;
        assert_eq!(check(&calls), Ok(()));
        calls[0].status = Status::Failed;
        assert_eq!(check(&calls), Err(Error { call: 3, value: 1, kind: Kind::NotEnqueued(Unwritten::Failed(0)) }));
    }
}
