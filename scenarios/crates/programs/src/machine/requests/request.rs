//! Builds the request of a step from the values of an operation.

use regex_lite::Regex;
use serde_json::{Map, Value};
use shaketable_guest::Command;
use shaketable_sim::base::id::{NodeId, OpId};

use crate::machine::config::Config;
use crate::spec::operations::text::{Place, Text};
use crate::spec::operations::workloads::{CLIENT_NUMBER, REQUEST_NUMBER};
use crate::spec::operations::{Parts, Step, Transport};
use crate::spec::template::CommandLine;

/// The values of placeholders, by name.
pub(super) type Values = Map<String, Value>;

pub(super) enum Request {
    /// With the pattern for the end of its response.
    Bytes(String, Option<Regex>),
    Command(NodeId, Command),
}

/// Returns the placeholders of an operation, which has the JSON form of client programs.
pub(super) fn values(operation: &Value) -> Values {
    let mut values = Values::new();
    values.insert("key".to_owned(), operation["key"].clone());
    values.insert("value".to_owned(), operation["value"].clone());
    match &operation["value"] {
        Value::Object(fields) => values.extend(fields.clone()),
        Value::Array(pair) if operation["f"] == "cas" => {
            values.extend(["old", "new"].map(str::to_owned).into_iter().zip(pair.clone()));
        }
        _ => {}
    }
    values
}

/// Adds the placeholders that identify an operation. A port or a list of the same name stays.
pub(super) fn add_identity(values: &mut Values, OpId { client, seq }: OpId, config: &Config) {
    values.insert("id".to_owned(), format!("{client}-{seq}").into());
    for (name, number) in [(CLIENT_NUMBER, client.index() as u64 + 1), (REQUEST_NUMBER, seq.into())] {
        if config.program.placeholder(name, 0, config.nodes, false).is_none() {
            values.insert(name.to_owned(), number.into());
        }
    }
}

/// Pads a number with leading zeros, so that selectors and the parsing of results still work.
fn padded(value: &Value, size: Option<usize>) -> Value {
    let Some((digits, size)) = value.as_u64().map(|number| number.to_string()).zip(size) else { return value.clone() };
    ("0".repeat(size.saturating_sub(digits.len())) + &digits).into()
}

fn join(parts: &Parts, transaction: &Value, lookup: &dyn Fn(&str) -> Value) -> Result<String, String> {
    let fill = |part: &Value| {
        let text = if part[0] == "append" { &parts.append } else { &parts.read };
        text.fill(Place::Plain, &|name| match name {
            "key" => part[1].clone(),
            "value" => part[2].clone(),
            _ => lookup(name),
        })
    };
    let texts: Result<Vec<String>, String> = transaction.as_array().into_iter().flatten().map(fill).collect();
    Ok(texts?.join(&parts.join))
}

fn header<'a>(headers: &'a [(String, String)], wanted: &str) -> Option<&'a str> {
    headers.iter().find(|(name, _)| name.eq_ignore_ascii_case(wanted)).map(|(_, value)| value.as_str())
}

/// Returns the type of a body, and the place that its values have.
fn body_type<'a>(body: &Text, stated: Option<&'a str>) -> (&'a str, Place) {
    let kind = stated.unwrap_or(if body.looks_like_json() { "application/json" } else { "text/plain" });
    let has = |part| kind.to_ascii_lowercase().contains(part);
    let place = match (has("json"), has("x-www-form-urlencoded")) {
        (true, _) => Place::Json,
        (_, true) => Place::Form,
        _ => Place::Plain,
    };
    (kind, place)
}

fn http(start: &str, stated: &[(String, String)], defaults: &[(&str, &str)], body: &str) -> String {
    let defaults = defaults.iter().copied().filter(|(name, value)| header(stated, name).is_none() && !value.is_empty());
    let headers = defaults.chain(stated.iter().map(|(name, value)| (name.as_str(), value.as_str())));
    let lines: String = headers.map(|(name, value)| format!("{name}: {value}\r\n")).collect();
    format!("{start} HTTP/1.1\r\n{lines}\r\n{body}")
}

/// Returns the request that `client` sends to `node`.
///
/// # Errors
/// If a value cannot be written in its place.
pub(super) fn build(
    step: &Step,
    values: &Values,
    config: &Config,
    client: NodeId,
    node: NodeId,
) -> Result<Request, String> {
    let machine = if matches!(step.transport, Transport::Command { is_on_node: true, .. }) { node } else { client };
    let known = |name: &str| match values.get(name) {
        _ if name == "node" => config.name(node).into(),
        Some(value) if ["value", "old", "new"].contains(&name) => padded(value, config.value_size),
        Some(value) => value.clone(),
        None => config.program.placeholder(name, machine.index(), config.nodes, false).into(),
    };
    let parts = step.parts.as_ref().map(|parts| join(parts, &values["value"], &known)).transpose()?;
    let with_parts = |name: &str| parts.as_deref().filter(|_| name == "parts").map_or_else(|| known(name), Value::from);
    let mut stated = Vec::new();
    if let Transport::Http { headers, .. } = &step.transport {
        for (name, text) in headers {
            stated.push((name.clone(), text.fill(Place::Line, &with_parts)?));
        }
    }
    let (kind, place) =
        step.body.as_ref().map_or(("", Place::Plain), |body| body_type(body, header(&stated, "content-type")));
    let body = step.body.as_ref().map(|body| body.fill(place, &with_parts)).transpose()?;
    let lookup = |name: &str| body.as_deref().filter(|_| name == "body").map_or_else(|| with_parts(name), Value::from);
    let end = step.socket().and_then(|socket| socket.end.as_ref()).map(|end| end.pattern(&lookup)).transpose()?;
    Ok(match &step.transport {
        Transport::Tcp { text, .. } => Request::Bytes(text.fill(Place::Line, &lookup)?, end),
        Transport::Http { socket, method, path, .. } => {
            let start = format!("{method} {}", path.fill(Place::Url, &lookup)?);
            let host = format!("{}:{}", config.name(node), socket.port);
            let has_length = body.is_some() || !["GET", "HEAD"].contains(&method.as_str());
            let body = body.as_deref().unwrap_or_default();
            let length = if has_length { body.len().to_string() } else { String::new() };
            // A server that handles one connection at a time would otherwise serve only one client.
            let defaults =
                [("Host", &*host), ("Connection", "close"), ("Content-Type", kind), ("Content-Length", &length)];
            Request::Bytes(http(&start, &stated, &defaults, body), end)
        }
        Transport::Command { executable, args, .. } => {
            let line = CommandLine { executable: executable.clone(), template: String::new() };
            let args = args.iter().map(|arg| arg.fill(Place::Plain, &lookup)).collect::<Result<_, _>>()?;
            Request::Command(machine, Command { args, ..config.command(&line, machine) })
        }
    })
}

impl Request {
    /// Returns the request as a user would write it.
    pub(super) fn show(&self) -> String {
        match self {
            Request::Bytes(text, _) => text.clone(),
            Request::Command(_, Command { program, args, .. }) => {
                let words = [program].into_iter().chain(args).map(String::as_str);
                shlex::try_join(words).unwrap_or_default()
            }
        }
    }
}
