//! Reads whole operations with the times of their call and return, as Go writes an `Operation` of
//! Porcupine:
//! `{"ClientId":0,"Input":{"Op":"put","Key":"a","Value":"1"},"Call":1,"Output":{},"Return":2}`.
//!
//! - `Input` and `Output` are types of somebody's own. Their fields are found by common names, in
//!   any case: see [`roles`](crate::roles).
//! - Go writes an empty string for what is not there.
//! - An operation without a return may have happened.

use super::etcd;
use crate::event::{Event, Item, Kind, Mistake, operation_name};
use crate::roles::{Role, is_zero, relevant};
use crate::time::Time;
use crate::value::{Value, cut};

const ALLOWED: &str = r#"an operation has `ClientId`, `Call`, `Return`, `Output`, and an `Input` such as `{"Op":"put","Key":"a","Value":"1"}`"#;

/// The fields of an operation.
const FIELDS: [&str; 6] = ["clientid", "input", "call", "output", "return", "metadata"];

/// Fields of an input that may name the operation, the best one first.
const NAMES: [&str; 8] = ["op", "f", "type", "kind", "operation", "method", "optype", "action"];

/// Returns the invocation and the completion of an operation, after the items that they imply.
///
/// # Errors
/// If something is missing.
pub(super) fn items(line: u64, operation: &Value) -> Result<Vec<Item>, Mistake> {
    let part = |name: &str| operation.member(name).unwrap_or(&Value::Nil);
    let (input, output) = (part("input"), part("output"));
    let time = |name: &str| {
        Time::of(part(name))
            .ok_or_else(|| Mistake::new(line, format!("operation without a timestamp in `{name}`"), ALLOWED))
    };
    let called = time("call")?;
    let returned = match part("return") {
        Value::Nil => None,
        Value::Int(..=0) => time("return").ok().filter(|returned| *returned >= called),
        // Tools that use floats round `math.MaxInt64` up.
        _ if time("return")? >= Time::of_integer(i64::MAX) => None,
        _ if time("return")? < called => {
            return Err(Mistake::new(
                line,
                "operation returns before it is called",
                "use `\"Return\":0` for an operation that never returned",
            ));
        }
        _ => Some(time("return")?),
    };
    let process = operation.member("clientid").cloned().unwrap_or(Value::Int(0));
    let mut call = Event { line, process, time: Some(called), ..Event::default() };
    let kind = if returned.is_some() { Kind::Ok } else { Kind::Info };
    let mut done = Event { kind, time: returned.or(Some(called)), ..call.clone() };
    if etcd::is_request(input) {
        return etcd::items(input, output, call, done);
    }
    let name = NAMES.iter().find_map(|&name| Some((name, operation_name(input.member(name)?)?)));
    let Some((name, f)) = name else {
        let given = format!("input without an operation name: {}", cut(&input.to_string(), 60));
        return Err(Mistake::new(line, given, ALLOWED));
    };
    call.f = Some(f.to_lowercase());
    call.key = input.member("key").cloned();
    call.others = others(input, &[name, "key"]);
    match output {
        Value::Map(_) => done.others = others(output, &["key"]),
        Value::Text(text) if text.is_empty() => {}
        value => done.value = value.clone(),
    }
    done.others.extend(others(operation, &FIELDS));
    Ok(vec![Item::Timed, Item::Event(call), Item::Event(done)])
}

/// Returns the fields of a struct that are set, except for those with these names.
fn others(of: &Value, known: &[&str]) -> Vec<(String, Value)> {
    let is_set = |name, value: &Value| value.text() != Some("") && (!is_zero(value) || Role::of(name) != Role::Unknown);
    let is_other = |name: &str| !known.iter().any(|known| known.eq_ignore_ascii_case(name));
    relevant(&mut of.members().filter(|(name, value)| is_other(name) && is_set(name, value)))
}
