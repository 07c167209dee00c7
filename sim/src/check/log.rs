//! The checker for logs with offsets, such as Kafka partitions.
//!
//! All clients must observe the same message at an offset, a message may occupy at most as many
//! offsets as it was sent, and a poll may not skip a record. Offsets need not be contiguous.
//!
//! A consumer continues where its last poll of a log ended, unless its position may have changed:
//! - after an assignment, a subscription or a restart;
//! - after a poll or transaction that failed or has an unknown outcome;
//! - at any time if its logs were not assigned, because its group may rebalance. It may then read
//!   records again, and skip those that another poll received or may have received.

use super::call::{Call, Status, Unwritten};
use super::intern::Table;
use super::packed::PackedSort;

/// The sends and observations of one operation.
#[derive(Clone, Debug, Default)]
pub struct Action {
    /// The requested appends, as `(log, message)`.
    pub sends: Vec<(u32, u64)>,
    /// The batches in the response, each a log with its `(offset, message)` records. An
    /// acknowledged send is a batch of one record.
    pub batches: Vec<(u32, Vec<(u64, u64)>)>,
    /// The indices of the batches that were polled.
    pub polled: Vec<usize>,
    /// The client.
    pub client: u32,
    /// The effect on the client's positions in the logs.
    pub seek: Seek,
}

/// The effect of an operation on the positions of its client.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Seek {
    /// It has none.
    #[default]
    Stay,
    /// It may poll. If it does not succeed, the positions are unknown afterwards.
    Poll,
    /// The client gets a fixed set of logs, with unknown positions.
    Assign,
    /// The client subscribes or restarts. Its positions are unknown, and a rebalance may move them.
    Rejoin,
}

/// A message at an offset.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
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
    /// A batch skips this record, which follows the batch of this earlier call of its client.
    SkippedSince(Record, usize),
    /// A batch does not start after this offset, which this earlier call of its client polled.
    Rewound(u64, usize),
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
/// Returns the first impossible record, else the first impossible batch, else the first batch that
/// does not continue the previous one.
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
                let next = records[after(&records, *log, previous)];
                if next.offset < offset {
                    return Err(Violation { call, kind: Kind::Skipped(next) });
                }
            }
        }
    }
    check_positions(calls, &records)
}

/// Returns the index of the first record after an offset, in records sorted by log and offset.
fn after(records: &[Record], log: u32, offset: u64) -> usize {
    records.partition_point(|record| (record.log, record.offset) <= (log, offset))
}

/// What is known about a client.
#[derive(Default)]
struct Consumer {
    is_assigned: bool,
    /// For each log: the last offset that it polled, and the index of that call.
    positions: Table<u32, Option<(u64, usize)>>,
}

/// Checks that each polled batch continues the previous one of its client.
fn check_positions(calls: &[Call<Action>], records: &[Record]) -> Result<(), Violation> {
    let mut is_polled = vec![false; records.len()];
    for (log, batch) in calls.iter().flat_map(|call| call.action.polls()) {
        batch.iter().for_each(|&(offset, _)| is_polled[after(records, *log, offset) - 1] = true);
    }
    // For each record: the index of the first from there on that no poll returned.
    let mut unpolled = vec![records.len(); records.len() + 1];
    for index in (0..records.len()).rev() {
        unpolled[index] = if is_polled[index] { unpolled[index + 1] } else { index };
    }
    // A poll without a response may have consumed any record.
    let lost = calls.iter().find(|call| call.action.seek == Seek::Poll && !call.has_returned());
    let mut consumers: Table<u32, Consumer> = Table::default();
    for (index, call) in calls.iter().enumerate() {
        let consumer = consumers.at(call.action.client);
        match (call.action.seek, call.has_returned()) {
            (Seek::Stay, _) | (Seek::Poll, true) => {}
            (Seek::Poll, false) => consumer.positions = Table::default(),
            (Seek::Assign, is_assigned) => *consumer = Consumer { is_assigned, ..Consumer::default() },
            (Seek::Rejoin, _) => *consumer = Consumer::default(),
        }
        for (log, batch) in call.action.polls() {
            let (Some(&(first, _)), Some(&(last, _))) = (batch.first(), batch.last()) else { continue };
            let Some((previous, since)) = consumer.positions.at(*log).replace((last, index)) else { continue };
            let next = match consumer.is_assigned {
                true if first <= previous => {
                    return Err(Violation { call: index, kind: Kind::Rewound(previous, since) });
                }
                true => after(records, *log, previous),
                false if lost.is_some_and(|lost| lost.invoked < call.end()) => continue,
                false => unpolled[after(records, *log, previous)],
            };
            if let Some(&record) = records.get(next).filter(|record| (record.log, record.offset) < (*log, first)) {
                return Err(Violation { call: index, kind: Kind::SkippedSince(record, since) });
            }
        }
    }
    Ok(())
}

impl Action {
    fn polls(&self) -> impl Iterator<Item = &(u32, Vec<(u64, u64)>)> {
        self.polled.iter().map(|&index| &self.batches[index])
    }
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
        let send = |message| Action { sends: vec![(0, message)], ..Action::default() };
        let acked = |offset, message| Action { batches: vec![(0, vec![(offset, message)])], ..send(message) };
        let poll = Action { batches: vec![(0, batch.to_vec())], ..Action::default() };
        let mut calls = sequential([acked(1, 10), acked(3, 30), acked(4, 40), poll, send(50), send(60)]);
        (calls[4].status, calls[5].status) = (Status::Failed, Status::Unknown);
        check(&calls)
    }

    /// Checks these calls after sends to offsets 1, 3 and 4 of log 0. Each has a client, and the
    /// offsets that it polled or `None` if its outcome is unknown.
    fn consume(steps: &[(u32, Seek, Option<&[u64]>)]) -> Result<(), Kind> {
        let batch = |offsets: &[u64]| vec![(0, offsets.iter().map(|&offset| (offset, 10 * offset)).collect())];
        let send = |offset| Action { sends: vec![(0, 10 * offset)], batches: batch(&[offset]), ..Action::default() };
        let step = |&(client, seek, offsets): &(u32, Seek, Option<&[u64]>)| {
            let batches = batch(offsets.unwrap_or_default());
            Action { sends: Vec::new(), batches, polled: vec![0], client, seek }
        };
        let mut calls = sequential([1, 3, 4].map(send).into_iter().chain(steps.iter().map(step)));
        for (call, _) in calls[3..].iter_mut().zip(steps).filter(|(_, step)| step.2.is_none()) {
            call.status = Status::Unknown;
        }
        check(&calls).map_err(|violation| violation.kind)
    }

    const ASSIGN: (u32, Seek, Option<&[u64]>) = (1, Seek::Assign, Some(&[]));
    const SUBSCRIBE: (u32, Seek, Option<&[u64]>) = (1, Seek::Rejoin, Some(&[]));
    const SECOND: Record = Record { log: 0, offset: 3, message: 30, observer: 1 };

    fn polls(client: u32, offsets: &[u64]) -> (u32, Seek, Option<&[u64]>) {
        (client, Seek::Poll, Some(offsets))
    }

    #[test]
    fn an_assigned_consumer_continues_where_it_stopped() {
        assert_eq!(consume(&[ASSIGN, polls(1, &[1]), polls(1, &[]), polls(1, &[3]), polls(1, &[4])]), Ok(()));
        assert_eq!(consume(&[ASSIGN, polls(1, &[3]), polls(2, &[1]), polls(1, &[4])]), Ok(()));
        for between in [polls(1, &[]), polls(2, &[3]), (2, Seek::Poll, None), (1, Seek::Stay, None)] {
            let skip = [ASSIGN, polls(1, &[1]), between, polls(1, &[4])];
            assert_eq!(consume(&skip), Err(Kind::SkippedSince(SECOND, 4)));
        }
        assert_eq!(consume(&[ASSIGN, polls(1, &[1, 3]), polls(1, &[3, 4])]), Err(Kind::Rewound(3, 4)));
    }

    #[test]
    fn a_consumer_may_move_after_an_assignment_or_a_lost_poll() {
        for between in [ASSIGN, SUBSCRIBE, (1, Seek::Assign, None), (1, Seek::Poll, None)] {
            assert_eq!(consume(&[ASSIGN, polls(1, &[1]), between, polls(1, &[4])]), Ok(()));
            assert_eq!(consume(&[ASSIGN, polls(1, &[4]), between, polls(1, &[1])]), Ok(()));
        }
    }

    #[test]
    fn a_subscriber_may_skip_only_what_another_may_have_polled() {
        assert_eq!(consume(&[SUBSCRIBE, polls(1, &[1, 3]), polls(1, &[1])]), Ok(()));
        for between in [polls(2, &[3]), (2, Seek::Poll, None)] {
            assert_eq!(consume(&[SUBSCRIBE, polls(1, &[1]), between, polls(1, &[4])]), Ok(()));
        }
        let skip = [SUBSCRIBE, polls(1, &[1]), polls(2, &[1]), polls(1, &[4])];
        assert_eq!(consume(&skip), Err(Kind::SkippedSince(SECOND, 4)));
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
