//! Converts TOML into the untyped tree that parameters are read from.

use std::ops::Range;

use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::param::{Entry, ParamError, Raw, RawKind};
use toml::Spanned;
use toml::de::{DeString, DeTable, DeValue};

/// Parses a document.
///
/// # Errors
/// If it is not valid TOML: the first position at which it is not.
pub fn read(text: &str) -> Result<Raw, ParamError> {
    match DeTable::parse(text) {
        Ok(table) => Ok(Raw { at: 0..0, kind: entries(table.get_ref()) }),
        Err(error) => {
            let at = error.span().unwrap_or(0..0);
            let mistake = ParamError::new(at.clone(), error.message());
            Err(match help(text, &at) {
                Some(help) => mistake.help(help),
                None => mistake,
            })
        }
    }
}

/// Parses a single value.
pub(super) fn value(text: &str) -> Result<RawKind, String> {
    DeValue::parse(text).map(|value| raw(&value).kind).map_err(|error| error.message().to_owned())
}

/// Returns what helps with a frequent slip.
fn help(text: &str, at: &Range<usize>) -> Option<String> {
    let from = text.floor_char_boundary(at.start);
    let line = text[from..].lines().next().unwrap_or_default();
    let given: String = line.chars().take_while(|letter| letter.is_alphanumeric() || "-_.".contains(*letter)).collect();
    let before = text[..from].trim_end_matches([' ', '\t']);
    let is_value =
        before.ends_with(['=', '[', ',']) && before.rsplit('\n').next().is_some_and(|line| line.contains('='));
    let is_key = line[given.len()..].trim_start().starts_with('=');
    let is_bare = !given.is_empty() && is_value && !is_key && DeValue::parse(&given).is_err();
    is_bare.then(|| format!("strings need quotes, as in `\"{given}\"`; numbers are written with digits, as in `3`"))
}

fn entries(table: &DeTable<'_>) -> RawKind {
    let entry = |(key, value): (&Spanned<DeString<'_>>, &Spanned<DeValue<'_>>)| Entry {
        key: key.get_ref().to_string(),
        at: key.span(),
        value: raw(value),
    };
    let mut entries: Vec<Entry> = table.iter().map(entry).collect();
    entries.compact_sort_by_key(|entry| entry.at.start);
    RawKind::Table(entries)
}

fn raw(value: &Spanned<DeValue<'_>>) -> Raw {
    let kind = match value.get_ref() {
        DeValue::String(text) => RawKind::Text(text.to_string()),
        DeValue::Integer(number) => match i128::from_str_radix(number.as_str(), number.radix()) {
            Ok(number) => RawKind::Int(number),
            Err(_) => RawKind::Other("a number that is too large"),
        },
        DeValue::Float(number) => RawKind::Float(number.as_str().to_owned()),
        DeValue::Boolean(flag) => RawKind::Flag(*flag),
        DeValue::Datetime(_) => RawKind::Other("a date or time"),
        DeValue::Array(items) => RawKind::List(items.iter().map(raw).collect()),
        DeValue::Table(table) => entries(table),
    };
    Raw { at: value.span(), kind }
}
