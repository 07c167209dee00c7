//! The contents of messages, records and log lines, short enough for a row.

use serde_json::{Map, Value};
use shaketable_sim::trace::json;

pub use super::shorten::cut;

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
    of_message(message["msg"].as_str().unwrap_or_default(), Some(&message["body"].to_string()), longest)
}

/// The same, from the name of a message and the compact JSON of its body.
pub(crate) fn of_message(name: &str, body: Option<&str>, longest: usize) -> String {
    let body = body.unwrap_or("null");
    // The envelope of a consensus adapter only repeats the name and the term.
    if json::contains(body, "\"talk\":")
        && let (Some(content), Some(_)) = (json::get(body, "content").and_then(json::string), json::get(body, "talk"))
    {
        return cut(&content, longest);
    }
    cut(&compact(body, name.split('/').next().unwrap_or_default()), longest)
}

/// A record with its type, in at most `longest` characters.
pub(crate) fn record(record: &Value, longest: usize) -> String {
    cut(&compact(&record.to_string(), ""), longest)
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
fn compact(value: &str, name: &str) -> String {
    let mut text = String::with_capacity(value.len());
    add_compact(value, name, &mut text);
    text
}

fn add_compact(value: &str, name: &str, out: &mut String) {
    match value.as_bytes().first() {
        Some(b'n') => *out += if name.is_empty() { "none" } else { "" },
        Some(b'"') => match json::string(value).unwrap_or_default() {
            text if repeats(&text, name) => {}
            text => *out += without_framing(&text),
        },
        Some(b'[') => {
            let items = Vec::from_iter(json::items(value));
            out.push('[');
            for (index, item) in items.iter().enumerate() {
                let is_grouped = items.len() > 1 && json::members(item).nth(1).is_some();
                *out += if index > 0 { ", " } else { "" };
                *out += if is_grouped { "(" } else { "" };
                add_compact(item, "", out);
                *out += if is_grouped { ")" } else { "" };
            }
            out.push(']');
        }
        Some(b'{') if add_pair(value, out) => {}
        Some(b'{') => {
            let start = out.len();
            for (key, field) in json::members(value) {
                let end = out.len();
                *out += if end > start { ", " } else { "" };
                let field_start = out.len();
                add_field(&json::string(key).unwrap_or_default(), field, name, out);
                if out.len() == field_start {
                    out.truncate(end);
                }
            }
        }
        _ => *out += value,
    }
}

fn add_field(key: &str, value: &str, name: &str, out: &mut String) {
    let (is_number, is_object) = (matches!(value.as_bytes()[0], b'-' | b'0'..=b'9'), value.as_bytes()[0] == b'{');
    match value {
        _ if is_number && CORRELATION.contains(&key) => {}
        // The id of a call between nodes contains a long random number.
        _ if key == "id" && json::string(value).is_some_and(|id| id.len() > 13 && id.contains('#')) => {}
        "null" | "false" if key == "handed_over" => {}
        "null" => out.extend([key, " none"]),
        _ if repeats(key, name) => add_compact(value, "", out),
        _ if !is_number && WRAPPERS.contains(&key) => add_compact(value, name, out),
        _ if is_object && !name.is_empty() && key.starts_with("group ") => add_compact(value, name, out),
        _ => {
            *out += key;
            out.push(' ');
            if !is_object {
                add_compact(value, "", out);
            } else if !add_pair(value, out) {
                out.pop();
                out.push('(');
                add_compact(value, "", out);
                out.push(')');
            }
        }
    }
}

fn repeats(word: &str, name: &str) -> bool {
    let letters = || word.bytes().filter(|letter| *letter != b'-').map(|letter| letter.to_ascii_lowercase());
    !name.is_empty() && word.len() >= name.len() && letters().eq(name.bytes().map(|letter| letter.to_ascii_lowercase()))
}

/// Writes an object in its usual notation. Returns whether it has one.
fn add_pair(object: &str, out: &mut String) -> bool {
    let mut members = json::members(object).map(|(key, value)| (&key[1..key.len() - 1], value));
    let (Some(one), Some(other), None) = (members.next(), members.next(), members.next()) else { return false };
    for &(first, second, between) in &PAIRS {
        let (one, other) = if one.0 == first { (one, other) } else { (other, one) };
        if one.0 == first && other.0 == second {
            add_compact(one.1, "", out);
            out.push(between);
            add_compact(other.1, "", out);
            return true;
        }
    }
    false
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
