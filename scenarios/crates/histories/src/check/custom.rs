//! The text form of a custom service's operations, which the service itself parses.

use shaketable_sim::protocol::WorkloadType;

use crate::calls::{Call, History};
use crate::event::Mistake;
use crate::value::{Value, cut};

/// Returns a call without its first word: the key in its line, and the values.
pub(crate) fn rest(history: &History, call: &Call) -> Value {
    match (history.keys.value(call.key), &call.argument) {
        (Value::Nil, argument) => argument.clone(),
        (key, Value::Nil) => key.clone(),
        (key, argument) => Value::Text(format!("{} {}", words(key), words(argument))),
    }
}

/// Returns an operation as the service prints it.
pub(crate) fn text(f: &str, rest: &Value) -> String {
    if *rest == Value::Nil { f.to_owned() } else { format!("{f} {}", words(rest)) }
}

/// Creates a mistake for a text that is no operation.
pub(crate) fn mistake(service: &WorkloadType, line: u64, text: &str) -> Mistake {
    let why = service.read(text).err().unwrap_or_default();
    Mistake::new(line, format!("`{}` is not an operation of `{}`", cut(text, 60), service.name), why)
}

/// Returns a value as it is written in an operation or a result.
pub(crate) fn words(value: &Value) -> String {
    match value {
        Value::Nil => String::new(),
        Value::Text(text) | Value::Word(text) => text.clone(),
        Value::List(items) => items.iter().map(words).collect::<Vec<_>>().join(" "),
        other => other.to_string(),
    }
}
