//! Replaces the node ids in trace lines by the names of services.

use std::borrow::Cow;

use serde_json::Value;
use shaketable_sim::node::hosted::NodeNames;
use shaketable_sim::trace::json;

/// The fields of events and effects that contain node ids, and never a program's output.
const FIELDS: [&str; 12] =
    ["node", "from", "to", "on", "what", "down", "paused", "resumed", "send", "request", "loses", "core"];

pub(in crate::programs) fn apply(names: NodeNames, line: &str) -> Cow<'_, str> {
    if names.0.is_empty() {
        return line.into();
    }
    let mut event = json::parse(line);
    for effect in event.get_mut("effects").and_then(Value::as_array_mut).into_iter().flatten() {
        rename_fields(names, effect);
    }
    rename_fields(names, &mut event);
    event.to_string().into()
}

fn rename_fields(names: NodeNames, object: &mut Value) {
    for field in FIELDS {
        object.get_mut(field).into_iter().for_each(|value| rename(names, value));
    }
}

fn rename(names: NodeNames, value: &mut Value) {
    match value {
        Value::String(text) => *text = names.apply(text),
        Value::Array(items) => items.iter_mut().for_each(|item| rename(names, item)),
        _ => {}
    }
}
