//! The operations of the workloads, in scripts and in JSON.

use std::fmt;
use std::str::FromStr;

use serde::Serialize;
use serde_json::{Value, json};
use shaketable_sim::base::id::{ClientId, Key};
use shaketable_sim::spec::{Spec, lists};

use crate::workload::node::Response;
use crate::workload::operations::{failure, numbers};

pub(super) const MAX_KEYS: u64 = 1000;

#[derive(Clone, Debug)]
pub(super) struct Modeled;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize)]
pub(super) enum Op {
    Add(Key, u64),
    Read(Key),
    Acquire(Key, ClientId),
    Release(Key, ClientId),
    Transfer(Key, Key, u64),
    /// Reads this many accounts.
    Balances(usize),
    Generate,
    /// Makes the backup with this number. Only templates have backups.
    Backup(Key, u64),
    /// Reads a set from the backup with this number.
    Restore(Key, u64),
}

impl Spec for Modeled {
    type Op = Op;
    type Ret = Value;
    type State = ();

    fn key(op: &Op) -> Key {
        match *op {
            Op::Add(key, _) | Op::Read(key) | Op::Acquire(key, _) | Op::Release(key, _) => key,
            Op::Backup(key, _) | Op::Restore(key, _) => key,
            Op::Transfer(..) | Op::Balances(_) | Op::Generate => Key::at(0),
        }
    }

    fn apply((): &mut (), _: &Op) -> Value {
        Value::Null
    }

    fn is_read(op: &Op) -> bool {
        matches!(op, Op::Read(_) | Op::Balances(_) | Op::Backup(..) | Op::Restore(..))
    }

    /// An empty transaction disables the online linearizability check.
    fn transaction(_: &Op, _: Option<&Value>) -> Option<(lists::Op, Option<lists::Ret>)> {
        Some((lists::Op { steps: Vec::new() }, None))
    }
}

impl fmt::Display for Op {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Op::Add(key, element) => write!(f, "add {key} {element}"),
            Op::Read(key) => write!(f, "read {key}"),
            Op::Acquire(key, holder) => write!(f, "acquire {key} {holder}"),
            Op::Release(key, holder) => write!(f, "release {key} {holder}"),
            Op::Transfer(from, to, amount) => write!(f, "transfer {from} {to} {amount}"),
            Op::Balances(accounts) => write!(f, "balances {accounts}"),
            Op::Generate => f.write_str("generate"),
            Op::Backup(key, number) => write!(f, "backup {key} {number}"),
            Op::Restore(key, number) => write!(f, "restore {key} {number}"),
        }
    }
}

fn parse(words: &[&str]) -> Option<Op> {
    Some(match words {
        ["add", key, element] => Op::Add(key.parse().ok()?, element.parse().ok()?),
        ["read", key] => Op::Read(key.parse().ok()?),
        ["acquire", key, holder] => Op::Acquire(key.parse().ok()?, holder.parse().ok()?),
        ["release", key, holder] => Op::Release(key.parse().ok()?, holder.parse().ok()?),
        ["transfer", from, to, amount] => Op::Transfer(from.parse().ok()?, to.parse().ok()?, amount.parse().ok()?),
        ["balances", count] => {
            Op::Balances(count.parse().ok().filter(|count| (1..=MAX_KEYS as usize).contains(count))?)
        }
        ["generate"] => Op::Generate,
        ["backup", key, number] => Op::Backup(key.parse().ok()?, number.parse().ok()?),
        ["restore", key, number] => Op::Restore(key.parse().ok()?, number.parse().ok()?),
        _ => return None,
    })
}

impl FromStr for Op {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Op, &'static str> {
        parse(&text.split_whitespace().collect::<Vec<_>>()).ok_or(
            "write `add k1 7` or `read k1` for a set, `acquire k1 c1` or `release k1 c1` for a lock, \
             `transfer k1 k2 5` or `balances 4` for a bank, or `generate`",
        )
    }
}

pub(super) fn encode(op: &Op) -> Value {
    match *op {
        Op::Add(key, element) => json!({ "f": "add", "key": key, "value": element }),
        Op::Read(key) => json!({ "f": "read", "key": key, "value": null }),
        Op::Acquire(key, holder) => json!({ "f": "acquire", "key": key, "value": holder }),
        Op::Release(key, holder) => json!({ "f": "release", "key": key, "value": holder }),
        Op::Transfer(from, to, amount) => {
            json!({ "f": "transfer", "value": { "from": from, "to": to, "amount": amount } })
        }
        Op::Balances(accounts) => json!({ "f": "read", "value": (0..accounts).map(Key::at).collect::<Vec<_>>() }),
        Op::Generate => json!({ "f": "generate", "value": null }),
        Op::Backup(key, number) => json!({ "f": "backup", "key": key, "value": number }),
        Op::Restore(key, number) => json!({ "f": "restore", "key": key, "value": number }),
    }
}

pub(super) fn decode(op: &Op, response: &Value) -> Result<Response<Value>, String> {
    if let Some(failure) = failure(response, Modeled::is_read(op))? {
        return Ok(failure);
    }
    let value = || response.get("value").ok_or("`value` is missing");
    Ok(Response::Ok(match *op {
        Op::Add(..) | Op::Transfer(..) | Op::Backup(..) => Value::Null,
        Op::Read(_) | Op::Restore(..) => numbers(value()?)?.into(),
        Op::Acquire(..) | Op::Release(..) => value()?.as_bool().ok_or("`value` must be true or false")?.into(),
        Op::Balances(accounts) => balances(value()?, accounts).ok_or("`value` must map accounts to integers")?,
        Op::Generate => Some(value()?).filter(|id| !id.is_null()).ok_or("`value` must be the ID")?.clone(),
    }))
}

/// Returns the balance of each account. A missing one is null, which the model reports.
fn balances(value: &Value, accounts: usize) -> Option<Value> {
    let found = value.as_object()?;
    let balance = |account: String| match found.get(&account) {
        None | Some(Value::Null) => Some((account, None)),
        Some(amount) => Some((account, Some(amount.as_i64().or_else(|| amount.as_str()?.parse().ok())?))),
    };
    (0..accounts).map(|account| balance(Key::at(account).to_string())).collect()
}
