//! Version 3 of PostgreSQL's protocol, with simple and extended queries.
//!
//! A request is a `Query`, or the messages up to an `Execute`, `Flush` or `Sync`.

use std::collections::{BTreeMap, VecDeque};

use super::{MAX_OPEN, Output, Role, Side, Sql, Step, number};
use crate::decoders::preview::{self, MASK, MAX_TEXT, SAMPLE};
use crate::decoders::secrets;

const CANCEL: u64 = 80_877_102;
const SSL: u64 = 80_877_103;
const GSS: u64 = 80_877_104;

/// Maximum number of values of a row or of parameters in a label, and their length in characters.
const VALUES: (u64, usize) = (6, 32);

/// The same where a whole statement is shown.
const ALL_VALUES: (u64, usize) = (100, 400);

/// Maximum number of bytes of a statement that are kept for its classification.
const MAX_STATEMENT: usize = 8 << 10;

/// Recognizes the first message of a connection, a query, or a password.
pub(super) fn detect(sender: Side, input: &[u8]) -> bool {
    let ends_with = |size: &[u8], next: &[u8]| {
        let end = 1 + number(size) as usize;
        // The last packet of a long query is not known yet.
        end > 5 && input.get(end).map_or(end == input.len() || input.len() > SAMPLE, |kind| next.contains(kind))
    };
    sender == Side::Client
        && match input {
            [0, 0, _, _, 0, 3, 0, _, ..] | [0, 0, 0, _, 4, 210, 22, 46..=48, ..] => true,
            [b'Q', 0, _, _, _, text @ ..] => ends_with(&input[1..5], b"QX") && preview::is_text(string(&mut &*text)),
            [b'P' | b'B', 0, _, _, _, ..] => ends_with(&input[1..5], b"PBDESH"),
            [b'p', 0, 0, _, _, ..] => ends_with(&input[1..5], b""),
            _ => false,
        }
}

/// The message that completes a response.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Until {
    /// `ReadyForQuery`.
    Ready,
    /// The end of one statement.
    Executed,
    /// `ParseComplete` or `BindComplete`.
    Prepared,
    /// One byte, which accepts or declines encryption.
    Negotiated,
}

#[derive(Default)]
pub(super) struct Postgres {
    /// The expected responses. That to a `Sync` after an `Execute` has no request.
    waiting: VecDeque<(Until, Option<u64>)>,
    requests: u64,
    /// The request that further messages of the extended protocol belong to, and its text.
    open: Option<(u64, String, Sql)>,
    /// The text of each prepared statement, and whether its parameters may be credentials.
    statements: BTreeMap<Vec<u8>, (String, bool, Sql)>,
    /// The first row of the current statement, and the result of the last one.
    row: Option<String>,
    result: Option<String>,
    /// The description and the first row of the last query since the last response.
    columns: Vec<u8>,
    values: Vec<u8>,
    /// The tags since the last response.
    tags: Vec<String>,
    is_in_transaction: bool,
}

impl Postgres {
    pub(super) fn step(&mut self, sender: Side, input: &[u8], out: &mut Output) -> Step {
        if sender == Side::Server
            && let Some((_, Some(id))) = self.waiting.pop_front_if(|(until, _)| *until == Until::Negotiated)
        {
            let is_declined = input[0] == b'N';
            out.add(Role::Response, id, if is_declined { "declined" } else { "accepted" }.to_owned());
            return if is_declined { Step::Took(1) } else { Step::Upgraded(1) };
        }
        // The first message has no type, and its length begins with 0.
        let (kind, start) = (input[0], if input[0] == 0 { 4 } else { 5 });
        let Some(length) = input.get(start - 4..start).map(number) else { return Step::NeedsMore };
        if !(4..1 << 30).contains(&length)
            || kind != 0 && !kind.is_ascii_alphanumeric()
            || self.waiting.len() >= MAX_OPEN
        {
            return Step::Invalid;
        }
        let size = start as u64 + length - 4;
        if matches!((sender, kind), (Side::Client, b'p') | (Side::Server, b'R' | b'K')) {
            out.conceal(start as u64..size);
        }
        if (sender, kind) == (Side::Client, b'B') && self.binds_credentials(&input[start..]) {
            out.conceal(start as u64..size);
        }
        let Some(body) = input.get(start..size.min(2 * SAMPLE as u64) as usize) else { return Step::NeedsMore };
        // Waiting for the rest would move the packet in which a fault finds its request.
        let known = &input[start..input.len().min(size as usize).min(MAX_STATEMENT)];
        match (sender, kind) {
            (Side::Client, 0) => self.startup(body, out),
            (Side::Client, _) => self.frontend(kind, body, known, out),
            (Side::Server, _) => self.backend(kind, body, known, out),
        }
        Step::Took(size)
    }

    /// Returns whether a `Bind`, which may be incomplete, is for a statement with credentials.
    fn binds_credentials(&self, mut body: &[u8]) -> bool {
        let (_portal, name) = (string(&mut body), string(&mut body));
        self.statements.get(name).is_some_and(|(_, is_secret, _)| *is_secret)
    }

    fn request(&mut self, text: String, until: Until, out: &mut Output) {
        self.requests += 1;
        self.waiting.push_back((until, Some(self.requests)));
        out.add(Role::Request, self.requests, text);
    }

    fn startup(&mut self, body: &[u8], out: &mut Output) {
        let (code, mut rest) = body.split_at(body.len().min(4));
        match number(code) {
            SSL => self.request("SSLRequest".to_owned(), Until::Negotiated, out),
            GSS => self.request("GSSENCRequest".to_owned(), Until::Negotiated, out),
            CANCEL => {
                out.conceal(8..4 + body.len() as u64);
                out.control("CancelRequest");
            }
            _ => {
                let mut text = "startup".to_owned();
                while let (name @ [_, ..], value) = (string(&mut rest), string(&mut rest)) {
                    if name == b"user" || name == b"database" {
                        text = preview::joined(&text, " ", &preview::text(&[name, b"=", value].concat(), MAX_TEXT));
                    }
                }
                self.request(text, Until::Ready, out);
            }
        }
    }

    /// `known` is `body`, with as much of its rest as has arrived.
    fn frontend(&mut self, kind: u8, mut body: &[u8], known: &[u8], out: &mut Output) {
        match kind {
            b'Q' => {
                self.request(preview::text(string(&mut body), MAX_TEXT), Until::Ready, out);
                out.messages.last_mut().expect("it was just added").sql = statement(known);
            }
            b'F' => self.request("FunctionCall".to_owned(), Until::Ready, out),
            b'P' => {
                let (name, whole) = (string(&mut body), string(&mut body));
                let sql = preview::text(whole, MAX_TEXT);
                if self.statements.len() == MAX_OPEN {
                    self.statements.pop_first();
                }
                let facts = statement(known.get(name.len() + 1..).unwrap_or_default());
                self.extend(Some((preview::joined("PREPARE", " ", &sql), facts.clone())), out);
                self.statements.insert(name.to_vec(), (sql, secrets::mentions_credential(whole), facts));
            }
            b'B' => {
                let length = body.len();
                let (_portal, name) = (string(&mut body), string(&mut body));
                let unknown =
                    || (preview::joined("EXECUTE", " ", &preview::text(name, MAX_TEXT)), false, statement(b""));
                let (sql, is_secret, mut facts) = self.statements.get(name).cloned().unwrap_or_else(unknown);
                let formats = body.split_off(..2).map_or(0, number) as usize;
                facts.values = known.get(length - body.len() + 2 * formats..).unwrap_or_default().to_vec();
                let values =
                    if is_secret { MASK.to_owned() } else { values(body.get(2 * formats..).unwrap_or_default()) };
                self.extend(Some((preview::joined(&sql, " with ", &values), facts)), out);
            }
            b'E' => {
                let id = self.extend(None, out);
                self.waiting.push_back((Until::Executed, Some(id)));
                self.open = None;
            }
            b'S' | b'H' => {
                let id = self.open.take().map(|(id, ..)| id);
                if kind == b'S' || id.is_some() {
                    self.waiting.push_back((if kind == b'S' { Until::Ready } else { Until::Prepared }, id));
                }
                out.control(if kind == b'S' { "Sync" } else { "Flush" });
            }
            b'p' => out.control(&format!("password {MASK}")),
            b'X' => out.control("Terminate"),
            b'd' | b'c' | b'f' => out.control("COPY data"),
            _ => out.control(if kind == b'D' { "Describe" } else { "Close" }),
        }
    }

    /// Continues the open request, or opens one. Returns its id.
    fn extend(&mut self, text: Option<(String, Sql)>, out: &mut Output) -> u64 {
        self.requests += u64::from(self.open.is_none());
        let (id, known, facts) = self.open.get_or_insert_with(|| (self.requests, "EXECUTE".to_owned(), statement(b"")));
        let is_complete = text.is_none();
        if let Some(new) = text {
            (*known, *facts) = new;
        }
        let message = out.add(Role::Request, *id, known.clone());
        (message.is_complete, message.sql) = (is_complete, facts.clone());
        *id
    }

    fn backend(&mut self, kind: u8, mut body: &[u8], known: &[u8], out: &mut Output) {
        match kind {
            b'T' => (self.columns, self.values) = (known.to_vec(), Vec::new()),
            b'D' if self.row.is_none() => (self.row, self.values) = (Some(values(body)), known.to_vec()),
            b'C' | b'I' | b's' => {
                let tag = match kind {
                    b'C' => preview::text(string(&mut body), MAX_TEXT),
                    _ => if kind == b'I' { "empty query" } else { "suspended" }.to_owned(),
                };
                self.result = Some(preview::joined(&tag, ": ", &self.row.take().unwrap_or_default()));
                self.note_tag(tag);
                self.finish_statement(out);
            }
            b'1' | b'2' => self.respond(Until::Prepared, out),
            b'E' => {
                let id = self.waiting.front().map_or(self.open.as_ref().map(|(id, ..)| *id), |(_, id)| *id);
                out.add(if id.is_some() { Role::Response } else { Role::Push }, id.unwrap_or(0), notice(body))
                    .is_error = true;
                if self.waiting.pop_front_if(|(until, _)| *until != Until::Ready).is_none() {
                    self.waiting.iter_mut().take(1).for_each(|(_, id)| *id = None);
                }
                (self.row, self.result) = (None, None);
            }
            b'Z' => {
                self.is_in_transaction = body != b"I";
                // After an error, the server skips all messages up to `Sync`.
                while let Some((_, id)) = self.waiting.pop_front_if(|(until, _)| *until != Until::Ready) {
                    out.add(Role::Response, id.unwrap_or(0), "skipped after an error".to_owned()).is_error = true;
                }
                self.respond(Until::Ready, out);
                (self.result, self.tags, self.columns, self.values) = Default::default();
                out.control("ready");
            }
            b'A' => {
                body = body.get(4..).unwrap_or_default();
                let words = [b"NOTIFY", string(&mut body), string(&mut body)].join(&b' ');
                out.add(Role::Push, 0, preview::text(&words, MAX_TEXT));
            }
            b'N' => out.control(&notice(body)),
            b'R' => out.control(if body == [0; 4] { "authenticated" } else { "authentication challenge" }),
            b'G' | b'W' => {
                // During the copy, the server ignores the `Sync` that has followed the `Execute`.
                if self.waiting.front().is_some_and(|(until, _)| *until == Until::Executed)
                    && self.waiting.get(1) == Some(&(Until::Ready, None))
                {
                    self.waiting.remove(1);
                }
                if let Some((_, Some(id))) = self.waiting.front() {
                    out.add(Role::Response, *id, "ready for COPY".to_owned()).is_complete = false;
                }
            }
            b'd' => out.control("COPY data"),
            _ => {}
        }
    }

    /// A pipeline has no `ReadyForQuery` between its statements, so the tags track its transaction.
    fn note_tag(&mut self, tag: String) {
        match tag.as_str() {
            "BEGIN" | "START TRANSACTION" => self.is_in_transaction = true,
            "COMMIT" => self.is_in_transaction = false,
            _ => {}
        }
        if self.tags.len() < MAX_OPEN {
            self.tags.push(tag);
        }
    }

    /// A `Sync` commits the statement before it, and that can fail. Its response is then complete
    /// only when the server is ready again.
    fn finish_statement(&mut self, out: &mut Output) {
        let (Some(&(Until::Executed, Some(id))), Some((Until::Ready, None))) =
            (self.waiting.front(), self.waiting.get(1))
        else {
            return self.respond(Until::Executed, out);
        };
        self.waiting.pop_front();
        self.waiting[0] = (Until::Ready, Some(id));
        out.add(Role::Response, id, self.result.clone().unwrap_or_default()).is_complete = false;
    }

    /// Completes the next response, if it has waited for this message.
    fn respond(&mut self, reached: Until, out: &mut Output) {
        if let Some((_, Some(id))) = self.waiting.pop_front_if(|(until, _)| *until == reached) {
            out.add(Role::Response, id, self.result.take().unwrap_or_else(|| "ready".to_owned())).sql = Sql {
                tags: std::mem::take(&mut self.tags),
                is_in_transaction: self.is_in_transaction,
                columns: std::mem::take(&mut self.columns),
                values: std::mem::take(&mut self.values),
                ..Sql::default()
            };
        }
    }
}

/// Reads a statement that ends with a zero, unless it is truncated.
fn statement(mut input: &[u8]) -> Sql {
    let is_truncated = !input.contains(&0);
    Sql { statement: String::from_utf8_lossy(string(&mut input)).into_owned(), is_truncated, ..Sql::default() }
}

/// Splits off a string that ends with a zero, or with the input.
fn string<'a>(input: &mut &'a [u8]) -> &'a [u8] {
    let (text, rest) = input.split_at(input.iter().position(|byte| *byte == 0).unwrap_or(input.len()));
    *input = rest.get(1..).unwrap_or_default();
    text
}

impl Sql {
    /// Returns a whole statement with its parameters on one line, without named credentials.
    pub(crate) fn whole_statement(&self) -> String {
        let text = preview::whole_text(self.statement.as_bytes()) + if self.is_truncated { "…" } else { "" };
        match some_values(&self.values, ALL_VALUES).join(", ") {
            values if values.is_empty() => text,
            _ if secrets::mentions_credential(self.statement.as_bytes()) => format!("{text} with {MASK}"),
            values => format!("{text} with {values}"),
        }
    }

    /// Returns the first row of a response, if the names of its columns are known. Only those
    /// reveal its credentials.
    pub(crate) fn whole_row(&self) -> Option<String> {
        const BYTES_AFTER_NAME: usize = 18;
        let (mut columns, mut cells) = (self.columns.get(2..)?, Vec::new());
        for value in some_values(&self.values, ALL_VALUES) {
            let name = string(&mut columns);
            if columns.split_off(..BYTES_AFTER_NAME).is_none() {
                cells.push("…".to_owned());
                break;
            }
            let value = if secrets::mentions_credential(name) { MASK } else { &value };
            cells.push(format!("{} = {value}", preview::whole_text(name)));
        }
        (!cells.is_empty()).then(|| cells.join(", "))
    }
}

fn values(input: &[u8]) -> String {
    some_values(input, VALUES).join(", ")
}

/// The first values of a row or of parameters. Short binary ones are most likely integers.
fn some_values(mut input: &[u8], (most, longest): (u64, usize)) -> Vec<String> {
    let (count, mut shown) = (input.split_off(..2).map_or(0, number), Vec::new());
    while let Some(length) = input.split_off(..4).map(number).filter(|_| (shown.len() as u64) < count.min(most)) {
        let is_null = length == u64::from(u32::MAX);
        let value = input.split_off(..if is_null { 0 } else { input.len().min(length as usize) }).unwrap_or_default();
        shown.push(match value {
            _ if is_null => "NULL".to_owned(),
            [] => "''".to_owned(),
            _ if preview::is_text(value) => preview::text(value, longest),
            [0, ..] | [0 | 1] if length <= 8 => number(value).to_string(),
            _ => format!("<{length} bytes>"),
        });
    }
    shown.extend((count > shown.len() as u64).then(|| "…".to_owned()));
    shown
}

/// The severity, the code and the message of an error or notice.
fn notice(mut body: &[u8]) -> String {
    let mut words = Vec::new();
    while let [kind, text @ ..] = string(&mut body) {
        words.extend(b"SCM".contains(kind).then_some(text));
    }
    preview::text(&words.join(&b' '), MAX_TEXT)
}
