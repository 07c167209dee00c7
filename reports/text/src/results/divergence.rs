//! How two runs differ after their first difference.
//!
//! The first difference is often a message that arrives a little earlier. What matters is what
//! follows from it: other faults, other leaders, other answers to clients.

use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::sorted::Map;
use shaketable_sim::base::text::first_items;
use shaketable_sim::base::time::Instant;

use crate::recording::{Fate, LaneAt, Operation, Place, Recording};
use crate::text::event_text::event_sentence;

/// Maximum number of elected leaders listed for each run.
const LEADERS: usize = 6;

/// A difference between two runs after they diverged.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Later {
    /// Subject of the difference: the next fault, the leaders, or an operation.
    pub about: String,
    /// The outcome in each run.
    pub sides: [String; 2],
}

/// Compares two runs after their `common` first events:
///
/// - the first fault that differs,
/// - the leaders that were elected,
/// - the answers to the operations that a violation involves.
pub(crate) fn later(one: &Recording, other: &Recording, common: usize) -> Vec<Later> {
    let both = [one, other];
    // Once one run has failed or ended, later events of the other one are no difference.
    let until = seen_until(one).min(seen_until(other));
    let mut all: Vec<Later> = Vec::new();
    all.extend(other_fault(both.map(|run| faults(run, common, until))));
    let led = both.map(|run| leaders(run, common, until));
    if led[0] != led[1] {
        all.push(Later { about: "the elected leaders".to_owned(), sides: led.map(|led| listed(&led)) });
    }
    let told = one.operations.iter().chain(&other.operations).filter(|operation| operation.part.is_some());
    let mut ids: Vec<&str> = told.map(|operation| operation.id.as_str()).collect();
    ids.compact_sort();
    ids.dedup();
    all.extend(ids.into_iter().filter_map(|id| answers(both, id)));
    all
}

/// When the run failed, or else when it ended.
fn seen_until(run: &Recording) -> Instant {
    let end =
        run.outcome.as_ref().map(|outcome| outcome.violation.as_ref().map_or(outcome.end, |violation| violation.at));
    end.unwrap_or(Instant::MAX)
}

fn faults(run: &Recording, common: usize, until: Instant) -> Vec<String> {
    let later = run.events.iter().skip(common).take_while(|event| event.at <= until);
    let all = later.filter(|event| run.kinds.word(event.kind) == "fault");
    all.map(|event| format!("{}, at {}", event_sentence(&run.line_text(event)), event.at)).collect()
}

fn other_fault([one, other]: [Vec<String>; 2]) -> Option<Later> {
    let same = one.iter().zip(&other).take_while(|(one, other)| one == other).count();
    let side = |all: &[String]| all.get(same).cloned().unwrap_or("none".to_owned());
    let differ = one.len() > same || other.len() > same;
    differ.then(|| Later { about: "the next fault".to_owned(), sides: [side(&one), side(&other)] })
}

/// The nodes that became leader, in order, each with its epoch.
fn leaders(run: &Recording, common: usize, until: Instant) -> Vec<String> {
    let mut epochs: Map<LaneAt, &str> = Map::new();
    let mut led = Vec::new();
    for changes in run.changes.chunk_by(|one, next| one.event == next.event) {
        let Place(place) = changes[0].event;
        let (lane, at) = (run.event(changes[0].event).lane, run.event(changes[0].event).at);
        let now = |field: &str| {
            let change = changes.iter().find(|change| run.fields.word(change.field) == field);
            change.map(|change| run.values.word(change.value))
        };
        epochs.extend(now("epoch").map(|epoch| (lane, epoch)));
        if now("role") == Some("leader") && place as usize >= common && at <= until {
            let epoch = epochs.get(&lane).map_or(String::new(), |epoch| format!(" in {} {epoch}", run.epoch_name()));
            led.push(format!("{}{epoch}", run.lane(lane).name));
        }
    }
    led
}

fn listed(led: &[String]) -> String {
    if led.is_empty() { "none".to_owned() } else { first_items(led, LEADERS, ", ") }
}

fn answers(both: [&Recording; 2], id: &str) -> Option<Later> {
    let operations = both.map(|run| run.operations.iter().find(|operation| operation.id == id));
    let asked = |operation: Option<&Operation>| operation.map(|operation| operation.asked.clone());
    let (first, second) = (asked(operations[0]), asked(operations[1]));
    let same = first == second || first.is_none() || second.is_none();
    let about = match first.or(second) {
        Some(asked) if same => format!("{id} {asked}"),
        _ => id.to_owned(),
    };
    let sides = operations.map(|operation| match operation {
        None => "is not invoked".to_owned(),
        Some(operation) => {
            let answer = match (&operation.answer, operation.fate) {
                (Some(answer), _) => format!("returns {answer}"),
                (None, Fate::Failed) => "fails".to_owned(),
                (None, _) => "gets no response".to_owned(),
            };
            if same { answer } else { format!("{} {answer}", operation.asked) }
        }
    });
    (sides[0] != sides[1]).then_some(Later { about, sides })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::recording::tests::read;

    /// A run in which `leader` is elected, `fault` is injected and the operation returns `answer`.
    fn run(leader: &str, fault: &str, answer: Option<&str>) -> Recording {
        let mut lines = vec![
            json!({ "t": 1, "id": 1, "kind": "boot", "node": "n1", "now": { "role": "follower", "epoch": 1 } }),
            json!({ "t": 2, "id": 2, "kind": "timer", "node": leader, "timer": "Election", "now": { "role": "leader", "epoch": 7 } }),
            json!({ "t": 3, "id": 3, "kind": "fault", "fault": fault, "what": "{ node = \"n1\" }", "number": 0, "on": ["n1"] }),
            json!({ "t": 4, "id": 4, "kind": "ask", "client": "c1", "operation": "c1#1", "op": "read k1", "effects": [] }),
        ];
        lines.extend(
            answer.map(
                |answer| json!({ "t": 5, "id": 5, "cause": 4, "kind": "answer", "request": "c1#1", "ret": answer }),
            ),
        );
        lines.push(json!({ "verdict": "pass", "digest": "ff", "end": 9, "history": { "culprit": "c1#1" } }));
        read(&lines)
    }

    #[test]
    fn what_happens_when_one_has_failed_is_no_difference() {
        let two = |end: u64| {
            read(&[
                json!({ "t": 1, "id": 1, "kind": "boot", "node": "n1" }),
                json!({ "t": 6, "id": 2, "kind": "timer", "node": "n1", "timer": "Election", "now": { "role": "leader" } }),
                json!({ "t": 7, "id": 3, "kind": "fault", "fault": "crash", "what": "{ node = \"n1\" }", "number": 0, "on": ["n1"] }),
                json!({ "verdict": { "violation": { "check": "invariant", "property": "p", "at": end, "story": [] } }, "digest": "ff", "end": 9 }),
            ])
        };
        let none = read(&[
            json!({ "t": 1, "id": 1, "kind": "boot", "node": "n1" }),
            json!({ "verdict": "pass", "digest": "ff", "end": 9 }),
        ]);
        assert_eq!(told(&two(5), &none, 1), Vec::<Value>::new());
        assert_eq!(told(&two(6), &none, 1), [json!(["the elected leaders", "n1", "none"])]);
        assert_eq!(told(&two(7), &none, 1).len(), 2);
    }

    fn told(one: &Recording, other: &Recording, common: usize) -> Vec<Value> {
        let all = later(one, other, common).into_iter();
        all.map(|Later { about, sides: [one, other] }| json!([about, one, other])).collect()
    }

    #[test]
    fn who_leads_what_strikes_and_what_is_answered_otherwise_is_told() {
        let (one, other) = (run("n1", "crash", Some("3")), run("n2", "pause", None));
        assert_eq!(
            told(&one, &other, 1),
            [
                json!([
                    "the next fault",
                    "a fault is injected: crash = { node = \"n1\" }, at 3ns",
                    "a fault is injected: pause = { node = \"n1\" }, at 3ns"
                ]),
                json!(["the elected leaders", "n1 in epoch 7", "n2 in epoch 7"]),
                json!(["c1#1 read k1", "returns 3", "gets no response"]),
            ]
        );
        assert_eq!(told(&one, &one, 0), Vec::<Value>::new());
    }

    #[test]
    fn what_was_before_is_not_told() {
        let (one, other) = (run("n1", "crash", Some("3")), run("n2", "pause", Some("4")));
        assert_eq!(told(&one, &other, 3), [json!(["c1#1 read k1", "returns 3", "returns 4"])]);
        let idle = read(&[json!({ "t": 1, "id": 1, "kind": "boot", "node": "n1" })]);
        assert_eq!(told(&one, &idle, 3), [json!(["c1#1 read k1", "returns 3", "is not invoked"])]);
        assert_eq!(told(&one, &idle, 1)[1], json!(["the elected leaders", "n1 in epoch 7", "none"]));
    }
}
