//! Models whose histories need no search: what is wrong can be read off the answers of an object.

use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::check::call::{Call as TypedCall, Status, Unwritten};
use shaketable_text::{Act, Contradiction, Finding, Findings, Judged, Origin, Violation};

use super::model::{CheckOptions, Model};
use crate::calls::{Call, Fate, History, key_shown, process_shown};
use crate::event::Mistake;
use crate::value::{Value, cut};

/// An answer that other operations on the same object rule out.
pub(crate) struct Blame<'h> {
    pub(crate) culprit: &'h Call,
    /// What the answer should have been, in a few words. `None` if no answer was right.
    pub(crate) instead: Option<String>,
    /// The others that show it.
    pub(crate) story: Vec<&'h Call>,
    pub(crate) origin: Option<Origin>,
}

impl<'h> Blame<'h> {
    /// Blames a call that should have returned `instead`.
    pub(crate) fn expected(culprit: &'h Call, instead: String, story: Vec<&'h Call>) -> Blame<'h> {
        Blame { culprit, instead: Some(instead), story, origin: None }
    }

    /// Blames a call whose result lacks the value of `writer`.
    pub(crate) fn missing(culprit: &'h Call, value: &Value, writer: &'h Call) -> Blame<'h> {
        let origin = Origin::Missing { value: cut(&value.to_string(), 40), line: writer.asked.line };
        Blame { culprit, instead: None, story: vec![writer], origin: Some(origin) }
    }

    /// Blames a call that returned a value which none of `calls` explains.
    pub(crate) fn unwritten(culprit: &'h Call, value: &Value, why: Unwritten, calls: &[&Call]) -> Blame<'h> {
        let value = cut(&value.to_string(), 40);
        let origin = match why {
            Unwritten::Never => Origin::Nobody { value },
            Unwritten::Failed(index) => Origin::Failed { value, line: calls[index].asked.line },
            Unwritten::Later(index) => Origin::Later { value, line: calls[index].asked.line },
        };
        Blame { culprit, instead: None, story: Vec::new(), origin: Some(origin) }
    }
}

/// Converts a call into the input of a checker.
pub(crate) fn typed<A>(call: &Call, action: A) -> TypedCall<A> {
    let status = match &call.fate {
        Fate::Answered(_, spot) => Status::Returned(spot.order),
        Fate::Failed => Status::Failed,
        Fate::Unknown => Status::Unknown,
    };
    TypedCall::new(call.asked.order, status, action)
}

/// Returns the calls with these indices.
pub(crate) fn select<'h>(calls: &[&'h Call], indices: &[usize]) -> Vec<&'h Call> {
    indices.iter().map(|&index| calls[index]).collect()
}

/// Returns the argument of a call. Some clients record it only with the result.
pub(crate) fn element(call: &Call) -> &Value {
    match &call.fate {
        Fate::Answered(late, _) if call.argument == Value::Nil => late,
        _ => &call.argument,
    }
}

/// Judges the operations on one object, in the order of their invocations.
pub(crate) type Check<'h> = fn(&[&'h Call], &Words<'h>) -> Result<Option<Blame<'h>>, Mistake>;

/// The names of operations in a history.
pub(crate) struct Words<'h> {
    pub(crate) history: &'h History,
}

impl<'h> Words<'h> {
    pub(crate) fn is(&self, call: &Call, f: &str) -> bool {
        self.history.f(call) == f
    }
}

/// Judges every object of a history at some levels, each with its check.
///
/// # Errors
/// If the model does not know an operation or an answer.
pub(crate) fn judge<'h>(
    model: &'static Model,
    history: &'h History,
    options: &CheckOptions,
    checks: &[Check<'h>],
) -> Result<Findings, Vec<Mistake>> {
    let unknown = |call: &&Call| model.verb(history.f(call)).is_none();
    if let Some(call) = history.calls.iter().find(unknown) {
        let allowed = format!("the model `{}` supports {}", model.name, model.named_verbs());
        let given = format!("unknown operation `{}`", cut(history.f(call), 40));
        return Err(vec![Mistake::new(call.asked.line, given, allowed)]);
    }
    let mut objects: Vec<Vec<&Call>> = vec![Vec::new(); history.keys.len()];
    history.calls.iter().for_each(|call| objects[call.key as usize].push(call));
    let mut levels = Vec::new();
    for (&level, check) in model.levels.iter().zip(checks) {
        let mut verdict = Judged::Holds { states: None };
        for calls in &objects {
            if let Some(blame) = check(calls, &Words { history }).map_err(|mistake| vec![mistake])? {
                verdict = Judged::Violated(Violation::Contradiction(Box::new(told(model, history, calls, blame))));
                break;
            }
        }
        levels.push(Finding { level, verdict });
    }
    let holds = levels.iter().find(|finding| matches!(finding.verdict, Judged::Holds { .. }));
    Ok(Findings {
        keys: history.keys.len() as u64,
        asked: options.level.unwrap_or(model.levels[0]),
        strongest: holds.map(|finding| finding.level).into_iter().collect(),
        levels,
        anomalies: Vec::new(),
    })
}

/// Returns a judge's verdict as other models have it.
pub(crate) fn told(model: &'static Model, history: &History, calls: &[&Call], blame: Blame<'_>) -> Contradiction {
    let end = blame.culprit.returned();
    let before = calls.iter().filter(|call| call.returned().is_some() && call.returned() < end);
    let mut story = blame.story;
    story.compact_sort_by_key(|call| call.asked.order);
    Contradiction {
        key: key_shown(history, blame.culprit.key),
        explained: before.count() as u64,
        culprit: act(model, history, blame.culprit),
        no_other: blame.instead.is_some(),
        instead: blame.instead.into_iter().collect(),
        late: false,
        story: story.into_iter().map(|call| act(model, history, call)).collect(),
        of_values: false,
        origin: blame.origin,
        context: Vec::new(),
    }
}

fn act(model: &'static Model, history: &History, call: &Call) -> Act {
    let answers = model.verb(history.f(call)).is_some_and(|verb| !verb.answers.is_empty());
    let (answer, to) = match &call.fate {
        Fate::Answered(answer, spot) => (answers.then(|| answer.to_string()), Some(*spot)),
        Fate::Failed | Fate::Unknown => (None, None),
    };
    Act { process: process_shown(history, call), asked: model.asked(history, call), answer, from: call.asked, to }
}

/// Returns the answer of a call and the order of its return, if it was answered.
pub(crate) fn answered(call: &Call) -> Option<(&Value, u32)> {
    if let Fate::Answered(answer, spot) = &call.fate { Some((answer, spot.order)) } else { None }
}
