//! Reads what a route and a status do not say: the operation, an error, and generated tokens.

use serde_json::Value;
use shaketable_verdicts::races::Status;

use crate::machine::requests::http::Response;

const MAX_OPERATION: usize = 80;

/// The operation of a request in GraphQL or JSON-RPC.
pub(super) struct Operation {
    pub(super) name: String,
    /// Whether it is a GraphQL query, which is as safe as a `GET`.
    pub(super) is_query: bool,
}

/// Returns the decoded body, or nothing if its encoding is not supported.
pub(super) fn body(message: &Response) -> String {
    message.decode().map(|reply| reply.text).unwrap_or_default()
}

/// After its first line, a request has the syntax of a response.
pub(super) fn request_body(request: &[u8]) -> String {
    let rest = request.splitn(2, |byte| *byte == b'\n').nth(1).unwrap_or_default();
    let message = Response::parse(&[b"HTTP/1.1 200 OK\r\n", rest].concat(), "GET");
    message.ok().flatten().as_ref().map(body).unwrap_or_default()
}

/// Returns the members of a JSON batch, or else the only value.
fn batch(body: &str) -> Vec<Value> {
    match serde_json::from_str(body) {
        Ok(Value::Array(members)) => members,
        other => other.into_iter().collect(),
    }
}

pub(super) fn status(code: u16, body: &str) -> Status {
    // Many APIs have such a field in every response, and leave it empty after a success.
    let is_set = |value: &Value| !["null", "false", "0", "\"\"", "[]", "{}"].contains(&value.to_string().as_str());
    let has_error = |member: &Value| is_set(&member["error"]) || is_set(&member["errors"]);
    if code < 300 && batch(body).iter().any(has_error) { Status::ErrorInBody(code) } else { Status::Code(code) }
}

/// Names a GraphQL operation by its first field, because clients choose the other names freely.
fn graphql(document: &str, selected: Option<&str>) -> Option<Operation> {
    let code = Vec::from_iter(document.lines().filter_map(|line| line.split('#').next())).join(" ");
    let code = "{}():@".chars().fold(code.replace(',', " "), |code, sign| code.replace(sign, &format!(" {sign} ")));
    let words = Vec::from_iter(code.split_whitespace());
    let (mut depth, mut start) = (0_usize, 0);
    for (index, word) in words.iter().enumerate() {
        let is_selected = ["{", "query", "mutation"].contains(words.get(start)?)
            && selected.is_none_or(|name| words.get(start + 1) == Some(&name));
        match *word {
            "{" if depth == 0 && is_selected => {
                let ([_, ":", field, ..] | [field, ..]) = words[index + 1..] else { return None };
                return Some(Operation { name: field.to_owned(), is_query: words[start] != "mutation" });
            }
            "{" | "(" => depth += 1,
            "}" if depth == 1 => (depth, start) = (0, index + 1),
            "}" | ")" => depth = depth.checked_sub(1)?,
            _ => {}
        }
    }
    None
}

pub(super) fn operation(body: &str) -> Option<Operation> {
    let of_member = |member: &Value| {
        let selected = member["operationName"].as_str().filter(|name| !name.is_empty());
        let is_call = member.get("jsonrpc").or(member.get("params")).is_some();
        // A persisted query has only its name.
        let name = member["method"].as_str().filter(|_| is_call).or(selected);
        let parsed = member["query"].as_str().and_then(|document| graphql(document, selected));
        parsed.or(name.map(|name| Operation { name: name.to_owned(), is_query: false }))
    };
    let all: Vec<Operation> = batch(body).iter().map(of_member).collect::<Option<_>>()?;
    let mut names = Vec::from_iter(all.iter().map(|one| one.name.as_str()));
    names.dedup();
    let name: String = names.join("+").chars().take(MAX_OPERATION).collect();
    let is_name = !name.is_empty() && name.chars().all(|letter| letter.is_alphanumeric() || "_-./:+".contains(letter));
    is_name.then(|| Operation { name, is_query: all.iter().all(|one| one.is_query) })
}

/// Returns the words that look generated. Names and dates have fewer digits, and change less often
/// between digits, small letters and capitals.
pub(super) fn tokens(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_ascii_alphanumeric() && !"-_".contains(letter)).filter(|word| {
        let letters = || word.bytes().filter(u8::is_ascii_alphanumeric);
        let is_change = |(one, next): &(u8, u8)| {
            one.is_ascii_digit() != next.is_ascii_digit() || (one.is_ascii_lowercase() && next.is_ascii_uppercase())
        };
        word.len() >= 10
            && (letters().filter(u8::is_ascii_digit).count() >= 12
                || 4 * letters().zip(letters().skip(1)).filter(is_change).count() >= word.len().max(16))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_top_level_error_with_a_value_refuses() {
        for body in [r#"{"errors": [{"message": "no"}], "data": null}"#, r#"[{"result": 1}, {"error": {"code": 1}}]"#] {
            assert_eq!([status(200, body), status(500, body)], [Status::ErrorInBody(200), Status::Code(500)]);
        }
        for body in [r#"{"error": null, "errors": []}"#, r#"{"job": {"error": "x"}}"#, r#""error""#, "<p>error", ""] {
            assert_eq!(status(200, body), Status::Code(200), "{body}");
        }
    }

    #[test]
    fn an_operation_is_named_by_its_field_or_method() {
        for (body, expected) in [
            (r#"{"query": "mutation{pay}"}"#, "pay"),
            (r#"{"query": "fragment F on T {a} mutation M($a: I = {b: 1}) { # c\n x: pay(a: $a) {...F}}"}"#, "pay"),
            (r#"{"query": "query A {a {b}} mutation B {tag}", "operationName": "B"}"#, "tag"),
            (r#"{"query": "{ me { id } }"}"#, "me?"),
            (r#"{"operationName": "Pay", "extensions": {}}"#, "Pay"),
            (r#"[{"jsonrpc": "2.0", "method": "task.add"}, {"method": "close", "params": []}]"#, "task.add+close"),
            (r#"{"method": "card", "query": "red {shoes}"}"#, ""),
            (r#"{"query": "} mutation {"}"#, ""),
            ("[]", ""),
        ] {
            let name = operation(body).map(|Operation { name, is_query }| name + if is_query { "?" } else { "" });
            assert_eq!(name.unwrap_or_default(), expected, "{body}");
        }
        assert_eq!(
            request_body(b"POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n1\r\n{\r\n1\r\n}\r\n0\r\n\r\n"),
            "{}"
        );
    }

    #[test]
    fn ids_are_tokens_but_names_and_dates_are_not() {
        let ids = "3f2b8c1e-9a4d-4e6f-b1c2-0d9e8f7a6b5c V1StGXR8_Z5jdHi6B-myT t918273645546372819";
        assert_eq!(tokens(ids).count(), 3);
        assert_eq!(
            tokens("shipping_address_line_1 isWaitingForTheNextReview 2027-01-03T01:02:03Z 1234567").next(),
            None
        );
    }
}
