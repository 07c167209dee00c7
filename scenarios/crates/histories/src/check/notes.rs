//! Hints for a history that violates its model, but may only have been recorded wrongly.

use shaketable_sim::check::intern::Table;
use shaketable_text::{Finding, Findings, Judged, Violation};

use super::lookalikes;
use super::model::{Initial, Model};
use crate::calls::{Fate, History, key_shown};
use crate::value::{Value, cut};

/// Returns what a reader of the verdict should think of.
pub(crate) fn hints(model: &Model, history: &History, found: &Findings) -> Vec<String> {
    let reads_initial = |finding: &Finding| match &finding.verdict {
        Judged::Violated(violation) => is_first(model, history, violation),
        _ => false,
    };
    let alike = lookalikes::values(history);
    let is_explained = alike.is_some() || !lookalikes::names(history).is_empty();
    let lacks_initial = !is_explained
        && model.initial == Initial::Chosen
        && history.initial == Value::Nil
        && found.levels.iter().any(reads_initial);
    let initial =
        lacks_initial.then(|| "if this is the initial value, pass it with `--initial`; the default is nil".to_owned());
    let eventual = (model.name == "set" && history.calls.iter().any(|call| call.is_final)).then(|| {
        "if only the final reads must be complete, as in Maelstrom's `g-set`, pass `--rename add=broadcast`".to_owned()
    });
    // The values of etcd are strings, and its numbers are revisions.
    mixed(history).filter(|_| model.name != "etcd").into_iter().chain(alike).chain(initial).chain(eventual).collect()
}

/// Returns whether a value that nobody had written yet was found before any write was over.
fn is_first(model: &Model, history: &History, violation: &Violation) -> bool {
    let found = match violation {
        Violation::Contradiction(found) => found,
        Violation::Anomaly(name) => return *name == "garbage read",
        Violation::Exclusion(_) => return false,
    };
    let written = history.calls.iter().filter(|call| model.argument(history, call).is_some());
    let mut before = written.filter(|call| {
        let is_swap = |answer: &Value| history.f(call) != "cas" || *answer != Value::Bool(false);
        matches!(&call.fate, Fate::Answered(answer, spot) if spot.order < found.culprit.from.order && is_swap(answer))
            && key_shown(history, call.key) == found.key
    });
    let is_unwritten = found.origin.is_some() || found.story.is_empty() && !found.late;
    is_unwritten && before.next().is_none()
}

/// Returns a note if the same number was recorded as values of several kinds: `1`, `"1"`, `1.0`.
fn mixed(history: &History) -> Option<String> {
    let mut numbers = Numbers::default();
    for call in &history.calls {
        collect(&call.argument, &mut numbers);
        if let Fate::Answered(answer, _) = &call.fate {
            collect(answer, &mut numbers);
        }
    }
    let found = |value: &&Value| match value {
        Value::Text(text) => text.parse().is_ok_and(|number| *numbers.integers.at(number)),
        _ => value.whole_decimal().is_some_and(|number| *numbers.integers.at(number)),
    };
    let other = numbers.others.into_iter().filter(found).min()?;
    let shown = cut(&other.to_string(), 40);
    Some(match other {
        Value::Text(text) => format!(
            "this history contains both {text} and the string {shown}: the client may have failed to parse the value"
        ),
        _ => format!(
            "{} and {shown} are numerically equal, but one is written as a decimal: they are treated as different \
             values",
            other.whole_decimal()?
        ),
    })
}

/// The integers of a history, and the decimals and strings that may spell one.
#[derive(Default)]
struct Numbers<'v> {
    integers: Table<i64, bool>,
    others: Vec<&'v Value>,
}

fn collect<'v>(value: &'v Value, numbers: &mut Numbers<'v>) {
    match value {
        Value::Int(number) => *numbers.integers.at(*number) = true,
        Value::Number(_) => numbers.others.push(value),
        Value::Text(text) if text.starts_with(|first: char| first.is_ascii_digit() || first == '-') => {
            numbers.others.push(value);
        }
        Value::List(items) | Value::Set(items) => items.iter().for_each(|item| collect(item, numbers)),
        Value::Map(entries) => entries.iter().for_each(|(_, value)| collect(value, numbers)),
        _ => {}
    }
}
