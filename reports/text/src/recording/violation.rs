//! Which operations and which event a violation is about.

use serde_json::{Map, Value};
use shaketable_sim::base::time::Instant;

use super::{Event, Operation, Part, Place, Recording};
use crate::collect::CollectSorted;

/// Marks the operations that are involved in the violation.
pub(super) fn mark_involved(operations: &mut [Operation], history: &Map<String, Value>) {
    let names =
        |name: &str| history.get(name).and_then(Value::as_array).into_iter().flatten().filter_map(Value::as_str);
    let places = (0_usize..).zip(&*operations).map(|(place, of)| (of.id.clone(), place)).collect_map();
    for id in names("story") {
        places.get(&id.to_owned()).inspect(|place| operations[**place].part = Some(Part::Story));
    }
    for (number, id) in (1..).zip(names("order")) {
        places.get(&id.to_owned()).inspect(|place| operations[**place].order = Some(number));
    }
    if let Some(place) = history.get("culprit").and_then(Value::as_str).and_then(|id| places.get(&id.to_owned())) {
        operations[*place].part = Some(Part::Culprit);
    }
}

/// Finds the event that shows the violation: the culprit's answer, or else the last event at the
/// time of the violation.
pub(super) fn find_event(recording: &mut Recording) {
    let culprit = recording.operations.iter().find(|operation| operation.part == Some(Part::Culprit));
    let answer = culprit.and_then(|operation| operation.to);
    let events = &recording.events;
    let Some(violation) = recording.outcome.as_mut().and_then(|outcome| outcome.violation.as_mut()) else { return };
    // The time of a panic is unknown. It ended the run.
    let by_then = match violation.came {
        Instant::ZERO => events.len(),
        at => events.partition_point(|event| event.at <= at),
    };
    // A violation that was found only later was caused by a fault.
    let late = violation.came < violation.at;
    let brought = |event: &&Event| late && event.at == violation.came && recording.kinds.word(event.kind) == "fault";
    let fault = events[..by_then].iter().rposition(|event| brought(&event));
    violation.event = answer.or(fault.or(by_then.checked_sub(1)).map(|place| Place(place as u32)));
    if let (Instant::ZERO, Some(place)) = (violation.at, violation.event) {
        violation.at = events[place.0 as usize].at;
        violation.came = violation.at;
    }
}
