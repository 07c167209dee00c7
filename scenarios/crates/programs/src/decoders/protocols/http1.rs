//! HTTP/1.0 and HTTP/1.1 (RFC 9112). Responses have the order of their requests.

use std::collections::VecDeque;

use super::{MAX_OPEN, Message, Output, Role, Side, Step, length, line};
use crate::decoders::preview::{self, MAX_TEXT};

const MAX_HEADERS: usize = 200;

/// Maximum length of the preview of a body, in characters.
const BODY: usize = 100;

const METHODS: [&str; 9] = ["GET", "HEAD", "POST", "PUT", "DELETE", "PATCH", "OPTIONS", "CONNECT", "TRACE"];

pub(super) fn detect(sender: Side, input: &[u8]) -> bool {
    let first = line(input).map_or(input, |(first, _)| first);
    let has_method = |method: &&str| first.strip_prefix(method.as_bytes()).is_some_and(|it| it.starts_with(b" /"));
    let has_version = first.ends_with(b" HTTP/1.1") || first.ends_with(b" HTTP/1.0");
    match sender {
        // The first line may be longer than a packet. A short one could be a command of Redis.
        Side::Client => has_version || first.len() == input.len() && METHODS.iter().any(has_method),
        Side::Server => first.starts_with(b"HTTP/1."),
    }
}

/// What a sender sends next.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum Phase {
    #[default]
    Head,
    Body(u64),
    UntilClose,
    ChunkSize,
    Chunk(u64),
    Trailers,
}

/// The message that a sender is in.
#[derive(Default)]
struct Current {
    phase: Phase,
    /// `None` for a response to a request that the trace lacks.
    id: Option<u64>,
    text: String,
    is_error: bool,
    has_preview: bool,
}

#[derive(Default)]
pub(super) struct Http1 {
    current: [Current; 2],
    /// The requests without a response, each with its method.
    waiting: VecDeque<(u64, String)>,
    requests: u64,
}

impl Http1 {
    pub(super) fn step(&mut self, sender: Side, input: &[u8], out: &mut Output) -> Step {
        let current = &mut self.current[sender as usize];
        let (took, next, content) = match (current.phase, line(input)) {
            (Phase::Head | Phase::ChunkSize | Phase::Trailers, None) => return Step::NeedsMore,
            (Phase::Head, Some((b"", blank))) => return Step::Took(blank),
            (Phase::Head, _) => return self.head(sender, input, out).unwrap_or(Step::Invalid),
            (Phase::Body(size), _) => (size, Phase::Head, size),
            (Phase::UntilClose, _) => (input.len() as u64, Phase::UntilClose, input.len() as u64),
            (Phase::Chunk(size), _) => (size + 2, Phase::ChunkSize, size),
            (Phase::ChunkSize, Some((text, took))) => {
                match text.split(|it| *it == b';').next().and_then(|it| length(it, 16)) {
                    Some(0) => (took, Phase::Trailers, 0),
                    Some(size) => (took, Phase::Chunk(size), 0),
                    None => return Step::Invalid,
                }
            }
            (Phase::Trailers, Some((text, took))) => {
                (took, if text.is_empty() { Phase::Head } else { Phase::Trailers }, 0)
            }
        };
        let is_first = content > 0 && !std::mem::replace(&mut current.has_preview, true);
        let content = &input[..content.min(input.len() as u64) as usize];
        if is_first && preview::is_text(content) {
            current.text = preview::joined(&current.text, " ", &preview::text(content, BODY));
        }
        current.phase = next;
        // A server may respond before the body of the request has ended.
        let is_answered = sender == Side::Client && self.waiting.back().map(|(id, _)| *id) != current.id;
        if is_answered {
            out.control("request body");
        } else if is_first || next == Phase::Head {
            current.report(sender, out);
        }
        Step::Took(took)
    }

    fn head(&mut self, sender: Side, input: &[u8], out: &mut Output) -> Option<Step> {
        let mut headers = [httparse::EMPTY_HEADER; MAX_HEADERS];
        if sender == Side::Server {
            return self.response(&mut httparse::Response::new(&mut headers), input, out);
        }
        let mut request = httparse::Request::new(&mut headers);
        let httparse::Status::Complete(size) = request.parse(input).ok()? else { return Some(Step::NeedsMore) };
        if self.waiting.len() == MAX_OPEN {
            return None;
        }
        self.requests += 1;
        self.waiting.push_back((self.requests, request.method?.to_owned()));
        let text = preview::text(format!("{} {}", request.method?, request.path?).as_bytes(), MAX_TEXT);
        let phase = framing(request.headers).unwrap_or(Phase::Head);
        self.current[sender as usize] = Current { phase, id: Some(self.requests), text, ..Current::default() };
        self.current[sender as usize].report(sender, out);
        Some(Step::Took(size as u64))
    }

    fn response<'a>(
        &mut self,
        response: &mut httparse::Response<'_, 'a>,
        input: &'a [u8],
        out: &mut Output,
    ) -> Option<Step> {
        let httparse::Status::Complete(size) = response.parse(input).ok()? else { return Some(Step::NeedsMore) };
        let (code, size) = (response.code?, size as u64);
        let text = preview::text(format!("{code} {}", response.reason.unwrap_or_default()).as_bytes(), MAX_TEXT);
        if code < 200 && code != 101 {
            out.control(&text);
            return Some(Step::Took(size));
        }
        let (id, method) = self.waiting.pop_front().unzip();
        let is_upgrade = code == 101 || method.as_deref() == Some("CONNECT") && code < 300;
        let has_body = !is_upgrade && code != 204 && code != 304 && method.as_deref() != Some("HEAD");
        let phase = if has_body { framing(response.headers).unwrap_or(Phase::UntilClose) } else { Phase::Head };
        let current = &mut self.current[Side::Server as usize];
        *current = Current { phase, id, text, is_error: code >= 400, has_preview: false };
        current.report(Side::Server, out);
        Some(if is_upgrade { Step::Upgraded(size) } else { Step::Took(size) })
    }

    /// Returns the response whose body ends with the stream.
    pub(super) fn close(&mut self, sender: Side) -> Option<Message> {
        let current = std::mem::take(&mut self.current[sender as usize]);
        let id = current.id.filter(|_| current.phase == Phase::UntilClose)?;
        Some(Message { is_error: current.is_error, ..Message::new(Role::Response, id, current.text) })
    }
}

impl Current {
    fn report(&self, sender: Side, out: &mut Output) {
        let role = match (sender, self.id) {
            (Side::Client, _) => Role::Request,
            (Side::Server, Some(_)) => Role::Response,
            (Side::Server, None) => Role::Control,
        };
        let message = out.add(role, self.id.unwrap_or(0), self.text.clone());
        (message.is_complete, message.is_error) = (self.phase == Phase::Head, self.is_error);
    }
}

/// What follows a head, if its headers say so.
fn framing(headers: &[httparse::Header<'_>]) -> Option<Phase> {
    let value = |name: &str| headers.iter().find(|it| it.name.eq_ignore_ascii_case(name)).map(|it| it.value);
    if value("transfer-encoding").is_some_and(|coding| coding.to_ascii_lowercase().ends_with(b"chunked")) {
        return Some(Phase::ChunkSize);
    }
    Some(match length(value("content-length")?, 10)? {
        0 => Phase::Head,
        size => Phase::Body(size),
    })
}
