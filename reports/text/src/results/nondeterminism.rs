//! Explains why two runs with the same seed may differ.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use shaketable_sim::base::text::truncate;

/// Maximum length of a value, in characters.
const LONGEST: usize = 60;

/// The usual causes in Rust code, one per line.
const CAUSES: &str = include_str!("nondeterminism.txt");

/// Where and why two runs with the same seed diverge.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(from = "crate::stored::split::StoredSplit")]
pub struct Split {
    /// The first difference between their traces.
    pub point: SplitPoint,
    /// The causes that were found on the host, which replace the usual ones in reports.
    pub causes: Vec<String>,
}

/// The first difference between the traces of two runs.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum SplitPoint {
    /// At this event. A run that is over has no line there.
    Event {
        /// Number of the event.
        event: u64,
        /// Line in the trace of the first run.
        first: Option<String>,
        /// Line in the trace of the second run.
        second: Option<String>,
    },
    /// Unknown: further runs, made to compare their traces, were equal.
    Hidden {
        /// Number of lines compared.
        lines: u64,
    },
}

impl From<SplitPoint> for Split {
    fn from(point: SplitPoint) -> Split {
        Split { point, causes: Vec::new() }
    }
}

impl Split {
    /// Returns the label and the lines of the known or usual causes.
    pub(crate) fn likely_causes(&self) -> (&'static str, Vec<String>) {
        if self.causes.is_empty() {
            return ("check for", CAUSES.lines().map(str::to_owned).collect());
        }
        ("on the host", self.causes.clone())
    }

    /// Names the first field in which the two events differ, with both values.
    pub(crate) fn field(&self) -> Option<String> {
        let SplitPoint::Event { first: Some(first), second: Some(second), .. } = &self.point else { return None };
        first_field("", Some(&first.parse().ok()?), Some(&second.parse().ok()?))
    }
}

fn first_field(path: &str, one: Option<&Value>, other: Option<&Value>) -> Option<String> {
    match (one, other) {
        _ if one == other => None,
        (Some(Value::Object(one)), Some(Value::Object(other))) => {
            let mut keys = Vec::from_iter(one.keys().chain(other.keys()));
            // The source lines of an event only follow from its effects.
            keys.sort_by_key(|key| path.is_empty() && *key == "sources");
            keys.into_iter().find_map(|key| first_field(&format!("{path}.{key}"), one.get(key), other.get(key)))
        }
        (Some(Value::Array(one)), Some(Value::Array(other))) => (0..one.len().max(other.len()))
            .find_map(|index| first_field(&format!("{path}[{index}]"), one.get(index), other.get(index))),
        _ => {
            let text = |value: Option<&Value>| {
                value.map_or("absent".to_owned(), |value| truncate(&value.to_string(), LONGEST))
            };
            Some(format!("{} is {}, then {}", path.trim_start_matches('.'), text(one), text(other)))
        }
    }
}
