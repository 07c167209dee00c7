//! Decodes the segments of one TCP connection as they are sent.

use std::collections::{BTreeMap, VecDeque};

use super::kinds::{self, Class, Classifier};
use crate::decoders::live::{Decoded, LiveDecoder, names_credential};

/// Marks the ids of exchanges, so that they differ from those of the decoder.
pub(super) const EXCHANGE_ID: u64 = 1 << 63;

/// Bounds the memory of a connection whose requests get no responses.
const MAX_UNANSWERED: usize = 10_000;

/// The messages in the new data of a segment.
#[derive(Default)]
pub(crate) struct Messages {
    /// The requests that end in it.
    pub(crate) requests: Vec<(Decoded, Class)>,
    /// The responses that end in it, each with the final class of its request.
    pub(crate) responses: Vec<(Decoded, Class)>,
    /// The responses that report an error in it, and continue. A client need not wait for their
    /// end.
    pub(crate) early_errors: Vec<(Decoded, Class)>,
    /// The ids of the responses that have any part in it.
    pub(crate) answers: Vec<u64>,
    /// The number of new bytes, which are the last ones of the segment.
    pub(crate) length: usize,
}

/// The account of a connection to PostgreSQL.
#[derive(Clone)]
pub(crate) struct Login {
    pub(crate) user: String,
    pub(crate) database: String,
}

impl Login {
    /// Reads a `StartupMessage` of version 3.
    fn of(data: &[u8]) -> Option<Login> {
        let [0, 0, _, _, 0, 3, 0, _, parameters @ ..] = data else { return None };
        let words = Vec::from_iter(parameters.split(|byte| *byte == 0).map(String::from_utf8_lossy));
        let value =
            |name: &str| words.as_chunks::<2>().0.iter().find(|pair| pair[0] == name).map(|pair| pair[1].to_string());
        Some(Login { user: value("user")?, database: value("database").or(value("user"))? })
    }
}

#[derive(Default)]
pub(crate) struct Conversation {
    decoder: LiveDecoder,
    classifier: Classifier,
    pub(crate) login: Option<Login>,
    unanswered: BTreeMap<u64, Class>,
    /// Whether its beginning was of no known protocol. A later `PING` does not make it Redis.
    is_unknown: bool,
    /// The undecoded request that the server has not answered yet.
    exchange: Option<(u64, Class)>,
    /// The ends of the decoded data of the client and of the server.
    decoded: [u64; 2],
    /// The requests for whose delivery a trigger may wait, each with its end in the stream.
    pub(crate) in_flight: VecDeque<(u64, &'static str)>,
}

/// Returns the first keys and strings of MongoDB's `OP_MSG`, up to any credential.
fn mongodb_words(data: &[u8]) -> Option<String> {
    const OP_MSG: [u8; 4] = 2013_u32.to_le_bytes();
    const MAX_WORDS: usize = 12;
    const MAX_LENGTH: usize = 40;
    // The header, the flags, the kind of the section and the length of its document come first.
    let body = data.get(25..).filter(|_| data[12..16] == OP_MSG)?;
    let is_binary = |byte: &u8| !(b' '..=b'~').contains(byte);
    let texts = body.split_inclusive(is_binary).filter_map(|run| str::from_utf8(run.strip_suffix(&[0])?).ok());
    let is_public = |text: &&str| !names_credential(text) && *text != "payload";
    let words = texts.take_while(is_public).filter(|text| (2..=MAX_LENGTH).contains(&text.len()));
    Some(Vec::from_iter(words.take(MAX_WORDS)).join(" "))
}

/// Credentials in an unknown protocol cannot be masked, so only a leading keyword is shown.
fn summary(data: &[u8]) -> String {
    const LONGEST_HEADER: usize = 8;
    let keyword = |start: usize| {
        let rest = data.get(start..)?;
        let word = &rest[..rest.iter().take(16).position(|byte| *byte == b' ')?];
        let is_command = start == 0 && word.iter().all(u8::is_ascii_lowercase);
        let follows_header = start == 0 || data[start - 1].is_ascii_control();
        (word.len() >= 3 && follows_header && (is_command || word.iter().all(u8::is_ascii_uppercase))).then_some(word)
    };
    match mongodb_words(data).or_else(|| Some((0..=LONGEST_HEADER).find_map(keyword)?.escape_ascii().to_string())) {
        Some(words) => format!("{words} … ({} bytes)", data.len()),
        None => format!("{} bytes", data.len()),
    }
}

impl Conversation {
    pub(crate) fn protocol(&self) -> Option<&'static str> {
        self.decoder.protocol().filter(|_| !self.is_unknown)
    }

    /// Decodes data that ends at this position. Returns `None` if all of it is a retransmission.
    pub(crate) fn decode(&mut self, is_from_server: bool, end: u64, data: &[u8]) -> Option<Messages> {
        let decoded = &mut self.decoded[usize::from(is_from_server)];
        let length = end.saturating_sub(*decoded).min(data.len() as u64);
        if length == 0 {
            return None;
        }
        *decoded = end;
        let (position, data) = (end - length, &data[data.len() - length as usize..]);
        let was_decoded = self.is_decoded();
        let messages = match is_from_server {
            _ if self.is_unknown => Messages::default(),
            true => self.responses(position, data),
            false => self.requests(position, data),
        };
        if was_decoded || self.is_decoded() {
            return Some(Messages { length: data.len(), ..messages });
        }
        self.is_unknown |= is_from_server && position == 0;
        Some(Messages { length: data.len(), ..self.exchange(is_from_server, position, data) })
    }

    /// Notes that the server has closed its direction. Returns the response that this ends.
    pub(crate) fn close(&mut self) -> Option<(Decoded, Class)> {
        let [_, end] = self.decoded;
        let response = self.decoder.close(end).filter(|_| !self.is_unknown)?;
        Some(self.with_class(response))
    }

    fn is_decoded(&self) -> bool {
        self.protocol().is_some_and(|name| name != "TLS")
    }

    fn requests(&mut self, position: u64, data: &[u8]) -> Messages {
        self.login = self.login.take().or_else(|| Login::of(data));
        let mut messages = Messages::default();
        for request in self.decoder.requests(position, data).completed {
            let class = self.classifier.on_request(self.protocol().unwrap_or_default(), &request);
            if self.unanswered.len() == MAX_UNANSWERED {
                self.unanswered.pop_first();
            }
            self.unanswered.insert(request.id, class.clone());
            messages.requests.push((request, class));
        }
        messages
    }

    fn responses(&mut self, position: u64, data: &[u8]) -> Messages {
        let progress = self.decoder.responses(position, data);
        let mut messages = Messages { answers: progress.touched, ..Messages::default() };
        for response in progress.completed {
            messages.responses.push(self.with_class(response));
        }
        for error in progress.early_errors {
            if let Some(class) = self.unanswered.get(&error.id) {
                messages.early_errors.push((error, class.clone()));
            }
        }
        messages
    }

    /// Pairs a complete response with the final class of its request.
    fn with_class(&mut self, response: Decoded) -> (Decoded, Class) {
        let class = self.unanswered.remove(&response.id).unwrap_or_default();
        let class = self.classifier.on_response(self.protocol().unwrap_or_default(), class, &response);
        (response, class)
    }

    /// Without a decoder, a request is all that a client sends until the server's next data.
    fn exchange(&mut self, is_from_server: bool, position: u64, data: &[u8]) -> Messages {
        let message = |id| Decoded { id, text: summary(data), ..Decoded::default() };
        let mut messages = Messages::default();
        if let Some((id, class)) = self.exchange.take_if(|_| is_from_server) {
            (messages.responses, messages.answers) = (vec![(message(id), class)], vec![id]);
        } else if !is_from_server && self.exchange.is_none() {
            let (id, class) = self.exchange.insert((EXCHANGE_ID | position, kinds::exchange(data)));
            messages.requests.push((message(*id), class.clone()));
        }
        messages
    }
}

#[test]
fn undecoded_data_shows_at_most_its_keyword() {
    assert_eq!(summary(b"put 0 0 60 2\r\n"), "put … (14 bytes)");
    assert_eq!(summary(b"A\0\0\0\x03INSERT INTO"), "INSERT … (16 bytes)");
    assert_eq!(summary(b"\x0b\0\0\x03open sesame"), "15 bytes");
    assert_eq!(summary(b"SECRET\r\n"), "8 bytes");
}

#[test]
fn a_command_of_mongodb_shows_its_text_without_credentials() {
    let document = b"\x02insert\0\x06\0\0\0users\0\x02name\0\x04\0\0\0ann\0\x02password\0\x07\0\0\0sesame\0\0";
    let message = [&[0; 12][..], &2013_u32.to_le_bytes(), &[0; 9], document].concat();
    assert_eq!(summary(&message), "insert users name ann … (79 bytes)");
}
