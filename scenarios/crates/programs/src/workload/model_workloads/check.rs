//! Passes a history to its model, and converts the result to a verdict.

use serde_json::{Value, json};
use shaketable_sim::check::invariant::Property;
use shaketable_sim::check::linearizable::Budget;
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::history::{History, Operation, Outcome};
use shaketable_text::{Contradiction, Judged, Origin, Violation};

use super::operations::{Modeled, Op, encode};
use crate::spec::model_check::ModelCheck;
use crate::spec::text::printable;
use crate::workload::checking::{Checked, inconclusive, require, result, violated};

/// The maximum number of conflicting operations in a story.
const MAX_CONFLICTS: usize = 8;

/// Returns the events in order, each as a line of JSON with its operation. Each operation is a
/// process of its own, because one with an unknown outcome never ends.
fn events(history: &History<Modeled>) -> Vec<(String, &Operation<Modeled>)> {
    let mut events = Vec::new();
    for (process, operation) in history.iter().enumerate().filter(|(_, one)| one.outcome != Outcome::Failed) {
        let mut event = encode(&operation.op);
        (event["type"], event["process"]) = (json!("invoke"), json!(process));
        if Modeled::is_read(&operation.op) {
            event["value"] = Value::Null;
        }
        events.push((operation.invoked, format!("{event}\n"), operation));
        if let Outcome::Ok { ret, returned } = &operation.outcome {
            event["type"] = json!("ok");
            if !ret.is_null() {
                event["value"] = ret.clone();
            }
            events.push((*returned, format!("{event}\n"), operation));
        }
    }
    events.sort_by_key(|(moment, ..)| *moment);
    events.into_iter().map(|(_, line, operation)| (line, operation)).collect()
}

/// Returns whether an operation has a result that can show a violation.
fn is_evidence(operation: &Operation<Modeled>) -> bool {
    result(operation).is_some_and(|ret| match operation.op {
        Op::Acquire(..) | Op::Release(..) => *ret == true,
        _ => !ret.is_null(),
    })
}

fn explain(found: &Contradiction) -> String {
    match &found.origin {
        Some(Origin::Missing { value, .. }) => format!("lacks the acknowledged element {value}"),
        Some(Origin::Nobody { value } | Origin::Later { value, .. } | Origin::Failed { value, .. }) => {
            format!("returned {value}, which no operation can have written by then")
        }
        None if found.instead.is_empty() => "returned an impossible result".to_owned(),
        None => format!("returned an impossible result: expected {}", found.instead.join(" or ")),
    }
}

pub(super) fn check(history: &History<Modeled>, model: ModelCheck, property: Property, budget: Budget) -> Checked {
    require(history.iter().any(is_evidence), "no read, `acquire` or `generate` succeeded")?;
    let events = events(history);
    let text: String = events.iter().map(|(line, _)| line.as_str()).collect();
    let judged = model.run(&text, budget).judged.map_err(|errors| {
        inconclusive(printable(&format!("the history does not fit the workload: {}", errors[0].given)))
    })?;
    match judged.found.decisive() {
        Judged::Holds { .. } => Ok(()),
        Judged::Undecided { why, .. } => Err(inconclusive(why)),
        Judged::Violated(Violation::Contradiction(found)) => {
            let involved = [&found.culprit].into_iter().chain(found.story.iter().rev().take(MAX_CONFLICTS));
            let about: Vec<_> = involved.map(|act| events[act.from.line as usize - 1].1).collect();
            violated(property, printable(&format!("{} {} {}", about[0].id, about[0].op, explain(found))), &about)
        }
        Judged::Violated(_) => violated::<Modeled>(property, format!("the history is not {}", judged.found.asked), &[]),
    }
}
