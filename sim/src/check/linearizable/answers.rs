//! The results that an operation could have had instead.

use std::cmp::Reverse;

use super::calls::{AssumedOutcome, Call};
use super::erased::ErasedHistory;
use super::explain::Trial;
use super::search::Decision;
use super::structures;
use super::typed::MAX_TRIED;
use crate::base::sort::CompactSort;
use crate::check::intern::Table;
use crate::spec::{Discipline, Passage};

/// Number of possible results to look for.
const MAX_ANSWERS: usize = 4;
/// Numbers of calls, and of calls of unknown outcome, up to which all results are looked for even
/// though a faster algorithm could find one.
const MAX_PROBED: usize = 200;
const MAX_PROBED_UNKNOWN: usize = 12;

/// Results that an operation could have had, by the numbers under which they are noted.
pub(super) struct Answers {
    /// Those that were found.
    pub(super) possible: Vec<u32>,
    /// Whether there are no others.
    pub(super) all: bool,
}

/// Returns what the culprit, which returns last, could have returned instead.
pub(super) fn possible(calls: &[Call], culprit: usize, trial: &mut Trial<'_>) -> Answers {
    if note_candidates(trial.history, calls, culprit) || note_contents(trial.history, calls, culprit) {
        tried(calls, culprit, trial)
    } else if is_hard(calls) && structures::is_described(trial.history, calls[culprit]) {
        replayed(calls, culprit, trial)
    } else {
        probed(calls, culprit, trial)
    }
}

/// Returns whether the general search, which a probe needs, is likely to take long.
fn is_hard(calls: &[Call]) -> bool {
    calls.len() > MAX_PROBED || calls.iter().filter(|call| call.returned().is_none()).count() > MAX_PROBED_UNKNOWN
}

/// Returns the result that the culprit has in one linearization of the other calls.
fn replayed(calls: &[Call], culprit: usize, trial: &mut Trial<'_>) -> Answers {
    let order = calls[culprit].returned().expect("the culprit has returned");
    let probe = Call { assumed: AssumedOutcome::Probe(order), ..calls[culprit] };
    let mut others = calls.to_vec();
    others.splice(culprit..=culprit, probe.with_unknown_outcome());
    trial.history.forget_answers();
    if let Some(linearization) = trial.linearization(&others) {
        trial.history.begin();
        // The culprit returns last, so it can take effect last, unless another call depends on it.
        let before = linearization.iter().map(|&call| others[call as usize]);
        for call in before.take_while(|call| call.place != probe.place).chain([probe]) {
            trial.history.step(call);
        }
        trial.history.note_probed();
    }
    Answers { possible: (0..trial.history.answers()).collect(), all: false }
}

/// Tries one noted result after another.
fn tried(calls: &[Call], culprit: usize, trial: &mut Trial<'_>) -> Answers {
    let order = calls[culprit].returned().expect("the culprit has returned");
    let noted = trial.history.answers();
    let mut possible = Vec::new();
    let mut all = noted <= MAX_TRIED;
    let mut asked = calls.to_vec();
    for answer in 0..noted.min(MAX_TRIED) {
        if possible.len() == MAX_ANSWERS {
            all = false;
            break;
        }
        asked[culprit].assumed = AssumedOutcome::Tried(order, answer);
        match trial.decide(&asked) {
            Decision::Linearizable => possible.push(answer),
            Decision::Violation { .. } => {}
            Decision::Inconclusive { .. } => all = false,
        }
    }
    Answers { possible, all }
}

/// Notes the results of the culprit in all states in which it can have found the object, the most
/// likely first. Returns `false` if these states are not known, because footprints are missing.
fn note_candidates(history: &mut dyn ErasedHistory, calls: &[Call], culprit: usize) -> bool {
    let asked = calls[culprit];
    let others = || calls[..culprit].iter().chain(&calls[culprit + 1..]).copied();
    // An operation is over if it returned before an overwrite was invoked that itself returned
    // before the culprit was invoked.
    let over = |call: &Call| call.returned().is_some_and(|order| order < asked.invoked);
    let hidden = others().filter(|call| over(call) && history.overwrites(*call)).map(|call| call.invoked).max();
    let lasts = |call: &Call| call.returned().is_none_or(|order| hidden.is_none_or(|hidden| order > hidden));
    // An operation that had returned when the culprit was invoked is more likely to have left the
    // state than a concurrent one; the later, the more likely.
    let mut makers: Vec<Call> = others().rev().filter(lasts).collect();
    makers.compact_sort_by_key(|call| Reverse(call.returned().filter(|order| *order < asked.invoked)));
    history.forget_answers();
    if !makers.into_iter().all(|call| history.note_answer(asked, Some(call))) {
        return false;
    }
    hidden.is_some() || history.note_answer(asked, None)
}

/// Notes the results of the culprit if it takes a value out of a buffer: "nothing", and each value
/// that no other operation is known to have taken, the most likely first. Returns `false` if the
/// object is no buffer.
fn note_contents(history: &mut dyn ErasedHistory, calls: &[Call], culprit: usize) -> bool {
    let Some((discipline, passages)) = history.passages(calls) else { return false };
    let mut inside: Table<u64, i64> = Table::default();
    let mut puts: Vec<(u64, Call)> = Vec::new();
    for (&call, passage) in calls.iter().zip(passages) {
        match passage {
            Passage::In(value) => {
                *inside.at(value) += 1;
                puts.push((value, call));
            }
            Passage::Out(value) => *inside.at(value) -= 1,
            Passage::Empty | Passage::UnrecordedResults => {}
        }
    }
    if discipline == Discipline::Stack {
        puts.reverse();
    }
    // Each value is listed once.
    puts.retain(|(value, _)| std::mem::take(inside.at(*value)) > 0);
    history.forget_answers();
    history.note_answer(calls[culprit], None);
    puts.into_iter().for_each(|(_, call)| history.note_answer_after_only(calls[culprit], call));
    true
}

/// Searches for a result that differs from those found, until there is none.
fn probed(calls: &[Call], culprit: usize, trial: &mut Trial<'_>) -> Answers {
    let order = calls[culprit].returned().expect("the culprit has returned");
    let mut asked = calls.to_vec();
    asked[culprit].assumed = AssumedOutcome::Probe(order);
    trial.history.forget_answers();
    let mut all = false;
    while (trial.history.answers() as usize) < MAX_ANSWERS {
        let decision = trial.decide(&asked);
        if decision != Decision::Linearizable || !trial.history.note_probed() {
            all = matches!(decision, Decision::Violation { .. });
            break;
        }
    }
    Answers { possible: (0..trial.history.answers()).collect(), all }
}
