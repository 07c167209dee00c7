//! Finds keys, processes and values that look alike but differ, such as a composed and a decomposed
//! accent, or a string with a colour code.

use std::collections::BTreeMap;

use unicode_normalization::UnicodeNormalization;

use crate::calls::{Fate, History};
use crate::value::{Names, Value};

/// Number of characters that a note shows on each side of the first difference.
const CONTEXT: usize = 20;

/// Returns notes on keys and on processes that look alike. They can hide a violation as well as
/// cause one.
pub(crate) fn names(history: &History) -> Vec<String> {
    let note = |names: &Names, what| {
        let all = (0..names.len() as u32).map(|number| names.value(number));
        // A name is shown without quotes, so a string may also look like an integer.
        all.clone().any(|name| !matches!(name, Value::Int(_))).then(|| first_pair(all, what))?
    };
    [note(&history.keys, "keys"), note(&history.processes, "processes")].into_iter().flatten().collect()
}

/// Returns a note on strings or keywords in arguments and results that look alike.
pub(crate) fn values(history: &History) -> Option<String> {
    let mut words = Vec::new();
    for call in &history.calls {
        collect(&call.argument, &mut words);
        if let Fate::Answered(answer, _) = &call.fate {
            collect(answer, &mut words);
        }
    }
    first_pair(words.into_iter(), "values")
}

fn collect<'v>(value: &'v Value, words: &mut Vec<&'v Value>) {
    match value {
        Value::Text(_) | Value::Word(_) => words.push(value),
        Value::List(items) | Value::Set(items) => items.iter().for_each(|item| collect(item, words)),
        Value::Map(entries) => entries.iter().flat_map(|(name, value)| [name, value]).for_each(|of| collect(of, words)),
        _ => {}
    }
}

fn first_pair<'v>(mut values: impl Iterator<Item = &'v Value>, what: &str) -> Option<String> {
    let mut by_appearance: BTreeMap<String, &Value> = BTreeMap::new();
    values.find_map(|value| {
        let first = *by_appearance.entry(appearance(&spelling(value))).or_insert(value);
        (first != value).then(|| {
            let [first, second] = [(first, value), (value, first)].map(|(one, other)| escaped(one, other));
            format!("{first} and {second} look alike, but are treated as different {what}")
        })
    })
}

/// Returns the characters of a value, without quotes or escapes.
fn spelling(value: &Value) -> String {
    value.text().map_or_else(|| value.to_string(), str::to_owned)
}

/// Removes what a terminal does not show, and normalizes the rest.
fn appearance(text: &str) -> String {
    let is_invisible = |letter: char| {
        matches!(letter, '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}')
            || matches!(letter, '\u{fe00}'..='\u{fe0f}' | '\u{feff}')
            || letter.is_control()
    };
    let printed = anstream::adapter::strip_str(text).flat_map(str::chars);
    printed.filter(|&letter| !is_invisible(letter)).nfkc().collect::<String>().trim().to_owned()
}

/// Writes a value in ASCII, shortened to the part where it first differs from another.
fn escaped(value: &Value, other: &Value) -> String {
    let letters: Vec<char> = spelling(value).chars().collect();
    let common = spelling(other).chars().zip(&letters).take_while(|(one, other)| one == *other).count();
    let (begin, end) = (common.saturating_sub(CONTEXT), letters.len().min(common + CONTEXT));
    let shown: String = letters[begin..end].iter().flat_map(|letter| letter.escape_default()).collect();
    let (before, after) = (if begin > 0 { "…" } else { "" }, if end < letters.len() { "…" } else { "" });
    let quote = if value.text().is_some() { "\"" } else { "" };
    format!("{quote}{before}{shown}{after}{quote}")
}
