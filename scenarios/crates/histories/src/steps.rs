//! The steps of a transaction, as histories have them: `[:r x 1]`, `[:append x 2]`, `[:w x 3]`.

use super::value::Value;

/// Returns whether a value is a list of reads, appends and writes, or a key and such a list.
#[inline]
pub(super) fn is_transaction(value: &Value) -> bool {
    matches!(value, Value::List(items) if matches!(items[..], [.., Value::List(_)])) && has_steps(value)
}

fn has_steps(value: &Value) -> bool {
    let is_part = |item| parts(item).is_some_and(|(f, ..)| ["r", "w", "append"].contains(&f));
    let is_list = |value| items(value).is_some_and(|items| !items.is_empty() && items.iter().all(is_part));
    is_list(value) || value.pair().is_some_and(|(_, value)| is_list(value))
}

/// Returns the items of a list.
pub(super) fn items(value: &Value) -> Option<&[Value]> {
    if let Value::List(items) = value { Some(items) } else { None }
}

/// Splits a read, append or write into its name, its key and its value. A read that asks may have
/// none.
pub(super) fn parts(item: &Value) -> Option<(&str, &Value, &Value)> {
    match items(item)? {
        [Value::Word(f) | Value::Text(f), key, value] => Some((f.trim_start_matches(':'), key, value)),
        [Value::Word(f) | Value::Text(f), key] if f.trim_start_matches(':') == "r" => Some(("r", key, &Value::Nil)),
        _ => None,
    }
}
