//! HTTP/2 (RFC 9113) and gRPC. The id of a stream pairs its request and response.

use std::collections::BTreeMap;

use super::hpack::{Field, Table};
use super::{MAX_BUFFER, MAX_OPEN, Output, Role, Side, Step, number};
use crate::decoders::preview::{self, MAX_TEXT, SAMPLE};

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const HEADER: usize = 9;

const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const SETTINGS: u8 = 4;
const PUSH_PROMISE: u8 = 5;
const CONTINUATION: u8 = 9;
const FRAMES: [&str; 10] = [
    "DATA",
    "HEADERS",
    "PRIORITY",
    "RST_STREAM",
    "SETTINGS",
    "PUSH_PROMISE",
    "PING",
    "GOAWAY",
    "WINDOW_UPDATE",
    "HEADERS",
];

const END_STREAM: u8 = 0x1;
const END_HEADERS: u8 = 0x4;
const PADDED: u8 = 0x8;
const PRIORITY: u8 = 0x20;

/// Maximum length of the preview of a body, in characters.
const BODY: usize = 80;

const UNKNOWN_PATH: &str = "(path unknown)";

/// The bodies of requests with one of these in their path may be credentials.
const SENSITIVE: [&str; 5] = ["auth", "login", "password", "token", UNKNOWN_PATH];

const GRPC_CODES: [&str; 17] = [
    "OK",
    "CANCELLED",
    "UNKNOWN",
    "INVALID_ARGUMENT",
    "DEADLINE_EXCEEDED",
    "NOT_FOUND",
    "ALREADY_EXISTS",
    "PERMISSION_DENIED",
    "RESOURCE_EXHAUSTED",
    "FAILED_PRECONDITION",
    "ABORTED",
    "OUT_OF_RANGE",
    "UNIMPLEMENTED",
    "INTERNAL",
    "UNAVAILABLE",
    "DATA_LOSS",
    "UNAUTHENTICATED",
];

#[derive(Clone, Copy)]
struct Frame {
    length: usize,
    kind: u8,
    flags: u8,
    stream: u64,
}

impl Frame {
    fn read(input: &[u8]) -> Option<Frame> {
        let header = input.get(..HEADER)?;
        Some(Frame {
            length: number(&header[..3]) as usize,
            kind: header[3],
            flags: header[4],
            stream: number(&header[5..]),
        })
    }

    /// Whether a usual peer could have sent it.
    fn is_plausible(self) -> bool {
        let is_of_stream = self.stream % 2 == 1 && self.stream < 1 << 24;
        match self.kind {
            DATA => is_of_stream && self.flags & !(END_STREAM | PADDED) == 0 && self.length <= 1 << 14,
            HEADERS => is_of_stream && self.flags & END_HEADERS != 0 && (1..=1 << 14).contains(&self.length),
            SETTINGS => self.stream == 0 && self.flags <= 1 && self.length.is_multiple_of(6) && self.length <= 60,
            6 => self.stream == 0 && self.flags <= 1 && self.length == 8,
            RST_STREAM | 8 => self.flags == 0 && self.length == 4,
            _ => false,
        }
    }
}

/// Recognizes the preface, a server's first settings, or a packet of frames with headers.
pub(super) fn detect(sender: Side, mut input: &[u8], is_start: bool) -> bool {
    if input.starts_with(&PREFACE[..8]) {
        return sender == Side::Client;
    }
    let mut is_convincing = false;
    while let Some(frame) = Frame::read(input) {
        if !frame.is_plausible() {
            return false;
        }
        is_convincing |= match frame.kind {
            SETTINGS => is_start && sender == Side::Server,
            kind => kind == HEADERS && !is_start,
        };
        input = input.get(HEADER + frame.length..).unwrap_or_default();
    }
    is_convincing
}

#[derive(Default)]
struct Call {
    /// The method and the path.
    name: String,
    status: String,
    is_error: bool,
    is_grpc: bool,
    has_grpc_status: bool,
    /// For each sender, the preview of its first data that has one.
    bodies: [Option<String>; 2],
}

#[derive(Default)]
pub(super) struct Http2 {
    tables: [Table; 2],
    /// For each sender, an unfinished block of headers with its first frame.
    blocks: [Option<(Frame, Vec<u8>)>; 2],
    calls: BTreeMap<u64, Call>,
    /// The highest stream that the client has opened.
    last_stream: u64,
    /// Whether the start of the connection is known, and with it every header.
    has_preface: bool,
    pub(super) is_grpc: bool,
}

impl Http2 {
    pub(super) fn step(&mut self, sender: Side, input: &[u8], out: &mut Output) -> Step {
        if input.starts_with(&PREFACE[..8]) {
            self.has_preface = true;
            out.control("HTTP/2 preface");
            return Step::Took(PREFACE.len() as u64);
        }
        let Some(frame) = Frame::read(input) else { return Step::NeedsMore };
        let (size, body) = ((HEADER + frame.length) as u64, &input[HEADER..input.len().min(HEADER + frame.length)]);
        let has_headers = matches!(frame.kind, HEADERS | PUSH_PROMISE | CONTINUATION);
        let name = self.calls.get(&frame.stream).map(|call| call.name.to_ascii_lowercase());
        let is_sensitive = name.is_none_or(|name| SENSITIVE.iter().any(|word| name.contains(word)));
        let is_secret = has_headers || frame.kind == DATA && is_sensitive;
        if is_secret {
            out.conceal(HEADER as u64..size);
        }
        if body.len() < if has_headers { frame.length } else { frame.length.min(SAMPLE) } {
            return Step::NeedsMore;
        }
        match frame.kind {
            _ if has_headers && self.fragment(sender, frame, body, out).is_none() => return Step::Invalid,
            _ if has_headers => {}
            DATA => self.data(sender, frame, if is_secret { b"" } else { body }, out),
            RST_STREAM => {
                let name = self.calls.remove(&frame.stream).map(|call| call.name).unwrap_or_default();
                out.add(Role::Cancel, frame.stream, preview::joined("RST_STREAM", " of ", &name));
            }
            kind => out.control(&format!("HTTP/2 {}", FRAMES.get(usize::from(kind)).unwrap_or(&"extension"))),
        }
        Step::Took(size)
    }

    /// Takes in a part of a block of headers. Returns `None` if it is invalid.
    fn fragment(&mut self, sender: Side, frame: Frame, mut body: &[u8], out: &mut Output) -> Option<()> {
        let has = |flag: u8| frame.flags & flag != 0;
        let (first, mut block) = match frame.kind {
            CONTINUATION => self.blocks[sender as usize].take()?,
            kind => {
                let padding = if has(PADDED) { usize::from(*body.split_off_first()?) } else { 0 };
                let start = if kind == PUSH_PROMISE { 4 } else { 5 * usize::from(has(PRIORITY)) };
                body = body.get(start..body.len().checked_sub(padding)?)?;
                (frame, Vec::new())
            }
        };
        block.extend_from_slice(body);
        if !has(END_HEADERS) {
            return (block.len() < 2 * MAX_BUFFER).then(|| self.blocks[sender as usize] = Some((first, block)));
        }
        let fields = self.tables[sender as usize].decode(&block)?;
        match (first.kind, sender) {
            (PUSH_PROMISE, _) => out.control("HTTP/2 PUSH_PROMISE"),
            (_, Side::Client) => self.request(first, &fields, out),
            (_, Side::Server) => self.response(first, &fields, out),
        }
        Some(())
    }

    fn request(&mut self, frame: Frame, fields: &[Field], out: &mut Output) {
        if frame.stream <= self.last_stream {
            return out.control("HTTP/2 trailers");
        }
        let is_grpc = field(fields, "content-type").is_some_and(|kind| kind.starts_with("application/grpc"));
        let path = field(fields, ":path").unwrap_or_else(|| UNKNOWN_PATH.to_owned());
        let name = match field(fields, ":method") {
            _ if is_grpc => preview::joined("gRPC", " ", path.trim_start_matches('/')),
            method => preview::joined(method.as_deref().unwrap_or("HTTP/2"), " ", &path),
        };
        out.add(Role::Request, frame.stream, name.clone()).is_complete = frame.flags & END_STREAM != 0;
        if self.calls.len() == MAX_OPEN {
            self.calls.pop_first();
        }
        self.calls.insert(frame.stream, Call { name, is_grpc, ..Call::default() });
        (self.last_stream, self.is_grpc) = (frame.stream, self.is_grpc || is_grpc);
    }

    fn response(&mut self, frame: Frame, fields: &[Field], out: &mut Output) {
        let Some(call) = self.calls.get_mut(&frame.stream) else { return out.control("HTTP/2 HEADERS") };
        match (field(fields, "grpc-status"), field(fields, ":status")) {
            (Some(code), _) => {
                let name = code.parse().ok().and_then(|code: usize| GRPC_CODES.get(code)).map_or(&*code, |name| name);
                let message = field(fields, "grpc-message").unwrap_or_default().replace("%20", " ");
                (call.status, call.is_error) = (preview::joined(name, ": ", &message), code != "0");
                call.has_grpc_status = true;
            }
            (None, Some(status)) if status.starts_with('1') => return out.control(&status),
            (None, Some(status)) => (call.is_error, call.status) = (*status >= *"400", status),
            (None, None) if call.status.is_empty() => call.status = "response".to_owned(),
            (None, None) => {}
        }
        self.report(frame, out);
    }

    fn data(&mut self, sender: Side, frame: Frame, body: &[u8], out: &mut Output) {
        let body = body.get(usize::from(frame.flags & PADDED != 0)..).unwrap_or_default();
        let call = self.calls.get_mut(&frame.stream);
        // A message of gRPC follows a flag and its length.
        let text = match (&call, body) {
            (Some(Call { is_grpc: true, .. }), [0, _, _, _, _, message @ ..]) => preview::strings(message, BODY),
            (Some(Call { is_grpc: true, .. }), _) => String::new(),
            _ => preview::payload(body, BODY),
        };
        let Some(call) = call else { return out.control(&preview::joined("HTTP/2 DATA", " ", &text)) };
        let known = &mut call.bodies[sender as usize];
        known.take_if(|known| known.is_empty() && !text.is_empty());
        let (is_first, is_last) = (known.is_none(), frame.flags & END_STREAM != 0);
        let first = known.get_or_insert_with(|| text.clone());
        match sender {
            Side::Server if is_first || is_last => self.report(frame, out),
            Side::Client if is_first || is_last => {
                out.add(Role::Request, frame.stream, preview::joined(&call.name, " ", first)).is_complete = is_last;
            }
            _ => out.control(&preview::joined(&format!("message of {}", call.name), " ", &text)),
        }
    }

    fn report(&mut self, frame: Frame, out: &mut Output) {
        let Some(call) = self.calls.get_mut(&frame.stream) else { return };
        // gRPC over HTTP/2 requires the status, and clients fail a call without it.
        if frame.flags & END_STREAM != 0 && call.is_grpc && !call.has_grpc_status && self.has_preface {
            (call.status, call.is_error) = (preview::joined(&call.status, " ", "without grpc-status"), true);
        }
        let body = call.bodies[Side::Server as usize].as_deref().unwrap_or_default();
        let message = out.add(Role::Response, frame.stream, preview::joined(&call.status, " ", body));
        (message.is_complete, message.is_error) = (frame.flags & END_STREAM != 0, call.is_error);
        if message.is_complete {
            self.calls.remove(&frame.stream);
        }
    }
}

fn field(fields: &[Field], name: &str) -> Option<String> {
    fields.iter().find(|(other, _)| *other == name).map(|(_, value)| preview::text(value, MAX_TEXT))
}
