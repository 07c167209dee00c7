//! Logs whose messages have offsets, as Kafka has them: `send` appends, `poll` reads on.
//!
//! - An answer has the offsets: `[[:send log [offset message]]]` and `[[:poll {log [[offset
//!   message] …]}]]`.
//! - All must see one message at an offset, each message at most as often as it was sent, and none
//!   may be passed over, within a poll or between two polls of one consumer.

use shaketable_sim::check::log::{self, Action, Kind, Seek, Violation};
use shaketable_text::{Findings, counted};

use crate::calls::{Call, Fate, History};
use crate::check::direct::{self, Blame, Words, answered, select, typed};
use crate::check::model::{CheckOptions, Model};
use crate::event::Mistake;
use crate::value::{Names, Value, cut};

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

fn consistent<'h>(calls: &[&'h Call], words: &Words<'h>) -> Result<Option<Blame<'h>>, Mistake> {
    let mut names = LogNames::default();
    let mut all: Vec<_> = calls.iter().map(|call| typed(call, names.request(words.history.f(call), call))).collect();
    let mut malformed = None;
    for (call, typed) in calls.iter().zip(&mut all) {
        if let ("send" | "poll" | "txn", Some((answer, _))) = (words.history.f(call), answered(call))
            && names.observe(answer, &mut typed.action).is_none()
        {
            let given = format!("response without offsets: {}", cut(&answer.to_string(), 60));
            let allowed = "`[[send log [offset message]]]` or `[[poll {log [[offset message]]}]]`";
            malformed = Some(Mistake::new(call.asked.line, given, allowed));
            break;
        }
    }
    // Only an impossible record takes precedence over a malformed response after it.
    match (log::check(&all), malformed) {
        (Err(violation @ Violation { kind: Kind::Conflict(_) | Kind::Unsent(..) | Kind::Duplicate(..), .. }), _) => {
            Ok(Some(names.blame(calls, violation)))
        }
        (_, Some(mistake)) => Err(mistake),
        (result, None) => Ok(result.err().map(|violation| names.blame(calls, violation))),
    }
}

/// Numbers for logs and messages.
#[derive(Default)]
struct LogNames {
    logs: Names,
    messages: Names,
    /// For each log, whether a send to it may have taken effect.
    is_written: Vec<bool>,
}

impl LogNames {
    fn request(&mut self, f: &str, call: &Call) -> Action {
        let seek = match f {
            // An aborted transaction may rewind its consumer, even if it only sends.
            "poll" | "txn" => Seek::Poll,
            "send" | "debug-topic-partitions" => Seek::Stay,
            "assign" => Seek::Assign,
            _ => Seek::Rejoin,
        };
        let mut action = Action { client: call.process, seek, ..Action::default() };
        for part in parts(&call.argument) {
            if let ("send", [log, message]) = part {
                let log = self.logs.number(log);
                self.is_written.resize(self.logs.len(), false);
                self.is_written[log as usize] |= !matches!(call.fate, Fate::Failed);
                action.sends.push((log, self.messages.number(message).into()));
            }
        }
        action
    }

    /// Adds the records of a response to an action. Returns `None` at the first malformed part.
    fn observe(&mut self, answer: &Value, action: &mut Action) -> Option<()> {
        if parts(answer).next().is_none() && *answer != Value::List(Vec::new()) {
            return None;
        }
        for part in parts(answer) {
            match part {
                ("send", [log, sent]) => action.batches.push((self.logs.number(log), vec![self.record(sent)?])),
                ("poll", [Value::Map(found)]) => {
                    for (log, records) in found {
                        let records = match records {
                            Value::List(records) => records.as_slice(),
                            Value::Nil => &[],
                            _ => return None,
                        };
                        action.polled.push(action.batches.len());
                        let (_, batch) = action.batches.push_mut((self.polled(log), Vec::new()));
                        for record in records {
                            batch.push(self.record(record)?);
                        }
                    }
                }
                ("poll", [] | [Value::Nil]) => {}
                _ => return None,
            }
        }
        Some(())
    }

    /// Returns the number of a polled log. JSON object keys are strings, even for integer logs.
    fn polled(&mut self, log: &Value) -> u32 {
        let integer = log.text().and_then(|text| text.parse().ok().filter(|integer: &i64| integer.to_string() == text));
        match integer.map(|integer| self.logs.number(&Value::Int(integer))) {
            Some(number) if self.is_written.get(number as usize) == Some(&true) => number,
            _ => self.logs.number(log),
        }
    }

    fn record(&mut self, value: &Value) -> Option<(u64, u64)> {
        let (offset, message) = value.pair()?;
        Some((offset.count()?, self.messages.number(message).into()))
    }

    fn blame<'h>(&self, calls: &[&'h Call], violation: Violation) -> Blame<'h> {
        let culprit = calls[violation.call];
        let value = |message: u64| self.messages.value(message as u32);
        let shown = |message: u64| cut(&value(message).to_string(), 40);
        match violation.kind {
            Kind::Conflict(known) => {
                let instead = format!("{} at offset {}", shown(known.message), known.offset);
                Blame::expected(culprit, instead, vec![calls[known.observer]])
            }
            Kind::Unsent(message, why) => Blame::unwritten(culprit, value(message), why, calls),
            Kind::Duplicate(message, observers) => {
                let sends = counted(observers.len() as u64, "send");
                let instead = format!("no duplicate of {}, which has only {sends}", shown(message));
                Blame::expected(culprit, instead, select(calls, &observers))
            }
            Kind::OutOfOrder(offset) => {
                Blame::expected(culprit, format!("a next offset greater than {offset}"), Vec::new())
            }
            Kind::Skipped(record) => Blame::missing(culprit, value(record.message), calls[record.observer]),
            Kind::SkippedSince(record, since) => {
                let mut blame = Blame::missing(culprit, value(record.message), calls[record.observer]);
                if since != violation.call && since != record.observer {
                    blame.story.push(calls[since]);
                }
                blame
            }
            Kind::Rewound(offset, since) => {
                let story = if since == violation.call { Vec::new() } else { vec![calls[since]] };
                Blame::expected(culprit, format!("offsets greater than {offset}, which it has already polled"), story)
            }
        }
    }
}
