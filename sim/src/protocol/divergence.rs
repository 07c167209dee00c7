//! Describes how the states of replicas differ.

use std::cmp::Reverse;

use serde_json::Value;

use crate::base::id::NodeId;
use crate::base::sort::CompactSort;
use crate::base::sorted::Set;
use crate::base::text::{and_more, first_chars};

/// Maximum number of differences shown for a group, and of elements in one difference.
const MAX_SHOWN: usize = 5;

/// Maximum number of characters shown of a value.
const MAX_LENGTH: usize = 100;

/// Nodes with equal states; their state as data, if JSON can represent it; and its `Debug` text.
pub(super) type Group = (Vec<NodeId>, Option<Value>, String);

/// Returns a summary line, followed by the differences between each group and the largest.
pub(super) fn describe(mut groups: Vec<Group>) -> String {
    groups.compact_sort_by_key(|(nodes, ..)| (Reverse(nodes.len()), nodes[0]));
    let names = |nodes: &[NodeId]| nodes.iter().map(NodeId::to_string).collect::<Vec<_>>().join(" ");
    let all: Vec<String> = groups.iter().map(|(nodes, ..)| names(nodes)).collect();
    let mut lines = vec![format!("the replicas have {} different states: {}", groups.len(), all.join(" | "))];
    let (majority, expected, expected_text) = &groups[0];
    for (nodes, state, text) in groups[1..].iter().take(MAX_SHOWN) {
        let mut diff = Diff { nodes: [nodes[0], majority[0]], lines: Vec::new() };
        if let (Some(state), Some(expected)) = (state, expected) {
            diff.values("", state, expected);
        }
        if diff.lines.is_empty() {
            diff.texts(text, expected_text);
        }
        let more = and_more("… ", diff.lines.len(), MAX_SHOWN);
        lines.extend(diff.lines.into_iter().take(MAX_SHOWN));
        lines.extend(more.map(|more| format!("{more} between {} and {}", nodes[0], majority[0])));
    }
    lines.join("\n")
}

/// The differences between the states of two nodes.
struct Diff {
    nodes: [NodeId; 2],
    lines: Vec<String>,
}

impl Diff {
    fn values(&mut self, path: &str, one: &Value, other: &Value) {
        let child = |name: &str| if path.is_empty() { name.to_owned() } else { format!("{path}.{name}") };
        match (one, other) {
            _ if one == other => {}
            (Value::Object(one), Value::Object(other)) => {
                for name in one.keys().chain(other.keys().filter(|name| !one.contains_key(*name))) {
                    match (one.get(name), other.get(name)) {
                        // A small entry is easier to recognize whole than field by field.
                        (Some(one), Some(other)) if !is_small_record(one) || one == other => {
                            self.values(&child(name), one, other);
                        }
                        (one, other) => self.both(&child(name), &show(one), &show(other)),
                    }
                }
            }
            (Value::Array(one), Value::Array(other)) => {
                let [first, second] = self.nodes;
                let found = [self.lacks(path, first, one, second, other), self.lacks(path, second, other, first, one)];
                // The same elements in another order or number, as in a list or a vector clock.
                for index in (0..one.len().max(other.len())).filter(|_| found == [false; 2]) {
                    if one.get(index) != other.get(index) {
                        self.both(&format!("{path}[{index}]"), &show(one.get(index)), &show(other.get(index)));
                    }
                }
            }
            _ => self.both(path, &show(Some(one)), &show(Some(other))),
        }
    }

    /// Reports the elements that only `other` has. Returns whether there are any.
    fn lacks(&mut self, path: &str, node: NodeId, own: &[Value], other: NodeId, others: &[Value]) -> bool {
        let mut own: Vec<String> = own.iter().map(Value::to_string).collect();
        own.compact_sort();
        let own = Set::from_iter(own);
        let missing: Vec<&Value> = others.iter().filter(|element| !own.contains(&element.to_string())).collect();
        if !missing.is_empty() {
            let mut shown: Vec<String> = missing.iter().take(MAX_SHOWN).map(|&element| show(Some(element))).collect();
            shown.extend((missing.len() > MAX_SHOWN).then(|| "…".to_owned()));
            let (count, total) = (missing.len(), others.len());
            self.push(path, format!("{node} lacks {count} of the {total} elements of {other}: {}", shown.join(", ")));
        }
        !missing.is_empty()
    }

    /// Shows two texts from shortly before their first difference.
    fn texts(&mut self, one: &str, other: &str) {
        let common = one.chars().zip(other.chars()).take_while(|(one, other)| one == other).count();
        let skipped = common.saturating_sub(MAX_LENGTH / 2);
        let rest = |text: &str| cut((skipped > 0).then_some('…').into_iter().chain(text.chars().skip(skipped)));
        self.both("", &rest(one), &rest(other));
    }

    fn both(&mut self, path: &str, one: &str, other: &str) {
        self.push(path, format!("{} has {one}; {} has {other}", self.nodes[0], self.nodes[1]));
    }

    fn push(&mut self, path: &str, line: String) {
        self.lines.push(if path.is_empty() { line } else { format!("{}: {line}", cut(path.escape_debug())) });
    }
}

fn is_small_record(value: &Value) -> bool {
    let is_scalar = |value: &Value| !value.is_object() && !value.is_array();
    value.as_object().is_some_and(|fields| fields.values().all(is_scalar)) && value.to_string().len() <= MAX_LENGTH / 2
}

fn show(value: Option<&Value>) -> String {
    value.map_or("nothing".to_owned(), |value| cut(value.to_string().chars()))
}

fn cut(text: impl Iterator<Item = char>) -> String {
    first_chars(&String::from_iter(text), MAX_LENGTH)
}
