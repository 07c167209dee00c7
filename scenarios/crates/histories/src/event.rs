//! The events that every format is read into: an invocation or its outcome.

use super::time::Time;
use super::value::{Value, cut};

/// Maximum length of a text about a mistake, in characters.
const LONGEST: usize = 600;

/// An item of a history.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Item {
    /// The model that the history names for its check.
    Model(String),
    /// What registers hold at first.
    Initial(Value),
    /// Both events of an operation follow each other, and their times say what happened before
    /// what.
    Timed,
    /// The time in this line is neither a number nor a date.
    UnknownTime(u64),
    /// A remark for the reader of the verdict. Repetitions are dropped.
    Note(String),
    /// An event.
    Event(Event),
}

/// An event that a client saw.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Event {
    /// Line where it begins in the file, from 1.
    pub(crate) line: u64,
    /// Process of the client. Nil if the event names none.
    pub(crate) process: Value,
    /// Kind of event.
    pub(crate) kind: Kind,
    /// Name of the operation. A return need not repeat it.
    pub(crate) f: Option<String>,
    /// Key of the object.
    pub(crate) key: Option<Value>,
    /// Argument of an invocation, or result of a return.
    pub(crate) value: Value,
    /// Time, if it is known.
    pub(crate) time: Option<Time>,
    /// Index among all events, if it is known.
    pub(crate) index: Option<u64>,
    /// Other fields of an invocation or an `ok` that may hold a value or an error.
    pub(crate) others: Vec<(String, Value)>,
}

/// The fields of an event in JSON and EDN.
pub(crate) const FIELDS: [&str; 7] = ["type", "process", "f", "key", "value", "time", "index"];

/// Returns the name of an operation. Programs also use numbers or booleans, for `--rename`.
pub(crate) fn operation_name(f: &Value) -> Option<String> {
    match f {
        Value::Word(name) => Some(name.trim_start_matches(':').to_owned()),
        Value::Text(name) => Some(name.clone()),
        Value::Int(_) | Value::Bool(_) => Some(f.to_string()),
        _ => None,
    }
}

/// Kinds of events.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum Kind {
    /// The operation is invoked.
    #[default]
    Invoke,
    /// It happened, with this result.
    Ok,
    /// It certainly did not happen.
    Fail,
    /// Unknown: it may have happened, it may happen later, or never.
    Info,
}

impl Kind {
    /// All kinds, by their names in histories.
    pub(crate) const NAMES: [(&str, Kind); 4] =
        [("invoke", Kind::Invoke), ("ok", Kind::Ok), ("fail", Kind::Fail), ("info", Kind::Info)];

    /// Returns whether the value and the other fields of such an event matter.
    pub(crate) fn has_value(self) -> bool {
        matches!(self, Kind::Invoke | Kind::Ok)
    }

    /// Returns the kind with this name, in any case.
    pub(crate) fn named(name: &str) -> Option<Kind> {
        Kind::NAMES.iter().find(|(known, _)| known.eq_ignore_ascii_case(name.trim())).map(|(_, kind)| *kind)
    }
}

/// A mistake in a history.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Mistake {
    /// Line of the mistake, from 1.
    pub(crate) line: u64,
    /// What the history has there.
    pub(crate) given: String,
    /// What it could have there.
    pub(crate) allowed: String,
}

impl Mistake {
    /// Creates a mistake from its line, from what the history has there, and from what it could
    /// have.
    pub(crate) fn new(line: u64, given: impl Into<String>, allowed: impl Into<String>) -> Mistake {
        // A text that quotes the history may be as long as a line of it.
        Mistake { line, given: cut(&given.into(), LONGEST), allowed: cut(&allowed.into(), LONGEST) }
    }

    /// Creates a mistake about an unknown kind of event.
    pub(crate) fn kind(line: u64, given: &str) -> Mistake {
        Mistake::new(line, format!("unknown type {}", cut(given, 60)), "expected `invoke`, `ok`, `fail` or `info`")
    }
}

/// Reads a history event by event. It continues after a mistake if that makes sense, and ends if
/// not.
pub(crate) type Reader<'a> = dyn Items + 'a;

/// The items of a history in one format.
pub(crate) trait Items: Iterator<Item = Result<Item, Mistake>> {
    /// Reads the next item into an existing event, if the format has a fast path that accepts it.
    /// Otherwise returns `false`, and leaves the item to [`Iterator::next`].
    fn fast_event(&mut self, _: &mut Event) -> Result<bool, Mistake> {
        Ok(false)
    }
}
