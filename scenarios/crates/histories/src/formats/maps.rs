//! Reads histories of EDN maps: `{:process 0, :type :invoke, :f :write, :value 3}`.
//!
//! Jepsen and Knossos write them, and so do tests of key-value stores modelled on these. The maps
//! are in a vector, in a list, or one after the other.

use std::io::BufRead;

use super::edn::Edn;
use super::fast::FastPath;
use crate::event::{Event, FIELDS, Item, Items, Kind, Mistake, operation_name};
use crate::formats::fast::scan::Syntax;
use crate::roles::{self, relevant};
use crate::time::Time;
use crate::value::Value;

const ALLOWED: &str = "an event is a map such as `{:process 0, :type :invoke, :f :write, :value 3}`";

/// What Jepsen writes for a time that it does not know.
const NO_TIME: Value = Value::Int(-1);

/// Reads a history of EDN maps.
pub(crate) struct Maps<R> {
    edn: Edn<R>,
    fast: FastPath,
    place: Place,
}

/// Position of the reader.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Place {
    Start,
    /// Between events without brackets around them.
    Open,
    /// Inside brackets that begin in this line and end with this byte.
    Within(u64, u8),
    /// After the last event.
    End,
}

impl<R: BufRead> Maps<R> {
    pub(crate) fn new(input: R) -> Maps<R> {
        Maps { edn: Edn::new(input, 1), fast: FastPath::new(Syntax::Edn), place: Place::Start }
    }

    /// Reads the next event. Returns `None` at the end.
    fn read(&mut self) -> Result<Option<Result<Item, Mistake>>, Mistake> {
        let ahead = self.edn.ahead()?;
        let line = self.edn.line();
        match (self.place, ahead) {
            (Place::Start, Some(open @ (b'[' | b'('))) => {
                self.edn.take()?;
                self.place = Place::Within(line, if open == b'[' { b']' } else { b')' });
                self.read()
            }
            (Place::Start, _) => {
                self.place = Place::Open;
                self.read()
            }
            (Place::Within(_, close), Some(byte)) if byte == close => {
                self.edn.take()?;
                self.place = Place::End;
                self.read()
            }
            (Place::Within(begun, close), None) => {
                let allowed =
                    format!("the collection opened at line {begun} must be closed with `{}`", char::from(close));
                Err(Mistake::new(line, "unexpected end of file", allowed))
            }
            (Place::Open | Place::End, None) => Ok(None),
            (Place::End, Some(_)) => {
                Err(Mistake::new(line, "unexpected data after the history", "the history ends at its closing bracket"))
            }
            (Place::Open | Place::Within(..), Some(_)) => match self.edn.form()? {
                Some(form) => Ok(Some(event(form, line).map(Item::Event))),
                // The rest, up to the end, may consist of skipped forms.
                None if self
                    .edn
                    .ahead()?
                    .is_none_or(|byte| matches!(self.place, Place::Within(_, end) if byte == end)) =>
                {
                    self.read()
                }
                None => Err(Mistake::new(self.edn.line(), "unmatched closing bracket", ALLOWED)),
            },
        }
    }
}

impl<R: BufRead> Items for Maps<R> {
    fn fast_event(&mut self, event: &mut Event) -> Result<bool, Mistake> {
        match self.place {
            Place::Start | Place::End => Ok(false),
            Place::Open | Place::Within(..) => {
                self.edn.fast_event(&mut self.fast, event).inspect_err(|_| self.place = Place::End)
            }
        }
    }
}

impl<R: BufRead> Iterator for Maps<R> {
    type Item = Result<Item, Mistake>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.place == Place::End {
            // Text after the end has been reported already.
            return None;
        }
        let read = self.read();
        if !matches!(read, Ok(Some(_))) {
            self.place = Place::End;
        }
        read.unwrap_or_else(|mistake| Some(Err(mistake)))
    }
}

/// Converts a map into an event.
pub(super) fn event(form: Value, line: u64) -> Result<Event, Mistake> {
    if !matches!(form, Value::Map(_)) {
        return Err(Mistake::new(line, "expected a map", ALLOWED));
    }
    let missing = |name: &str| Mistake::new(line, format!("event without `{name}`"), ALLOWED);
    let kind = form.field(":type").ok_or_else(|| missing(":type"))?;
    let known = operation_name(kind).and_then(|name| Kind::named(&name));
    let invalid = |f| Mistake::new(line, format!("`:f {f}`"), "`:f` must be a keyword");
    let f = form.field(":f").map(|f| operation_name(f).ok_or_else(|| invalid(f))).transpose()?;
    let process = form.field(":process").or_else(|| roles::process(&mut form.members()));
    let process = process.cloned().unwrap_or_default();
    let kind = known.ok_or_else(|| Mistake::kind(line, &format!("`{kind}`")))?;
    let is_other = |name: &str| kind.has_value() && !FIELDS.contains(&name.rsplit('/').next().unwrap_or(name));
    Ok(Event {
        line,
        process,
        kind,
        f,
        key: form.field(":key").cloned(),
        value: form.field(":value").cloned().unwrap_or_default(),
        time: form.field(":time").filter(|time| **time != NO_TIME).and_then(Time::of),
        index: form.field(":index").and_then(Value::count),
        others: relevant(&mut form.members().filter(|(name, _)| is_other(name))),
    })
}
