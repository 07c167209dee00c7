//! The formats of histories that are text: how they are recognised, and their lines.
//!
//! Histories are read line by line, never as a whole.

use std::io::{self, BufRead, Read};

use super::columns::Header;
use super::fast::FastPath;
use crate::event::{Event, Mistake};
use crate::input::UNDECODED;
use crate::value::cut;

/// Maximum length of a line, or of an event on several lines, in bytes.
pub(crate) const LONGEST: usize = 16 << 20;

/// Formats of histories.
#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum)]
pub enum Format {
    /// Read JSON objects, one per line or in an array, or a trace from `shaketable replay`
    Ndjson,
    /// Read EDN maps, which are in a vector, in a list, or one after the other
    Edn,
    /// Read the lines of a Jepsen log
    Log,
    /// Read a table with a header row, such as the output of `shaketable trace --as csv`
    Csv,
}

impl Format {
    /// Returns the name of the format.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Format::Ndjson => "ndjson",
            Format::Edn => "edn",
            Format::Log => "log",
            Format::Csv => "csv",
        }
    }
}

/// Detects the format of a history from how it begins.
///
/// # Errors
/// If it is no history.
pub(crate) fn recognised(head: &str) -> Result<Format, Mistake> {
    let blank = |letter: char| letter.is_whitespace() || letter == ',';
    let begun = head.trim_start_matches(blank);
    let line = 1 + head[..head.len() - begun.len()].matches('\n').count() as u64;
    let first = begun.lines().next().unwrap_or_default();
    let mut letters = begun.chars().filter(|letter| !blank(*letter));
    let header = || Header::find(head);
    match (letters.next(), letters.next(), letters.next()) {
        (Some('{'), Some('"' | '}'), _) | (Some('['), Some('{'), Some('"')) => Ok(Format::Ndjson),
        (Some('{' | '[' | '('), ..) => Ok(Format::Edn),
        _ if is_scenario(head) => {
            Err(Mistake::new(line, "this is a scenario, not a history", "`run` tests a scenario"))
        }
        _ if is_log(first) => Ok(Format::Log),
        // A comment of EDN may list the fields of its maps.
        (Some(';'), ..) if head.contains('{') => Ok(Format::Edn),
        _ if header().is_some_and(|header| header.missing().is_none()) => Ok(Format::Csv),
        (Some(';' | '#'), ..) => Ok(Format::Edn),
        (Some('0'..='9' | ':'), ..) => Ok(Format::Log),
        _ if header().is_some() => Ok(Format::Csv),
        (None, ..) => Err(Mistake::new(line, "the input is empty", ALLOWED)),
        _ => Err(Mistake::new(
            line,
            format!("unrecognised history format: the input begins with `{}`", cut(first, 60).trim_end()),
            ALLOWED,
        )),
    }
}

fn is_scenario(head: &str) -> bool {
    let first = head.lines().map(str::trim).find(|line| !line.is_empty() && !line.starts_with('#'));
    first.and_then(|line| line.split_once('=')).is_some_and(|(key, _)| key.trim() == "protocol")
}

/// Returns whether this is a line of a log.
pub(crate) fn is_log(line: &str) -> bool {
    // Newer logs begin with the date and the time.
    line.split_whitespace()
        .take(3)
        .any(|word| ["INFO", "WARN", "ERROR", "DEBUG"].iter().any(|level| word.starts_with(level)))
}

const ALLOWED: &str = "a history consists of JSON objects, EDN maps, Jepsen log lines or table rows";

/// Creates a mistake for input that cannot be read.
pub(crate) fn unreadable(line: u64, error: &io::Error) -> Mistake {
    Mistake::new(line, format!("read error: {error}"), "the input after this line was not read")
}

/// The lines of a stream, with their numbers and without line ends. Ends after the first line that
/// cannot be read.
pub(crate) struct Lines<R> {
    input: R,
    number: u64,
    over: bool,
    /// Whether invalid UTF-8 is replaced instead of being an error.
    is_lossy: bool,
    /// Whether that happened in the last line.
    pub(super) has_replaced: bool,
}

impl<R: BufRead> Lines<R> {
    pub(crate) fn new(input: R) -> Lines<R> {
        Lines { input, number: 0, over: false, is_lossy: false, has_replaced: false }
    }

    /// Creates lines in which U+FFFD stands for invalid UTF-8.
    pub(crate) fn lossy(input: R) -> Lines<R> {
        Lines { is_lossy: true, ..Lines::new(input) }
    }
}

/// The text of each JSON object of a stream, with its line.
pub(super) trait Records: Iterator<Item = Result<(u64, String), Mistake>> {
    /// Reads the next object if the fast path accepts it as an event.
    fn fast_event(&mut self, fast: &mut FastPath, event: &mut Event) -> Result<bool, Mistake>;
}

impl<R: BufRead> Records for Lines<R> {
    fn fast_event(&mut self, fast: &mut FastPath, event: &mut Event) -> Result<bool, Mistake> {
        if self.over {
            return Ok(false);
        }
        let line = self.number + 1;
        let bytes =
            self.input.fill_buf().inspect_err(|_| self.over = true).map_err(|error| unreadable(line, &error))?;
        match fast.parse(bytes, line, event) {
            Some(parsed) if parsed.newlines == 0 && bytes.get(parsed.length) == Some(&b'\n') => {
                self.input.consume(parsed.length + 1);
                self.number = line;
                Ok(true)
            }
            _ => Ok(false),
        }
    }
}

impl<R: BufRead> Iterator for Lines<R> {
    type Item = Result<(u64, String), Mistake>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.over {
            return None;
        }
        self.number += 1;
        let mut line = Vec::new();
        let read = self.input.by_ref().take(LONGEST as u64 + 1).read_until(b'\n', &mut line);
        let mistake = match read {
            Ok(0) => {
                self.over = true;
                return None;
            }
            Err(error) => unreadable(self.number, &error),
            Ok(_) if line.len() > LONGEST => too_long(self.number),
            Ok(_) => {
                let text = String::from_utf8(line);
                self.has_replaced = text.is_err();
                let mut text = match text {
                    Ok(text) => text,
                    Err(error) if self.is_lossy => String::from_utf8_lossy(error.as_bytes()).into_owned(),
                    Err(_) => return Some(Err(not_utf8(self.number))),
                };
                text.truncate(text.trim_end().len());
                text.drain(..text.len() - text.trim_start().len());
                return Some(Ok((self.number, text)));
            }
        };
        self.over = true;
        Some(Err(mistake))
    }
}

/// Creates a mistake for bytes that are no UTF-8.
pub(crate) fn not_utf8(line: u64) -> Mistake {
    Mistake::new(line, "invalid UTF-8", UNDECODED)
}

/// Creates a mistake for a line or an event that does not end.
pub(crate) fn too_long(line: u64) -> Mistake {
    Mistake::new(line, "line or event is too long", format!("the limit is {} MiB", LONGEST >> 20))
}
