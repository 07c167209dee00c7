//! The protocol of Redis, RESP2 and RESP3. Replies have the order of their commands.

use std::collections::VecDeque;

use super::{MAX_OPEN, Output, Role, Side, Step, length, line};
use crate::decoders::preview::{self, MASK, MAX_TEXT};

/// Maximum length of an argument or element in a label, in characters.
const ELEMENT: usize = 48;

/// Maximum nesting of a reply.
const MAX_DEPTH: usize = 32;

/// All arguments after one of these words are credentials, in the commands that have them.
const SECRET_AFTER: [&str; 6] = ["AUTH", "AUTH2", "REQUIREPASS", "MASTERAUTH", "SETUSER", "AUTH-PASS"];
const HAVE_SECRETS: [&str; 6] = ["AUTH", "HELLO", "MIGRATE", "CONFIG", "ACL", "SENTINEL"];

pub(super) fn detect(sender: Side, input: &[u8]) -> bool {
    let Some((first, size)) = line(input) else { return false };
    let name = first.split(|byte| *byte == b' ').next().unwrap_or_default();
    // In lower case, the other names are common in text protocols.
    let is_inline = name == b"PING" || name == b"HELLO" || name.eq_ignore_ascii_case(b"AUTH");
    match first {
        [b'*' | b'>', count @ ..] => length(count, 10).is_some() && input.get(size as usize) == Some(&b'$'),
        _ => sender == Side::Client && is_inline,
    }
}

/// The command or reply that a sender is in.
#[derive(Default)]
struct Value {
    /// For each unfinished aggregate, the number of its missing elements.
    missing: Vec<u64>,
    /// Its first byte.
    kind: u8,
    text: String,
    /// The first three elements, in upper case.
    words: Vec<String>,
    elements: u64,
    is_secret: bool,
    is_error: bool,
    /// Whether the last element is 0, as after the last subscription has ended.
    ends_with_zero: bool,
}

/// A command that waits for replies.
struct Waiting {
    id: u64,
    name: String,
    /// A subscription has one reply for each channel.
    replies: u64,
}

#[derive(Default)]
pub(super) struct Redis {
    values: [Value; 2],
    waiting: VecDeque<Waiting>,
    commands: u64,
    is_subscribed: bool,
    /// The number of further commands without a reply, after `CLIENT REPLY`.
    muted: u64,
}

impl Redis {
    pub(super) fn step(&mut self, sender: Side, input: &[u8], out: &mut Output) -> Step {
        let value = &mut self.values[sender as usize];
        let is_inline = sender == Side::Client && value.missing.is_empty() && input[0] != b'*';
        let name = input.split(|byte| *byte == b' ').next().unwrap_or_default();
        let has_secrets = is_inline && HAVE_SECRETS.iter().any(|it| it.as_bytes().eq_ignore_ascii_case(name));
        if has_secrets {
            out.conceal(name.len() as u64 + 1..line(input).map_or(input, |(text, _)| text).len() as u64);
        }
        let Some((text, mut took)) = line(input) else { return Step::NeedsMore };
        let Some((&kind, rest)) = text.split_first() else { return Step::Took(took) };
        if value.missing.is_empty() {
            *value = Value { kind, ..Value::default() };
        }
        match (kind, length(rest, 10)) {
            _ if is_inline && !preview::is_text(text) => return Step::Invalid,
            _ if is_inline => {
                text.split(|byte| *byte == b' ').for_each(|word| value.add(word, word.len() as u64, sender))
            }
            (b'$' | b'=' | b'!', Some(size)) => {
                if value.is_secret {
                    out.conceal(took..took + size);
                }
                let sample = size.min(preview::SAMPLE as u64);
                let Some(content) = input.get(took as usize..(took + sample) as usize) else { return Step::NeedsMore };
                value.is_error |= kind == b'!';
                value.add(content, size, sender);
                took += size + 2;
            }
            (b'*' | b'~' | b'>' | b'%' | b'|', Some(count)) if value.missing.len() < MAX_DEPTH => {
                // A map has pairs, and the value that attributes describe follows them.
                let count = if b"%|".contains(&kind) { 2 * count + u64::from(kind == b'|') } else { count };
                if count > 0 {
                    value.write(if sender == Side::Server { "[" } else { "" });
                    value.missing.push(count);
                    return Step::Took(took);
                }
                value.write("[]");
            }
            (b'$' | b'*' | b'_', None) if kind == b'_' || rest == b"-1" => value.write("nil"),
            (b'+' | b'-' | b':' | b',' | b'#' | b'(', _) => {
                value.is_error |= kind == b'-';
                value.write(&preview::text(rest, MAX_TEXT));
            }
            _ => return Step::Invalid,
        }
        value.ends_with_zero = text == b":0";
        value.finish_element(sender);
        match sender {
            Side::Client if self.waiting.len() == MAX_OPEN => return Step::Invalid,
            Side::Client => self.command(out),
            Side::Server if self.values[sender as usize].missing.is_empty() => self.reply(out),
            Side::Server => {}
        }
        Step::Took(took)
    }

    fn command(&mut self, out: &mut Output) {
        let value = &self.values[Side::Client as usize];
        let words: Vec<&str> = value.words.iter().map(String::as_str).collect();
        let is_complete = value.missing.is_empty();
        // These words decide whether a reply follows.
        if !is_complete && words.len() < 3 && matches!(words[..], ["CLIENT" | "REPLCONF", ..]) {
            return;
        }
        match words[..] {
            ["CLIENT", "REPLY", "ON"] => self.muted = 0,
            ["CLIENT", "REPLY", "OFF"] => self.muted = u64::MAX,
            ["CLIENT", "REPLY", "SKIP"] => self.muted = self.muted.max(2),
            _ => {}
        }
        if self.muted > 0 || matches!(words[..], ["REPLCONF", "ACK", ..]) {
            self.muted = self.muted.saturating_sub(is_complete.into());
            return if is_complete {
                out.control(&value.text)
            };
        }
        out.add(Role::Request, self.commands, value.text.clone()).is_complete = is_complete;
        if is_complete {
            let name = value.words.first().cloned().unwrap_or_default();
            let replies = if name.ends_with("SUBSCRIBE") { value.elements.max(2) - 1 } else { 1 };
            self.waiting.push_back(Waiting { id: self.commands, name, replies });
            self.commands += 1;
        }
    }

    fn reply(&mut self, out: &mut Output) {
        let value = &self.values[Side::Server as usize];
        let first = value.words.first().filter(|_| b"*>".contains(&value.kind)).map_or("", String::as_str);
        let is_confirmation = first.ends_with("SUBSCRIBE");
        let confirms = is_confirmation && self.waiting.front().is_some_and(|command| command.name == first);
        let is_published = self.is_subscribed && (is_confirmation || first.ends_with("MESSAGE"));
        let is_push = !confirms && (value.kind == b'>' || is_published);
        if confirms || is_confirmation && is_push {
            // RESP3 marks what it publishes, and allows all commands during a subscription.
            self.is_subscribed = !value.ends_with_zero && value.kind != b'>';
        }
        let Some(command) = self.waiting.front_mut().filter(|_| !is_push) else {
            // The trace may lack the subscription.
            self.is_subscribed |= first.ends_with("MESSAGE") && value.kind != b'>';
            out.add(Role::Push, 0, value.text.clone());
            return;
        };
        command.replies = if confirms { command.replies - 1 } else { 0 };
        let message = out.add(Role::Response, command.id, value.text.clone());
        (message.is_complete, message.is_error) = (command.replies == 0, value.is_error);
        self.waiting.pop_front_if(|command| command.replies == 0);
    }
}

impl Value {
    /// Adds a string of `size` bytes, which begins with `content`.
    fn add(&mut self, content: &[u8], size: u64, sender: Side) {
        self.elements += 1;
        if self.is_secret {
            return self.write(if self.text.ends_with(MASK) { "" } else { MASK });
        }
        let is_whole = sender == Side::Server && self.missing.is_empty();
        let text = match preview::is_mostly_text(content) {
            true => preview::text(content, if is_whole { MAX_TEXT } else { ELEMENT }),
            false => format!("<{size} bytes>"),
        };
        let word = text.to_ascii_uppercase();
        let needs_quotes = text.is_empty() || text.contains(' ') && preview::is_mostly_text(content) && !is_whole;
        match sender {
            Side::Client if self.words.is_empty() => self.write(&word),
            _ if needs_quotes => self.write(&format!("\"{text}\"")),
            _ => self.write(&text),
        }
        let has_secrets =
            sender == Side::Client && HAVE_SECRETS.contains(&self.words.first().unwrap_or(&word).as_str());
        self.is_secret = has_secrets && SECRET_AFTER.contains(&word.as_str());
        if self.words.len() < 3 {
            self.words.push(word);
        }
    }

    fn write(&mut self, text: &str) {
        let separator = if self.text.ends_with('[') || text == "]" { "" } else { " " };
        self.text = preview::joined(&self.text, separator, text);
    }

    /// Counts an element, and closes the aggregates that it completes.
    fn finish_element(&mut self, sender: Side) {
        while let Some(missing) = self.missing.last_mut() {
            *missing -= 1;
            if *missing > 0 {
                break;
            }
            self.missing.pop();
            self.write(if sender == Side::Server { "]" } else { "" });
        }
    }
}
