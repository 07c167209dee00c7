//! Writes and splits the JSON text of trace lines, without a tree of values in between.
//!
//! The splitter lives here because this crate is fully optimized in release builds, and its user,
//! the crate of the reports, is not.

use std::borrow::Cow;
use std::fmt::Display;
use std::ops::Range;

use serde::Serializer;
use serde_json::Value;

/// Appends compact JSON to a buffer.
#[derive(Clone, Default)]
pub(super) struct Writer(Vec<u8>);

impl Writer {
    pub(super) fn as_str(&self) -> &str {
        str::from_utf8(&self.0).expect("JSON is text")
    }

    pub(super) fn clear(&mut self) -> &mut Writer {
        self.0.clear();
        self
    }

    /// Returns the position of the text that `write` appends.
    pub(super) fn span(&mut self, write: &dyn Fn(&mut Writer) -> &mut Writer) -> Range<usize> {
        let start = self.0.len();
        start..write(self).0.len()
    }

    pub(super) fn raw(&mut self, json: &str) -> &mut Writer {
        self.0.extend_from_slice(json.as_bytes());
        self
    }

    /// Appends a copy of earlier text.
    pub(super) fn repeat(&mut self, earlier: Range<usize>) -> &mut Writer {
        self.0.extend_from_within(earlier);
        self
    }

    pub(super) fn number(&mut self, number: u64) -> &mut Writer {
        self.write(|out| out.serialize_u64(number))
    }

    pub(super) fn string(&mut self, text: &str) -> &mut Writer {
        self.write(|out| out.serialize_str(text))
    }

    pub(super) fn display(&mut self, text: &dyn Display) -> &mut Writer {
        self.write(|out| out.collect_str(text))
    }

    pub(super) fn value(&mut self, value: &dyn erased_serde::Serialize) -> &mut Writer {
        self.write(|out| erased_serde::serialize(value, out))
    }

    /// A value that JSON cannot express, such as a map with tuples as keys, becomes a string with
    /// the reason: a trace must not change the outcome of its run.
    fn write(
        &mut self,
        write: impl FnOnce(&mut serde_json::Serializer<&mut Vec<u8>>) -> serde_json::Result<()>,
    ) -> &mut Writer {
        let start = self.0.len();
        if let Err(error) = write(&mut serde_json::Serializer::new(&mut self.0)) {
            self.0.truncate(start);
            self.raw(&Value::from(format!("<cannot be written as JSON: {error}>")).to_string());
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
        let mut rest = json.strip_prefix('{')?.strip_suffix('}')?;
        let mut members = Vec::with_capacity(12);
        while let (Some(key), Some(json)) = (take(&mut rest), take(&mut rest)) {
            members.push(Member { key, json, text: string(json) });
        }
        Some(Object(members))
    }

    /// Returns the JSON text of each key and value.
    pub fn members(&self) -> impl Iterator<Item = (&'a str, &'a str)> {
        self.0.iter().map(|member| (member.key, member.json))
    }

    fn member(&self, key: &str) -> Option<&Member<'a>> {
        let key = key.as_bytes();
        let matches = |quoted: &[u8]| quoted.len() == key.len() + 2 && quoted[1..].iter().zip(key).all(|(a, b)| a == b);
        self.0.iter().rfind(|member| matches(member.key.as_bytes()))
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

    /// Returns the object without the members that have these keys. Empty if none remain.
    pub fn without(&self, keys: &[&str]) -> String {
        let stays = |member: &&Member<'_>| !keys.contains(&member.key.trim_matches('"'));
        let rest: Vec<&Member<'_>> = self.0.iter().filter(stays).collect();
        if rest.is_empty() {
            return String::new();
        }
        let mut json = String::with_capacity(1 + rest.iter().map(|of| of.key.len() + of.json.len() + 2).sum::<usize>());
        for member in rest {
            json.extend([if json.is_empty() { "{" } else { "," }, member.key, ":", member.json]);
        }
        json + "}"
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
        assert_eq!(object.without(&["a", "b", "e"]), r#"{"d\"":{},"f":""}"#);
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
    fn a_value_without_a_json_form_becomes_a_string() {
        let mut writer = Writer::default();
        writer.raw("[").value(&BTreeMap::from([((1, 2), 3)])).raw("]");
        assert_eq!(writer.as_str(), r#"["<cannot be written as JSON: key must be a string>"]"#);
    }
}
