//! Writes and splits the JSON text of trace lines, without a tree of values in between.
//!
//! This lives here because this crate is fully optimized in release builds, and its main user, the
//! crate of the reports, is not.

use std::borrow::Cow;
use std::fmt::{self, Write};
use std::ops::Range;

use serde_json::Value;

use crate::base::id::NodeId;

/// Appends text and compact JSON to a buffer.
#[derive(Clone, Default)]
pub struct Writer {
    text: String,
    /// The output of serializers, which is not yet known to be text.
    bytes: Vec<u8>,
}

impl Writer {
    /// Creates a writer with room for this many bytes.
    pub fn with_capacity(bytes: usize) -> Writer {
        Writer { text: String::with_capacity(bytes), bytes: Vec::new() }
    }

    /// Returns the text so far.
    #[inline]
    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// Returns the text.
    pub fn into_string(self) -> String {
        self.text
    }

    /// Returns the length of the text so far, in bytes.
    #[inline]
    pub fn position(&self) -> usize {
        self.text.len()
    }

    /// Removes the text, and keeps its memory.
    pub fn clear(&mut self) -> &mut Writer {
        self.text.clear();
        self
    }

    /// Appends a text as it is.
    pub fn raw(&mut self, text: &str) -> &mut Writer {
        self.text.push_str(text);
        self
    }

    /// Appends a character as it is.
    pub fn char(&mut self, letter: char) -> &mut Writer {
        self.text.push(letter);
        self
    }

    /// Appends a formatted text as it is.
    pub fn format(&mut self, text: fmt::Arguments<'_>) -> &mut Writer {
        // A faulty `Display` of a protocol only shortens its own text.
        let _ = self.text.write_fmt(text);
        self
    }

    /// Appends a copy of earlier text.
    pub(super) fn repeat(&mut self, earlier: Range<usize>) -> &mut Writer {
        self.text.extend_from_within(earlier);
        self
    }

    /// Appends the name of a node, without quotes.
    pub(super) fn node(&mut self, node: NodeId) -> &mut Writer {
        self.char('n').number(node.index() as u64 + 1)
    }

    /// Appends a number.
    pub fn number(&mut self, mut number: u64) -> &mut Writer {
        let (mut digits, mut start) = ([0; 20], 20);
        while start == digits.len() || number > 0 {
            start -= 1;
            (digits[start], number) = (b'0' + (number % 10) as u8, number / 10);
        }
        digits[start..].iter().for_each(|digit| self.text.push(char::from(digit & 0x7f)));
        self
    }

    /// Appends a text as a JSON string.
    pub fn string(&mut self, text: &str) -> &mut Writer {
        // Without an early exit, the compiler tests many bytes at once.
        if text.bytes().fold(false, |found, byte| found | (byte < b' ') | (byte == b'"') | (byte == b'\\')) {
            return self.value(&text);
        }
        self.char('"').raw(text).char('"')
    }

    /// Appends a value as JSON. One that JSON cannot express, such as a map with tuples as keys,
    /// becomes a string with the reason: a trace must not change the outcome of its run.
    pub fn value(&mut self, value: &dyn erased_serde::Serialize) -> &mut Writer {
        self.bytes.clear();
        match erased_serde::serialize(value, &mut serde_json::Serializer::new(&mut self.bytes)) {
            Ok(()) => self.text.push_str(str::from_utf8(&self.bytes).expect("JSON is text")),
            Err(error) => return self.string(&format!("<cannot be written as JSON: {error}>")),
        }
        self
    }
}

/// Parses valid, compact JSON, even if it is nested more deeply than `serde_json` accepts.
pub fn parse(json: &str) -> Value {
    serde_json::from_str(json).unwrap_or_else(|_| match Object::split(json) {
        Some(object) => object.members().map(|(key, value)| (string(key).unwrap_or_default(), parse(value))).collect(),
        None => items(json).map(parse).collect(),
    })
}

/// Returns whether valid JSON is written as `serde_json` writes it: without spaces, and with only
/// the necessary escapes. It may also return `false` for such text.
pub fn is_compact(json: &str) -> bool {
    /// Well below the limit of `serde_json`.
    const MAX_DEPTH: usize = 100;
    let (bytes, mut at, mut depth) = (json.as_bytes(), 0, 0_usize);
    while let Some(byte) = bytes.get(at) {
        match byte {
            b'"' => at = end_of_string(bytes, at) - 1,
            b'[' | b'{' if depth < MAX_DEPTH => depth += 1,
            b']' | b'}' => depth = depth.saturating_sub(1),
            b'[' | b'{' | ..=b' ' => return false,
            _ => {}
        }
        at += 1;
    }
    !json.contains('\\') || !(json.contains("\\u") || json.contains("\\/"))
}

/// Returns the index after the string that begins at `start`.
fn end_of_string(bytes: &[u8], start: usize) -> usize {
    let mut at = start + 1;
    while let Some(&byte) = bytes.get(at) {
        at += 1;
        match byte {
            b'"' => return at,
            b'\\' => at += 1,
            _ => {}
        }
    }
    bytes.len()
}

/// Splits the first key or value off the contents of an array or object, and drops its separator.
fn take<'a>(rest: &mut &'a str) -> Option<&'a str> {
    let (bytes, mut at, mut depth) = (rest.as_bytes(), 0, 0_usize);
    while let Some(byte) = bytes.get(at) {
        match byte {
            b'"' => at = end_of_string(bytes, at) - 1,
            b'[' | b'{' => depth += 1,
            b']' | b'}' => depth = depth.saturating_sub(1),
            b',' | b':' if depth == 0 => break,
            _ => {}
        }
        at += 1;
    }
    let first = &rest[..at];
    *rest = rest.get(at + 1..).unwrap_or_default();
    (!first.is_empty()).then_some(first)
}

/// Returns the contents of a JSON string. `None` for any other value.
pub fn string(json: &str) -> Option<Cow<'_, str>> {
    let inner = json.strip_prefix('"')?.strip_suffix('"')?;
    if inner.as_bytes().contains(&b'\\') { serde_json::from_str(json).ok().map(Cow::Owned) } else { Some(inner.into()) }
}

/// Returns the JSON text of each item of a compact array. Any other value has none.
pub fn items(json: &str) -> Items<'_> {
    Items(json.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or_default())
}

/// The iterator of [`items`].
pub struct Items<'a>(&'a str);

impl<'a> Iterator for Items<'a> {
    type Item = &'a str;

    #[inline(never)]
    fn next(&mut self) -> Option<&'a str> {
        take(&mut self.0)
    }
}

/// Returns the JSON text of each key and value of a compact object. Any other value has none.
pub fn members(json: &str) -> Members<'_> {
    Members(json.strip_prefix('{').and_then(|rest| rest.strip_suffix('}')).unwrap_or_default())
}

/// The iterator of [`members`].
pub struct Members<'a>(&'a str);

impl<'a> Iterator for Members<'a> {
    type Item = (&'a str, &'a str);

    #[inline(never)]
    fn next(&mut self) -> Option<(&'a str, &'a str)> {
        take(&mut self.0).zip(take(&mut self.0))
    }
}

/// Returns the JSON text of a value of a compact object. It reads no further than that value, so it
/// is faster than an [`Object`] for a single key. The key must need no escaping.
pub fn get<'a>(json: &'a str, key: &str) -> Option<&'a str> {
    members(json).find(|(quoted, _)| is_key(quoted, key)).map(|(_, value)| value)
}

fn is_key(quoted: &str, key: &str) -> bool {
    quoted.len() == key.len() + 2 && quoted.bytes().skip(1).zip(key.bytes()).all(|(a, b)| a == b)
}

/// Returns whether JSON text contains a part. Reports search through all details of a run.
pub fn contains(json: &str, part: &str) -> bool {
    json.contains(part)
}

/// A JSON object whose values are still text.
#[derive(Default)]
pub struct Object<'a>(Vec<Member<'a>>);

struct Member<'a> {
    /// With its quotes.
    key: &'a str,
    json: &'a str,
    /// The contents, if the value is a string.
    text: Option<Cow<'a, str>>,
}

impl<'a> Object<'a> {
    /// Splits valid, compact JSON. Returns `None` if it is not an object. Other text gives
    /// meaningless members, but no panic.
    pub fn split(json: &'a str) -> Option<Object<'a>> {
        let rest = Members(json.strip_prefix('{')?.strip_suffix('}')?);
        let mut members = Vec::with_capacity(12);
        members.extend(rest.map(|(key, json)| Member { key, json, text: string(json) }));
        Some(Object(members))
    }

    /// Returns the JSON text of each key and value.
    pub fn members(&self) -> impl Iterator<Item = (&'a str, &'a str)> {
        self.0.iter().map(|member| (member.key, member.json))
    }

    fn member(&self, key: &str) -> Option<&Member<'a>> {
        self.0.iter().rfind(|member| is_key(member.key, key))
    }

    /// Returns the JSON text of a value. The key must need no escaping.
    #[inline(never)]
    pub fn get(&self, key: &str) -> Option<&'a str> {
        self.member(key).map(|member| member.json)
    }

    /// Returns a value if it is a string.
    #[inline(never)]
    pub fn text(&self, key: &str) -> Option<&str> {
        self.member(key)?.text.as_deref()
    }

    /// Returns a value if it is an unsigned integer.
    #[inline(never)]
    pub fn number(&self, key: &str) -> Option<u64> {
        self.get(key)?.parse().ok()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde_json::json;

    use super::*;

    #[test]
    fn splitting_agrees_with_the_parser() {
        let value = json!({ "a": "x\",:]}\\", "b": [1, "é,", { "c": [] }, []], "d\"": {}, "e": 7, "f": "" });
        let text = value.to_string();
        let object = Object::split(&text).unwrap();
        let rebuilt: Value = object.members().map(|(key, value)| (string(key).unwrap(), parse(value))).collect();
        assert_eq!(rebuilt, value);
        assert_eq!((object.text("a"), object.text("e"), object.number("e")), (value["a"].as_str(), None, Some(7)));
        assert_eq!(items(object.get("b").unwrap()).map(parse).collect::<Value>(), value["b"]);
        assert_eq!((get(&text, "e"), get(&text, "c")), (Some("7"), None));
        for (end, _) in text.char_indices() {
            assert!(Object::split(&format!("{}}}", &text[..end])).is_some() || end == 0);
        }
    }

    #[test]
    fn only_text_as_it_is_written_is_compact() {
        assert!(is_compact(r#"{"a b":["\" ",1]}"#));
        for other in [r#"{"a": 1}"#, r#"["\u2026"]"#, r#"["\/"]"#, &("[".repeat(200) + &"]".repeat(200))] {
            assert!(!is_compact(other), "{other}");
        }
    }

    #[test]
    fn deeply_nested_values_are_parsed() {
        let deep = (0..100).fold(json!(1), |inner, _| json!({ "next": [inner] }));
        assert_eq!(parse(&deep.to_string()), deep);
    }

    #[test]
    fn strings_and_numbers_are_written_as_the_serializer_does() {
        for (text, number) in [("", 0), ("é\u{7f}/", 10), ("\"", 99), ("\\", 12_345), ("\u{1}\n", u64::MAX)] {
            let mut writer = Writer::default();
            writer.char('[').string(text).char(',').number(number).char(']');
            assert_eq!(writer.as_str(), json!([text, number]).to_string());
        }
    }

    #[test]
    fn a_value_without_a_json_form_becomes_a_string() {
        let mut writer = Writer::default();
        writer.raw("[").value(&BTreeMap::from([((1, 2), 3)])).raw("]");
        assert_eq!(writer.as_str(), r#"["<cannot be written as JSON: key must be a string>"]"#);
    }
}
