//! Replaces the node ids in trace lines by the names of services.

use serde_json::Value;
use shaketable_sim::node::hosted::NodeNames;

/// The fields of events and effects that contain node ids, and never a program's output.
const FIELDS: [&str; 12] =
    ["node", "from", "to", "on", "what", "down", "paused", "resumed", "send", "request", "loses", "core"];

pub(crate) fn apply(names: NodeNames, event: &mut Value) {
    if names.0.is_empty() {
        return;
    }
    for effect in event.get_mut("effects").and_then(Value::as_array_mut).into_iter().flatten() {
        rename_fields(names, effect);
    }
    rename_fields(names, event);
}

fn rename_fields(names: NodeNames, object: &mut Value) {
    let fields = object.as_object_mut().into_iter().flatten();
    fields.filter(|(key, _)| FIELDS.contains(&key.as_str())).for_each(|(_, value)| rename(names, value));
}

fn rename(names: NodeNames, value: &mut Value) {
    match value {
        Value::String(text) => *text = names.apply(text),
        Value::Array(items) => items.iter_mut().for_each(|item| rename(names, item)),
        _ => {}
    }
}
