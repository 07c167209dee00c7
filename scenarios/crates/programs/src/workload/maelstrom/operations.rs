//! The operations and results of the workloads that only Maelstrom has.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use shaketable_sim::base::id::Key;
use shaketable_sim::spec::{Spec, lists, register};

/// One service for all of these workloads, because each service costs build time.
///
/// It has no sequential behaviour: the workloads have checks of their own.
#[derive(Clone, Debug)]
pub(super) struct Maelstrom;

/// An offset for each of some logs.
pub(super) type Offsets = BTreeMap<Key, u64>;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub(super) enum Op {
    Echo(u64),
    Generate,
    Broadcast(i64),
    /// Adds an element to a set, or a number to a counter.
    Add(i64),
    Read,
    Send(Key, u64),
    Poll(Offsets),
    Commit(Offsets),
    ListCommitted(Vec<Key>),
    Transaction(Vec<register::Op>),
}

/// A result. It is shown as its name and its content in JSON: `elements [1,2]`.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Ret {
    Ok,
    /// An echo or an identifier, as canonical JSON.
    Value(String),
    /// In ascending order.
    Elements(Vec<i64>),
    Count(i64),
    Offset(u64),
    /// The offsets and messages of each log.
    Records(BTreeMap<Key, Vec<(u64, u64)>>),
    Offsets(Offsets),
    /// The values that a transaction has read, in order.
    Read(Vec<Option<u64>>),
}

/// Returns the payload of `echo number`.
pub(super) fn echo_payload(number: u64) -> Value {
    format!("payload {number}").into()
}

impl Spec for Maelstrom {
    type Op = Op;
    type Ret = Ret;
    type State = ();

    fn key(_: &Op) -> Key {
        Key::at(0)
    }

    fn apply((): &mut (), _: &Op) -> Ret {
        Ret::Ok
    }

    fn is_read(op: &Op) -> bool {
        match op {
            Op::Echo(_) | Op::Read | Op::Poll(_) | Op::ListCommitted(_) => true,
            Op::Transaction(steps) => steps.iter().all(|step| step.action == register::Action::Read),
            Op::Generate | Op::Broadcast(_) | Op::Add(_) | Op::Send(..) | Op::Commit(_) => false,
        }
    }

    /// An empty transaction keeps the online linearizability check (`at-once`) away from `apply`.
    fn transaction(_: &Op, _: Option<&Ret>) -> Option<(lists::Op, Option<lists::Ret>)> {
        Some((lists::Op { steps: Vec::new() }, None))
    }
}

impl fmt::Display for Op {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let pairs = |offsets: &Offsets| offsets.iter().map(|(key, offset)| format!(" {key} {offset}")).collect();
        let (verb, rest): (&str, String) = match self {
            Op::Echo(number) => ("echo", format!(" {number}")),
            Op::Generate => ("generate", String::new()),
            Op::Broadcast(message) => ("broadcast", format!(" {message}")),
            Op::Add(number) => ("add", format!(" {number}")),
            Op::Read => ("read", String::new()),
            Op::Send(key, message) => ("send", format!(" {key} {message}")),
            Op::Poll(offsets) => ("poll", pairs(offsets)),
            Op::Commit(offsets) => ("commit", pairs(offsets)),
            Op::ListCommitted(keys) => ("list-committed", keys.iter().map(|key| format!(" {key}")).collect()),
            Op::Transaction(steps) => ("", steps.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")),
        };
        write!(f, "{verb}{rest}")
    }
}

impl FromStr for Op {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Op, &'static str> {
        parse(text).ok_or(
            "depending on the workload, write `echo 7`, `generate`, `broadcast 7`, `add 7`, `read`, `send k1 7`, \
             `poll k1 0 k2 5`, `commit k1 4`, `list-committed k1 k2` or `read k1, write k2 7`",
        )
    }
}

fn parse(text: &str) -> Option<Op> {
    let offsets = |words: &[&str]| -> Option<Offsets> {
        words.chunks(2).map(|pair| Some((pair[0].parse().ok()?, pair.get(1)?.parse().ok()?))).collect()
    };
    Some(match text.split_whitespace().collect::<Vec<_>>().as_slice() {
        ["echo", number] => Op::Echo(number.parse().ok()?),
        ["generate"] => Op::Generate,
        ["broadcast", message] => Op::Broadcast(message.parse().ok()?),
        ["add", number] => Op::Add(number.parse().ok()?),
        ["read"] => Op::Read,
        ["send", key, message] => Op::Send(key.parse().ok()?, message.parse().ok()?),
        ["poll", pairs @ ..] => Op::Poll(offsets(pairs)?),
        ["commit", pairs @ ..] => Op::Commit(offsets(pairs)?),
        ["list-committed", keys @ ..] => {
            Op::ListCommitted(keys.iter().map(|key| key.parse().ok()).collect::<Option<_>>()?)
        }
        _ => Op::Transaction(text.split(',').map(|step| step.trim().parse().ok()).collect::<Option<_>>()?),
    })
}

impl fmt::Display for Ret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Ret::Value(json) = self {
            return write!(f, "value {json}");
        }
        match serde_json::to_value(self).map_err(|_| fmt::Error)? {
            Value::Object(variant) => variant.iter().try_for_each(|(name, content)| write!(f, "{name} {content}")),
            _ => f.write_str("ok"),
        }
    }
}

impl FromStr for Ret {
    type Err = serde_json::Error;

    fn from_str(text: &str) -> Result<Ret, serde_json::Error> {
        match text.split_once(' ') {
            Some(("value", json)) => Ok(Ret::Value(json.to_owned())),
            Some((name, content)) => serde_json::from_str(&format!("{{\"{name}\":{content}}}")),
            None => serde_json::from_value(text.into()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operations_are_parsed_as_they_are_printed() {
        let all = "echo 7; generate; broadcast 7; add -3; read; send k1 7; poll k1 0 k2 5; commit k2 4; \
                   list-committed k1 k3; read k1; read k1, write k2 7";
        for text in all.split("; ") {
            assert_eq!(text.parse::<Op>().unwrap().to_string(), text);
        }
        for text in ["", "echo", "add x", "poll k1", "send 1 2", "read k1,", "append k1 1"] {
            assert!(text.parse::<Op>().is_err(), "{text}");
        }
    }

    #[test]
    fn results_are_parsed_as_they_are_printed() {
        let all = r#"ok; value "a b"; elements [1,2]; count -4; read [7,null];
            offset 3; records {"k1":[[0,7]]}; offsets {"k2":1}"#;
        for text in all.split(';').map(str::trim) {
            assert_eq!(text.parse::<Ret>().unwrap().to_string(), text);
        }
        assert!("done".parse::<Ret>().is_err() && "count x".parse::<Ret>().is_err());
    }
}
