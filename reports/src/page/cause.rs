//! The causal slice of a violation, for the header of a page.

use serde_json::{Value, json};
use shaketable_text::cause::contents::cut;
use shaketable_text::cause::{Explanation, Lifeline, Mark, Request, Row, code, explain, rounded};
use shaketable_text::recording::{Fate, Operation, Part, Recording};

use super::performance::misses_bound;

/// A longer result would push the faults out of view. Its event has all of it.
const MAX_RESULT: usize = 48;

pub(super) fn cause(recording: &Recording) -> Option<Value> {
    recording.violation().filter(|violation| !misses_bound(violation))?;
    let Explanation { summary, figure, lanes, rows } = explain(recording)?;
    let operation = |operation: &Operation| {
        let unanswered = if operation.fate == Fate::Failed { "failed" } else { "unknown" };
        json!({
            "id": operation.id,
            "asked": operation.asked,
            "result": cut(operation.answer.as_deref().unwrap_or(unanswered), MAX_RESULT),
            "start": rounded(recording.event(operation.from).at),
            "end": operation.to.map(|end| rounded(recording.event(end).at)),
            "culprit": operation.part == Some(Part::Culprit),
        })
    };
    Some(json!({
        "anomaly": summary.anomaly,
        "expected": summary.expected,
        "actual": summary.actual,
        "operations": summary.operations.iter().map(operation).collect::<Vec<_>>(),
        "faults": summary.faults,
        "remainingFaults": summary.remaining_faults,
        "scope": summary.scope,
        "otherFaults": summary.other_faults,
        "hasMinimalFaults": summary.has_minimal_faults,
        "advice": recording.advice,
        "shrink": recording.shrink,
        "figure": figure,
        "requests": summary.requests.iter().map(Request::json).collect::<Vec<_>>(),
        "notation": summary.notation,
        "lanes": lanes.iter().map(|lane| lane.0).collect::<Vec<_>>(),
        "rows": rows.iter().map(|it| row(recording, it)).collect::<Vec<_>>(),
    }))
}

fn row(recording: &Recording, row: &Row) -> Value {
    let lifeline = |lifeline: &Lifeline| match lifeline {
        Lifeline::Up => "up",
        Lifeline::Leader => "leader",
        Lifeline::Paused => "paused",
        Lifeline::Down => "down",
    };
    json!({
        "event": row.event.0,
        "time": row.time,
        "mark": match row.mark {
            Mark::Event => "event",
            Mark::Start => "start",
            Mark::Dropped => "dropped",
            Mark::Held => "held",
            Mark::Crash => "crash",
            Mark::Fault => "fault",
            Mark::Recovery => "recovery",
        },
        "from": row.from.map(|lane| lane.0),
        "on": row.on.iter().map(|lane| lane.0).collect::<Vec<_>>(),
        "label": row.label,
        "text": row.text,
        "effects": row.effects,
        "step": row.step.as_ref().map(|(number, _)| number),
        "why": row.step.as_ref().map(|(_, why)| why),
        "fields": row.step.as_ref().map(|_| code::fields(recording, row, true)).unwrap_or_default(),
        "sources": row.step.as_ref().map(|_| code::sources(recording, row.event)).unwrap_or_default(),
        "lifelines": row.lifelines.iter().map(lifeline).collect::<Vec<_>>(),
    })
}
