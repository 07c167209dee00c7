//! The service of a topic: clients send records and poll partitions.
//!
//! Operations and results serialize as those of the `log` model, which checks the histories.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use serde::{Serialize, Serializer};
use shaketable_sim::base::id::Key;
use shaketable_sim::spec::Spec;

/// The position of a record in its partition, from 0.
pub(super) type Offset = u64;

/// The maximum number of records in the response to a client's poll.
pub(super) const MAX_POLL_RECORDS: usize = 10;

/// A topic. Transactions span its partitions, so it is a single object.
#[derive(Clone, Debug)]
pub(super) struct Topic;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum Op {
    /// Appends a value to a partition.
    Send(Key, u64),
    /// Appends one value to each of several partitions, atomically.
    Txn(Vec<(Key, u64)>),
    /// Starts to read a partition at an offset. Only the client's own position changes.
    Assign(Key, Offset),
    /// Reads committed records from an offset.
    Poll(Key, Offset),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum Ret {
    /// The partition, offset and value of each record.
    Sent(Vec<(Key, Offset, u64)>),
    Assigned,
    Polled(Key, Batch),
    /// The record was sent without waiting for an acknowledgement, so its offset is unknown. The
    /// consumer group's committed offset tells the client where recent records are.
    Dispatched {
        partition: Key,
        group_offset: Offset,
    },
}

/// The response to a poll.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize)]
pub(super) struct Batch {
    pub(super) records: Vec<(Offset, u64)>,
    /// The offset of the next poll. `None` if retention has deleted the requested offset.
    pub(super) next: Option<Offset>,
}

impl Op {
    /// Returns the records that the operation appends.
    pub(super) fn records(&self) -> Vec<(Key, u64)> {
        match self {
            Op::Send(partition, value) => vec![(*partition, *value)],
            Op::Txn(records) => records.clone(),
            Op::Assign(..) | Op::Poll(..) => Vec::new(),
        }
    }

    /// Returns whether a topic with this many partitions has all that the operation names.
    pub(super) fn fits(&self, partitions: usize) -> bool {
        match self {
            Op::Send(partition, _) | Op::Assign(partition, _) | Op::Poll(partition, _) => {
                partition.index() < partitions
            }
            Op::Txn(records) => records.iter().all(|(partition, _)| partition.index() < partitions),
        }
    }

    /// Returns the result of a write whose records have these offsets.
    pub(super) fn sent(&self, offsets: impl IntoIterator<Item = Offset>) -> Ret {
        let records = self.records().into_iter().zip(offsets);
        Ret::Sent(records.map(|((partition, value), offset)| (partition, offset, value)).collect())
    }
}

impl Spec for Topic {
    type Op = Op;
    type Ret = Ret;
    type State = BTreeMap<Key, Vec<u64>>;

    fn key(_: &Op) -> Key {
        Key::at(0)
    }

    fn apply(state: &mut Self::State, op: &Op) -> Ret {
        match *op {
            Op::Assign(..) => Ret::Assigned,
            Op::Poll(partition, offset) => {
                let values = state.get(&partition).into_iter().flatten().copied();
                let records: Vec<_> = (0..).zip(values).skip(offset as usize).take(MAX_POLL_RECORDS).collect();
                Ret::Polled(partition, Batch { next: Some(offset + records.len() as u64), records })
            }
            Op::Send(..) | Op::Txn(_) => op.sent(op.records().into_iter().map(|(partition, value)| {
                let values = state.entry(partition).or_default();
                values.push(value);
                values.len() as u64 - 1
            })),
        }
    }

    fn is_read(op: &Op) -> bool {
        matches!(op, Op::Assign(..) | Op::Poll(..))
    }

    fn with_value(write: &Op, value: u64) -> Op {
        match write {
            Op::Send(partition, _) => Op::Send(*partition, value),
            Op::Txn(records) => Op::Txn(records.iter().map(|(partition, _)| (*partition, value)).collect()),
            Op::Assign(..) | Op::Poll(..) => write.clone(),
        }
    }
}

impl Serialize for Op {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Op::Assign(partition, offset) => [(partition, offset)].serialize(serializer),
            Op::Poll(..) => [["poll"]].serialize(serializer),
            Op::Send(..) | Op::Txn(_) => {
                serializer.collect_seq(self.records().into_iter().map(|(partition, value)| ("send", partition, value)))
            }
        }
    }
}

impl Serialize for Ret {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Ret::Assigned => serializer.serialize_unit(),
            Ret::Dispatched { .. } => serializer.collect_seq(std::iter::empty::<()>()),
            Ret::Polled(partition, batch) => {
                [("poll", BTreeMap::from([(partition, &batch.records)]))].serialize(serializer)
            }
            Ret::Sent(records) => serializer
                .collect_seq(records.iter().map(|(partition, offset, value)| ("send", partition, (offset, value)))),
        }
    }
}

impl fmt::Display for Op {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Op::Send(partition, value) => write!(f, "send {partition} {value}"),
            Op::Assign(partition, offset) => write!(f, "assign {partition} {offset}"),
            Op::Poll(partition, offset) => write!(f, "poll {partition} {offset}"),
            Op::Txn(records) => {
                f.write_str("txn")?;
                records.iter().try_for_each(|(partition, value)| write!(f, " {partition} {value}"))
            }
        }
    }
}

impl fmt::Display for Ret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Ret::Assigned => f.write_str("ok"),
            Ret::Dispatched { partition, group_offset } => write!(f, "dispatched {partition} group {group_offset}"),
            Ret::Sent(records) => {
                f.write_str("sent")?;
                records.iter().try_for_each(|(partition, offset, value)| write!(f, " {partition} {offset}:{value}"))
            }
            Ret::Polled(partition, Batch { records, next }) => {
                write!(f, "polled {partition}")?;
                records.iter().try_for_each(|(offset, value)| write!(f, " {offset}:{value}"))?;
                next.map_or(Ok(()), |next| write!(f, " next {next}"))
            }
        }
    }
}

fn parse_op(text: &str) -> Option<Op> {
    let words: Vec<&str> = text.split_whitespace().collect();
    let (verb, rest) = words.split_first()?;
    let pair = |pair: &[&str]| Some((pair[0].parse::<Key>().ok()?, pair.get(1)?.parse::<u64>().ok()?));
    let pairs: Vec<(Key, u64)> = rest.chunks(2).map(pair).collect::<Option<_>>()?;
    let is_distinct = (0..pairs.len()).all(|index| pairs[..index].iter().all(|earlier| earlier.0 != pairs[index].0));
    match (*verb, pairs.as_slice()) {
        ("send", &[(partition, value)]) => Some(Op::Send(partition, value)),
        ("assign", &[(partition, offset)]) => Some(Op::Assign(partition, offset)),
        ("poll", &[(partition, offset)]) => Some(Op::Poll(partition, offset)),
        ("txn", [_, ..]) if is_distinct => Some(Op::Txn(pairs)),
        _ => None,
    }
}

fn parse_ret(text: &str) -> Option<Ret> {
    let record =
        |word: &str| word.split_once(':').and_then(|(offset, value)| offset.parse().ok().zip(value.parse().ok()));
    match text.split_whitespace().collect::<Vec<_>>().as_slice() {
        ["ok"] => Some(Ret::Assigned),
        ["dispatched", partition, "group", offset] => {
            Some(Ret::Dispatched { partition: partition.parse().ok()?, group_offset: offset.parse().ok()? })
        }
        ["sent", rest @ ..] => {
            let sent = |pair: &[&str]| {
                pair[0].parse().ok().zip(record(pair.get(1)?)).map(|(key, (at, value))| (key, at, value))
            };
            rest.chunks(2).map(sent).collect::<Option<_>>().map(Ret::Sent)
        }
        ["polled", partition, rest @ ..] => {
            let (records, next) = match rest {
                [records @ .., "next", next] => (records, Some(next.parse().ok()?)),
                records => (records, None),
            };
            let records = records.iter().map(|word| record(word)).collect::<Option<_>>()?;
            Some(Ret::Polled(partition.parse().ok()?, Batch { records, next }))
        }
        _ => None,
    }
}

impl FromStr for Op {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Op, Self::Err> {
        parse_op(text)
            .ok_or("expected `send k1 7`, `assign k1 0`, `poll k1 0`, or `txn k1 7 k2 8` with distinct partitions")
    }
}

impl FromStr for Ret {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Ret, Self::Err> {
        parse_ret(text).ok_or("expected `ok`, `sent k1 0:7`, `dispatched k1 group 0` or `polled k1 0:7 next 1`")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operations_and_results_are_parsed_as_they_are_printed() {
        let mut state = BTreeMap::new();
        for (op, ret) in [
            ("send k1 7", "sent k1 0:7"),
            ("txn k2 8 k1 9", "sent k2 0:8 k1 1:9"),
            ("assign k1 1", "ok"),
            ("poll k1 0", "polled k1 0:7 1:9 next 2"),
            ("poll k1 5", "polled k1 next 5"),
        ] {
            let parsed: Op = op.parse().expect("an operation");
            let result = Topic::apply(&mut state, &parsed);
            assert_eq!((parsed.to_string(), result.to_string()), (op.to_owned(), ret.to_owned()));
            assert_eq!(ret.parse(), Ok(result));
        }
        for wrong in ["", "txn", "send k1", "send 7 k1", "txn k1 7 k1 8", "poll k1 0 k2 0"] {
            assert!(wrong.parse::<Op>().is_err(), "{wrong}");
        }
    }
}
