//! Queues whose order nobody promises: what was put in comes out, each once.
//!
//! A `drain` takes one value after another until the queue is empty.

use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::check::bag::{self, Action, Error, Kind};
use shaketable_text::Findings;

use crate::calls::{Call, Fate, History};
use crate::check::direct::{self, Blame, Words, element, select, typed};
use crate::check::model::{CheckOptions, Model};
use crate::event::Mistake;
use crate::value::{Value, cut};

/// Judges a history.
///
/// # Errors
/// If there are other operations, or impossible answers.
pub(super) fn judge(
    model: &'static Model,
    history: &History,
    options: &CheckOptions,
) -> Result<Findings, Vec<Mistake>> {
    direct::judge(model, history, options, &[linearizable])
}

/// Returns the values that a call enqueues or dequeues.
fn values<'h>(f: &str, call: &'h Call) -> Result<&'h [Value], Mistake> {
    match (f, &call.fate) {
        ("enqueue", Fate::Answered(..) | Fate::Unknown) if *element(call) == Value::Nil => {
            Err(Mistake::new(call.asked.line, "`enqueue` of nil", "values must not be nil"))
        }
        ("enqueue", _) => Ok(std::slice::from_ref(element(call))),
        (_, Fate::Failed | Fate::Unknown | Fate::Answered(Value::Nil, _)) => Ok(&[]),
        ("drain", Fate::Answered(Value::List(values) | Value::Set(values), _)) => Ok(values),
        ("drain", Fate::Answered(other, _)) => {
            let given = format!("`drain` returned {}", cut(&other.to_string(), 60));
            Err(Mistake::new(call.asked.line, given, "`drain` returns a list of values"))
        }
        (_, Fate::Answered(value, _)) => Ok(std::slice::from_ref(value)),
    }
}

fn linearizable<'h>(calls: &[&'h Call], words: &Words<'h>) -> Result<Option<Blame<'h>>, Mistake> {
    // Values are numbered by rank, because the checker reports the least of several.
    let mut sorted: Vec<&Value> = Vec::new();
    for call in calls {
        sorted.extend(values(words.history.f(call), call)?);
    }
    sorted.compact_sort();
    let rank = |value: &Value| sorted.partition_point(|other| *other < value) as u64;
    let mut all = Vec::with_capacity(calls.len());
    for call in calls {
        let f = words.history.f(call);
        let action = match (f, values(f, call)?) {
            ("enqueue", [value]) => Action::Enqueue(rank(value)),
            ("drain", values) => Action::Drain(values.iter().map(rank).collect()),
            (_, value) => Action::Dequeue(value.first().map(rank)),
        };
        all.push(typed(call, action));
    }
    let Err(Error { call, value, kind, .. }) = bag::check(&all) else { return Ok(None) };
    let (culprit, value) = (calls[call], sorted[value as usize]);
    Ok(Some(match kind {
        Kind::Ambiguous => {
            let given = format!("duplicate `enqueue` of {}", cut(&value.to_string(), 40));
            let allowed = "if a dequeue finds the queue empty, enqueued values must be unique: duplicates cannot be \
                 distinguished";
            return Err(Mistake::new(culprit.asked.line, given, allowed));
        }
        Kind::NotEnqueued(why) => Blame::unwritten(culprit, value, why, calls),
        Kind::Duplicate(others) => Blame { culprit, instead: None, story: select(calls, &others), origin: None },
        Kind::Lost(put) => Blame::missing(culprit, value, calls[put]),
    }))
}

#[cfg(test)]
mod tests {
    use shaketable_sim::base::rng::{Seed, Stream};

    use super::*;
    use crate::calls::Keyed;
    use crate::stores::Loader;

    /// A random history of three clients: an event per line. Answers need not be right.
    fn random(rng: &mut Stream) -> String {
        let mut open: [Option<bool>; 3] = [None; 3];
        let mut text = String::new();
        for _ in 0..rng.between(4, 12) {
            let process = rng.below(3) as usize;
            let (kind, f, value) = match open[process].take() {
                None => {
                    let puts = rng.below(2) == 0;
                    open[process] = Some(puts);
                    let value = if puts { (1 + rng.below(3)).to_string() } else { "null".to_owned() };
                    ("invoke", if puts { "enqueue" } else { "dequeue" }, value)
                }
                Some(true) => (if rng.below(5) == 0 { "info" } else { "ok" }, "enqueue", "null".to_owned()),
                Some(false) => {
                    let value = [1, 2, 3].get(rng.below(5) as usize).map_or("null".to_owned(), i32::to_string);
                    (if rng.below(5) == 0 { "info" } else { "ok" }, "dequeue", value)
                }
            };
            text += &format!("{{\"type\":\"{kind}\",\"process\":{process},\"f\":\"{f}\",\"value\":{value}}}\n");
        }
        text
    }

    fn returned(call: &Call) -> u32 {
        call.returned().unwrap_or(u32::MAX)
    }

    /// Carries out the calls in every order that real time allows.
    fn twin(left: &[&Call], bag: &[&Value], history: &History) -> bool {
        let is_known = |call: &&&Call| returned(call) != u32::MAX;
        if left.iter().filter(is_known).count() == 0 {
            return true;
        }
        (0..left.len()).any(|next| {
            let call = left[next];
            if left.iter().any(|other| returned(other) < call.asked.order) {
                return false;
            }
            let mut rest = left.to_vec();
            rest.remove(next);
            if history.f(call) == "enqueue" {
                return twin(&rest, &[bag, &[&call.argument]].concat(), history);
            }
            let answer = if let Fate::Answered(answer, _) = &call.fate { Some(answer) } else { None };
            if answer == Some(&Value::Nil) {
                return bag.is_empty() && twin(&rest, bag, history);
            }
            (0..bag.len()).filter(|&at| answer.is_none_or(|answer| answer == bag[at])).any(|at| {
                let mut fewer = bag.to_vec();
                fewer.remove(at);
                twin(&rest, &fewer, history)
            })
        })
    }

    #[test]
    fn queues_without_order_are_judged_as_by_trying_every_order() {
        let (mut right, mut wrong) = (0, 0);
        for seed in 0..20_000 {
            let text = random(&mut Seed(seed).stream("bag"));
            let loader = Loader { format: None, keyed: Keyed::Never, renames: &[], strict_cas: false };
            let (_, history) = loader.stream(Box::new(text.as_bytes())).expect("a history");
            let calls: Vec<&Call> = history.calls.iter().collect();
            // Where values are not unique, it may be refused.
            let Ok(blame) = linearizable(&calls, &Words { history: &history }) else { continue };
            assert_eq!(blame.is_none(), twin(&calls, &[], &history), "{text}");
            if blame.is_none() { right += 1 } else { wrong += 1 }
        }
        assert!(right > 2_000 && wrong > 2_000, "{right} {wrong}");
    }
}
