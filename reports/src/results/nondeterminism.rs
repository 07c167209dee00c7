//! Explains why two runs with the same seed may differ.

use serde_json::Value;

use super::summary::Split;
use crate::cause::contents::cut;

/// Maximum length of a value, in characters.
const LONGEST: usize = 60;

/// The usual causes in Rust code, one per line.
pub(crate) const CAUSES: &str = include_str!("nondeterminism.txt");

impl Split {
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
            let text =
                |value: Option<&Value>| value.map_or("absent".to_owned(), |value| cut(&value.to_string(), LONGEST));
            Some(format!("{} is {}, then {}", path.trim_start_matches('.'), text(one), text(other)))
        }
    }
}
