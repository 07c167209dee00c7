//! What leads from a step to the code: its changed fields, and the lines of its effects.

use shaketable_sim::base::sort::CompactSort;

use super::Row;
use super::contents::cut;
use crate::recording::code::FieldChange;
use crate::recording::{Place, Recording};

/// The most characters of a field's value beside other fields.
const BRIEF_VALUE: usize = 36;

/// A field is common if more than one in so many inspected events changes it.
const COMMON: usize = 4;

/// Describes a change of a field, with values of at most `longest` characters.
pub(crate) fn field((path, old, new): &FieldChange, longest: usize) -> String {
    let path = if path.is_empty() { "state" } else { path };
    // Of a long value of another variant, the name says most: `Candidate(…) → Leader(…)`.
    let name = |value: &'_ str| {
        value
            .find(['(', '{'])
            .filter(|_| value.starts_with(char::is_alphabetic))
            .map(|end| value[..end].trim().to_owned())
    };
    let brief = |value: &str| match name(value).filter(|it| it != "Some" && name(old) != name(new)) {
        Some(variant) if value.len() > longest => format!("{variant}(…)"),
        _ => cut(value, longest),
    };
    match (brief(old), brief(new)) {
        (old, new) if old.is_empty() => format!("{path} = {new}"),
        (_, new) if new.is_empty() => format!("{path} removed"),
        // The difference is in the omitted part.
        (old, new) if old == new => format!("{path} changed"),
        (old, new) => format!("{path} {old} → {new}"),
    }
}

/// Returns the changed fields of a step, the most telling first: those that it shares with an
/// earlier step, those that few events change, and then the shortest. A time or a random timeout is
/// rarely the point, so it comes last, and only if the list `has_times`.
pub fn fields(recording: &Recording, row: &Row, has_times: bool) -> Vec<String> {
    let all = &recording.code.fields;
    let rank = |change: &FieldChange| {
        let is_time = change.2.ends_with('s') && change.2.starts_with(|it: char| it.is_ascii_digit());
        let events = all.values().filter(|changes| changes.iter().any(|(path, ..)| *path == change.0)).count();
        let text = field(change, BRIEF_VALUE);
        (is_time, !row.shared_fields.contains(&change.0), events > all.len() / COMMON, text.len(), text)
    };
    let mut fields = Vec::from_iter(all.get(&row.event).into_iter().flatten().map(rank));
    fields.compact_sort();
    fields.into_iter().filter(|(is_time, ..)| has_times || !is_time).map(|(.., text)| text).collect()
}

/// Returns each `file:line` of an event with its effect, the most telling first.
pub fn sources(recording: &Recording, event: Place) -> Vec<(&str, &str)> {
    let mut sources = Vec::from_iter(recording.code.sources(event).map(|(effect, line)| (line, effect)));
    let order = ["halt", "reply", "send", "write", "compact", "reject", "reached", "sync"];
    sources.compact_sort_by_key(|(_, it)| order.iter().position(|verb| it.starts_with(verb)).unwrap_or(order.len()));
    sources
}
