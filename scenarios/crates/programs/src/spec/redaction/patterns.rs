//! Derives the texts to mask from the values of variables. Their names do not matter.

use std::collections::BTreeSet;
use std::net::IpAddr;

use percent_encoding::percent_decode_str;
use shaketable_containers::compose::MIN_SECRET_BYTES;

use super::decoding::Text;
use crate::spec::text::printable;

/// A longer sequence of letters or of digits does not occur within another by accident.
const MAX_WORD: usize = 12;

/// The reader of a suite's output needs these words.
const RESULTS: [&str; 5] = ["passed", "failed", "skipped", "ignored", "running"];

/// A text of at least [`MIN_SECRET_BYTES`], in UTF-8 or Latin-1.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Pattern(Vec<u8>);

impl Pattern {
    pub(super) fn bytes(&self) -> &[u8] {
        &self.0
    }

    /// Returns its end if it is at `start`, whole or up to a cut. A word or a number is not a part
    /// of a longer one.
    pub(super) fn end(&self, text: Text<'_>, start: usize) -> Option<usize> {
        let end = self.whole_or_cut(text, start)?;
        let extends = |class: fn(&u8) -> bool| {
            // The letter of an escape sequence, such as `\n`, is no part of a word.
            let before = text.bytes[..start].last().filter(|_| !matches!(text.bytes[..start], [.., b'\\', _]));
            let mut neighbours = before.into_iter().chain(text.bytes.get(end));
            self.bytes().iter().all(class) && neighbours.any(|it| class(it) || *it == b'_')
        };
        let is_part = self.0.len() <= MAX_WORD && (extends(u8::is_ascii_alphabetic) || extends(u8::is_ascii_digit));
        (text.is_opaque || !is_part).then_some(end)
    }

    /// Shells, forms and summaries replace or resize white space, so all its forms are equal. So
    /// are all sequences of quotes: shells write one as `'\''` or `'"'"'`, and SQL doubles it.
    fn whole_or_cut(&self, text: Text<'_>, start: usize) -> Option<usize> {
        let (pattern, mut end) = (self.bytes(), start);
        for (index, &byte) in pattern.iter().enumerate() {
            let is_alike = |found: u8| (is_blank(byte) && is_blank(found)) || (is_quoting(byte) && is_quoting(found));
            let is_equal = |found: u8| found == byte || is_alike(found) || (is_blank(byte) && found == b'+');
            let is_collapsed = is_blank(byte) && pattern[..index].last().copied().is_some_and(is_blank);
            if text.bytes.get(end).copied().is_some_and(is_equal) {
                end += 1;
                if index > 0 && pattern.get(index + 1).is_some_and(|next| !is_alike(*next)) {
                    end += text.bytes[end..].iter().take_while(|found| is_alike(**found)).count();
                }
            } else if !is_collapsed {
                // The first bytes of the ellipsis may have matched those of another character.
                let matched = pattern[1..=index].iter().rev().take_while(|byte| (0x80..0xc0).contains(*byte)).count();
                return [end, end - matched].into_iter().find(|cut| text.is_cut_at(*cut));
            }
        }
        Some(end)
    }

    pub(super) fn contains(&self, piece: &[u8]) -> bool {
        self.bytes().windows(piece.len()).any(|window| window == piece)
    }

    /// Returns the length of its longest end with which a text begins.
    pub(super) fn continuation(&self, text: &[u8]) -> Option<usize> {
        (1..self.0.len().min(text.len() + 1)).rfind(|length| self.bytes().ends_with(&text[..*length]))
    }
}

fn is_blank(byte: u8) -> bool {
    byte == b' ' || byte.is_ascii_control()
}

fn is_quoting(byte: u8) -> bool {
    matches!(byte, b'\'' | b'"' | b'\\')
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
    let forms = texts.into_iter().filter(is_secret).flat_map(|text| [text.to_owned(), printable(text)]);
    forms.flat_map(in_character_sets).filter(|form| form.len() >= MIN_SECRET_BYTES).map(Pattern).collect()
}

/// Returns a text in UTF-8 and in Latin-1, and what a reader of either makes of the other.
fn in_character_sets(text: String) -> [Vec<u8>; 4] {
    let mut latin_1 = Vec::new();
    for letter in text.chars() {
        match u8::try_from(letter) {
            Ok(byte) => latin_1.push(byte),
            // Python and JavaScript give it a Unicode escape, which is decoded to UTF-8.
            Err(_) => latin_1.extend(letter.encode_utf8(&mut [0; 4]).bytes()),
        }
    }
    let read_as_utf_8 = String::from_utf8_lossy(&latin_1).into_owned();
    let read_as_latin_1 = String::from_iter(text.bytes().map(char::from));
    [text.into_bytes(), latin_1, read_as_utf_8.into_bytes(), read_as_latin_1.into_bytes()]
}

fn is_ordinary(text: &str, stated: &str) -> bool {
    let (pattern, scenario) = (Pattern(text.into()), Text { bytes: stated.as_bytes(), ..Text::default() });
    text.len() < MIN_SECRET_BYTES
        || RESULTS.iter().any(|word| word.eq_ignore_ascii_case(text))
        || stated.match_indices(text).any(|(start, _)| pattern.end(scenario, start).is_some())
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
