//! Derives the texts to mask from the values of variables. Their names do not matter.

use std::collections::BTreeSet;
use std::net::IpAddr;

use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use shaketable_containers::compose::MIN_SECRET_BYTES;

/// A longer sequence of letters or of digits does not occur within another by accident.
const MAX_WORD: usize = 12;

/// The reader of a suite's output needs these words.
const RESULTS: [&str; 5] = ["passed", "failed", "skipped", "ignored", "running"];

const ENCODED_IN_URLS: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');

/// A text of at least [`MIN_SECRET_BYTES`].
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Pattern(String);

impl Pattern {
    pub(super) fn bytes(&self) -> &[u8] {
        self.0.as_bytes()
    }

    /// Returns its end if it is at `start`, whole or up to a cut. A word or a number is not a part
    /// of a longer one.
    pub(super) fn end(&self, text: &[u8], start: usize, is_cut: fn(&[u8]) -> bool) -> Option<usize> {
        let length = self.bytes().iter().zip(&text[start..]).take_while(|(one, other)| one == other).count();
        let length = self.0.floor_char_boundary(length);
        let end = start + length;
        if length < MIN_SECRET_BYTES || (length < self.0.len() && !is_cut(&text[end..])) {
            return None;
        }
        let extends = |class: fn(&u8) -> bool| {
            // The letter of an escape sequence, such as `\n`, is no part of a word.
            let before = text[..start].last().filter(|_| !matches!(text[..start], [.., b'\\', _]));
            self.bytes().iter().all(class) && before.into_iter().chain(text.get(end)).any(|it| class(it) || *it == b'_')
        };
        let is_part = self.0.len() <= MAX_WORD && (extends(u8::is_ascii_alphabetic) || extends(u8::is_ascii_digit));
        (!is_part).then_some(end)
    }
}

/// Returns the patterns of these values, except for the ordinary ones.
pub(super) fn of(secrets: &[String], stated: &str) -> BTreeSet<Pattern> {
    // A log has a private key as separate lines.
    let lines = secrets.iter().flat_map(|secret| secret.lines()).map(str::trim);
    let is_secret = |text: &&str| !is_ordinary(text, stated) && !is_address(text, stated);
    let passwords = |line: &str| Some(percent_decode_str(url_password(line)?).decode_utf8().ok()?.into_owned());
    let decoded = Vec::from_iter(lines.clone().filter_map(passwords));
    let texts = lines.filter(is_secret).flat_map(|line| parts(line).chain(url_password(line)).chain([line]));
    let texts = BTreeSet::from_iter(texts.chain(decoded.iter().map(String::as_str)));
    texts.into_iter().filter(is_secret).flat_map(encodings).map(Pattern).collect()
}

fn is_ordinary(text: &str, stated: &str) -> bool {
    let pattern = Pattern(text.to_owned());
    text.len() < MIN_SECRET_BYTES
        || RESULTS.iter().any(|word| word.eq_ignore_ascii_case(text))
        || stated.match_indices(text).any(|(start, _)| pattern.end(stated.as_bytes(), start, |_| false).is_some())
}

/// Returns whether a text is `[SCHEME://]HOST[:PORT][/PATH]`, for a host of the simulation and an
/// ordinary path.
fn is_address(text: &str, stated: &str) -> bool {
    let is_scheme = |scheme: &str| scheme.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'+');
    let url = text.split_once("://").filter(|(scheme, _)| is_scheme(scheme)).map(|(_, rest)| rest);
    let (authority, path) = url.map_or((text, ""), |rest| rest.split_once('/').unwrap_or((rest, "")));
    let with_port = authority.rsplit_once(':').filter(|(_, port)| port.parse::<u16>().is_ok());
    let host = with_port.map_or(authority, |(host, _)| host);
    let is_local = |host: &str| host == "localhost" || host.trim_matches(['[', ']']).parse::<IpAddr>().is_ok();
    let is_service = (url.is_some() || with_port.is_some()) && !host.contains('@') && is_ordinary(host, stated);
    (is_local(authority) || is_local(host) || is_service) && is_ordinary(path, stated)
}

fn url_password(text: &str) -> Option<&str> {
    Some(text.split_once("://")?.1.rsplit_once('@')?.0.split_once(':')?.1)
}

/// Returns the parts of a value that a program may use alone: those that are assigned with `=`, and
/// those that are no plain words.
fn parts(text: &str) -> impl Iterator<Item = &str> {
    let is_separator = |letter: char| !letter.is_alphanumeric() && !"_-.+%~".contains(letter);
    let mut is_assigned = false;
    text.split_inclusive(is_separator).filter_map(move |piece| {
        let part = piece.trim_end_matches(is_separator);
        let has_mixed_case = part.chars().skip(1).any(char::is_uppercase) && part.chars().any(char::is_lowercase);
        let is_wanted = is_assigned || has_mixed_case || part.contains(|letter: char| letter.is_ascii_digit());
        is_assigned = piece.ends_with('=');
        is_wanted.then_some(part)
    })
}

/// Returns a text as it is, in a URL, and at each offset in Base64.
fn encodings(text: &str) -> impl Iterator<Item = String> {
    let base64 = [0, 1, 2].map(|offset: usize| {
        let encoded = STANDARD_NO_PAD.encode([&[0; 2][..offset], text.as_bytes()].concat());
        // The letters at both ends also depend on the bytes around it.
        encoded[(8 * offset).div_ceil(6)..8 * (offset + text.len()) / 6].to_owned()
    });
    let in_url = utf8_percent_encode(text, ENCODED_IN_URLS).to_string();
    [text.to_owned(), in_url].into_iter().chain(base64)
}
