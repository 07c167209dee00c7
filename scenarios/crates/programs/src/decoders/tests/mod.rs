//! Tests of the decoders, through the lines of a trace.

mod protocols;
mod recorded;
mod secrets;
mod streams;
mod suspects;

use std::collections::BTreeMap;

use serde_json::{Value, json};
use shaketable_text::recording::{Reader, Recording};
use shaketable_text::traffic::Traffic;

use super::write_payload;

const MS: u64 = 1_000_000;

/// A packet with the event that sent it.
#[derive(Clone)]
pub(crate) struct Flight {
    event: usize,
    from: &'static str,
    to: &'static str,
    body: Value,
}

/// Writes the trace of the client `api` and the server `db`. Each event takes a millisecond.
pub(crate) struct Script {
    lines: Vec<Value>,
    now: u64,
    /// The client's port.
    port: u16,
    /// The next position of each sender, by the client's port.
    positions: BTreeMap<(&'static str, u16), usize>,
}

impl Script {
    /// Begins without a handshake, as for a connection from the start-up.
    pub(crate) fn midway() -> Script {
        let positions = [(("api", 40_000), 700), (("db", 40_000), 900)].into();
        Script { lines: Vec::new(), now: 0, port: 40_000, positions }
    }

    pub(crate) fn connected() -> Script {
        let mut script = Script::midway();
        script.connect(40_000);
        script
    }

    fn connect(&mut self, port: u16) -> &mut Script {
        self.port = port;
        self.positions.retain(|(_, other), _| *other != port);
        self.flag("api", "SYN").flag("db", "SYNACK")
    }

    fn event(&mut self, mut line: Value) -> usize {
        self.now += MS;
        (line["t"], line["id"]) = (self.now.into(), (self.lines.len() + 1).into());
        self.lines.push(line);
        self.lines.len()
    }

    fn wait(&mut self, millis: u64) -> &mut Script {
        self.now += millis * MS;
        self.event(json!({ "kind": "timer", "node": "api", "timer": "Wakeup" }));
        self
    }

    fn ports(&self, from: &str) -> String {
        if from == "api" { format!("{}>7000", self.port) } else { format!("7000>{}", self.port) }
    }

    fn packet(&mut self, from: &'static str, header: String, payload: &[u8]) -> Flight {
        let mut body = json!({ "packet": header });
        write_payload(&mut body, payload);
        self.resend(&Flight { event: 0, from, to: if from == "api" { "db" } else { "api" }, body })
    }

    fn resend(&mut self, flight: &Flight) -> Flight {
        let send = json!({ "send": flight.to, "msg": "other", "body": flight.body });
        let event = self.event(json!({ "kind": "timer", "node": flight.from, "timer": "Wakeup", "effects": [send] }));
        Flight { event, ..flight.clone() }
    }

    /// Sends a segment without delivering it.
    fn send(&mut self, from: &'static str, payload: &[u8]) -> Flight {
        let (ports, position) = (self.ports(from), self.positions.entry((from, self.port)).or_default());
        let header = format!("tcp {ports} ACK seq {position} ack 0 len {}", payload.len());
        *position += payload.len();
        self.packet(from, header, payload)
    }

    fn deliver(&mut self, Flight { event, from, to, body }: &Flight) -> &mut Script {
        self.event(
            json!({ "cause": event, "kind": "message", "node": to, "from": from, "msg": "other", "body": body }),
        );
        self
    }

    fn flag(&mut self, from: &'static str, flag: &str) -> &mut Script {
        let flight = self.packet(from, format!("tcp {} {flag} seq 0 ack 0 len 0", self.ports(from)), b"");
        self.deliver(&flight)
    }

    pub(crate) fn client(&mut self, payload: impl AsRef<[u8]>) -> &mut Script {
        let flight = self.send("api", payload.as_ref());
        self.deliver(&flight)
    }

    pub(crate) fn server(&mut self, payload: impl AsRef<[u8]>) -> &mut Script {
        let flight = self.send("db", payload.as_ref());
        self.deliver(&flight)
    }

    /// Injects a fault on `db`. Only a `crash` has an effect.
    fn fault(&mut self, kind: &str) -> &mut Script {
        let mut line =
            json!({ "kind": "fault", "fault": kind, "what": "{ node = \"db\" }", "number": 0, "on": ["db"] });
        if kind == "crash" {
            line["down"] = json!(["db"]);
        }
        self.event(line);
        self
    }

    /// Ends the run with a violation on a node.
    fn fail(&mut self, node: &str) -> &mut Script {
        self.event(json!({ "kind": "timer", "node": node, "timer": "Wakeup", "effects": ["log: it failed"] }));
        let violation = json!({ "check": "log", "property": "failed", "at": self.now, "story": ["it failed"] });
        self.lines.push(json!({ "verdict": { "violation": violation }, "end": self.now }));
        self
    }

    pub(crate) fn read_with(&self, mut reader: Reader) -> Recording {
        super::register();
        reader.line(&json!({ "trace": 1, "protocol": "program" })).unwrap();
        self.lines.iter().for_each(|line| reader.line(line).unwrap());
        reader.finish().unwrap()
    }

    fn traffic(&self) -> Traffic {
        self.read_with(Reader::new()).traffic
    }

    /// Each exchange as `request ⇒ response: outcome`.
    fn exchanges(&self) -> Vec<String> {
        let traffic = self.traffic();
        let text = |part: &Option<shaketable_text::traffic::Part>| {
            part.as_ref().map_or("-".to_owned(), |part| part.text.clone())
        };
        let line = |it: &shaketable_text::traffic::Exchange| {
            format!("{} ⇒ {}: {}", text(&it.request), text(&it.response), it.outcome(traffic.end).name())
        };
        traffic.exchanges.iter().map(line).collect()
    }

    /// The labels of the packets that arrive after the handshake.
    fn captions(&self) -> Vec<String> {
        let captions = self.traffic().captions.into_iter().map(|(_, caption)| caption.to_string());
        captions.filter(|caption| !caption.starts_with("sends ") && !caption.contains("(SYN")).collect()
    }
}

/// A command of Redis.
fn command(words: &str) -> String {
    let arguments: String = words.split(' ').map(|word| format!("${}\r\n{word}\r\n", word.len())).collect();
    format!("*{}\r\n{arguments}", words.split(' ').count())
}

/// A message of PostgreSQL.
fn typed(kind: u8, body: &[u8]) -> Vec<u8> {
    [&[kind][..], &(body.len() as u32 + 4).to_be_bytes(), body].concat()
}

/// A frame of HTTP/2.
fn frame(kind: u8, flags: u8, stream: u32, body: &[u8]) -> Vec<u8> {
    [&(body.len() as u32).to_be_bytes()[1..], &[kind, flags], &stream.to_be_bytes(), body].concat()
}

/// A field of HPACK that is added to the table.
fn field(name: &str, value: &str) -> Vec<u8> {
    [&[0x40, name.len() as u8], name.as_bytes(), &[value.len() as u8], value.as_bytes()].concat()
}

const PREFACE: &str = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const STARTUP: &[u8] = b"\0\0\0\x20\0\x03\0\0user\0ann\0database\0shop\0\0";
