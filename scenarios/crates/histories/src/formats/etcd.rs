//! Reads the operations in the reports of etcd's robustness tests, for the model `etcd`.
//!
//! They are Porcupine operations whose `Input` is an `EtcdRequest` and whose `Output` is a
//! `MaybeEtcdResponse`, as defined in `tests/robustness/model` of etcd. Go may omit zero values.

use crate::event::{Event, Item, Kind, Mistake};
use crate::roles::is_zero;
use crate::value::{Value, cut};

const SCOPE: &str = "watches, compaction and the contents of reads at past revisions are not checked";

/// etcd records the hash of a value that has at least this many bytes.
const HASHED_LENGTH: usize = 20;

/// Returns whether the input of an operation is a request to etcd: the details are in a field that
/// is named after its type.
pub(super) fn is_request(input: &Value) -> bool {
    const TYPES: [&str; 6] = ["range", "txn", "leaseGrant", "leaseRevoke", "compact", "defragment"];
    let Some(name) = get(input, "Type").text() else { return false };
    TYPES.contains(&name) && matches!(get(input, name), Value::Map(_)) || input.member("LeaseRevoke").is_some()
}

/// Completes the events of an operation.
///
/// # Errors
/// If the request has a type or an option that the model does not support.
pub(super) fn items(input: &Value, output: &Value, mut call: Event, mut done: Event) -> Result<Vec<Item>, Mistake> {
    let mut items = vec![Item::Timed, Item::Model("etcd".to_owned()), Item::Note(SCOPE.to_owned())];
    let unsupported = |what: String| {
        let allowed = "supported are ranges, puts, deletes, transactions on revisions or versions, and leases";
        Mistake::new(done.line, format!("unsupported etcd request: {what}"), allowed)
    };
    let name = get(input, "Type").text().unwrap_or_default();
    let (request, response) = (get(input, name), get(output, name));
    let (f, argument) = match name {
        "range" => (
            "range",
            range(request).map(|mut options| if options.len() == 1 { options.remove(0) } else { Value::List(options) }),
        ),
        "txn" => ("txn", transaction(request)),
        "leaseGrant" => ("grant", Ok(integer(request, "LeaseID"))),
        "leaseRevoke" => ("revoke", Ok(integer(request, "LeaseID"))),
        "compact" | "defragment" => return Ok(items),
        other => return Err(unsupported(format!("type `{}`", cut(other, 40)))),
    };
    (call.f, call.value) = (Some(f.to_owned()), argument.map_err(unsupported)?);
    if ["Error", "ClientError", "PartialResponse", "Persisted"].iter().any(|name| !is_zero(get(output, name))) {
        done.kind = Kind::Info;
    }
    let results = match name {
        "range" => vec![result(response)],
        _ => list(response, "Results").iter().map(result).collect(),
    };
    let succeeded = Value::Bool(is_zero(get(response, "Failure")));
    done.value = Value::List(vec![integer(output, "Revision"), succeeded, Value::List(results)]);
    items.extend([Item::Event(call), Item::Event(done)]);
    Ok(items)
}

fn get<'v>(of: &'v Value, name: &str) -> &'v Value {
    of.member(name).unwrap_or(&Value::Nil)
}

fn or(value: &Value, zero: Value) -> Value {
    if *value == Value::Nil { zero } else { value.clone() }
}

fn integer(of: &Value, name: &str) -> Value {
    or(get(of, name), Value::Int(0))
}

fn text(of: &Value, name: &str) -> Value {
    or(get(of, name), Value::Text(String::new()))
}

fn list<'v>(of: &'v Value, name: &str) -> &'v [Value] {
    if let Value::List(items) = get(of, name) { items } else { &[] }
}

/// Refuses options that a later version of etcd may have added.
fn only(options: &Value, known: &[&str]) -> Result<(), String> {
    let other = options.members().find(|(name, value)| !known.contains(name) && !is_zero(value));
    other.map_or(Ok(()), |(name, _)| Err(format!("option `{}`", cut(name, 40))))
}

/// Returns `[key]`, or `[start end limit revision]`.
fn range(options: &Value) -> Result<Vec<Value>, String> {
    only(options, &["Start", "End", "Limit", "Revision"])?;
    let mut all =
        vec![text(options, "Start"), text(options, "End"), integer(options, "Limit"), integer(options, "Revision")];
    if all[1..].iter().all(is_zero) {
        all.truncate(1);
    }
    Ok(all)
}

fn step(name: &str, arguments: Vec<Value>) -> Value {
    Value::List([Value::Word(format!(":{name}"))].into_iter().chain(arguments).collect())
}

fn transaction(request: &Value) -> Result<Value, String> {
    only(request, &["Conditions", "OperationsOnSuccess", "OperationsOnFailure"])?;
    let mut steps = Vec::new();
    for condition in list(request, "Conditions") {
        only(condition, &["Key", "ExpectedRevision", "ExpectedVersion"])?;
        steps.push(match integer(condition, "ExpectedVersion") {
            Value::Int(0) => step("if-revision", vec![text(condition, "Key"), integer(condition, "ExpectedRevision")]),
            version => step("if-version", vec![text(condition, "Key"), version]),
        });
    }
    for name in ["OperationsOnSuccess", "OperationsOnFailure"] {
        if name == "OperationsOnFailure" && !list(request, name).is_empty() {
            steps.push(step("else", Vec::new()));
        }
        for one in list(request, name) {
            steps.push(operation(one)?);
        }
    }
    Ok(Value::List(steps))
}

fn operation(operation: &Value) -> Result<Value, String> {
    let (put, delete) = (get(operation, "Put"), get(operation, "Delete"));
    match get(operation, "Type").text().unwrap_or_default() {
        "range-operation" => Ok(step("range", range(get(operation, "Range"))?)),
        "put-operation" => {
            only(put, &["Key", "Value", "LeaseID"])?;
            let lease = Some(integer(put, "LeaseID")).filter(|lease| !is_zero(lease));
            Ok(step("put", [text(put, "Key"), value(get(put, "Value"))].into_iter().chain(lease).collect()))
        }
        "delete-operation" => only(delete, &["Key"]).map(|()| step("delete", vec![text(delete, "Key")])),
        other => Err(format!("operation `{}`", cut(other, 40))),
    }
}

/// Returns a short value as text, and a long one as its 32-bit FNV-1a hash. Requests may contain a
/// long value in full.
fn value(value_or_hash: &Value) -> Value {
    let hash = |hash: u32, byte: u8| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
    match (text(value_or_hash, "Value"), integer(value_or_hash, "Hash")) {
        (Value::Text(long), _) if long.len() >= HASHED_LENGTH => {
            Value::Int(long.bytes().fold(0x811c_9dc5, hash).into())
        }
        (short, Value::Int(0)) => short,
        (_, hash) => hash,
    }
}

/// Returns `[count [key value revision version]…]`. The count is that of the matching or of the
/// deleted keys.
fn result(result: &Value) -> Value {
    let count = integer(result, if is_zero(get(result, "Deleted")) { "Count" } else { "Deleted" });
    let entry = |entry: &Value| {
        let (revision, version) = (integer(entry, "ModRevision"), integer(entry, "Version"));
        Value::List(vec![text(entry, "Key"), value(get(entry, "Value")), revision, version])
    };
    Value::List([count].into_iter().chain(list(result, "KVs").iter().map(entry)).collect())
}
