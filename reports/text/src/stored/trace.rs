//! The header, the footer and the votes of a trace.

use serde_json::{Value, json};
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::facts::view::{Cell, Subject};
use shaketable_sim::result::table::ResultCounts;

use super::results::{UNOBSERVED, add_open};
use super::violation::upgrade_violation;
use crate::recording::Recording;
use crate::recording::data::{Edit, Pledge};
use crate::results::checks::{Check, Stage};

pub(crate) fn upgrade_footer(mut footer: Value) -> Value {
    footer.pointer_mut("/verdict/violation").into_iter().for_each(upgrade_violation);
    if footer.get("results").is_none() {
        footer["results"] = json!(open_results(&footer));
    }
    footer
}

/// Returns the results that a footer without a table states.
fn open_results(footer: &Value) -> ResultCounts {
    let mut results = ResultCounts::default();
    if footer["recovery-unobserved"] == true {
        add_open(&mut results, "liveness/service", UNOBSERVED.to_owned(), 1);
    }
    for signature in footer["also-broken"].as_array().into_iter().flatten().filter_map(Value::as_str) {
        add_open(&mut results, signature, format!("the run has broken {signature}, which is not its verdict"), 1);
    }
    results
}

/// A trace without source lines has the disputed votes or promises only in the nodes' details.
pub(crate) fn add_pledges(recording: &mut Recording) {
    let (pledge, name) = match recording.violation().and_then(|violation| violation.subject.as_ref()) {
        _ if recording.code.has_sources() || recording.data.edits.is_empty() => return,
        Some(Subject::Votes(_)) => (Pledge::Vote, "vote"),
        Some(Subject::Promises(_)) => (Pledge::Promise, "promised"),
        _ => return,
    };
    let [field, epoch_field] = [name, "epoch"].map(|name| recording.fields.find(name));
    let mut states = vec![(0, "none"); recording.lanes.len()];
    for changes in recording.changes.chunk_by(|one, other| one.event == other.event) {
        let event = changes[0].event;
        let (epoch, value) = &mut states[recording.events[event.0 as usize].lane.0 as usize];
        let new = |field| changes.iter().find(|it| Some(it.field) == field).map(|it| recording.values.word(it.value));
        *epoch = new(epoch_field).and_then(|epoch| epoch.parse().ok()).unwrap_or(*epoch);
        *value = new(field).unwrap_or(value);
        let cell = recording.data.cell((*value != "none").then(|| Cell::new(*epoch, "").version(value)).as_ref());
        recording.data.edits.push((event, Edit::Pledge(pledge, cell)));
    }
    recording.data.edits.compact_sort_by_key(|(event, _)| *event);
}

/// Returns the checks of a trace whose header lists only the `unchecked` ones.
pub fn implied_checks<'a>(
    unchecked: &[String],
    invariants: impl Iterator<Item = &'a str>,
    after_heal: &[&str],
) -> Vec<Check> {
    let lists = |name: &str| unchecked.iter().any(|listed| listed == name);
    let check = |name: String, stage, listed: bool| {
        let skipped = listed || (stage == Stage::Heal && lists("liveness"));
        Check { name, stage, skipped: skipped.then(|| "the scenario does not check it".to_owned()) }
    };
    let invariant = |name: &str| {
        check(
            format!("invariant/{name}"),
            if after_heal.contains(&name) { Stage::Heal } else { Stage::Event },
            lists(name),
        )
    };
    let others = [
        check("linearizability".to_owned(), Stage::History, lists("linearizability") || lists("isolation")),
        check("liveness".to_owned(), Stage::Heal, false),
        check("panic".to_owned(), Stage::Event, false),
    ];
    invariants.map(invariant).chain(others).collect()
}

#[cfg(test)]
mod tests {
    use shaketable_sim::facts::view::Subject;

    use crate::recording::Reader;

    #[test]
    fn a_footer_without_a_table_keeps_what_has_not_held() {
        let footer = serde_json::json!({ "recovery-unobserved": true, "also-broken": ["invariant/restart"] });
        let open = Vec::from_iter(super::open_results(&footer).reasons().map(|(property, ..)| property.to_string()));
        assert_eq!(open, ["invariant/restart", "liveness/service"]);
    }

    #[test]
    fn an_old_trace_keeps_its_subject() {
        let mut reader = Reader::new();
        include_str!("votes-twice.ndjson").lines().for_each(|line| reader.text(line).unwrap());
        let violation = reader.finish().unwrap().outcome.unwrap().violation.unwrap();
        assert_eq!(violation.subject, Some(Subject::Votes(1)));
        assert_eq!(violation.story[1], "earlier, n3 cast its vote at 100ms");
    }
}
