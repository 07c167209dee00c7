//! Algorithms for objects whose specification describes their [`Semantics`].
//!
//! The general search knows nothing about later results, so it tries every subset of the calls of
//! unknown outcome, and notices a wrong order late. These modules read the whole history first.
//!
//! | module | objects | method |
//! |---|---|---|
//! | [`sums`] | counters | bounds, which can only refute |
//! | [`sequences`] | strings, lists | splits each read into the pieces that were written |
//! | [`entries`] | maps, sets, directories | checks each entry by its zones, then searches |
//!
//! Priority queues have a [monitor](super::monitors).

mod agenda;
mod automaton;
mod entries;
mod sequences;
mod sums;
mod transactions;
mod trie;

use self::automaton::Automaton;
use self::transactions::Transactions;
use super::Budget;
use super::calls::{AssumedOutcome, Call};
use super::erased::ErasedHistory;
use super::search::Decision;
use super::stacks::Stacks;
use super::stages::search_in_stages;
use super::zones::Judgement;
use crate::spec::semantics::Semantics;

/// How an object was decided.
pub(super) enum Outcome {
    /// Without a search. If the judgement is unclear, the general search has to decide.
    Judged(Judgement),
    /// By a search, whose linearization is in the stacks.
    Searched(Decision),
}

/// The state in which the first call finds an object.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Origin {
    Empty,
    Any,
}

/// Decides whether calls on one object, in the order of their invocations, are linearizable.
pub(super) fn decide(history: &dyn ErasedHistory, calls: &[Call], stacks: &mut Stacks, budget: &mut Budget) -> Outcome {
    let outcome = match calls.first().map(|&call| history.semantics(call)) {
        Some(Semantics::Sum { .. }) => sums::refute(history, calls).map(conflict),
        Some(Semantics::Sequence(..)) => sequences::Sequence::new(history, calls, Origin::Empty).map(|sequence| {
            sequence.decide(calls, stacks, budget).unwrap_or_else(|| {
                Outcome::Searched(search_in_stages(&mut Automaton::new(&sequence, calls), calls, stacks, budget))
            })
        }),
        Some(Semantics::Entries(_)) => entries::Entries::new(history, calls).map(|entries| {
            entries.decide(calls, &mut |entries, calls| {
                search_in_stages(&mut Transactions::new(entries, calls, Origin::Empty), calls, stacks, budget)
            })
        }),
        _ => None,
    };
    outcome.unwrap_or(Outcome::Judged(Judgement::Unclear))
}

/// Decides whether calls can have found their object in some state. Only a violation is certain.
pub(super) fn decide_from_anywhere(
    history: &dyn ErasedHistory,
    calls: &[Call],
    stacks: &mut Stacks,
    budget: &mut Budget,
) -> Decision {
    let decision = match calls.first().map(|&call| history.semantics(call)) {
        Some(Semantics::Sequence(..)) => sequences::Sequence::new(history, calls, Origin::Any)
            .map(|sequence| sequence.decide_from_anywhere(calls, stacks, budget)),
        Some(Semantics::Entries(_)) => {
            entries::Entries::new(history, calls).map(|entries| entries.decide_from_anywhere(calls, stacks, budget))
        }
        _ => None,
    };
    decision.unwrap_or(Decision::Linearizable)
}

/// Returns the calls without those of unknown outcome that cannot explain any result, from any
/// initial state.
pub(super) fn useful(history: &dyn ErasedHistory, calls: Vec<Call>) -> Vec<Call> {
    let observed = match calls.first().map(|&call| history.semantics(call)) {
        Some(Semantics::Sequence(..)) => {
            sequences::Sequence::new(history, &calls, Origin::Any).map(|object| object.observed())
        }
        Some(Semantics::Entries(_)) => entries::Entries::new(history, &calls).map(|object| object.observed(&calls)),
        _ => None,
    };
    let Some(observed) = observed else { return calls };
    let kept = calls.into_iter().zip(observed).filter(|(call, observed)| *observed || call.returned().is_some());
    kept.map(|(call, _)| call).collect()
}

/// Returns whether the specification describes the semantics of a call.
pub(super) fn is_described(history: &dyn ErasedHistory, call: Call) -> bool {
    history.semantics(call) != Semantics::Opaque
}

fn conflict(mut calls: Vec<u32>) -> Outcome {
    calls.sort_unstable();
    calls.dedup();
    Outcome::Judged(Judgement::Conflict(calls))
}

/// A moment after all events.
const NEVER: u32 = u32::MAX;

/// Runs a search in which some calls of unknown outcome return at a deadline.
///
/// A call that is the only explanation of a result took effect before that result was returned. As
/// a call that returns, it no longer doubles the number of configurations. `deadline` gives
/// [`NEVER`] for all other calls.
fn with_deadlines(
    calls: &[Call],
    deadline: &dyn Fn(usize) -> u32,
    search: &mut dyn FnMut(&[Call]) -> Decision,
) -> Outcome {
    let mut timed = calls.to_vec();
    for (index, call) in timed.iter_mut().enumerate().filter(|(_, call)| call.returned().is_none()) {
        match deadline(index) {
            NEVER => {}
            order if order < call.invoked => return Outcome::Searched(Decision::Violation { explained: 0 }),
            order => call.assumed = AssumedOutcome::Returned(order),
        }
    }
    // The search counts deadlines as returns.
    let without_deadlines = |explained: usize| {
        let mut returns: Vec<u32> = timed.iter().filter_map(Call::returned).collect();
        returns.sort_unstable();
        let end = returns.get(explained).copied().unwrap_or(NEVER);
        calls.iter().filter_map(Call::returned).filter(|&order| order < end).count()
    };
    Outcome::Searched(match search(&timed) {
        Decision::Linearizable => Decision::Linearizable,
        Decision::Violation { explained } => Decision::Violation { explained: without_deadlines(explained) },
        Decision::Inconclusive { reason, explained } => {
            Decision::Inconclusive { reason, explained: without_deadlines(explained) }
        }
    })
}
