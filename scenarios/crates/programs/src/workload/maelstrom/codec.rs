//! Translates operations to the bodies of requests, and the bodies of replies to results.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use shaketable_sim::base::id::Key;
use shaketable_sim::spec::any::{self, Any};
use shaketable_sim::spec::{kv, list, lists, register};

use super::message::{KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, canonical, is_definite};
use super::operations::{Maelstrom, Op, Ret, echo_payload};
use crate::workload::node::{Codec, Response};

/// For `kv` and `lists`.
pub(super) const SHIPPED: Codec<Any> = Codec { encode: encode_shipped, decode: decode_shipped };

// These differ only in the fields of `add` and `read_ok`.
pub(super) const GENERAL: Codec<Maelstrom> = Codec {
    encode: |op| encode(op, "delta"),
    decode: |op, body| decode(op, body, |body| field(body, "value", "an integer").map(Ret::Count)),
};
pub(super) const BROADCAST: Codec<Maelstrom> =
    Codec { decode: |op, body| decode(op, body, |body| elements(body, "messages")), ..GENERAL };
pub(super) const SET: Codec<Maelstrom> =
    Codec { encode: |op| encode(op, "element"), decode: |op, body| decode(op, body, |body| elements(body, "value")) };

/// For `kafka`, whose keys are numbers in strings. [`GENERAL`] names them as operations do.
pub(super) const LOGS: Codec<Maelstrom> = Codec { encode: encode_logs, decode: decode_logs };

/// Returns the number that stands for a key in messages: 1 for `k1`.
fn number(key: Key) -> usize {
    key.index() + 1
}

/// Reads a field of a reply. `shape` describes its type.
fn field<T: DeserializeOwned>(body: &Value, name: &str, shape: &str) -> Result<T, String> {
    body.get(name).and_then(|value| T::deserialize(value).ok()).ok_or_else(|| format!("`{name}` must be {shape}"))
}

/// Reads a collection. It may be `null`, which is how Go writes an empty one.
fn collection<T: DeserializeOwned + Default>(body: &Value, name: &str, shape: &str) -> Result<T, String> {
    field::<Option<T>>(body, name, shape).map(Option::unwrap_or_default)
}

fn elements(body: &Value, name: &str) -> Result<Ret, String> {
    let mut elements: Vec<i64> = collection(body, name, "an array of integers")?;
    elements.sort_unstable();
    elements.dedup();
    Ok(Ret::Elements(elements))
}

/// Reads the reply to a request. `result` is called if it reports success.
fn response<R>(
    request: &Value,
    body: &Value,
    result: impl FnOnce() -> Result<R, String>,
) -> Result<Response<R>, String> {
    let success = format!("{}_ok", request["type"].as_str().unwrap_or_default());
    match body["type"].as_str() {
        Some("error") if body["code"].as_u64().is_some_and(is_definite) => Ok(Response::Failed),
        Some("error") => Ok(Response::Unknown),
        Some(kind) if kind == success => result().map(Response::Ok),
        _ => Err(format!("`type` must be `{success}` or `error`")),
    }
}

/// Returns the values of the reads in the reply to a transaction.
fn reads<T: DeserializeOwned>(request: &Value, body: &Value, shape: &str) -> Result<Vec<Option<T>>, String> {
    let wrong = || format!("`txn` must repeat the steps of the request, with {shape} or null in each read");
    let (Some(asked), Some(done)) = (request["txn"].as_array(), body["txn"].as_array()) else { return Err(wrong()) };
    let matches = |(asked, done): (&Value, &Value)| match done.as_array().map(Vec::as_slice) {
        Some([function, key, value]) => {
            *function == asked[0] && *key == asked[1] && (function == "r" || *value == asked[2])
        }
        _ => false,
    };
    if asked.len() != done.len() || !asked.iter().zip(done).all(matches) {
        return Err(wrong());
    }
    done.iter().filter(|step| step[0] == "r").map(|step| Option::deserialize(&step[2]).map_err(|_| wrong())).collect()
}

fn encode_shipped(op: &any::Op) -> Value {
    match op {
        any::Op::Kv(kv::Op { key, action }) => match action {
            kv::Action::Get => json!({ "type": "read", "key": number(*key) }),
            kv::Action::Put(value) => json!({ "type": "write", "key": number(*key), "value": value }),
            kv::Action::Cas { expect, new } => json!({ "type": "cas", "key": number(*key), "from": expect, "to": new }),
            // Maelstrom has no such request, so only a script sends it.
            kv::Action::Delete => json!({ "type": "delete", "key": number(*key) }),
        },
        any::Op::Lists(lists::Op { steps }) => {
            let step = |step: &list::Op| match step.action {
                list::Action::Read => json!(["r", number(step.key), null]),
                list::Action::Append(item) => json!(["append", number(step.key), item]),
            };
            json!({ "type": "txn", "txn": steps.iter().map(step).collect::<Value>() })
        }
        _ => unreachable!("this codec serves only `kv` and `lists`"),
    }
}

fn decode_shipped(op: &any::Op, body: &Value) -> Result<Response<any::Ret>, String> {
    let request = encode_shipped(op);
    let any::Op::Kv(kv::Op { action, .. }) = op else {
        return response(&request, body, || {
            let lists = reads(&request, body, "an array of integers")?;
            Ok(any::Ret::Lists(lists::Ret(lists.into_iter().map(Option::unwrap_or_default).collect())))
        });
    };
    let known = |ret| Ok(Response::Ok(any::Ret::Kv(ret)));
    match (action, body["code"].as_u64().filter(|_| body["type"] == "error")) {
        (kv::Action::Get, Some(KEY_DOES_NOT_EXIST)) => known(kv::Ret::Value(None)),
        (kv::Action::Cas { .. }, Some(KEY_DOES_NOT_EXIST | PRECONDITION_FAILED)) => known(kv::Ret::Swapped(false)),
        _ => response(&request, body, || {
            Ok(any::Ret::Kv(match action {
                kv::Action::Get => kv::Ret::Value(field(body, "value", "an integer or null")?),
                kv::Action::Cas { .. } => kv::Ret::Swapped(true),
                kv::Action::Put(_) | kv::Action::Delete => kv::Ret::Done,
            }))
        }),
    }
}

/// `added` is the field of `add`.
fn encode(op: &Op, added: &str) -> Value {
    match op {
        Op::Echo(number) => json!({ "type": "echo", "echo": echo_payload(*number) }),
        Op::Generate => json!({ "type": "generate" }),
        Op::Broadcast(message) => json!({ "type": "broadcast", "message": message }),
        Op::Add(number) => json!({ "type": "add", added: number }),
        Op::Read => json!({ "type": "read" }),
        Op::Send(key, message) => json!({ "type": "send", "key": key, "msg": message }),
        Op::Poll(offsets) => json!({ "type": "poll", "offsets": offsets }),
        Op::Commit(offsets) => json!({ "type": "commit_offsets", "offsets": offsets }),
        Op::ListCommitted(keys) => json!({ "type": "list_committed_offsets", "keys": keys }),
        Op::Transaction(steps) => {
            let step = |step: &register::Op| match step.action {
                register::Action::Read => json!(["r", number(step.key), null]),
                register::Action::Write(value) => json!(["w", number(step.key), value]),
            };
            json!({ "type": "txn", "txn": steps.iter().map(step).collect::<Value>() })
        }
    }
}

fn encode_logs(op: &Op) -> Value {
    let (name, mut body) = (|key: &Key| number(*key).to_string(), encode(op, "delta"));
    match op {
        Op::Send(key, _) => body["key"] = name(key).into(),
        Op::Poll(logs) | Op::Commit(logs) => body["offsets"] = logs.iter().map(|(key, &at)| (name(key), at)).collect(),
        Op::ListCommitted(keys) => body["keys"] = keys.iter().map(name).collect(),
        _ => {}
    }
    body
}

fn decode_logs(op: &Op, body: &Value) -> Result<Response<Ret>, String> {
    let mut body = body.clone();
    for field in ["msgs", "offsets"] {
        if let Some(Value::Object(logs)) = body.get_mut(field) {
            *logs = std::mem::take(logs).into_iter().map(|(number, log)| (format!("k{number}"), log)).collect();
        }
    }
    (GENERAL.decode)(op, &body)
}

/// `read` reads the content of `read_ok`.
fn decode(op: &Op, body: &Value, read: fn(&Value) -> Result<Ret, String>) -> Result<Response<Ret>, String> {
    let request = encode(op, "delta");
    let value = |name| field(body, name, "present").map(|value| Ret::Value(canonical(&value)));
    response(&request, body, || match op {
        Op::Echo(_) => value("echo"),
        Op::Generate => value("id"),
        Op::Broadcast(_) | Op::Add(_) | Op::Commit(_) => Ok(Ret::Ok),
        Op::Read => read(body),
        Op::Send(..) => field(body, "offset", "an integer from 0").map(Ret::Offset),
        Op::Poll(_) => {
            let shape = "an object with an array of [offset, message] for each key";
            let logs: BTreeMap<Key, Option<Vec<(u64, u64)>>> = collection(body, "msgs", shape)?;
            Ok(Ret::Records(logs.into_iter().map(|(key, records)| (key, records.unwrap_or_default())).collect()))
        }
        Op::ListCommitted(_) => {
            // Some programs write null or -1 for a log without a committed offset.
            let offsets: BTreeMap<Key, Option<i64>> =
                collection(body, "offsets", "an object with an offset for each key")?;
            Ok(Ret::Offsets(
                offsets.into_iter().filter_map(|(key, offset)| Some((key, offset?.try_into().ok()?))).collect(),
            ))
        }
        Op::Transaction(_) => reads(&request, body, "an integer").map(Ret::Read),
    })
}

#[cfg(test)]
mod tests {
    use shaketable_sim::spec::Spec;

    use super::*;

    /// Returns the request for an operation, and the outcome of this reply.
    fn exchange<S: Spec>(codec: &Codec<S>, op: &S::Op, reply: &str) -> [String; 2] {
        let outcome = match (codec.decode)(op, &reply.parse().unwrap()) {
            Ok(Response::Ok(ret)) => ret.to_string(),
            Ok(Response::Failed) => "failed".to_owned(),
            Ok(Response::Unknown) => "unknown".to_owned(),
            Err(expected) => expected,
        };
        [(codec.encode)(op).to_string(), outcome]
    }

    fn own(codec: &Codec<Maelstrom>, op: &str, reply: &str) -> [String; 2] {
        exchange(codec, &op.parse().unwrap(), reply)
    }

    fn kv(op: &str, reply: &str) -> [String; 2] {
        exchange(&SHIPPED, &any::Op::Kv(op.parse().unwrap()), reply)
    }

    fn error(code: u64) -> String {
        format!(r#"{{"type":"error","code":{code}}}"#)
    }

    #[test]
    fn only_definite_errors_fail() {
        let fails = |&code: &u64| own(&GENERAL, "add 1", &error(code))[1] == "failed";
        assert_eq!((0..2_000).filter(fails).collect::<Vec<_>>(), [1, 10, 11, 12, 14, 20, 21, 22, 30]);
        assert_eq!(own(&GENERAL, "add 1", &error(13))[1], "unknown");
        assert_eq!(own(&GENERAL, "add 1", r#"{"type":"error"}"#)[1], "unknown");
    }

    #[test]
    fn some_errors_of_lin_kv_are_results() {
        assert_eq!(kv("get k1", r#"{"type":"read_ok","value":4}"#), [r#"{"type":"read","key":1}"#, "4"]);
        assert_eq!(kv("put k2 5", r#"{"type":"write_ok"}"#), [r#"{"type":"write","key":2,"value":5}"#, "ok"]);
        assert_eq!(kv("cas k1 1→2", r#"{"type":"cas_ok"}"#), [r#"{"type":"cas","key":1,"from":1,"to":2}"#, "swapped"]);
        let outcomes = |op| [20, 22, 11].map(|code| kv(op, &error(code))[1].clone());
        assert_eq!(outcomes("get k1"), ["none", "failed", "failed"]);
        assert_eq!(outcomes("cas k1 1→2"), ["differs", "differs", "failed"]);
        assert_eq!(outcomes("put k1 1"), ["failed"; 3]);
    }

    #[test]
    fn a_transaction_must_repeat_its_steps() {
        let op = any::Op::Lists("read k1, append k2 6, read k2".parse().unwrap());
        let reply = |steps: &str| exchange(&SHIPPED, &op, &format!(r#"{{"type":"txn_ok","txn":[{steps}]}}"#));
        let request = r#"{"type":"txn","txn":[["r",1,null],["append",2,6],["r",2,null]]}"#;
        assert_eq!(reply(r#"["r",1,null],["append",2,6],["r",2,[6]]"#), [request, "[], [6]"]);
        for steps in [
            r#"["r",1,null],["append",2,6]"#,
            r#"["r",1,null],["append",2,7],["r",2,[7]]"#,
            r#"["r",1,null],["append",2,6],["r",2,6]"#,
        ] {
            assert!(reply(steps)[1].starts_with("`txn` must repeat"), "{steps}");
        }
        assert_eq!(
            own(&GENERAL, "read k1, write k1 3", r#"{"type":"txn_ok","txn":[["r",1,null],["w",1,3]]}"#),
            [r#"{"type":"txn","txn":[["r",1,null],["w",1,3]]}"#, "read [null]"]
        );
    }

    #[test]
    fn each_workload_has_its_own_fields() {
        assert_eq!(own(&SET, "add 1", r#"{"type":"add_ok"}"#), [r#"{"type":"add","element":1}"#, "ok"]);
        assert_eq!(own(&GENERAL, "add -1", r#"{"type":"add_ok"}"#), [r#"{"type":"add","delta":-1}"#, "ok"]);
        assert_eq!(own(&SET, "read", r#"{"type":"read_ok","value":[2,1]}"#)[1], "elements [1,2]");
        assert_eq!(own(&GENERAL, "read", r#"{"type":"read_ok","value":-2}"#)[1], "count -2");
        assert_eq!(own(&BROADCAST, "read", r#"{"type":"read_ok","messages":null}"#)[1], "elements []");
        assert_eq!(
            own(&GENERAL, "generate", r#"{"type":"generate_ok","id":{"b":1,"a":2}}"#)[1],
            r#"value {"a":2,"b":1}"#
        );
    }

    #[test]
    fn logs_have_names_and_offsets() {
        assert_eq!(
            own(&LOGS, "send k1 7", r#"{"type":"send_ok","offset":3}"#),
            [r#"{"type":"send","key":"1","msg":7}"#, "offset 3"]
        );
        assert_eq!(
            own(&LOGS, "poll k1 3 k2 0", r#"{"type":"poll_ok","msgs":{"1":[[3,7]],"2":null}}"#),
            [r#"{"type":"poll","offsets":{"1":3,"2":0}}"#, r#"records {"k1":[[3,7]],"k2":[]}"#]
        );
        assert_eq!(
            own(&LOGS, "list-committed k1 k2", r#"{"type":"list_committed_offsets_ok","offsets":{"1":3,"2":-1}}"#),
            [r#"{"type":"list_committed_offsets","keys":["1","2"]}"#, r#"offsets {"k1":3}"#]
        );
    }

    #[test]
    fn a_malformed_reply_says_what_was_expected() {
        assert_eq!(own(&GENERAL, "echo 1", r#"{"type":"echo"}"#)[1], "`type` must be `echo_ok` or `error`");
        assert_eq!(own(&GENERAL, "echo 1", r#"{"type":"echo_ok"}"#)[1], "`echo` must be present");
        assert_eq!(own(&BROADCAST, "read", r#"{"type":"read_ok"}"#)[1], "`messages` must be an array of integers");
    }
}
