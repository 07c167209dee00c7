//! Translates the operations and results of a custom service into those of a built-in model.
//!
//! An operation `Write(k1, 7)` or `Write { key: k1, value: 7 }` becomes `write` on the key `k1`
//! with the argument 7. A result `Value(7)` becomes 7, and `Done` becomes nil.

use std::fmt::Debug;

use serde::Serialize;
use serde_json::Value as Json;
use shaketable_sim::base::id::Key;

/// Returns the argument of an operation on the object `key`: its fields without that key.
pub(super) fn argument(op: &(impl Serialize + Debug), key: Key) -> Json {
    let key = serde_json::json!(key);
    match fields(op) {
        Json::Array(mut fields) if fields.first() == Some(&key) => {
            fields.remove(0);
            if fields.len() == 1 { fields.remove(0) } else { Json::Array(fields) }
        }
        Json::Object(mut fields) => {
            fields.retain(|name, value| name != "key" || *value != key);
            if fields.len() > 1 { Json::Object(fields) } else { fields.into_values().next().unwrap_or_default() }
        }
        field if field == key => Json::Null,
        other => other,
    }
}

/// Returns a value without the name of its variant, if it is an enum.
pub(super) fn fields(value: &(impl Serialize + Debug)) -> Json {
    // JSON does not distinguish a variant from a string or a map, but `Debug` starts with its name.
    let is_variant = |name: &str| {
        let debug = format!("{value:?}");
        let variant = debug.split(|letter: char| !letter.is_alphanumeric()).next().unwrap_or_default();
        variant.starts_with(char::is_uppercase) && variant.eq_ignore_ascii_case(&name.replace(['-', '_'], ""))
    };
    match serde_json::to_value(value).unwrap_or_default() {
        Json::String(name) if is_variant(&name) => Json::Null,
        Json::Object(map) if map.len() == 1 && map.keys().all(|name| is_variant(name)) => {
            map.into_values().next().unwrap_or_default()
        }
        other => other,
    }
}
