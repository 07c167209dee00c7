//! Queues whose order nobody promises: what was put in comes out, each once.
//!
//! A `drain` takes one value after another until the queue is empty.

use std::collections::BTreeMap;

use shaketable_reports::{Findings, Origin};

use crate::histories::calls::{Call, Fate, History};
use crate::histories::check::direct::{self, Blame, Words};
use crate::histories::check::model::{CheckOptions, Model};
use crate::histories::event::Mistake;
use crate::histories::value::{Value, cut};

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

/// The operations on a queue.
#[derive(Default)]
struct Bag<'h> {
    /// For each value, the calls that put it in, and those that took it out.
    values: BTreeMap<&'h Value, Traffic<'h>>,
    /// The calls that found the queue empty.
    empty: Vec<&'h Call>,
    /// When a call began that may have taken something out without anybody knowing: one value, or
    /// any number of them.
    takers: Vec<(u32, bool)>,
}

#[derive(Default)]
struct Traffic<'h> {
    put: Vec<&'h Call>,
    taken: Vec<&'h Call>,
}

fn returned(call: &Call) -> u32 {
    if let Fate::Answered(_, spot) = &call.fate { spot.order } else { u32::MAX }
}

fn read<'h>(calls: &[&'h Call], words: &Words<'h>) -> Result<Bag<'h>, Mistake> {
    let mut bag = Bag::default();
    for &call in calls {
        let wrong = |answer: &Value, allowed: &str| {
            let given = format!("`{}` returned {}", words.history.f(call), cut(&answer.to_string(), 60));
            Mistake::new(call.asked.line, given, allowed)
        };
        match (words.history.f(call), &call.fate) {
            (_, Fate::Failed) => {}
            ("enqueue", fate) => {
                let late = if let Fate::Answered(late, _) = fate { late } else { &Value::Nil };
                let value = if call.argument == Value::Nil { late } else { &call.argument };
                if *value == Value::Nil {
                    return Err(Mistake::new(call.asked.line, "`enqueue` of nil", "values other than nil"));
                }
                bag.values.entry(value).or_default().put.push(call);
            }
            (f, Fate::Unknown) => bag.takers.push((call.asked.order, f == "drain")),
            ("drain", Fate::Answered(Value::List(values) | Value::Set(values), _)) => {
                values.iter().for_each(|value| bag.values.entry(value).or_default().taken.push(call));
                bag.empty.push(call);
            }
            ("drain", Fate::Answered(Value::Nil, _)) => bag.empty.push(call),
            ("drain", Fate::Answered(other, _)) => return Err(wrong(other, "`drain` returns a list of values")),
            (_, Fate::Answered(Value::Nil, _)) => bag.empty.push(call),
            (_, Fate::Answered(value, _)) => bag.values.entry(value).or_default().taken.push(call),
        }
    }
    for Traffic { put, taken } in bag.values.values_mut() {
        put.sort_by_key(|call| call.asked.order);
        taken.sort_by_key(|call| returned(call));
    }
    let twice = bag.values.iter().find(|(_, traffic)| traffic.put.len() > 1).filter(|_| !bag.empty.is_empty());
    if let Some((value, Traffic { put, .. })) = twice {
        let given = format!("a second `enqueue` of {}", cut(&value.to_string(), 40));
        let allowed = "where the queue was found empty, each value is put in once: nobody can tell two of them apart";
        return Err(Mistake::new(put[1].asked.line, given, allowed));
    }
    Ok(bag)
}

fn linearizable<'h>(calls: &[&'h Call], words: &Words<'h>) -> Result<Option<Blame<'h>>, Mistake> {
    let bag = read(calls, words)?;
    Ok(bag.taken_too_often(calls, words).or_else(|| bag.not_empty()))
}

impl<'h> Bag<'h> {
    /// Finds a value that was taken out before it was put in, or more often.
    fn taken_too_often(&self, calls: &[&'h Call], words: &Words<'h>) -> Option<Blame<'h>> {
        let wrong = self.values.iter().filter_map(|(value, Traffic { put, taken })| {
            // The first to be taken can be the first that was put in, and so on.
            let at =
                (0..taken.len()).find(|&at| put.get(at).is_none_or(|put| put.asked.order > returned(taken[at])))?;
            let shown = cut(&value.to_string(), 40);
            let failed = || {
                let asked = |call: &&&Call| words.is(call, "enqueue") && call.argument == **value;
                calls.iter().find(asked).map(|call| call.asked.line)
            };
            let origin = match (put.get(at), failed()) {
                (Some(later), _) => Some(Origin::Later { value: shown, line: later.asked.line }),
                (None, _) if !put.is_empty() => None,
                (None, Some(line)) => Some(Origin::Failed { value: shown, line }),
                (None, None) => Some(Origin::Nobody { value: shown }),
            };
            let story = if origin.is_some() { Vec::new() } else { [&put[..], &taken[..at]].concat() };
            Some(Blame { culprit: taken[at], instead: None, story, origin })
        });
        wrong.min_by_key(|blame| returned(blame.culprit))
    }

    /// Finds an answer that the queue is empty at a time when it was not.
    ///
    /// A value is certainly in the queue from the return of its `enqueue` to the invocation of what
    /// takes it. Each call of unknown outcome may have taken one value that was never seen again.
    fn not_empty(&self) -> Option<Blame<'h>> {
        /// What happens at a time, and to which value.
        enum Change {
            In(usize),
            Out(usize),
            Unseen(i64),
            Empty(usize),
        }
        let mut changes: Vec<(u32, Change)> = Vec::new();
        for (at, Traffic { put, taken }) in self.values.values().enumerate() {
            let put = put.iter().map(|call| returned(call)).filter(|order| *order != u32::MAX);
            changes.extend(put.map(|order| (order, Change::In(at))));
            changes.extend(taken.iter().map(|call| (call.asked.order, Change::Out(at))));
        }
        changes
            .extend(self.takers.iter().map(|&(order, many)| (order, Change::Unseen(if many { 1 << 40 } else { 1 }))));
        changes.extend(self.empty.iter().enumerate().map(|(at, call)| (returned(call), Change::Empty(at))));
        changes.sort_by_key(|(order, _)| *order);
        let never_seen: Vec<bool> = self.values.values().map(|traffic| traffic.taken.is_empty()).collect();
        let mut inside = vec![0_i64; self.values.len()];
        // How many values are inside that come out later, and that never do.
        let mut counts = [0_i64; 2];
        let (mut unseen, mut last_empty) = (0_i64, Some(0));
        for (order, change) in changes {
            if counts[0] == 0 && counts[1] <= unseen {
                last_empty = Some(order);
            }
            let (at, by) = match change {
                Change::In(at) => (at, 1),
                Change::Out(at) => (at, -1),
                Change::Unseen(values) => {
                    unseen += values;
                    continue;
                }
                Change::Empty(at) if last_empty < Some(self.empty[at].asked.order) => {
                    return Some(self.left(&inside, self.empty[at]));
                }
                Change::Empty(_) => continue,
            };
            let before = inside[at].max(0);
            inside[at] += by;
            counts[usize::from(never_seen[at])] += inside[at].max(0) - before;
        }
        None
    }

    /// Says what was in the queue, although this call found it empty: best, something that never
    /// came out.
    fn left(&self, inside: &[i64], culprit: &'h Call) -> Blame<'h> {
        let left = || self.values.iter().zip(inside).filter(|(_, count)| **count > 0).map(|(value, _)| value);
        let never = left().find(|(_, traffic)| traffic.taken.len() < traffic.put.len());
        let (value, traffic) = never.or_else(|| left().next()).expect("the queue is not empty");
        let put = traffic.put[traffic.put.len() - 1];
        let origin = Origin::Missing { value: cut(&value.to_string(), 40), line: put.asked.line };
        Blame { culprit, instead: None, story: vec![put], origin: Some(origin) }
    }
}

#[cfg(test)]
mod tests {
    use shaketable_sim::rng::{Seed, Stream};

    use super::*;
    use crate::histories::calls::Keyed;
    use crate::histories::formats::ndjson::Ndjson;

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
            let history = History::read(&mut Ndjson::new("", text.as_bytes()), Keyed::Never).expect("a history");
            let calls: Vec<&Call> = history.calls.iter().collect();
            // Where values are not unique, it may be refused.
            let Ok(blame) = linearizable(&calls, &Words { history: &history }) else { continue };
            assert_eq!(blame.is_none(), twin(&calls, &[], &history), "{text}");
            if blame.is_none() { right += 1 } else { wrong += 1 }
        }
        assert!(right > 2_000 && wrong > 2_000, "{right} {wrong}");
    }
}
