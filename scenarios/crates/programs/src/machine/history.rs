//! The history that test commands record in `$SHAKETABLE_HISTORY`.

use std::collections::BTreeMap;

use serde_json::value::RawValue;
use shaketable_guest::Job;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::check::CheckKind;
use shaketable_sim::check::linearizable::Budget;
use shaketable_sim::result::properties::{PropertyEvent, PropertyKind, PropertyState};
use shaketable_text::{Judged, Style, checked_in_full};

use super::io::Action;
use crate::spec::model_check::ModelCheck;
use crate::spec::text::printable;

pub(super) const VARIABLE: &str = "SHAKETABLE_HISTORY";

/// The name of the file in the output directory.
pub(crate) const FILE: &str = "shaketable-history";

/// The fields of an event that are checked. Times are dropped, because the machines' clocks differ;
/// the order of the writes is exact.
const FIELDS: [&str; 4] = ["type", "f", "key", "value"];

/// The width of the diagram in a violation, in columns.
const WIDTH: usize = 96;

/// The events of all machines, in the order in which they were written.
#[derive(Default)]
pub(crate) struct RecordedHistory {
    text: String,
    /// The number of each process, by machine, and by job and name. Commands may reuse names.
    processes: BTreeMap<NodeId, BTreeMap<String, usize>>,
    process_count: usize,
}

impl RecordedHistory {
    /// Forgets the processes of a machine, whose job ids start again after a reboot.
    pub(crate) fn on_boot(&mut self, machine: NodeId) {
        self.processes.remove(&machine);
    }

    /// Adds a line of the output directory, if it belongs to the history. Returns any error.
    pub(crate) fn record(&mut self, machine: NodeId, job: Option<Job>, file: &str, line: &str) -> Option<Action> {
        if file != FILE || line.trim().is_empty() {
            return None;
        }
        // The fields stay text, because parsing would round long numbers.
        let event: BTreeMap<String, &RawValue> = match serde_json::from_str(line) {
            Ok(event) => event,
            Err(error) => return Some(invalid(&error.to_string(), line, "write one JSON object per line")),
        };
        let is_known =
            |key: &str| FIELDS.contains(&key) || ["process", "time", "index", "node", "error"].contains(&key);
        if let Some(key) = event.keys().find(|key| !is_known(key)) {
            return Some(invalid(&format!("unknown field `{key}`"), line, "arguments and results belong in `value`"));
        }
        let name = format!("{job:?} {:?}", event.get("process").map(|process| process.get()));
        let process = *self.processes.entry(machine).or_default().entry(name).or_insert(self.process_count);
        self.process_count = self.process_count.max(process + 1);
        let field = |key: &&str| Some(format!("\"{key}\":{},", event.get(*key)?));
        self.text += &format!("{{{}\"process\":{process}}}\n", String::from_iter(FIELDS.iter().filter_map(field)));
        None
    }

    /// Returns the checked events, one per line.
    pub(crate) fn into_text(self) -> String {
        self.text
    }

    pub(crate) fn check(&self, model: ModelCheck, budget: Budget) -> Action {
        if self.text.is_empty() {
            return report(model, PropertyState::Declared);
        }
        let result = model.run(&self.text, budget);
        match result.judged.as_ref().map(|judged| &judged.found) {
            Err(errors) => {
                let line = (errors[0].line as usize).checked_sub(1).and_then(|index| self.text.lines().nth(index));
                invalid(&errors[0].given, line.unwrap_or_default(), &errors[0].allowed)
            }
            Ok(found) => match found.decisive() {
                Judged::Holds { .. } => report(model, PropertyState::Satisfied),
                verdict if verdict.is_untested() => report(model, PropertyState::Declared),
                Judged::Undecided { why, .. } => Action::Abort(format!("the history check is inconclusive: {why}")),
                Judged::Violated(_) => {
                    let text = checked_in_full(&result, WIDTH, Style::Plain);
                    let details = text.split_once('\n').unwrap_or_default().1.trim_matches('\n');
                    let story = format!("the recorded history is not {}\n{details}", found.asked);
                    report(model, PropertyState::Violated(story))
                }
            },
        }
    }
}

pub(crate) fn report(check: ModelCheck, state: PropertyState) -> Action {
    Action::Property(PropertyEvent::new(CheckKind::History, check.model.name, PropertyKind::Always, "", state))
}

fn invalid(error: &str, line: &str, help: &str) -> Action {
    let [error, line, help] = [error, line, help].map(printable);
    Action::Abort(format!("invalid event in ${VARIABLE}: {error}\n  {line}\n{help}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::numbers::all_numbers;

    #[test]
    fn a_recorded_value_keeps_every_digit() {
        for token in all_numbers(500) {
            let mut history = RecordedHistory::default();
            let line = format!(r#"{{"type": "ok", "value": [{token}], "time": 1}}"#);
            assert!(history.record(NodeId::at(0), None, FILE, &line).is_none());
            assert_eq!(history.into_text(), format!("{{\"type\":\"ok\",\"value\":[{token}],\"process\":0}}\n"));
        }
    }
}
