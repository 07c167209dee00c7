//! Explains why two runs with the same seed may differ.

use serde_json::Value;

use super::summary::Split;
use crate::cause::contents::truncate;

/// Maximum length of a value, in characters.
const LONGEST: usize = 60;

/// The usual causes in Rust code, one per line.
const CAUSES: &str = include_str!("nondeterminism.txt");

impl Split {
    /// Adds causes that were found on the host, which replace the usual ones in reports.
    ///
    /// The type cannot get new fields, so they follow the second trace line, one per line. A hidden
    /// split becomes an event without trace lines.
    #[doc(hidden)]
    pub fn with_causes(self, causes: &[String]) -> Split {
        let (event, first, second) = match self {
            Split::Event { event, first, second } => (event, first, second),
            Split::Hidden { lines } => (lines, None, None),
        };
        Split::Event { event, first, second: Some(format!("{}\n{}", second.unwrap_or_default(), causes.join("\n"))) }
    }

    /// Reverses [`Split::with_causes`].
    pub(crate) fn without_causes(&self) -> (Split, Vec<String>) {
        let Split::Event { event, first, second: Some(second) } = self else { return (self.clone(), Vec::new()) };
        let Some((second, causes)) = second.split_once('\n') else { return (self.clone(), Vec::new()) };
        let split = match (first.clone(), (!second.is_empty()).then(|| second.to_owned())) {
            (None, None) => Split::Hidden { lines: *event },
            (first, second) => Split::Event { event: *event, first, second },
        };
        (split, causes.lines().map(str::to_owned).collect())
    }

    /// Returns the split alone, and the label and the lines of its known or usual causes.
    pub(crate) fn explained(&self) -> (Split, &'static str, Vec<String>) {
        match self.without_causes() {
            (split, causes) if causes.is_empty() => (split, "check for", CAUSES.lines().map(str::to_owned).collect()),
            (split, causes) => (split, "on the host", causes),
        }
    }

    /// Names the first field in which the two events differ, with both values.
    pub(crate) fn field(&self) -> Option<String> {
        let Split::Event { first: Some(first), second: Some(second), .. } = self else { return None };
        first_field("", Some(&first.parse().ok()?), Some(&second.parse().ok()?))
    }
}

fn first_field(path: &str, one: Option<&Value>, other: Option<&Value>) -> Option<String> {
    match (one, other) {
        _ if one == other => None,
        (Some(Value::Object(one)), Some(Value::Object(other))) => one
            .keys()
            .chain(other.keys())
            .find_map(|key| first_field(&format!("{path}.{key}"), one.get(key), other.get(key))),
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn causes_are_added_to_any_split_without_changing_it() {
        let line = || Some("{}".to_owned());
        let causes = vec!["one".to_owned(), "two".to_owned()];
        for split in [
            Split::Event { event: 3, first: line(), second: line() },
            Split::Event { event: 3, first: line(), second: None },
            Split::Event { event: 3, first: None, second: line() },
            Split::Hidden { lines: 9 },
        ] {
            assert_eq!(split.without_causes(), (split.clone(), Vec::new()));
            assert_eq!(split.clone().with_causes(&causes).without_causes(), (split, causes.clone()));
        }
    }
}
