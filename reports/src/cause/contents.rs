//! The contents of messages, records and log lines, short enough for a row.

use serde_json::{Map, Value};

pub(crate) use super::shorten::cut;

/// Keys that only say that a value is nested. Their values stand without them.
const WRAPPERS: [&str; 10] = ["op", "step", "payload", "command", "action", "ret", "outcome", "layer", "key", "word"];

/// Keys whose values only pair a response with its request.
const CORRELATION: [&str; 2] = ["call", "nonce"];

/// The key by which [`number_groups`] marks a message between the replicas of a group.
pub(super) const REPLICATION: &str = "replication";

/// Pairs that have a usual notation: the two keys, and the character between their values.
const PAIRS: [(&str, &str, char); 4] =
    [("round", "node", '.'), ("index", "term", '@'), ("counter", "actor", '@'), ("counter", "writer", '@')];

/// The contents of the message of a line or an effect, in at most `longest` characters.
pub(crate) fn body(message: &Value, longest: usize) -> String {
    if let Some(says) = message["says"].as_str() {
        return cut(says, longest);
    }
    // The envelope of a consensus adapter only repeats the name and the term.
    if let (Some(content), Some(_)) = (message["body"]["content"].as_str(), message["body"].get("talk")) {
        return cut(content, longest);
    }
    let name = message["msg"].as_str().unwrap_or_default().split('/').next().unwrap_or_default();
    cut(&compact(&message["body"], name), longest)
}

/// A record with its type, in at most `longest` characters.
pub(crate) fn record(record: &Value, longest: usize) -> String {
    cut(&compact(record, ""), longest)
}

/// Rewrites a line of a node that hosts replication groups. The trace counts groups from 0, but
/// names of messages and violations count from 1. If there are not `several`, the number goes.
pub(super) fn number_groups(value: &mut Value, several: bool) {
    let next = |group: &mut Value| *group = group.as_u64().map_or(group.take(), |index| (index + 1).into());
    match value {
        Value::Array(items) => items.iter_mut().for_each(|item| number_groups(item, several)),
        Value::Object(fields) => {
            name_group(fields, several);
            for (key, field) in fields.iter_mut() {
                match (key.as_str(), field) {
                    ("group" | "home", group @ Value::Number(_)) => next(group),
                    ("groups", Value::Array(groups)) => groups.iter_mut().for_each(next),
                    ("timer", Value::String(timer)) => *timer = group_timer(timer, several).unwrap_or(timer.clone()),
                    (_, field) => number_groups(field, several),
                }
            }
            if let Some([Value::Number(index), inner]) =
                fields.get("group").and_then(Value::as_array).map(Vec::as_slice)
            {
                let group = format!("group {}", index.as_u64().unwrap_or(0) + 1);
                *value =
                    if several { Value::Object([(group, inner.clone())].into_iter().collect()) } else { inner.clone() };
            } else if !several {
                fields.retain(|key, _| key != "group");
            }
        }
        _ => {}
    }
}

/// Marks a message between the replicas of a group. If there are `several` groups, adds the group
/// to the name of each message for one: `Vote/g1`, `Call/g2`.
fn name_group(message: &mut Map<String, Value>, several: bool) {
    let (Some(Value::String(name)), Some(body)) = (message.get("msg"), message.get("body")) else { return };
    let name = name.split('/').next().unwrap_or_default();
    let (internal, called) = (body["group"][0].as_u64(), body["call"]["group"].as_u64());
    if let Some(index) = internal.or(called).filter(|_| several) {
        message["msg"] = format!("{name}/g{}", index.saturating_add(1)).into();
        if let Some(call) = message["body"].get_mut("call").and_then(Value::as_object_mut) {
            call.shift_remove("group");
        }
    }
    if internal.is_some() {
        message.insert(REPLICATION.to_owned(), true.into());
    }
}

/// A word or two for the arrow of a message. A call to a group is named by its operation.
pub(crate) fn label(message: &Value) -> String {
    let name = message["says"].as_str().or(message["msg"].as_str()).unwrap_or_default();
    let mut operation = &message["body"]["call"]["op"];
    while let Some(inner) = WRAPPERS.iter().find_map(|wrapper| operation.get(wrapper)) {
        operation = inner;
    }
    let operation = match operation {
        Value::Object(variant) if variant.len() == 1 => variant.keys().next(),
        Value::String(variant) => Some(variant),
        _ => None,
    };
    match (operation, name.strip_prefix("Call")) {
        (Some(operation), Some(group)) => format!("{operation}{group}"),
        _ => name.to_owned(),
    }
}

fn group_timer(timer: &str, several: bool) -> Option<String> {
    let (index, name) = timer.strip_prefix("Group(")?.strip_suffix(')')?.split_once(", ")?;
    Some(if several { format!("{name} of group {}", index.parse::<u64>().ok()? + 1) } else { name.to_owned() })
}

/// JSON without punctuation, and without the keys and values that repeat the message's `name`.
fn compact(value: &Value, name: &str) -> String {
    let repeats = |word: &str| !name.is_empty() && word.replace('-', "").eq_ignore_ascii_case(name);
    match value {
        Value::Null if name.is_empty() => "none".to_owned(),
        Value::Null => String::new(),
        Value::String(text) if repeats(text) => String::new(),
        Value::String(text) => without_framing(text).to_owned(),
        Value::Array(items) => {
            let item = |item: &Value| match item.as_object() {
                Some(fields) if fields.len() > 1 && items.len() > 1 => format!("({})", compact(item, "")),
                _ => compact(item, ""),
            };
            format!("[{}]", items.iter().map(item).collect::<Vec<_>>().join(", "))
        }
        Value::Object(fields) => {
            if let Some(pair) = pair(value) {
                return pair;
            }
            let field = |(key, value): (&String, &Value)| match value {
                _ if CORRELATION.contains(&key.as_str()) && value.is_number() => String::new(),
                // The id of a call between nodes contains a long random number.
                Value::String(id) if key == "id" && id.len() > 13 && id.contains('#') => String::new(),
                Value::Null | Value::Bool(false) if key == "handed_over" => String::new(),
                Value::Null => format!("{key} none"),
                _ if repeats(key) => compact(value, ""),
                _ if WRAPPERS.contains(&key.as_str()) && !value.is_number() => compact(value, name),
                Value::Object(_) if !name.is_empty() && key.starts_with("group ") => compact(value, name),
                Value::Object(_) => {
                    pair(value).map_or(format!("{key}({})", compact(value, "")), |pair| format!("{key} {pair}"))
                }
                _ => format!("{key} {}", compact(value, "")),
            };
            fields.iter().map(field).filter(|field| !field.is_empty()).collect::<Vec<_>>().join(", ")
        }
        Value::Bool(_) | Value::Number(_) => value.to_string(),
    }
}

fn pair(value: &Value) -> Option<String> {
    let fields = value.as_object().filter(|fields| fields.len() == 2)?;
    let written = |(first, second, between): &(&str, &str, char)| {
        Some(format!("{}{between}{}", compact(fields.get(*first)?, ""), compact(fields.get(*second)?, "")))
    };
    PAIRS.iter().find_map(written)
}

/// Removes the sequence number and the id of a connection: `#5 of 7b95787a`.
fn without_framing(text: &str) -> &str {
    let framing = |(_, rest): &(&str, &str)| {
        rest.split_once(" of ").is_some_and(|(number, connection)| {
            number.parse::<u64>().is_ok() && connection.len() == 8 && u32::from_str_radix(connection, 16).is_ok()
        })
    };
    text.rsplit_once('#').filter(framing).map_or(text, |(before, _)| before.trim_end())
}

/// A log line without the date and time at its beginning.
pub(crate) fn log_line(line: &str) -> &str {
    let is_stamp = |word: &str| {
        word.chars().filter(char::is_ascii_digit).count() >= 6 && word.matches(['-', '/', ':']).count() >= 2
    };
    let mut rest = line.trim();
    while let Some((_, after)) = rest.split_once(' ').filter(|(word, _)| is_stamp(word) && !word.starts_with('{')) {
        rest = after.trim_start();
    }
    rest
}
