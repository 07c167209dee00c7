//! Fills placeholders such as `{key}` and `{value|base64}` into a text, escaped for their place.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use percent_encoding::{AsciiSet, CONTROLS, NON_ALPHANUMERIC, utf8_percent_encode};
use regex_lite::Regex;
use serde_json::Value;
use shaketable_sim::param::suggest;

use crate::spec::template::{Token, is_name, tokens};

/// All but the unreserved characters of RFC 3986.
const URL_VALUE: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// The characters that cannot stand for themselves anywhere in a request target.
const URL_TEXT: &AsciiSet = &CONTROLS.add(b' ').add(b'"').add(b'#').add(b'<').add(b'>').add(b'{').add(b'}');

const FILTERS: [(&str, Filter); 6] = [
    ("base64", Filter::Base64),
    ("length", Filter::Length),
    ("url", Filter::Url),
    ("json", Filter::Json),
    ("shell", Filter::Shell),
    ("raw", Filter::Raw),
];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Filter {
    Base64,
    Length,
    Url,
    Json,
    Shell,
    Raw,
}

/// Where a text is used, which determines how values are escaped.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Place {
    Url,
    Form,
    Json,
    /// A header, or a line of a TCP protocol.
    Line,
    /// A regular expression.
    Pattern,
    /// Any other body, or one argument of a command.
    Plain,
}

enum Piece {
    Literal(String),
    Placeholder(String, Vec<Filter>),
}

/// A text with placeholders.
#[derive(Default)]
pub(crate) struct Text(Vec<Piece>);

/// Returns a value as text: a string without its quotes, and anything else as JSON.
pub(crate) fn plain(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

impl Text {
    /// Reads a text. As in commands, `{{name}}` stands for `{name}`, and `${name}` for itself.
    ///
    /// # Errors
    /// If a filter is unknown: the message, and help.
    pub(crate) fn parse(template: &str) -> Result<Text, (String, String)> {
        let mut pieces = Vec::new();
        let mut literal = String::new();
        for token in tokens(template, |inside| inside.split('|').all(is_name)) {
            match token {
                Token::Literal(text) => literal += text,
                Token::Placeholder(inside) => {
                    let mut words = inside.split('|');
                    let name = words.next().unwrap_or_default().to_owned();
                    let filters = words.map(Filter::named).collect::<Result<_, _>>()?;
                    pieces.extend([Piece::Literal(std::mem::take(&mut literal)), Piece::Placeholder(name, filters)]);
                }
            }
        }
        pieces.push(Piece::Literal(literal));
        Ok(Text(pieces))
    }

    pub(crate) fn placeholders(&self) -> impl Iterator<Item = &str> {
        self.0.iter().filter_map(|piece| if let Piece::Placeholder(name, _) = piece { Some(&**name) } else { None })
    }

    pub(crate) fn looks_like_json(&self) -> bool {
        matches!(self.0.first(), Some(Piece::Literal(text)) if text.trim_start().starts_with(['{', '[', '"']))
    }

    /// Returns the text as a regular expression, in which values match themselves.
    ///
    /// # Errors
    /// If it is not valid.
    pub(crate) fn pattern(&self, lookup: &dyn Fn(&str) -> Value) -> Result<Regex, String> {
        Regex::new(&self.fill(Place::Pattern, lookup)?).map_err(|error| format!("invalid regular expression: {error}"))
    }

    /// Returns the text with the values of its placeholders.
    ///
    /// # Errors
    /// If a value cannot be written in this place.
    pub(crate) fn fill(&self, place: Place, lookup: &dyn Fn(&str) -> Value) -> Result<String, String> {
        let mut text = String::new();
        for piece in &self.0 {
            match piece {
                Piece::Literal(literal) if place == Place::Url => text.extend(utf8_percent_encode(literal, URL_TEXT)),
                Piece::Literal(literal) => text += literal,
                Piece::Placeholder(name, filters) => {
                    let value = filters.iter().fold(lookup(name), |value, filter| filter.apply(value));
                    let is_escaped =
                        matches!(
                            (filters.last(), place),
                            (Some(Filter::Raw), _) | (Some(Filter::Url), Place::Url | Place::Form)
                        ) || (filters.last() == Some(&Filter::Json) && place == Place::Json && !is_in_string(&text));
                    let escaped = if is_escaped { Some(plain(&value)) } else { escape(&value, place, &text) };
                    text += &escaped.ok_or_else(|| format!("{{{name}}} is {value}, which has a control character"))?;
                }
            }
        }
        Ok(text)
    }
}

/// Returns whether a prefix of a JSON text ends inside a string.
fn is_in_string(json: &str) -> bool {
    let mut is_inside = false;
    let mut letters = json.chars();
    while let Some(letter) = letters.next() {
        match letter {
            '"' => is_inside = !is_inside,
            '\\' => drop(letters.next()),
            _ => {}
        }
    }
    is_inside
}

/// Escapes a value that follows `before`. Returns `None` if the place has no way to.
fn escape(value: &Value, place: Place, before: &str) -> Option<String> {
    let text = plain(value);
    match place {
        Place::Url | Place::Form => Some(utf8_percent_encode(&text, URL_VALUE).to_string()),
        Place::Json if is_in_string(before) => {
            let quoted = Value::from(text).to_string();
            Some(quoted[1..quoted.len() - 1].to_owned())
        }
        Place::Json => Some(value.to_string()),
        Place::Line => (!text.contains(['\r', '\n', '\0'])).then_some(text),
        Place::Pattern => Some(regex_lite::escape(&text)),
        Place::Plain => (!text.contains('\0')).then_some(text),
    }
}

impl Filter {
    fn named(name: &str) -> Result<Filter, (String, String)> {
        let found = FILTERS.iter().find(|(known, _)| *known == name);
        let unknown = || (format!("unknown filter `{name}`"), suggest(name, FILTERS.map(|(known, _)| known)));
        found.map(|(_, filter)| *filter).ok_or_else(unknown)
    }

    fn apply(self, value: Value) -> Value {
        match self {
            Filter::Base64 => STANDARD.encode(plain(&value)).into(),
            Filter::Length => plain(&value).len().into(),
            Filter::Url => utf8_percent_encode(&plain(&value), URL_VALUE).to_string().into(),
            Filter::Json => value.to_string().into(),
            Filter::Shell => format!("'{}'", plain(&value).replace('\'', r"'\''")).into(),
            Filter::Raw => value,
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn fill(text: &str, place: Place) -> Result<String, String> {
        let values = json!({ "n": 7, "odd": "a \"b\"&/'é", "lines": "a\r\nb" });
        Text::parse(text).unwrap().fill(place, &|name| values[name].clone())
    }

    #[test]
    fn values_are_escaped_for_their_place() {
        for (text, place, expected) in [
            ("/a b?q={odd}&n={n}%20", Place::Url, "/a%20b?q=a%20%22b%22%26%2F%27%C3%A9&n=7%20"),
            ("/{lines|url}", Place::Url, "/a%0D%0Ab"),
            ("q={lines}", Place::Form, "q=a%0D%0Ab"),
            (r#"{"a":{n},"b":{lines},"c\"":"{n}{lines}"}"#, Place::Json, r#"{"a":7,"b":"a\r\nb","c\"":"7a\r\nb"}"#),
            (r#"["{odd}",{n|base64},{lines|json}]"#, Place::Json, r#"["a \"b\"&/'é","Nw==","a\r\nb"]"#),
            ("${odd|length} {odd|length}\r\n{lines|raw}", Place::Line, "$10 10\r\na\r\nb"),
            ("${odd} ${odd|upper} ${{odd|length}}", Place::Line, "${odd} ${odd|upper} ${odd|length}"),
            ("echo {odd|shell} {{n}} {} {n|base64|length}", Place::Plain, r#"echo 'a "b"&/'\''é' {n} {} 4"#),
        ] {
            assert_eq!(fill(text, place).as_deref(), Ok(expected));
        }
    }

    #[test]
    fn a_value_cannot_add_a_line() {
        assert!(fill("Token: {lines}", Place::Line).unwrap_err().contains("control character"));
    }
}
