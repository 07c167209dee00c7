//! Maelstrom's messages: their envelope, addresses and error codes.

use std::collections::BTreeMap;

use serde_json::value::RawValue;
use serde_json::{Value, json};

use crate::machine::io::Wire;
use crate::spec::program::intern;

pub(super) const TIMEOUT: u64 = 0;
pub(super) const NOT_SUPPORTED: u64 = 10;
pub(super) const MALFORMED_REQUEST: u64 = 12;
pub(super) const KEY_DOES_NOT_EXIST: u64 = 20;
pub(super) const PRECONDITION_FAILED: u64 = 22;

/// The client that sends `init` and `topology`. It has no machine.
pub(super) const SETUP_CLIENT: &str = "c0";

/// Returns whether an error with this code promises that the operation never takes effect.
pub(super) fn is_definite(code: u64) -> bool {
    matches!(code, 1 | 10..=12 | 14 | 20..=22 | 30)
}

/// Returns the body of an error.
pub(super) fn error(code: u64, text: &str) -> Value {
    json!({ "type": "error", "code": code, "text": text })
}

/// Returns the same text for equal values, whatever the order of their objects' keys.
pub(super) fn canonical(value: &Value) -> String {
    let mut value = value.clone();
    value.sort_all_objects();
    value.to_string()
}

/// A message with its envelope.
#[derive(Debug)]
pub(super) struct Message {
    /// Identifies the copies of a message that the network has duplicated.
    pub(super) id: Option<u64>,
    pub(super) src: String,
    pub(super) dest: String,
    pub(super) body: Value,
}

impl Message {
    /// Parses a line. An error says what is wrong with it.
    pub(super) fn parse(line: &str) -> Result<Message, &'static str> {
        let Ok(Value::Object(mut fields)) = serde_json::from_str(line) else { return Err("it is no JSON object") };
        let name = |field: &str| fields.get(field).and_then(Value::as_str).map(str::to_owned);
        let src = name("src").ok_or("`src` must be a string")?;
        let dest = name("dest").ok_or("`dest` must be a string")?;
        let body = fields.remove("body").filter(Value::is_object).ok_or("`body` must be an object")?;
        Ok(Message { id: fields.get("id").and_then(Value::as_u64), src, dest, body })
    }

    /// Returns the type of the body. Messages between nodes need not have one.
    pub(super) fn kind(&self) -> &'static str {
        intern(self.body["type"].as_str().unwrap_or("message"))
    }

    pub(super) fn in_reply_to(&self) -> Option<u64> {
        self.body["in_reply_to"].as_u64()
    }

    pub(super) fn line(&self) -> String {
        let line = json!({ "src": self.src, "dest": self.dest, "body": self.body }).to_string();
        self.id.map_or_else(|| line.clone(), |id| with_id(&line, id))
    }

    pub(super) fn wire(&self) -> Wire {
        Wire::Line { kind: self.kind(), line: self.line() }
    }
}

/// Adds an `id` to the envelope of a valid line, and keeps the rest as it was written.
pub(super) fn with_id(line: &str, id: u64) -> String {
    with_field(line, "id", &id.to_string())
}

/// Appends a field to the text of an object that has others.
pub(super) fn with_field(object: &str, name: &str, value: &str) -> String {
    let object = object.trim_end();
    format!("{},\"{name}\":{value}}}", object.strip_suffix('}').unwrap_or(object))
}

/// The fields of an object as they were written, because parsing would round long numbers.
pub(super) type RawFields<'a> = BTreeMap<String, &'a RawValue>;

/// Returns the body of a line that [`Message::parse`] has accepted.
pub(super) fn raw_body(line: &str) -> RawFields<'_> {
    let envelope: RawFields<'_> = serde_json::from_str(line).expect("a message is an object");
    serde_json::from_str(envelope["body"].get()).expect("its body is an object")
}

/// Sets the `id` of a valid line. Strict parsers refuse a repeated field, so an envelope that has
/// one is written again.
pub(super) fn renumbered(line: &str, id: u64) -> String {
    if line.contains("\"id\"")
        && let Ok(mut envelope) = serde_json::from_str::<RawFields<'_>>(line)
        && envelope.remove("id").is_some()
    {
        return with_id(&serde_json::to_string(&envelope).expect("its keys are strings"), id);
    }
    with_id(line, id)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::numbers::{all_numbers, machine_numbers};

    #[test]
    fn a_message_between_nodes_keeps_every_digit() {
        for token in all_numbers(500) {
            let line = format!(r#"{{"body":{{"value":{token}}},"id":1}}"#);
            assert_eq!(renumbered(&line, 1), line);
        }
    }

    #[test]
    fn a_parsed_message_keeps_its_numbers() {
        for token in machine_numbers(500) {
            let message = Message::parse(&format!(r#"{{"src":"n1","dest":"c1","body":{{"value":{token}}}}}"#)).unwrap();
            let written = canonical(&Message::parse(&message.line()).unwrap().body["value"]);
            assert_eq!((written.parse::<f64>(), written.parse::<i128>().ok()), (token.parse(), token.parse().ok()));
        }
    }

    #[test]
    fn an_invalid_line_says_what_is_wrong() {
        for (line, wrong) in [
            ("starting", "it is no JSON object"),
            ("[1]", "it is no JSON object"),
            (r#"{"dest":"n1","body":{}}"#, "`src` must be a string"),
            (r#"{"src":"n1","dest":2,"body":{}}"#, "`dest` must be a string"),
            (r#"{"src":"n1","dest":"n2","body":"hi"}"#, "`body` must be an object"),
        ] {
            assert_eq!(Message::parse(line).unwrap_err(), wrong);
        }
    }

    #[test]
    fn an_added_id_replaces_that_of_the_program() {
        let message = Message::parse(&with_id("{\"id\":1,\"src\":\"n1\",\"dest\":\"n2\",\"body\":{}} \r", 7)).unwrap();
        assert_eq!((message.id, message.kind()), (Some(7), "message"));
    }

    #[test]
    fn a_renumbered_line_has_one_id_in_its_envelope() {
        assert_eq!(renumbered(r#"{"id":null,"body":{}}"#, 7), r#"{"body":{},"id":7}"#);
        assert_eq!(renumbered(r#"{"body": {"id": 1.50}}"#, 7), r#"{"body": {"id": 1.50},"id":7}"#);
    }
}
