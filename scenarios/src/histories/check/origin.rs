//! Explains where an unexpected value in a result comes from.
//!
//! Nobody wrote it, or only an operation that failed or came later.

use std::slice;

use shaketable_reports::Origin;

use super::model::Model;
use crate::histories::calls::{Call, Fate, History};
use crate::histories::value::{Value, cut};

/// Finds the origin of the first unexpected value in a result: one that no operation could have
/// written before the result was returned. `None` if there is no such value.
///
/// Only for models whose results repeat arguments, and for operations without an argument: those
/// with one may return a count.
pub(crate) fn origin(model: &Model, history: &History, answered: &Call) -> Option<Origin> {
    let Fate::Answered(answer, to) = &answered.fate else { return None };
    if model.argument(history, answered).is_some() {
        return None;
    }
    let told = match answer {
        Value::List(items) | Value::Set(items) => items,
        one => slice::from_ref(one),
    };
    let told = told.iter().filter(|value| matches!(value, Value::Int(_) | Value::Number(_) | Value::Text(_)));
    told.filter_map(|value| {
        let same_key = history.calls.iter().filter(|call| call.key == answered.key);
        let brings = |call: &&Call| model.argument(history, call).is_some_and(|argument| puts(argument, value));
        let asking: Vec<&Call> = same_key.filter(brings).collect();
        let may_have_put = |call: &&Call| call.asked.order < to.order && !matches!(call.fate, Fate::Failed);
        if asking.iter().any(may_have_put) {
            return None;
        }
        let line = |failed: bool| {
            let call = asking.iter().find(|call| matches!(call.fate, Fate::Failed) == failed);
            call.map(|call| call.asked.line)
        };
        let value = cut(&value.to_string(), 40);
        Some(match (line(false), line(true)) {
            (Some(line), _) => Origin::Later { value, line },
            (None, Some(line)) => Origin::Failed { value, line },
            (None, None) => Origin::Nobody { value },
        })
    })
    .next()
}

/// Returns whether an operation with this argument may write the value: the argument is the value,
/// or a compare-and-set with it as the new one.
fn puts(argument: &Value, value: &Value) -> bool {
    argument == value || matches!(argument, Value::List(items) if items.last() == Some(value))
}
