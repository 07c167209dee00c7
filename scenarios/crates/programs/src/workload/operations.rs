//! The shipped workloads for client programs: their JSON form, and their final reads.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::base::time::Instant;
use shaketable_sim::check::Verdict;
use shaketable_sim::plan::workload::hosted::{FinalRead, HostedWorkload};
use shaketable_sim::spec::any::{Any, Op, Ret};
use shaketable_sim::spec::history::{History, Outcome};
use shaketable_sim::spec::{Spec, consensus, counter, kv, list, lists, queue, register};

use super::node::{Codec, Response};

pub(crate) const WORKLOADS: [&str; 7] = ["kv", "register", "counter", "list", "lists", "queue", "consensus"];

pub(super) const CODEC: Codec<Any> = Codec { encode, decode };

fn encode(op: &Op) -> Value {
    let (function, value) = match op {
        Op::Kv(op) => match op.action {
            kv::Action::Get => ("get", Value::Null),
            kv::Action::Put(value) => ("put", json!(value)),
            kv::Action::Cas { expect, new } => ("cas", json!([expect, new])),
            kv::Action::Delete => ("delete", Value::Null),
        },
        Op::Register(register::Op { action: register::Action::Write(value), .. }) => ("write", json!(value)),
        Op::Counter(counter::Op { action: counter::Action::Add(amount), .. }) => ("add", json!(amount)),
        Op::List(list::Op { action: list::Action::Append(item), .. }) => ("append", json!(item)),
        Op::Register(_) | Op::Counter(_) | Op::List(_) => ("read", Value::Null),
        Op::Queue(queue::Op { action: queue::Action::Enqueue(item), .. }) => ("enqueue", json!(item)),
        Op::Queue(_) => ("dequeue", Value::Null),
        Op::Consensus(op) => ("propose", json!(op.propose)),
        Op::Lists(op) => {
            let step = |step: &list::Op| match step.action {
                list::Action::Read => json!(["r", step.key, null]),
                list::Action::Append(item) => json!(["append", step.key, item]),
            };
            return json!({ "f": "txn", "value": op.steps.iter().map(step).collect::<Vec<_>>() });
        }
        Op::Files(_) => unreachable!("the loader refuses this workload"),
    };
    json!({ "f": function, "key": Any::key(op), "value": value })
}

/// Stores often return numbers as text, so both forms are accepted.
fn number(value: &Value) -> Result<u64, String> {
    value.as_u64().or_else(|| value.as_str()?.parse().ok()).ok_or_else(|| "`value` must be a whole number".to_owned())
}

fn optional_number(value: &Value) -> Result<Option<u64>, String> {
    (!value.is_null()).then(|| number(value)).transpose().map_err(|expected| expected + " or null")
}

pub(crate) fn numbers(value: &Value) -> Result<Vec<u64>, String> {
    let items = if value.is_null() { Some(&[][..]) } else { value.as_array().map(Vec::as_slice) };
    let items = items.and_then(|items| items.iter().map(|item| number(item).ok()).collect());
    items.ok_or_else(|| "a read must return a list of whole numbers, or null".to_owned())
}

/// Returns the outcome of an operation, unless it has succeeded.
pub(crate) fn failure<R>(response: &Value, is_read: bool) -> Result<Option<Response<R>>, String> {
    match response["type"].as_str() {
        Some("ok") => Ok(None),
        Some("info") if !is_read => Ok(Some(Response::Unknown)),
        Some("fail" | "info") => Ok(Some(Response::Failed)),
        _ => Err("`type` must be \"ok\", \"fail\" or \"info\"".to_owned()),
    }
}

fn decode(op: &Op, response: &Value) -> Result<Response<Ret>, String> {
    if let Some(failure) = failure(response, Any::is_read(op))? {
        return Ok(failure);
    }
    // A read without a `value` must not pass for a read of nothing.
    let value = || response.get("value").ok_or_else(|| "`value` is missing".to_owned());
    Ok(Response::Ok(match op {
        Op::Kv(op) => Ret::Kv(match op.action {
            kv::Action::Get => kv::Ret::Value(optional_number(value()?)?),
            kv::Action::Cas { .. } => kv::Ret::Swapped(value()?.as_bool().ok_or("`value` must be true or false")?),
            kv::Action::Put(_) | kv::Action::Delete => kv::Ret::Done,
        }),
        Op::Register(op) => Ret::Register(match op.action {
            register::Action::Read => register::Ret::Value(optional_number(value()?)?),
            register::Action::Write(_) => register::Ret::Done,
        }),
        Op::Counter(op) => Ret::Counter(counter::Ret(match op.action {
            counter::Action::Read => optional_number(value()?)?.unwrap_or(0),
            counter::Action::Add(_) => number(value()?)?,
        })),
        Op::List(op) => Ret::List(match op.action {
            list::Action::Read => list::Ret::Items(numbers(value()?)?),
            list::Action::Append(_) => list::Ret::Length(number(value()?)?),
        }),
        Op::Queue(op) => Ret::Queue(match op.action {
            queue::Action::Enqueue(_) => queue::Ret::Done,
            queue::Action::Dequeue => queue::Ret::Value(optional_number(value()?)?),
        }),
        Op::Consensus(_) => Ret::Consensus(consensus::Ret(number(value()?)?)),
        Op::Lists(op) => {
            let steps = value()?.as_array().filter(|steps| steps.len() == op.steps.len());
            let steps = steps.ok_or("`value` must be the transaction's steps, with the results of its reads")?;
            let reads = op.steps.iter().zip(steps).filter(|(step, _)| step.action == list::Action::Read);
            Ret::Lists(lists::Ret(reads.map(|(_, step)| numbers(&step[2])).collect::<Result<_, _>>()?))
        }
        Op::Files(_) => unreachable!("the loader refuses this workload"),
    }))
}

/// Reads every key that the history has written.
pub(super) struct ReadEveryKey {
    /// Whether there are final reads at all.
    pub(crate) enabled: bool,
    /// Whether the clients can send those that end a script.
    pub(crate) has_reads: bool,
    /// The number of nodes, if each key must be read at every node.
    pub(crate) nodes: Option<usize>,
}

/// Returns the keys that an operation uses, each with an operation that reads it.
fn reads_of(op: &Op) -> Vec<(Key, Op)> {
    let key = |read: &Op| if let Op::Lists(lists) = read { lists.steps[0].key } else { Any::key(read) };
    Any::final_reads(op).into_iter().map(|read| (key(&read), read)).collect()
}

impl HostedWorkload<Any> for ReadEveryKey {
    fn adapt(&self, op: Op, _: Instant, _: &History<Any>) -> Op {
        op
    }

    fn missing_reads(&self, history: &History<Any>, since: Instant) -> Option<Vec<FinalRead<Any>>> {
        let nodes: Vec<_> = self.nodes.map_or(vec![None], |nodes| NodeId::all(nodes).map(Some).collect());
        let mut missing: BTreeMap<(Key, Option<NodeId>), Op> = BTreeMap::new();
        for operation in history {
            let served = self.nodes.map(|_| operation.node);
            match &operation.outcome {
                _ if operation.invoked.at < since => {
                    for (key, read) in reads_of(&operation.op) {
                        missing.extend(nodes.iter().map(|&node| ((key, node), read.clone())));
                    }
                }
                // A queue is read until it is empty.
                Outcome::Ok { ret: Ret::Queue(queue::Ret::Value(Some(_))), .. }
                | Outcome::Failed
                | Outcome::Unknown => {}
                Outcome::Ok { .. } => {
                    reads_of(&operation.op).iter().for_each(|(key, _)| drop(missing.remove(&(*key, served))))
                }
            }
        }
        self.enabled.then(|| missing.into_iter().map(|((_, node), read)| (read, node)).collect())
    }

    fn reads_after_scripts(&self) -> bool {
        self.has_reads && self.nodes.is_none()
    }

    fn reads_back(&self) -> bool {
        self.enabled && self.nodes.is_none()
    }

    fn judge(&self, _: &History<Any>) -> Option<Verdict> {
        None
    }
}

#[cfg(test)]
mod tests {
    use shaketable_sim::plan::workload::WORKLOADS;

    use super::*;

    fn op(workload: &str, text: &str) -> Op {
        (WORKLOADS.iter().find(|known| known.name == workload).unwrap().read)(text).unwrap()
    }

    #[test]
    fn operations_and_results_have_the_documented_form() {
        for (workload, text, request, value, result) in [
            ("kv", "get k1", json!({ "f": "get", "key": "k1", "value": null }), json!("7"), "7"),
            ("kv", "put k2 7", json!({ "f": "put", "key": "k2", "value": 7 }), json!("OK"), "ok"),
            ("register", "write k1 7", json!({ "f": "write", "key": "k1", "value": 7 }), json!(null), "ok"),
            ("counter", "add k1 2", json!({ "f": "add", "key": "k1", "value": 2 }), json!(5), "5"),
            ("counter", "read k1", json!({ "f": "read", "key": "k1", "value": null }), json!(null), "0"),
            ("queue", "dequeue k1", json!({ "f": "dequeue", "key": "k1", "value": null }), json!(3), "3"),
            ("consensus", "propose k1 4", json!({ "f": "propose", "key": "k1", "value": 4 }), json!(3), "3"),
        ] {
            let op = op(workload, text);
            assert_eq!(encode(&op), request);
            let Ok(Response::Ok(ret)) = decode(&op, &json!({ "type": "ok", "value": value })) else { panic!("{text}") };
            assert_eq!(ret.to_string(), result, "{text}");
        }
    }

    #[test]
    fn a_transaction_returns_its_reads() {
        let (key, action) = (Key::at(0), list::Action::Append(5));
        let op = Op::Lists(lists::Op {
            steps: vec![list::Op { key, action }, list::Op { key, action: list::Action::Read }],
        });
        assert_eq!(encode(&op), json!({ "f": "txn", "value": [["append", "k1", 5], ["r", "k1", null]] }));
        let response = json!({ "type": "ok", "value": [["append", "k1", 5], ["r", "k1", [4, 5]]] });
        assert_eq!(decode(&op, &response), Ok(Response::Ok(Ret::Lists(lists::Ret([vec![4, 5]].into())))));
        assert!(decode(&op, &json!({ "type": "ok", "value": [] })).is_err());
    }

    #[test]
    fn a_response_that_is_not_understood_is_an_error() {
        let get = op("kv", "get k1");
        for response in [json!({ "type": "ok" }), json!({ "type": "ok", "value": "x" }), json!({ "value": 1 })] {
            assert!(decode(&get, &response).is_err(), "{response}");
        }
        assert_eq!(decode(&op("kv", "put k1 1"), &json!({ "type": "info" })), Ok(Response::Unknown));
    }
}
