//! Finds the alert names in a file of Prometheus rules. `promtool` validates the rest.
//!
//! This reads parser events instead of deserializing, so that any layout, duplicate keys and
//! custom tags are accepted.

use std::collections::BTreeMap;

use granit_parser::{Event, Parser, ScalarStyle, ScanError};

/// The role of the next node in a collection.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Next {
    Item,
    Key,
    Value,
    AlertName,
}

/// Returns the values of all `alert` keys in YAML or JSON, at any depth and in any document.
///
/// # Errors
/// If the text has a syntax error. The message begins with `LINE:COLUMN: `.
pub(crate) fn alert_names(text: &str) -> Result<Vec<String>, String> {
    let mut names = Vec::new();
    let embedded = collect(text, &mut names).map_err(|error| {
        format!("{}:{}: invalid YAML: {}", error.marker().line(), error.marker().col() + 1, error.info())
    })?;
    for rules in embedded {
        // This is only a string in the file, so it may be invalid. Names before an error count.
        drop(collect(&rules, &mut names));
    }
    Ok(names)
}

/// Appends the alert names. Returns the rule files that are embedded as block scalars, as in a
/// Kubernetes `ConfigMap`.
fn collect(text: &str, names: &mut Vec<String>) -> Result<Vec<String>, ScanError> {
    let (mut open, mut anchors, mut embedded) = (Vec::new(), BTreeMap::new(), Vec::new());
    for event in Parser::new_from_str(text) {
        let (scalar, opens) = match event?.0 {
            Event::Scalar { value, style, anchor_id: anchor, .. } => {
                if matches!(style, ScalarStyle::Literal { .. }) && value.lines().any(|line| line.starts_with("groups:"))
                {
                    embedded.push(value.to_string());
                }
                anchors.insert(anchor, value.clone());
                (Some(value), None)
            }
            Event::Alias { anchor_id: anchor, .. } => (anchors.get(&anchor).cloned(), None),
            Event::MappingStart { .. } => (None, Some(Next::Key)),
            Event::SequenceStart { .. } => (None, Some(Next::Item)),
            Event::MappingEnd { .. } | Event::SequenceEnd { .. } => {
                open.pop();
                continue;
            }
            _ => continue,
        };
        if let Some(next) = open.last_mut() {
            if *next == Next::AlertName {
                names.extend(scalar.as_deref().map(str::to_owned));
            }
            *next = match *next {
                Next::Item => Next::Item,
                Next::Key if scalar.as_deref() == Some("alert") => Next::AlertName,
                Next::Key => Next::Value,
                Next::Value | Next::AlertName => Next::Key,
            };
        }
        open.extend(opens);
    }
    Ok(embedded)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn alerts_are_found_in_any_layout() {
        for text in [
            "groups:\r\n- rules:\r\n  # - alert: Old\r\n  - alert: \"A\" # it\r\n  - {expr: up, alert: 'B'}\r\n",
            "{\n\t\"groups\": [{\"rules\": [{\"alert\":\"A\"},\n\t\t{\"alert\": \"B\"}]}]\n}",
            "spec: {groups: [{rules: [{alert: A}]}]}\n---\nalert: !custom B\n",
            "alert: A\nalert:\n  B\n",
            "name: &name A\nrules:\n- &rule {alert: *name}\n- {<<: *rule, alert: B}\n",
            "data:\n  rules.yml: |\n    groups:\n    - rules:\n      - alert: A\n      - alert: B\n",
        ] {
            assert_eq!(alert_names(text).expect(text), ["A", "B"], "{text}");
        }
    }

    #[test]
    fn names_are_taken_verbatim() {
        assert_eq!(alert_names("- alert: 'a, {b} #c'\n- alert: 007\n").expect("YAML"), ["a, {b} #c", "007"]);
    }

    #[test]
    fn other_text_is_not_an_alert() {
        for text in ["", "summary: 'up, alert: A'", "note: |\n  alert: A\n", "- alert\n- A\n", "a: alert\nb: c\n"] {
            assert_eq!(alert_names(text), Ok(Vec::new()), "{text}");
        }
    }

    #[test]
    fn a_syntax_error_has_a_position() {
        let error = alert_names("alert: A\nexpr: a: b\n").expect_err("two colons");
        assert!(error.starts_with("2:8: invalid YAML: "), "{error}");
    }
}
