//! Values in histories, before a model interprets them.

use std::fmt;

use shaketable_sim::base::digest::digest_of;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::check::intern::Index;
use shaketable_sim::protocol::WorkloadType;
use shaketable_text::columns::cut_middle;

pub(crate) use shaketable_text::visible;

/// A JSON or EDN value.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
#[repr(u64)] // Aligned fields are faster to copy.
pub enum Value {
    /// `nil` or `null`.
    #[default]
    Nil,
    /// A boolean.
    Bool(bool),
    /// An integer that fits.
    Int(i64),
    /// Any other number, with all of its digits: see [`number::parse`](crate::number::parse).
    Number(String),
    /// A string or a character.
    Text(String),
    /// A keyword, with its colon, or a symbol.
    Word(String),
    /// A vector, list or array.
    List(Vec<Value>),
    /// A set: its members in order, without duplicates.
    Set(Vec<Value>),
    /// A map or object, in the order of its keys: see [`Value::map`].
    Map(Vec<(Value, Value)>),
}

impl Value {
    /// Creates a map of these entries. Their order does not matter.
    pub(crate) fn map(mut entries: Vec<(Value, Value)>) -> Value {
        entries.compact_sort();
        Value::Map(entries)
    }

    /// Creates a JSON object. If several entries have the same name, the last one counts.
    pub(crate) fn object(mut map: Vec<(Value, Value)>) -> Value {
        map.compact_sort_by(|(one, _), (other, _)| one.cmp(other));
        map.dedup_by(|later, earlier| {
            let same = later.0 == earlier.0;
            if same {
                std::mem::swap(later, earlier);
            }
            same
        });
        Value::Map(map)
    }

    /// Creates a set of these members.
    pub(crate) fn set(mut members: Vec<Value>) -> Value {
        members.compact_sort();
        members.dedup();
        Value::Set(members)
    }

    /// Returns a decimal number that is a whole one: 1 for `1.0`.
    pub(crate) fn whole_decimal(&self) -> Option<i64> {
        let Value::Number(digits) = self else { return None };
        let (whole, rest) = digits.split_once('.')?;
        rest.bytes().all(|byte| byte == b'0').then(|| whole.parse().ok())?
    }

    /// Returns the two values of a list of two.
    #[inline]
    pub(crate) fn pair(&self) -> Option<(&Value, &Value)> {
        match self {
            Value::List(items) => match items.as_slice() {
                [first, second] => Some((first, second)),
                _ => None,
            },
            _ => None,
        }
    }

    /// Returns the text of a string.
    #[inline]
    pub(crate) fn text(&self) -> Option<&str> {
        match self {
            Value::Text(text) => Some(text),
            _ => None,
        }
    }

    /// Returns an integer that is not negative.
    pub(crate) fn count(&self) -> Option<u64> {
        match self {
            Value::Int(number) => u64::try_from(*number).ok(),
            Value::Number(digits) => digits.parse().ok(),
            _ => None,
        }
    }

    /// Returns the value for a keyword in a map, whatever its namespace.
    pub(crate) fn field(&self, keyword: &str) -> Option<&Value> {
        let Value::Map(entries) = self else { return None };
        let named = |name: &Value| {
            let Value::Word(word) = name else { return false };
            let namespace = word.strip_suffix(&keyword[1..]);
            namespace.is_some_and(|namespace| namespace == ":" || namespace.ends_with('/'))
        };
        entries.iter().find(|(name, _)| named(name)).map(|(_, value)| value)
    }

    /// Returns the entries of a map whose keys are strings or keywords, without their colons.
    pub(crate) fn members(&self) -> impl Iterator<Item = (&str, &Value)> {
        let entries = if let Value::Map(entries) = self { entries.as_slice() } else { &[] };
        entries.iter().filter_map(|(name, value)| match name {
            Value::Text(name) => Some((name.as_str(), value)),
            Value::Word(name) => Some((name.strip_prefix(':').unwrap_or(name), value)),
            _ => None,
        })
    }

    /// Returns the value of a member, whatever the case of its name.
    pub(crate) fn member(&self, wanted: &str) -> Option<&Value> {
        self.members().find(|(name, _)| name.eq_ignore_ascii_case(wanted)).map(|(_, value)| value)
    }

    /// Returns the approximate memory that the value takes, in bytes.
    #[inline(always)]
    pub(crate) fn bytes(&self) -> u64 {
        size_of::<Value>() as u64 + if matches!(self, Value::Nil | Value::Int(_)) { 0 } else { self.owned_bytes() }
    }

    fn owned_bytes(&self) -> u64 {
        match self {
            Value::Nil | Value::Bool(_) | Value::Int(_) => 0,
            Value::Number(text) | Value::Text(text) | Value::Word(text) => text.len() as u64,
            Value::List(items) | Value::Set(items) => items.iter().map(Value::bytes).sum(),
            Value::Map(entries) => entries.iter().map(|(name, value)| name.bytes() + value.bytes()).sum(),
        }
    }
}

impl fmt::Display for Value {
    /// Writes the value as EDN.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let items = |f: &mut fmt::Formatter<'_>, open: &str, items: &[Value], close: &str| {
            f.write_str(open)?;
            for (place, item) in items.iter().enumerate() {
                write!(f, "{}{item}", if place == 0 { "" } else { " " })?;
            }
            f.write_str(close)
        };
        match self {
            Value::Nil => f.write_str("nil"),
            Value::Bool(value) => value.fmt(f),
            Value::Int(number) => number.fmt(f),
            Value::Number(text) | Value::Word(text) => f.write_str(text),
            Value::Text(text) => quoted(f, text),
            Value::List(list) => items(f, "[", list, "]"),
            Value::Set(set) => items(f, "#{", set, "}"),
            Value::Map(entries) => {
                f.write_str("{")?;
                for (place, (name, value)) in entries.iter().enumerate() {
                    write!(f, "{}{name} {value}", if place == 0 { "" } else { ", " })?;
                }
                f.write_str("}")
            }
        }
    }
}

/// Writes an EDN string. Escapes characters that a terminal would obey or would not show.
fn quoted(f: &mut fmt::Formatter<'_>, text: &str) -> fmt::Result {
    f.write_str("\"")?;
    for letter in text.chars() {
        match letter {
            '"' | '\\' => write!(f, "\\{letter}")?,
            '\n' => f.write_str("\\n")?,
            '\r' => f.write_str("\\r")?,
            '\t' => f.write_str("\\t")?,
            '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{feff}' => {
                write!(f, "\\u{:04x}", u32::from(letter))?;
            }
            control if control.is_control() => write!(f, "\\u{:04x}", u32::from(control))?,
            other => write!(f, "{other}")?,
        }
    }
    f.write_str("\"")
}

/// Shortens a text for people to at most this many columns, without its middle. Escapes control
/// characters.
pub(crate) fn cut(text: &str, longest: usize) -> String {
    cut_middle(&visible(text), longest)
}

/// Numbers values from 0. Equal values have equal numbers.
#[derive(Debug, Default)]
pub(crate) struct Names {
    /// For each small integer, its number plus one, or 0. Most values are small integers.
    dense: Vec<u32>,
    /// The least non-negative integer in `index`. `dense` never grows to include it.
    dense_limit: Option<u64>,
    /// All other values, as positions in `hashed`, which holds their numbers.
    index: Index,
    hashed: Vec<u32>,
    values: Vec<Value>,
    /// What objects hold at first: the value without a number.
    initial: Value,
    /// Whether the store returns nil for a deleted entry, although the initial value is another.
    pub(crate) has_absent: bool,
    /// Service whose operations and results the values are part of, if it is a user's own.
    pub(crate) service: Option<&'static WorkloadType>,
}

impl Names {
    /// Creates names for values, and for those of this service if it is a user's own. The initial
    /// one has no number.
    pub(crate) fn of(service: Option<&'static WorkloadType>, initial: &Value) -> Names {
        Names { service, initial: initial.clone(), ..Names::default() }
    }

    /// Returns the number of a value. A new value gets the next one.
    #[inline]
    pub(crate) fn number(&mut self, value: &Value) -> u32 {
        match *value {
            Value::Int(small) if (small as u64) < self.dense.len() as u64 && self.dense[small as usize] > 0 => {
                self.dense[small as usize] - 1
            }
            _ => self.find_or_add(value),
        }
    }

    fn find_or_add(&mut self, value: &Value) -> u32 {
        let next = self.values.len() as u32;
        if let Value::Int(integer @ 0..) = *value {
            let (integer, limit) = (integer as u64, self.dense_limit.unwrap_or(u64::MAX));
            // The table stays proportional to the number of values.
            if integer < limit.min(1_024 + 8 * u64::from(next)) {
                self.dense.resize(self.dense.len().max(integer as usize + 1), 0);
                self.dense[integer as usize] = next + 1;
                self.values.push(value.clone());
                return next;
            }
            self.dense_limit = Some(limit.min(integer));
        }
        let position = self.index.number(digest_of(value), |at| self.values[self.hashed[at] as usize] == *value);
        if position == self.hashed.len() {
            self.hashed.push(next);
            self.values.push(value.clone());
        }
        self.hashed[position]
    }

    /// Returns the number of a string, without allocating if it is among the first few values.
    pub(crate) fn number_of_text(&mut self, text: &str) -> u32 {
        match self.values[..self.values.len().min(8)].iter().position(|value| value.text() == Some(text)) {
            Some(number) => number as u32,
            None => self.number(&Value::Text(text.to_owned())),
        }
    }

    /// Returns a new number that is shown as this one is.
    pub(crate) fn alias(&mut self, number: u32) -> u32 {
        self.values.push(self.value(number).clone());
        self.values.len() as u32 - 1
    }

    /// Returns the number of a value, or `None` for the initial one, which is usually `nil`.
    pub(crate) fn non_nil(&mut self, value: &Value) -> Option<u64> {
        (*value != self.initial).then(|| self.number(value).into())
    }

    /// Returns the value with this number, for people. Without a number, the initial one.
    pub(crate) fn shown(&self, number: Option<u64>) -> String {
        number.map_or(&self.initial, |number| self.value(number as u32)).to_string()
    }

    /// Returns the value with this number.
    #[inline]
    pub(crate) fn value(&self, number: u32) -> &Value {
        &self.values[number as usize]
    }

    /// Returns how many values have a number.
    pub(crate) fn len(&self) -> usize {
        self.values.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_shown_as_they_are_written() {
        let text = |text: &str| Value::Text(text.to_owned());
        let word = |word: &str| Value::Word(word.to_owned());
        let value = Value::List(vec![
            Value::Nil,
            Value::Bool(true),
            Value::Int(-3),
            Value::Number("1.5".to_owned()),
            text("a \"b\""),
            Value::Set(vec![Value::Int(1), Value::Int(2)]),
            Value::Map(vec![(word(":a"), Value::Int(1)), (word(":b"), Value::Nil)]),
        ]);
        assert_eq!(value.to_string(), r#"[nil true -3 1.5 "a \"b\"" #{1 2} {:a 1, :b nil}]"#);
    }

    #[test]
    fn what_is_long_loses_its_middle() {
        assert_eq!(cut("short", 5), "short");
        assert_eq!(cut("0123456789", 7), "0123…89");
        assert_eq!(cut("ääääääääää", 4), "ää…ä");
    }

    #[test]
    fn integers_keep_their_numbers_as_the_dense_table_grows() {
        let mut names = Names::default();
        let integers: Vec<i64> = [2_000, -1, i64::MAX].into_iter().chain((0..3_000).filter(|&n| n != 2_000)).collect();
        for (number, &integer) in (0..).zip(&integers).chain((0..).zip(&integers)) {
            assert_eq!(names.number(&Value::Int(integer)), number);
        }
    }

    #[test]
    fn equal_values_have_one_number() {
        let mut names = Names::default();
        let numbers = [7, 8, 7].map(|number| names.number(&Value::Int(number)));
        assert_eq!((numbers, names.len(), names.value(1)), ([0, 1, 0], 2, &Value::Int(8)));
    }
}
