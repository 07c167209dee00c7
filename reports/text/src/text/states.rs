//! A table for a terminal: the state of every node after an event, with the old and new value of
//! what the event changed.

use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::sorted::Map;

use crate::recording::{LaneAt, LaneKind, Name, Place, Recording};
use crate::text::columns::cut;
use crate::text::{Cell, Style, Tint, table, width};

/// Maximum length of a value, in characters.
const LONGEST: usize = 24;

/// Fields that come first, in this order.
const FIRST: [&str; 3] = ["role", "epoch", "commit"];

/// The fields that every node has, with their values if it reports nothing.
const DEFAULTS: [(&str, &str); 6] = [
    ("role", "peer"),
    ("epoch", "0"),
    ("leader", "none"),
    ("commit", "0"),
    ("applied", "0"),
    ("reconfigurations", "0"),
];

/// The value of a field.
struct Part {
    text: String,
    changed: bool,
}

/// The states of all nodes after an event, as a table within `columns` columns.
///
/// - If there is not enough room, fields are left out: first those that the event did not change,
///   and of these first the ones in which all nodes agree.
/// - A node that is down is shown with its last state.
/// - The fields that every node has are left out if no node has set any of them by then.
/// - For programs, only values that their logs have reported are shown.
/// - The table is empty if no node has reported anything.
pub fn states(recording: &Recording, at: Place, columns: usize, style: Style) -> String {
    let states = states_at(recording, at);
    let now = recording.event(at).at;
    let is_down = |lane: LaneAt| {
        let stops = recording.down.iter().filter(|down| down.lane == lane);
        stops.into_iter().any(|down| down.from <= now && down.to.is_none_or(|to| to > now))
    };
    let fields = fields(recording, &states, columns);
    let cell = |text: &str, tint| Cell { text: text.to_owned(), tint };
    let mut rows = vec![vec![cell("", Tint::None)]];
    rows[0].extend(fields.iter().map(|field| cell(heading(recording, *field), Tint::Faint)));
    for (lane, state) in states.iter() {
        let tint = if is_down(*lane) { Tint::Faint } else { Tint::None };
        let name = &recording.lane(*lane).name;
        let mut row = vec![cell(&if is_down(*lane) { format!("{name} (down)") } else { name.clone() }, tint)];
        row.extend(fields.iter().map(|field| match state.get(field) {
            Some(Part { text, changed: true }) => cell(text, Tint::Strong),
            Some(Part { text, .. }) => cell(text, tint),
            None => cell("", tint),
        }));
        rows.push(row);
    }
    if fields.is_empty() { String::new() } else { table(&rows, style) }
}

fn heading(recording: &Recording, field: Name) -> &str {
    recording.fields.displayed(recording.fields.word(field))
}

fn states_at(recording: &Recording, at: Place) -> Map<LaneAt, Map<Name, Part>> {
    let mut states: Map<LaneAt, Map<Name, Part>> = Map::new();
    let default = |field: Name| DEFAULTS.iter().find(|(name, _)| *name == recording.fields.word(field));
    let mut observed = false;
    for change in recording.changes.iter().take_while(|change| change.event <= at) {
        let lane = recording.event(change.event).lane;
        if recording.lane(lane).kind != LaneKind::Node {
            continue;
        }
        let changed = change.event == at;
        let (was, value) = recording.before_and_after(change);
        observed |= default(change.field).is_some_and(|(_, default)| *default != value);
        let is_unreported = |value: &str| {
            recording.about.is_hosted() && default(change.field).is_some_and(|(_, default)| *default == value)
        };
        let text = match was.filter(|was| changed && !is_unreported(was)) {
            Some(was) => format!("{} → {}", cut(was, LONGEST), cut(value, LONGEST)),
            None => cut(value, LONGEST),
        };
        let state = states.get_or_default(lane);
        if is_unreported(value) || value.is_empty() && !changed {
            state.remove(&change.field);
        } else {
            state.insert(change.field, Part { text, changed });
        }
    }
    if !observed {
        states.values_mut().for_each(|state| state.retain(|field, _| default(*field).is_none()));
    }
    states
}

/// The fields for which there is room, the most important first.
fn fields(recording: &Recording, states: &Map<LaneAt, Map<Name, Part>>, columns: usize) -> Vec<Name> {
    let mut widest: Map<Name, (bool, usize)> = Map::new();
    for (field, part) in states.values().flat_map(Map::iter) {
        let (changed, columns) = widest.get_or_insert_with(*field, || (false, width(heading(recording, *field))));
        *changed |= part.changed;
        *columns = width(&part.text).max(*columns);
    }
    let known =
        |field: Name| FIRST.iter().position(|first| *first == recording.fields.word(field)).unwrap_or(FIRST.len());
    let agree = |field: Name| {
        let mut texts = states.values().map(|state| state.get(&field).map(|part| &part.text));
        texts.next().is_some_and(|first| texts.all(|text| text == first))
    };
    let mut all: Vec<(Name, bool, usize)> =
        widest.into_iter().map(|(field, (changed, columns))| (field, changed, columns)).collect();
    all.compact_sort_by_key(|(field, changed, _)| (!changed, known(*field), agree(*field), *field));
    let names = states.keys().map(|lane| width(&recording.lane(*lane).name) + 7).max().unwrap_or(0);
    let mut room = columns.saturating_sub(names);
    all.retain(|(_, _, columns)| {
        let fits = columns + 3 <= room;
        room -= if fits { columns + 3 } else { 0 };
        fits
    });
    all.compact_sort_by_key(|(field, _, _)| (known(*field), *field));
    all.into_iter().map(|(field, _, _)| field).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::recording::tests::read;

    fn run() -> Recording {
        read(&[
            json!({ "t": 0, "id": 1, "kind": "boot", "node": "n1", "now": { "role": "follower", "epoch": 1 }, "details": { "log": "a long text of more than twenty-four letters" } }),
            json!({ "t": 0, "id": 2, "kind": "boot", "node": "n2", "now": { "role": "follower", "epoch": 1 }, "details": { "hints": 3 } }),
            json!({ "t": 5, "id": 3, "kind": "fault", "fault": "crash", "what": "{ node = \"n2\" }", "number": 0, "on": ["n2"], "down": ["n2"] }),
            json!({ "t": 9, "id": 4, "kind": "timer", "node": "n1", "timer": "Election", "now": { "role": "leader", "epoch": 2 } }),
            json!({ "verdict": "pass", "digest": "ff", "end": 9 }),
        ])
    }

    #[test]
    fn what_an_event_changed_is_shown_before_and_after() {
        let run = run();
        insta::assert_snapshot!(states(&run, Place(3), 100, Style::Plain));
        let before = states(&run, Place(1), 100, Style::Plain);
        assert!(
            !before.contains('→') && before.contains("a long text of more tha…") && !before.contains("down"),
            "{before}"
        );
        assert!(states(&run, Place(3), 100, Style::Color).contains("\u{1b}[1mfollower → leader\u{1b}[0m"));
    }

    #[test]
    fn what_did_not_change_is_left_out_first_if_there_is_no_room() {
        let text = states(&run(), Place(3), 38, Style::Plain);
        assert!(text.contains("epoch") && text.contains("role") && !text.contains("hints"), "{text}");
        assert!(text.lines().all(|line| width(line) <= 38), "{text}");
        assert_eq!(states(&run(), Place(3), 9, Style::Plain), "");
    }

    #[test]
    fn an_observation_that_no_node_sets_is_left_out() {
        let now = json!(shaketable_sim::facts::Observation::default());
        let run = read(&[
            json!({ "t": 0, "id": 1, "kind": "boot", "node": "n1", "now": now }),
            json!({ "t": 0, "id": 2, "kind": "boot", "node": "n2", "now": now, "details": { "hints": 3 } }),
            json!({ "t": 1, "id": 3, "kind": "boot", "node": "n3", "now": { "role": "leader" } }),
        ]);
        let words = |at| states(&run, Place(at), 100, Style::Plain).split_whitespace().collect::<Vec<_>>().join(" ");
        assert_eq!(words(0), "");
        assert_eq!(words(1), "hints n1 n2 3");
        assert!(words(2).contains("n1 peer 0 0"), "{}", words(2));
        let mut run = run.clone();
        run.about.protocol = "program".into();
        let text = states(&run, Place(2), 100, Style::Plain);
        assert_eq!(text.split_whitespace().collect::<Vec<_>>().join(" "), "role hints n1 n2 3 n3 leader");
    }

    #[test]
    fn of_nodes_without_states_nothing_is_shown() {
        let run = read(&[json!({ "t": 1, "id": 1, "kind": "boot", "node": "n1" })]);
        assert_eq!(states(&run, Place(0), 80, Style::Plain), "");
    }
}
