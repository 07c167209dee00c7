//! The milestones and milestone-fault pairs that a hunt never reached.

use serde_json::{Value, json};
use shaketable_reports::columns::wrap;
use shaketable_reports::{counted, visible};

use super::state::Lane;
use crate::scenario::Scenario;
use crate::scenario::auto::PAIRED_FAULTS;

/// The width of the text, and of its labels.
const COLUMNS: usize = 100;
const LABEL: usize = 12;

/// What the runs of one scenario never exercised.
pub(crate) struct Unreached {
    scenario: String,
    runs: u64,
    milestones: Vec<&'static str>,
    /// For each fault type, the reached milestones that never triggered it.
    pairs: Vec<(&'static str, Vec<&'static str>)>,
}

impl Lane {
    pub(super) fn add_pairs(&mut self, pairs: Vec<(String, String)>) {
        for pair in pairs {
            if let Err(index) = self.pairs.binary_search(&pair) {
                self.pairs.insert(index, pair);
            }
        }
    }
}

impl Unreached {
    pub(crate) fn new(scenario: &Scenario, lane: &Lane) -> Unreached {
        let was_reached = |name: &&str| lane.coverage.milestones.get(*name).is_some_and(|&count| count > 0);
        let names = scenario.protocol.milestones.iter().map(|milestone| milestone.name);
        let (reached, milestones): (Vec<&str>, Vec<&str>) = names.partition(was_reached);
        let missing = |fault: &'static str| {
            let is_missing = |name: &&str| !lane.pairs.iter().any(|pair| pair.0 == *name && pair.1 == fault);
            (fault, reached.iter().copied().filter(is_missing).collect::<Vec<_>>())
        };
        let pairs = PAIRED_FAULTS.into_iter().map(missing).filter(|(_, names)| !names.is_empty()).collect();
        Unreached { scenario: scenario.path.display().to_string(), runs: lane.runs, milestones, pairs }
    }

    /// Returns a block of text that ends in an empty line, or nothing if there is nothing to list.
    pub(crate) fn text(&self) -> String {
        let mut rows = Vec::new();
        if !self.milestones.is_empty() {
            rows.push(("coverage".to_owned(), &self.milestones));
        }
        rows.extend(self.pairs.iter().map(|(fault, names)| (format!("{fault} at"), names)));
        if rows.is_empty() || self.runs == 0 {
            return String::new();
        }
        let mut text = format!("never reached in {} of {}\n", counted(self.runs, "run"), visible(&self.scenario));
        for (label, names) in rows {
            for (index, line) in wrap(&names.join(", "), COLUMNS - LABEL - 2).iter().enumerate() {
                text += &format!("  {:LABEL$}{line}\n", if index == 0 { label.as_str() } else { "" });
            }
        }
        text + "\n"
    }

    pub(crate) fn json(&self) -> Value {
        let of_fault = |(fault, names): &(&str, Vec<&str>)| {
            names.iter().map(|name| json!({ "milestone": name, "fault": fault })).collect::<Vec<_>>()
        };
        let pairs: Vec<Value> = self.pairs.iter().flat_map(of_fault).collect();
        json!({ "scenario": self.scenario, "milestones": self.milestones, "pairs": pairs })
    }
}
