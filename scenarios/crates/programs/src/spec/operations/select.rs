//! Finds values in a response: with a JSON path, a regular expression or the name of a header.

use regex_lite::{Captures, Regex};
use serde_json::{Map, Value};
use serde_json_path::JsonPath;

use super::Reply;

pub(crate) enum Selector {
    Path(Path),
    Header(String),
    Pattern(Regex),
}

/// A JSON path (RFC 9535).
pub(crate) struct Path {
    whole: JsonPath,
    /// The part before its first wildcard or filter, if it has one.
    list: Option<JsonPath>,
}

/// All parts that are present must hold.
#[derive(Default)]
pub(crate) struct Condition {
    pub(crate) status: Option<u16>,
    pub(crate) has: Option<Selector>,
    pub(crate) lacks: Option<Selector>,
}

impl Condition {
    pub(crate) fn holds(&self, reply: &Reply) -> bool {
        let finds = |selector: &Selector| selector.find(reply).iter().any(|found| !found.is_null() && *found != false);
        self.status.is_none_or(|status| reply.status == Some(status))
            && self.has.as_ref().is_none_or(finds)
            && !self.lacks.as_ref().is_some_and(finds)
    }

    pub(crate) fn reads_text(&self) -> bool {
        [&self.has, &self.lacks].into_iter().flatten().any(|selector| !matches!(selector, Selector::Header(_)))
    }
}

/// Writes names such as `.content-type` and `.2xx` in brackets, which the RFC requires for them.
fn quote_names(path: &str) -> String {
    let name =
        Regex::new(r#"'(?:\\.|[^'])*'|"(?:\\.|[^"])*"|(\.\.|\.)([^.\[\]*\s'"]+)"#).expect("the pattern is valid");
    let quote = |found: &Captures<'_>| match (found.get(1).map(|dots| dots.as_str()), found.get(2)) {
        (Some(dots), Some(name))
            if name.as_str().chars().all(|letter| letter.is_alphanumeric() || "_-".contains(letter)) =>
        {
            format!("{}['{}']", if dots == ".." { dots } else { "" }, name.as_str())
        }
        _ => found[0].to_owned(),
    };
    name.replace_all(path, quote).into_owned()
}

impl Path {
    fn parse(text: &str) -> Result<Path, String> {
        let (text, whole) = match JsonPath::parse(text) {
            Ok(whole) => (text.to_owned(), whole),
            Err(error) => {
                let quoted = quote_names(text);
                let whole = JsonPath::parse(&quoted).map_err(|_| format!("invalid JSON path: {error}"))?;
                (quoted, whole)
            }
        };
        // A match inside a quoted name leaves an invalid path before it.
        let iterates = |index: &usize| ["[*]", ".*", "[?"].iter().any(|mark| text[*index..].starts_with(mark));
        let mut starts = text.char_indices().map(|(index, _)| index).filter(iterates);
        let list = starts.find_map(|index| JsonPath::parse(&text[..index]).ok());
        Ok(Path { whole, list })
    }
}

fn follow<'v>(path: &JsonPath, documents: &'v [Value]) -> Vec<&'v Value> {
    documents.iter().flat_map(|document| path.query(document).all()).collect()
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
    pub(crate) fn parse(text: &str) -> Result<Selector, String> {
        if let Some(name) = text.strip_prefix('@') {
            return Ok(Selector::Header(name.to_owned()));
        }
        if text.starts_with('$') {
            return Path::parse(text).map(Selector::Path);
        }
        Regex::new(text).map(Selector::Pattern).map_err(|error| format!("invalid regular expression: {error}"))
    }

    /// Returns all matches.
    pub(crate) fn find(&self, reply: &Reply) -> Vec<Value> {
        match self {
            Selector::Path(path) => follow(&path.whole, &documents(reply)).into_iter().cloned().collect(),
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
    pub(crate) fn meets_empty_list(&self, reply: &Reply) -> bool {
        let Selector::Path(Path { list: Some(list), .. }) = self else { return false };
        let is_empty =
            |list: &Value| list.as_array().is_some_and(Vec::is_empty) || list.as_object().is_some_and(Map::is_empty);
        matches!(follow(list, &documents(reply))[..], [list] if is_empty(list))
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
            (r"$.rows[1]['a\u002Eb'].v", json!([3])),
            ("$.rows[0:1].v", json!([1])),
            ("$.rows[?@.v == '2'].v", json!(["2"])),
            ("@etag", json!(["e1"])),
            (r"\d", json!(["1", "2", "3"])),
            (r#""v": (\d)"#, json!(["1", "3"])),
            (r#""(v)": (x)?(\d)\}\}"#, json!([["v", null, "3"]])),
        ] {
            assert_eq!(Value::from(Selector::parse(selector).unwrap().find(&reply)), expected, "{selector}");
        }
        for invalid in ["$.", "$..", "$a", r"$['\q']", "$['a", "("] {
            assert!(Selector::parse(invalid).is_err(), "{invalid}");
        }
    }

    #[test]
    fn names_with_hyphens_or_leading_digits_need_no_brackets() {
        let reply = reply(r#"{"a-b": {"2xx": {"c.d-e": 1}}}"#);
        for path in ["$.a-b.2xx['c.d-e']", "$..2xx.*"] {
            assert_eq!(Selector::parse(path).unwrap().find(&reply), [1], "{path}");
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
