//! The [lead](crate::story) of a failure of programs, as the labelled rows of its block.

use super::{visible, width};
use crate::cause::contents::{cut, log_line};

/// A longer text before a colon is a part of its sentence.
const MAX_LABEL: usize = 18;

/// The openings of other sentences, and the labels that replace them.
const OPENINGS: [(&str, &str); 4] = [
    ("request ", "request"),
    ("next request of this kind: ", "next request"),
    ("the statuses are ", "statuses"),
    ("the last operation failed: ", "last error"),
];

/// The most characters of one fact. `replay --full` has the rest.
const MAX_FACT: usize = 300;

/// Returns the label and the text of each line of a lead.
pub(super) fn facts<'a>(signature: &str, lead: impl Iterator<Item = &'a str>) -> Vec<(String, String)> {
    let mut facts = Vec::from_iter(lead.map(fact).map(|(label, text)| (visible(&label), brief(&text))));
    if let Some((label, _)) = facts.first_mut().filter(|(label, _)| signature.starts_with("race/") && label == "note") {
        "when".clone_into(label);
    }
    facts
}

pub(super) fn brief(fact: &str) -> String {
    cut(&visible(fact), MAX_FACT)
}

/// Splits a line of a story's lead into its label and its text.
fn fact(line: &str) -> (String, String) {
    let is_label = |label: &str| (width(label) <= MAX_LABEL || label.ends_with(" logs")) && !label.contains('`');
    let (label, text) = match line.split_once(": ") {
        _ if line.starts_with(' ') => ("", line),
        Some((label, text)) if is_label(label) => (label, log_line(text)),
        _ => OPENINGS
            .iter()
            .find_map(|(start, label)| Some((*label, line.strip_prefix(start)?)))
            .unwrap_or(("note", line)),
    };
    (label.to_owned(), text.trim().to_owned())
}
