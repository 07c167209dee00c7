//! Detects the protocol of a connection by its content, and decodes its messages.
//!
//! A parser looks at the beginning of a message and skips the rest, so its memory does not depend
//! on the size of a message. The trace lacks the start-up of a cluster: every parser but that of
//! DNS can therefore join a connection midway, at a packet that begins a message.

pub(super) mod dns;
mod hpack;
mod http1;
mod http2;
mod postgres;
mod redis;

use std::ops::Range;

use super::Side;

/// Maximum number of bytes that a parser may wait for.
const MAX_BUFFER: usize = 32 << 10;

/// Maximum number of requests of one connection without a response, and of its other state.
const MAX_OPEN: usize = 10_000;

/// A shorter beginning of a stream is kept until the next packet, to detect its protocol.
const MIN_SAMPLE: usize = 24;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Role {
    Request,
    Response,
    /// A message of the server that no request waits for.
    Push,
    /// It ends a request without a response.
    Cancel,
    /// It only labels its packet.
    Control,
}

/// The facts about a statement that its shortened text lacks.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Sql {
    /// For a request: the exact statement. It is not masked, so no output may show it.
    pub(crate) statement: String,
    /// Whether the statement is too long to be known in full.
    pub(crate) is_truncated: bool,
    /// For a response: the tag of each completed command, such as `UPDATE 3`.
    pub(crate) tags: Vec<String>,
    /// For a response: whether a transaction is open after it.
    pub(crate) is_in_transaction: bool,
    /// The parameters of a request, or the first row of a response, as on the wire.
    pub(super) values: Vec<u8>,
    /// For a response: its `RowDescription`, if it has one.
    pub(super) columns: Vec<u8>,
}

/// A message, or the part of it that is known so far.
#[derive(Clone, Debug)]
pub(super) struct Message {
    pub(super) role: Role,
    /// Equal for a request and its response.
    pub(super) id: u64,
    pub(super) text: String,
    pub(super) is_complete: bool,
    pub(super) is_error: bool,
    /// The position after it in the stream. Its last bytes may not have been sent yet.
    pub(super) end: u64,
    pub(super) sql: Sql,
}

impl Message {
    pub(super) fn new(role: Role, id: u64, text: String) -> Message {
        Message { role, id, text, is_complete: true, is_error: false, end: 0, sql: Sql::default() }
    }
}

/// What the parser found in a packet.
#[derive(Default)]
pub(super) struct Output {
    pub(super) messages: Vec<Message>,
    /// The positions of credentials in the stream.
    pub(super) secrets: Vec<Range<u64>>,
    /// Whether the parser lost track of the connection.
    pub(super) has_failed: bool,
    /// The position of the parser's input in the stream.
    position: u64,
}

impl Output {
    /// Adds a message, in place of an earlier version of it.
    fn add(&mut self, role: Role, id: u64, text: String) -> &mut Message {
        let is_paired = matches!(role, Role::Request | Role::Response);
        let is_earlier = |last: &Message| last.id == id && last.role == role && !last.is_complete;
        if let Some(index) = self.messages.iter().rposition(|it| it.role != Role::Control)
            && is_paired
            && is_earlier(&self.messages[index])
        {
            self.messages.remove(index);
        }
        // A packet has one label.
        self.messages.pop_if(|last| last.role == Role::Control && role == Role::Control && last.text == text);
        self.messages.push_mut(Message::new(role, id, text))
    }

    fn control(&mut self, text: &str) {
        self.add(Role::Control, 0, text.to_owned());
    }

    /// Marks a range of the input as a credential. It may reach beyond the input.
    fn conceal(&mut self, range: Range<u64>) {
        self.secrets.push(self.position + range.start..self.position + range.end);
    }
}

/// The result of parsing the beginning of the input.
enum Step {
    /// This many bytes are done, at least one. It may be more than the input has.
    Took(u64),
    /// Like `Took`, and another protocol follows.
    Upgraded(u64),
    NeedsMore,
    Invalid,
}

enum Parser {
    Http1(http1::Http1),
    Http2(http2::Http2),
    Redis(redis::Redis),
    Postgres(postgres::Postgres),
    Dns,
    Tls,
}

impl Parser {
    fn detect(sender: Side, input: &[u8], is_start: bool) -> Option<Parser> {
        Some(match input {
            [20..=23, 3, 0..=4, ..] => Parser::Tls,
            _ if http2::detect(sender, input, is_start) => Parser::Http2(http2::Http2::default()),
            _ if http1::detect(sender, input) => Parser::Http1(http1::Http1::default()),
            _ if redis::detect(sender, input) => Parser::Redis(redis::Redis::default()),
            _ if postgres::detect(sender, input) => Parser::Postgres(postgres::Postgres::default()),
            _ if sender == Side::Client && is_start && dns::detect(input) => Parser::Dns,
            _ => return None,
        })
    }

    fn step(&mut self, sender: Side, input: &[u8], out: &mut Output) -> Step {
        match (self, input) {
            (Parser::Http1(parser), _) => parser.step(sender, input, out),
            (Parser::Http2(parser), _) => parser.step(sender, input, out),
            (Parser::Redis(parser), _) => parser.step(sender, input, out),
            (Parser::Postgres(parser), _) => parser.step(sender, input, out),
            (Parser::Dns, _) => dns::step(input, out),
            (Parser::Tls, &[kind @ 20..=23, 3, _, high, low, ..]) => {
                let length = u64::from(u16::from_be_bytes([high, low]));
                out.control(&match kind {
                    21 => "TLS alert".to_owned(),
                    23 => format!("TLS data, {length} B"),
                    _ => "TLS handshake".to_owned(),
                });
                Step::Took(5 + length)
            }
            (Parser::Tls, _) if input.len() < 5 => Step::NeedsMore,
            (Parser::Tls, _) => Step::Invalid,
        }
    }
}

/// The input of one sender.
#[derive(Default)]
struct Input {
    buffer: Vec<u8>,
    /// The offset of the parser in the stream. It may exceed the number of sent bytes.
    done: u64,
    /// The text of the latest message, and whether more of it follows.
    last: Option<(String, bool)>,
}

#[derive(Default)]
pub(super) struct Decoder {
    parser: Option<Box<Parser>>,
    inputs: [Input; 2],
    /// Added to the parser's ids, which differ from those of earlier parsers in this way.
    first_id: u64,
}

impl Decoder {
    pub(super) fn name(&self) -> Option<&'static str> {
        Some(match self.parser.as_deref()? {
            Parser::Http1(_) => "HTTP/1",
            Parser::Http2(parser) if parser.is_grpc => "gRPC",
            Parser::Http2(_) => "HTTP/2",
            Parser::Redis(_) => "Redis",
            Parser::Postgres(_) => "PostgreSQL",
            Parser::Dns => "DNS",
            Parser::Tls => "TLS",
        })
    }

    /// Decodes the next bytes of a sender, which are at `position` in its stream.
    pub(super) fn feed(&mut self, sender: Side, position: u64, bytes: &[u8]) -> Output {
        let mut out = Output::default();
        let input = &mut self.inputs[sender as usize];
        let skipped = input.done.saturating_sub(position).min(bytes.len() as u64) as usize;
        let (mut buffer, end) = (std::mem::take(&mut input.buffer), position + bytes.len() as u64);
        buffer.extend_from_slice(&bytes[skipped..]);
        if self.parser.is_none() {
            self.parser = Parser::detect(sender, &buffer, end == buffer.len() as u64).map(Box::new);
        }
        if self.parser.is_none() && buffer.len() > bytes.len() {
            self.parser = Parser::detect(sender, bytes, false).map(Box::new);
            buffer.drain(..if self.parser.is_some() { buffer.len() - bytes.len() } else { 0 });
        }
        let rest = self.parse(sender, &buffer, end, &mut out);
        let input = &mut self.inputs[sender as usize];
        if self.parser.is_some() || rest.len() < MIN_SAMPLE && !out.has_failed {
            input.buffer = rest.to_vec();
        }
        if let Some(last) = out.messages.last() {
            input.last = Some((last.text.clone(), !last.is_complete));
        }
        out.messages.iter_mut().for_each(|message| message.id += self.first_id);
        if self.parser.is_none() {
            self.first_id = end << 32 & (u64::MAX >> 1);
            self.inputs[sender.other() as usize] = Input::default();
        }
        out
    }

    /// Parses the bytes before the position `end`. Returns those that remain.
    fn parse<'a>(&mut self, sender: Side, mut rest: &'a [u8], end: u64, out: &mut Output) -> &'a [u8] {
        while let Some(parser) = self.parser.as_mut().filter(|_| !rest.is_empty()) {
            out.position = end.saturating_sub(rest.len() as u64);
            let length = match parser.step(sender, rest, out) {
                Step::Took(length) => length,
                Step::Upgraded(length) => {
                    self.parser = None;
                    length
                }
                Step::NeedsMore if rest.len() < MAX_BUFFER => break,
                Step::NeedsMore | Step::Invalid => {
                    (self.parser, out.has_failed) = (None, true);
                    break;
                }
            };
            let done = out.position + length;
            out.messages.iter_mut().rev().take_while(|it| it.end == 0).for_each(|message| message.end = done);
            self.inputs[sender as usize].done = done;
            rest = &rest[length.min(rest.len() as u64) as usize..];
        }
        rest
    }

    /// The label of a packet at `position` in which no message begins or ends.
    pub(super) fn continuation(&self, sender: Side, position: u64) -> Option<String> {
        let input = &self.inputs[sender as usize];
        let (text, is_unfinished) = input.last.as_ref().filter(|_| self.parser.is_some())?;
        let is_skipped = input.done > position && input.buffer.is_empty();
        let is_reply =
            sender == Side::Server && matches!(self.parser.as_deref(), Some(Parser::Redis(_) | Parser::Postgres(_)));
        match (*is_unfinished, is_skipped) {
            (false, true) if is_reply => Some("part of a response".to_owned()),
            (true, _) | (_, true) => Some(format!("{text} (continued)")),
            _ => None,
        }
    }

    /// Returns the response that ends because its sender closes the stream at `position`.
    pub(super) fn close(&mut self, sender: Side, position: u64) -> Option<Message> {
        let Some(Parser::Http1(parser)) = self.parser.as_deref_mut() else { return None };
        parser.close(sender).map(|response| Message { end: position, id: response.id + self.first_id, ..response })
    }
}

/// Splits off a line that ends with LF or CR LF. Returns it, and its length with that end.
fn line(input: &[u8]) -> Option<(&[u8], u64)> {
    let end = input.iter().position(|byte| *byte == b'\n')?;
    Some((input[..end].strip_suffix(b"\r").unwrap_or(&input[..end]), end as u64 + 1))
}

/// Parses a length. The limit keeps sums of positions from overflowing.
fn length(digits: &[u8], radix: u32) -> Option<u64> {
    u64::from_str_radix(str::from_utf8(digits).ok()?.trim(), radix).ok().filter(|length| *length < 1 << 48)
}

/// Reads a big-endian number.
fn number(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0, |number, byte| number << 8 | u64::from(*byte))
}
