//! Logs whose messages have offsets, as Kafka has them: `send` appends, `poll` reads on.
//!
//! - An answer has the offsets: `[[:send log [offset message]]]` and `[[:poll {log [[offset
//!   message] …]}]]`.
//! - All must see one message at an offset, each message at most as often as it was sent, and none
//!   may be passed over.

use std::collections::BTreeMap;

use shaketable_reports::{Findings, Origin, counted};

use crate::histories::calls::{Call, Fate, History};
use crate::histories::check::direct::{self, Blame, Words, answered};
use crate::histories::check::model::{CheckOptions, Model};
use crate::histories::event::Mistake;
use crate::histories::value::{Value, cut};

/// Judges a history.
///
/// # Errors
/// If there are other operations, or answers without offsets.
pub(super) fn judge(
    model: &'static Model,
    history: &History,
    options: &CheckOptions,
) -> Result<Findings, Vec<Mistake>> {
    direct::judge(model, history, options, &[consistent])
}

/// What clients know of the logs.
#[derive(Default)]
struct Logs<'h> {
    /// The message at each offset of each log, and who saw it first.
    messages: BTreeMap<(&'h Value, u64), (&'h Value, &'h Call)>,
    /// The offsets of each message, each with who saw it first.
    offsets: BTreeMap<(&'h Value, &'h Value), BTreeMap<u64, &'h Call>>,
    /// A call that failed to send each message.
    failed: BTreeMap<(&'h Value, &'h Value), &'h Call>,
    /// The calls that may have sent each message.
    sent: BTreeMap<(&'h Value, &'h Value), Vec<&'h Call>>,
}

/// Returns the parts of an operation: `[:send log message]` or `[:poll …]`.
fn parts(value: &Value) -> impl Iterator<Item = (&str, &[Value])> {
    let items = if let Value::List(items) = value { items.as_slice() } else { &[] };
    items.iter().filter_map(|item| match item {
        Value::List(part) => match part.split_first()? {
            (Value::Word(f) | Value::Text(f), rest) => Some((f.trim_start_matches(':'), rest)),
            _ => None,
        },
        _ => None,
    })
}

/// Returns an offset and the message there.
fn placed(value: &Value) -> Option<(u64, &Value)> {
    let (offset, message) = value.pair()?;
    Some((offset.count()?, message))
}

fn consistent<'h>(calls: &[&'h Call], words: &Words<'h>) -> Result<Option<Blame<'h>>, Mistake> {
    let mut logs = Logs::default();
    for call in calls {
        for (f, rest) in parts(&call.argument) {
            if let ("send", [log, message]) = (f, rest) {
                match call.fate {
                    Fate::Failed => drop(logs.failed.entry((log, message)).or_insert(call)),
                    _ => logs.sent.entry((log, message)).or_default().push(call),
                }
            }
        }
    }
    // The names in an object of JSON are strings, even if logs have numbers.
    let numbered = logs.sent.keys().map(|(log, _)| *log).filter(|log| matches!(log, Value::Int(_)));
    let numbered: BTreeMap<Value, &Value> = numbered.map(|log| (Value::Text(log.to_string()), log)).collect();
    let mut polls: Vec<(&Call, &Value, Vec<u64>)> = Vec::new();
    for call in calls.iter().filter(|call| ["send", "poll", "txn"].iter().any(|f| words.is(call, f))) {
        let Some((answer, _)) = answered(call) else { continue };
        let wrong = || {
            let given = format!("an answer without offsets: {}", cut(&answer.to_string(), 60));
            Mistake::new(
                call.asked.line,
                given,
                "`[[send log [offset message]]]` or `[[poll {log [[offset message]]}]]`",
            )
        };
        if parts(answer).next().is_none() && *answer != Value::List(Vec::new()) {
            return Err(wrong());
        }
        for (f, rest) in parts(answer) {
            match (f, rest) {
                ("send", [log, sent]) => {
                    let (offset, message) = placed(sent).ok_or_else(wrong)?;
                    if let Some(blame) = logs.see(log, offset, message, call) {
                        return Ok(Some(blame));
                    }
                }
                ("poll", [Value::Map(found)]) => {
                    for (log, messages) in found {
                        let log = numbered.get(log).copied().unwrap_or(log);
                        let Value::List(messages) = messages else { return Err(wrong()) };
                        let mut offsets = Vec::new();
                        for message in messages {
                            let (offset, message) = placed(message).ok_or_else(wrong)?;
                            offsets.push(offset);
                            if let Some(blame) = logs.see(log, offset, message, call) {
                                return Ok(Some(blame));
                            }
                        }
                        polls.push((call, log, offsets));
                    }
                }
                ("poll", [] | [Value::Nil]) => {}
                _ => return Err(wrong()),
            }
        }
    }
    Ok(polls.into_iter().find_map(|(call, log, offsets)| logs.passed_over(call, log, &offsets)))
}

impl<'h> Logs<'h> {
    /// Notes that somebody saw a message. Returns what is wrong with that.
    fn see(&mut self, log: &'h Value, offset: u64, message: &'h Value, call: &'h Call) -> Option<Blame<'h>> {
        let shown = || cut(&message.to_string(), 40);
        let (known, first) = *self.messages.entry((log, offset)).or_insert((message, call));
        if known != message {
            let instead = Some(format!("{} at offset {offset}", cut(&known.to_string(), 40)));
            return Some(Blame { culprit: call, instead, story: vec![first], origin: None });
        }
        let sent = self.sent.get(&(log, message)).map_or(&[][..], Vec::as_slice);
        let origin = match (sent.first(), self.failed.get(&(log, message))) {
            (Some(first), _) if answered(call).is_some_and(|(_, returned)| returned > first.asked.order) => None,
            (Some(later), _) => Some(Origin::Later { value: shown(), line: later.asked.line }),
            (None, Some(failed)) => Some(Origin::Failed { value: shown(), line: failed.asked.line }),
            (None, None) => Some(Origin::Nobody { value: shown() }),
        };
        if origin.is_some() {
            return Some(Blame { culprit: call, instead: None, story: Vec::new(), origin });
        }
        let offsets = self.offsets.entry((log, message)).or_default();
        if offsets.len() == sent.len() && !offsets.contains_key(&offset) {
            let instead =
                Some(format!("{} at {}: it was sent no more often", shown(), counted(sent.len() as u64, "offset")));
            return Some(Blame { culprit: call, instead, story: offsets.values().copied().collect(), origin: None });
        }
        offsets.entry(offset).or_insert(call);
        None
    }

    /// Finds a message that is known to be between two that a poll returned, one behind the other.
    fn passed_over(&self, call: &'h Call, log: &'h Value, offsets: &[u64]) -> Option<Blame<'h>> {
        offsets.windows(2).find_map(|pair| {
            if pair[1] <= pair[0] {
                let instead = Some(format!("an offset above {} behind it", pair[0]));
                return Some(Blame { culprit: call, instead, story: Vec::new(), origin: None });
            }
            let (_, (message, first)) = self.messages.range((log, pair[0] + 1)..(log, pair[1])).next()?;
            let origin = Origin::Missing { value: cut(&message.to_string(), 40), line: first.asked.line };
            Some(Blame { culprit: call, instead: None, story: vec![first], origin: Some(origin) })
        })
    }
}
