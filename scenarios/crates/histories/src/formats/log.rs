//! Reads Jepsen logs, whose lines are events: `INFO  jepsen.util - 2  :invoke  :cas  [3 0]`.
//!
//! - A line may consist of only the part after the dash or the colon.
//! - Lines that other parts of a program have logged are skipped, with all that follows them: maps
//!   on several lines, stack traces, results.
//! - The error of an `:info` or a `:fail` may continue on further lines.
//! - With `--strict-cas`, a compare-and-set that failed without a reason found another value. That
//!   is a result: it tells what the register did not hold. One that failed with a reason, such as
//!   `:connection-refused`, still did not happen.

use std::io::BufRead;

use super::edn::Edn;
use super::source::{Lines, is_log, not_utf8};
use crate::calls::is_nemesis;
use crate::event::{Event, Item, Items, Kind, Mistake, operation_name};
use crate::rename::{Rename, renamed};
use crate::value::{Value, cut};

/// Loggers of the events that clients saw: the second one since Jepsen 0.3.12.
const LOGGERS: [&str; 2] = ["jepsen.util", "jepsen.print"];

/// Reads a Jepsen log.
pub(crate) struct Log<'a, R> {
    lines: Lines<R>,
    renames: &'a [Rename],
    strict_cas: bool,
    /// Whether a compare-and-set has failed without a reason.
    has_failed_cas: bool,
    /// A note that follows the last event.
    note: Option<String>,
    /// Whether events name their loggers, once a line has shown it.
    is_prefixed: Option<bool>,
    /// Whether the last message may continue on further lines.
    may_continue: bool,
    /// Whether a line was skipped that looks like an event.
    has_skipped_event: bool,
}

impl<R: BufRead> Log<'_, R> {
    pub(crate) fn new(input: R, renames: &[Rename], strict_cas: bool) -> Log<'_, R> {
        Log {
            lines: Lines::lossy(input),
            renames,
            strict_cas,
            has_failed_cas: false,
            note: None,
            is_prefixed: None,
            may_continue: false,
            has_skipped_event: false,
        }
    }

    /// Returns the event in a line, or `None` if the line is to be skipped.
    fn event_text<'t>(&mut self, text: &'t str) -> Option<&'t str> {
        if self.is_prefixed != Some(true) && resembles_event(text) {
            self.is_prefixed = Some(false);
            return Some(text);
        }
        let message = LOGGERS.iter().find_map(|logger| text.split_once(logger));
        if message.is_none() && !is_log(text) {
            return (self.is_prefixed != Some(true) && !self.may_continue && !text.is_empty()).then_some(text);
        }
        self.is_prefixed.get_or_insert(true);
        self.may_continue = true;
        let message = message?.1.trim_start_matches(|letter: char| letter.is_whitespace() || ":-".contains(letter));
        words(message).nth(1).is_some_and(|kind| kind.starts_with(':')).then_some(message)
    }

    fn read(&mut self, text: &str, line: u64) -> Result<Event, Mistake> {
        let mut event = event(text, line)?;
        let is_client = !is_nemesis(&event.process);
        self.may_continue = !is_client || !event.kind.has_value();
        // Different values could become equal. The text of an error does not matter.
        let is_replaced = |value: &Value| value.to_string().contains(char::REPLACEMENT_CHARACTER);
        if self.lines.has_replaced
            && is_client
            && (is_replaced(&event.process) || !self.may_continue && is_replaced(&event.value))
        {
            return Err(not_utf8(line));
        }
        let f = event.f.as_deref().map(|f| renamed(self.renames, f).unwrap_or(f));
        if f == Some("cas")
            && event.kind == Kind::Fail
            && matches!(&event.value, Value::List(items) if (2..=3).contains(&items.len()))
        {
            if self.strict_cas {
                (event.kind, event.value) = (Kind::Ok, Value::Bool(false));
            } else if !std::mem::replace(&mut self.has_failed_cas, true) {
                self.note = Some(format!(
                    "a failed `cas`, as at line {line}, only had no effect; if it found another value, pass \
                     `--strict-cas`"
                ));
            }
        }
        Ok(event)
    }
}

impl<R: BufRead> Items for Log<'_, R> {}

impl<R: BufRead> Iterator for Log<'_, R> {
    type Item = Result<Item, Mistake>;

    fn next(&mut self) -> Option<Self::Item> {
        if let Some(note) = self.note.take() {
            return Some(Ok(Item::Note(note)));
        }
        loop {
            let (line, text) = match self.lines.next()? {
                Ok(read) => read,
                Err(mistake) => return Some(Err(mistake)),
            };
            if let Some(event) = self.event_text(&text) {
                return Some(self.read(event, line).map(Item::Event));
            }
            if resembles_event(&text) && !std::mem::replace(&mut self.has_skipped_event, true) {
                let note = format!("line {line} resembles an event, but was skipped because it names no logger");
                return Some(Ok(Item::Note(note)));
            }
        }
    }
}

/// Splits a line into words. Commas are whitespace in EDN.
fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| letter.is_whitespace() || letter == ',').filter(|word| !word.is_empty())
}

/// Returns whether a line begins with a process and a type, even a misspelled one.
fn resembles_event(text: &str) -> bool {
    let mut words = words(text);
    let (Some(process), Some(kind)) = (words.next(), words.next()) else { return false };
    let (is_number, is_keyword) = (process.parse::<i64>().is_ok(), kind.starts_with(':'));
    let is_type = Kind::named(kind.trim_start_matches(':')).is_some();
    is_number && (is_keyword || is_type) || is_keyword && is_type && !process.ends_with(":type")
}

/// Parses an event. A `fail` keeps its value only if no reason follows.
fn event(text: &str, line: u64) -> Result<Event, Mistake> {
    let wrong = || {
        let allowed = "an event consists of a process, a type, an operation and a value: `2  :invoke  :write  3`";
        Mistake::new(line, format!("not an event: `{}`", cut(text, 60)), allowed)
    };
    let mut edn = Edn::new(text.as_bytes(), line);
    let mut form = || edn.form().ok().flatten();
    let (Some(process), Some(kind), Some(f)) = (form(), form(), form()) else { return Err(wrong()) };
    let (Value::Word(kind), f @ Some(_)) = (&kind, operation_name(&f)) else { return Err(wrong()) };
    let named = Kind::named(kind.trim_start_matches(':'));
    let kind = named.ok_or_else(|| Mistake::kind(line, &format!("`{kind}`")))?;
    // A description of the error may follow the value, in any words, or stand in its place.
    let means_something = kind.has_value() && !is_nemesis(&process);
    let mut value = match edn.form() {
        Ok(value) => value.unwrap_or_default(),
        Err(mistake) if means_something => return Err(mistake),
        Err(_) => Value::Nil,
    };
    if means_something && let Ok(Some(close @ (b')' | b']' | b'}'))) = edn.ahead() {
        let given = format!("unexpected `{}` after the value {}", char::from(close), cut(&value.to_string(), 40));
        return Err(Mistake::new(line, given, "brackets must be balanced"));
    }
    if kind == Kind::Fail && edn.ahead() != Ok(None) {
        value = Value::Nil;
    }
    let rest = if means_something { edn.form().ok().flatten() } else { None };
    let name = if kind == Kind::Ok { "error" } else { "text after the value" };
    let others = rest.map(|rest| (name.to_owned(), rest)).into_iter().collect();
    Ok(Event { line, process, kind, f, value, others, ..Event::default() })
}
