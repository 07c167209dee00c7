//! Explains where an unexpected value in a result comes from.
//!
//! Nobody wrote it, or only an operation that failed or came later.

use std::slice;

use shaketable_sim::check::intern::Table;
use shaketable_text::Origin;

use super::model::Model;
use crate::calls::{Call, Fate, History};
use crate::value::{Names, Value, cut};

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
    let mut told = told.iter().filter(|value| matches!(value, Value::Int(_) | Value::Number(_) | Value::Text(_)));
    // The calls that may write each value: their argument, or the new value of a compare-and-set.
    let (mut names, mut writers) = (Names::default(), Table::<u32, Vec<&Call>>::default());
    for call in history.calls.iter().filter(|call| call.key == answered.key) {
        let written = match model.argument(history, call) {
            Some(Value::List(items)) => items.last(),
            argument => argument,
        };
        written.inspect(|value| writers.at(names.number(value)).push(call));
    }
    let mut examined: Table<u32, bool> = Table::default();
    told.find_map(|value| {
        // A result may repeat a value, which is examined once.
        let number = names.number(value);
        if std::mem::replace(examined.at(number), true) {
            return None;
        }
        let asking = writers.at(number);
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
}
