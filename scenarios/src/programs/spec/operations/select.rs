//! Finds values in a response: with a JSON path, a regular expression or the name of a header.

use regex_lite::{Captures, Regex};
use serde_json::{Map, Value};

use super::Reply;

pub(in crate::programs) enum Selector {
    Path(Vec<Segment>),
    Header(String),
    Pattern(Regex),
}

/// A part of a JSON path (RFC 9535). Slices and filters are not supported.
pub(in crate::programs) enum Segment {
    Field(String),
    /// A negative index counts from the end.
    Index(i64),
    Children,
    /// The value and everything in it.
    Descendants,
}

/// All parts that are present must hold.
#[derive(Default)]
pub(in crate::programs) struct Condition {
    pub(in crate::programs) status: Option<u16>,
    pub(in crate::programs) has: Option<Selector>,
    pub(in crate::programs) lacks: Option<Selector>,
}

impl Condition {
    pub(in crate::programs) fn holds(&self, reply: &Reply) -> bool {
        let finds = |selector: &Selector| selector.find(reply).iter().any(|found| !found.is_null() && *found != false);
        self.status.is_none_or(|status| reply.status == Some(status))
            && self.has.as_ref().is_none_or(finds)
            && !self.lacks.as_ref().is_some_and(finds)
    }

    pub(in crate::programs) fn reads_text(&self) -> bool {
        [&self.has, &self.lacks].into_iter().flatten().any(|selector| !matches!(selector, Selector::Header(_)))
    }
}

/// Splits the first segment from a path.
fn segment(path: &str) -> Option<(Segment, &str)> {
    if let Some(rest) = path.strip_prefix("..") {
        return Some((Segment::Descendants, if rest.starts_with('[') { rest } else { &path[1..] }));
    }
    if let Some(rest) = path.strip_prefix(".*").or(path.strip_prefix("[*]")) {
        return Some((Segment::Children, rest));
    }
    if let Some(rest) = path.strip_prefix('.') {
        let end = rest.find(|letter: char| !letter.is_alphanumeric() && !"_-".contains(letter));
        let (name, rest) = rest.split_at(end.unwrap_or(rest.len()));
        return (!name.is_empty()).then(|| (Segment::Field(name.to_owned()), rest));
    }
    let inside = path.strip_prefix('[')?;
    if let Some(quote) = inside.chars().next().filter(|letter| "'\"".contains(*letter)) {
        let (name, rest) = inside[1..].split_once(quote)?;
        return Some((Segment::Field(name.to_owned()), rest.strip_prefix(']')?));
    }
    let (index, rest) = inside.split_once(']')?;
    Some((Segment::Index(index.parse().ok()?), rest))
}

fn children(value: &Value) -> Vec<&Value> {
    match value {
        Value::Array(items) => items.iter().collect(),
        Value::Object(fields) => fields.values().collect(),
        _ => Vec::new(),
    }
}

impl Segment {
    fn apply<'v>(&self, value: &'v Value) -> Vec<&'v Value> {
        match self {
            Segment::Field(name) => value.get(name).into_iter().collect(),
            Segment::Index(index) => {
                let length = value.as_array().map_or(0, Vec::len) as i64;
                let position = usize::try_from(if *index < 0 { length + index } else { *index });
                position.ok().and_then(|position| value.get(position)).into_iter().collect()
            }
            Segment::Children => children(value),
            Segment::Descendants => {
                let below = children(value).into_iter().flat_map(|child| self.apply(child));
                [value].into_iter().chain(below).collect()
            }
        }
    }
}

fn follow<'v>(path: &[Segment], documents: &'v [Value]) -> Vec<&'v Value> {
    let mut values: Vec<&Value> = documents.iter().collect();
    for segment in path {
        values = values.into_iter().flat_map(|value| segment.apply(value)).collect();
    }
    values
}

/// Returns the JSON documents of a response; none unless all of it is JSON. A stream has several.
fn documents(reply: &Reply) -> Vec<Value> {
    let stream = serde_json::Deserializer::from_str(&reply.text).into_iter();
    stream.collect::<Result<_, _>>().unwrap_or_default()
}

/// Returns a match, its only group, or its groups as a row: an object if they have names.
fn groups(pattern: &Regex, found: &Captures<'_>) -> Value {
    let group = |index| Value::from(found.get(index).map(|group| group.as_str()));
    let names = pattern.capture_names().enumerate();
    let named: Map<String, Value> = names.filter_map(|(index, name)| Some((name?.to_owned(), group(index)))).collect();
    match found.len() {
        ..=2 => group(found.len() - 1),
        _ if named.is_empty() => (1..found.len()).map(group).collect(),
        _ => named.into(),
    }
}

impl Selector {
    /// Reads a JSON path if the text starts with `$`, a header name if it starts with `@`, and
    /// otherwise a regular expression.
    ///
    /// # Errors
    /// If the text is none of them.
    pub(in crate::programs) fn parse(text: &str) -> Result<Selector, String> {
        if let Some(name) = text.strip_prefix('@') {
            return Ok(Selector::Header(name.to_owned()));
        }
        let Some(mut rest) = text.strip_prefix('$') else {
            let pattern = Regex::new(text).map_err(|error| format!("invalid regular expression: {error}"))?;
            return Ok(Selector::Pattern(pattern));
        };
        let mut path = Vec::new();
        while !rest.is_empty() {
            let invalid =
                || format!("invalid JSON path at `{rest}`: write `.name`, `..name`, `['name']`, `[0]` or `[*]`");
            let (first, tail) = segment(rest).ok_or_else(invalid)?;
            path.push(first);
            rest = tail;
        }
        Ok(Selector::Path(path))
    }

    /// Returns all matches.
    pub(in crate::programs) fn find(&self, reply: &Reply) -> Vec<Value> {
        match self {
            Selector::Path(path) => follow(path, &documents(reply)).into_iter().cloned().collect(),
            Selector::Header(wanted) => {
                let headers = reply.headers.iter().filter(|(name, _)| name.eq_ignore_ascii_case(wanted));
                headers.map(|(_, value)| value.as_str().into()).collect()
            }
            Selector::Pattern(pattern) => {
                pattern.captures_iter(&reply.text).map(|found| groups(pattern, &found)).collect()
            }
        }
    }

    /// Returns whether a path finds nothing because the list that it iterates over is empty.
    pub(in crate::programs) fn meets_empty_list(&self, reply: &Reply) -> bool {
        let Selector::Path(path) = self else { return false };
        let Some(wildcard) = path.iter().position(|segment| matches!(segment, Segment::Children)) else { return false };
        let documents = documents(reply);
        let lists = follow(&path[..wildcard], &documents);
        matches!(lists[..], [list] if (list.is_array() || list.is_object()) && children(list).is_empty())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn reply(text: &str) -> Reply {
        Reply { text: text.to_owned(), headers: vec![("ETag".to_owned(), "e1".to_owned())], ..Reply::default() }
    }

    #[test]
    fn selectors_find_their_values() {
        let reply = reply(r#"{"rows": [{"v": 1}, {"v": "2", "a.b": {"v": 3}}]} {"rows": []}"#);
        for (selector, expected) in [
            ("$.rows[*].v", json!([1, "2"])),
            ("$.rows[-1]['a.b'].*", json!([3])),
            ("$.rows[0].v", json!([1])),
            ("$..v", json!([1, "2", 3])),
            ("$.rows[-3]", json!([])),
            ("@etag", json!(["e1"])),
            (r"\d", json!(["1", "2", "3"])),
            (r#""v": (\d)"#, json!(["1", "3"])),
            (r#""(v)": (x)?(\d)\}\}"#, json!([["v", null, "3"]])),
        ] {
            assert_eq!(Value::from(Selector::parse(selector).unwrap().find(&reply)), expected, "{selector}");
        }
        for invalid in ["$.", "$..", "$a", "$[1:2]", "$[?(@.a)]", "$['a", "("] {
            assert!(Selector::parse(invalid).is_err(), "{invalid}");
        }
    }

    #[test]
    fn only_an_empty_list_explains_a_path_without_matches() {
        let path = Selector::parse("$.rows[*].v").unwrap();
        assert!(path.meets_empty_list(&reply(r#"{"rows": []}"#)));
        for other in [r#"{"rows": [{"w": 1}]}"#, r#"{"error": "busy"}"#, r#"{"rows": [{"v": 1}]} {"rows"#] {
            assert!(path.find(&reply(other)).is_empty() && !path.meets_empty_list(&reply(other)), "{other}");
        }
    }
}
