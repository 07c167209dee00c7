//! The checker for logs with offsets, such as Kafka partitions.
//!
//! All clients must observe the same message at an offset, a message may occupy at most as many
//! offsets as it was sent, and a poll may not skip a record. Offsets need not be contiguous.

use super::call::{Call, Status, Unwritten};
use super::intern::Table;
use super::packed::PackedSort;

/// The sends and observations of one operation.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Action {
    /// The requested appends, as `(log, message)`.
    pub sends: Vec<(u32, u64)>,
    /// The batches in the response, each a log with its `(offset, message)` records. An
    /// acknowledged send is a batch of one record.
    pub batches: Vec<(u32, Vec<(u64, u64)>)>,
}

/// A message at an offset.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Record {
    /// The log.
    pub log: u32,
    /// The offset.
    pub offset: u64,
    /// The message.
    pub message: u64,
    /// Index of the first call that observed the record.
    pub observer: usize,
}

/// An impossible response.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Violation {
    /// Index of the call.
    pub call: usize,
    /// The anomaly.
    pub kind: Kind,
}

/// An anomaly of a log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Kind {
    /// The call observed a different message at this record's offset.
    Conflict(Record),
    /// No send explains this message.
    Unsent(u64, Unwritten),
    /// The offsets that these calls observed already account for every send of this message.
    Duplicate(u64, Vec<usize>),
    /// The offsets of a batch do not increase after this one.
    OutOfOrder(u64),
    /// A batch skips this record.
    Skipped(Record),
}

/// The calls that concern one message of one log.
#[derive(Default)]
struct Message {
    /// Number of sends that may have taken effect.
    sends: usize,
    first_send: Option<usize>,
    first_failure: Option<usize>,
    /// The first observer of each of its offsets.
    observers: Vec<usize>,
}

/// Checks the calls on a set of logs.
///
/// # Errors
/// Returns the first impossible record or, if there is none, the first impossible batch.
pub fn check(calls: &[Call<Action>]) -> Result<(), Violation> {
    let mut records = records(calls)?;
    records.packed_sort_by_key(|record| (record.log, record.offset));
    for (call, Call { action, .. }) in calls.iter().enumerate() {
        for (log, batch) in &action.batches {
            for pair in batch.windows(2) {
                let (previous, offset) = (pair[0].0, pair[1].0);
                if offset <= previous {
                    return Err(Violation { call, kind: Kind::OutOfOrder(previous) });
                }
                let next = records[records.partition_point(|record| (record.log, record.offset) <= (*log, previous))];
                if next.offset < offset {
                    return Err(Violation { call, kind: Kind::Skipped(next) });
                }
            }
        }
    }
    Ok(())
}

/// Returns the distinct observed records, if they agree with each other and with the sends.
fn records(calls: &[Call<Action>]) -> Result<Vec<Record>, Violation> {
    let mut messages: Table<(u32, u64), Message> = Table::default();
    for (index, call) in calls.iter().enumerate() {
        for &send in &call.action.sends {
            let message = messages.at(send);
            if call.status == Status::Failed {
                message.first_failure.get_or_insert(index);
            } else {
                message.first_send.get_or_insert(index);
                message.sends += 1;
            }
        }
    }
    let mut by_offset: Table<(u32, u64), Option<usize>> = Table::default();
    let mut records: Vec<Record> = Vec::new();
    for (index, call) in calls.iter().enumerate() {
        let violation = |kind| Err(Violation { call: index, kind });
        for &(log, ref batch) in &call.action.batches {
            for &(offset, message) in batch {
                let known = records.get(*by_offset.at((log, offset)).get_or_insert(records.len()));
                if let Some(&other) = known.filter(|known| known.message != message) {
                    return violation(Kind::Conflict(other));
                }
                let Message { sends, first_send, first_failure, observers } = messages.at((log, message));
                if first_send.is_none_or(|send| calls[send].invoked >= call.end()) {
                    let why = first_send.map(Unwritten::Later).or(first_failure.map(Unwritten::Failed));
                    return violation(Kind::Unsent(message, why.unwrap_or(Unwritten::Never)));
                }
                if known.is_none() {
                    if observers.len() == *sends {
                        return violation(Kind::Duplicate(message, std::mem::take(observers)));
                    }
                    observers.push(index);
                    records.push(Record { log, offset, message, observer: index });
                }
            }
        }
    }
    Ok(records)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::call::sequential;

    /// Checks a poll of log 0 after three sends, and before a failed and an unacknowledged one.
    fn poll(batch: &[(u64, u64)]) -> Result<(), Violation> {
        let send = |message| Action { sends: vec![(0, message)], batches: Vec::new() };
        let acked = |offset, message| Action { batches: vec![(0, vec![(offset, message)])], ..send(message) };
        let poll = Action { sends: Vec::new(), batches: vec![(0, batch.to_vec())] };
        let mut calls = sequential([acked(1, 10), acked(3, 30), acked(4, 40), poll, send(50), send(60)]);
        (calls[4].status, calls[5].status) = (Status::Failed, Status::Unknown);
        check(&calls)
    }

    #[test]
    fn unused_offsets_are_allowed() {
        assert_eq!(poll(&[(1, 10), (3, 30), (4, 40)]), Ok(()));
    }

    #[test]
    fn each_anomaly_is_reported() {
        let second = Record { log: 0, offset: 3, message: 30, observer: 1 };
        for (batch, kind) in [
            (&[(3, 10)][..], Kind::Conflict(second)),
            (&[(5, 50)], Kind::Unsent(50, Unwritten::Failed(4))),
            (&[(5, 60)], Kind::Unsent(60, Unwritten::Later(5))),
            (&[(5, 70)], Kind::Unsent(70, Unwritten::Never)),
            (&[(5, 30)], Kind::Duplicate(30, vec![1])),
            (&[(3, 30), (3, 30)], Kind::OutOfOrder(3)),
            (&[(1, 10), (4, 40)], Kind::Skipped(second)),
        ] {
            assert_eq!(poll(batch), Err(Violation { call: 3, kind }));
        }
    }
}
