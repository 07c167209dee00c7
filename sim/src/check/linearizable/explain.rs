//! Explanations: finds the first return that cannot be linearized, and a few operations that
//! suffice to see it.

use super::answers::{self, Answers};
use super::calls::{Call, prefix};
use super::counterexample::Counterexample;
use super::erased::ErasedHistory;
use super::footprints::ByFootprint;
use super::search::Decision;
use super::typed::Typed;
use super::{Budget, Memory, Undecided, monitors, structures};
use crate::base::id::Key;
use crate::check::intern::Interner;
use crate::spec::{Passage, Spec};

/// Number of states that an explanation may visit in all its searches, in addition to some for each
/// call and for each state of the verdict.
const MAX_STATES: u64 = 1_000_000;
/// Number of states of a verdict from which an explanation avoids repeating its search.
const LONG_SEARCH: u64 = 5_000;
/// Number of operations to look at when most are ignored for the first time. Most violations
/// involve few operations.
const FIRST_WINDOW: usize = 16;
/// Number of returns in the largest window that is tried in place of a search from the start.
const SHORTCUT_WINDOW: usize = 256;

/// The verdict on calls that are not linearizable.
pub(super) struct Violation<'c> {
    pub(super) key: Key,
    pub(super) calls: &'c [Call],
    /// Number of returns, from the first on, that are certainly linearizable.
    pub(super) explained: usize,
    /// The cost of the verdict: this many states, and at most this many bytes.
    pub(super) cost: Budget,
}

/// A [`Linearizability`](super::Linearizability) without the types of a specification.
pub enum Conclusion {
    /// The history is linearizable.
    Linearizable {
        /// Number of attempts to linearize an operation.
        states: u64,
    },
    /// The history is not linearizable.
    Violation(Explanation),
    /// The budget ran out.
    Inconclusive(Undecided),
}

/// Why calls are not linearizable, as a [`Counterexample`] without types.
pub struct Explanation {
    /// The calls, up to the first return that cannot be linearized.
    calls: Vec<Call>,
    /// The index of the call that returns then.
    culprit: usize,
    /// The numbers of the noted results that it could have had.
    pub(super) answers: Vec<u32>,
    /// See [`Counterexample::key`].
    pub key: Key,
    /// See [`Counterexample::explained`].
    pub explained: usize,
    /// See [`Counterexample::all_answers`].
    pub all_answers: bool,
    /// Indices in the history of [`Counterexample::story`].
    pub story: Vec<u32>,
    /// See [`Counterexample::from`].
    pub from: Option<u32>,
    /// See [`Counterexample::of_values`].
    pub of_values: bool,
}

/// Explains calls that are not linearizable. The effort has no influence on the verdict. Calls
/// `found` at once, and again with the culprit.
pub(super) fn explain(
    violation: &Violation<'_>,
    history: &mut dyn ErasedHistory,
    memory: &mut Memory,
    found: &mut dyn FnMut(Option<u32>),
) -> Explanation {
    found(None);
    let &Violation { key, calls, explained, cost } = violation;
    let left = Budget { states: MAX_STATES + 4 * cost.states + 32 * calls.len() as u64, ..cost };
    let mut trial = Trial { history, memory, verdict: cost.states, left };
    let mut returns: Vec<u32> = calls.iter().filter_map(Call::returned).collect();
    returns.sort_unstable();
    let first = first_violation(calls, &returns, explained, &mut trial);
    let calls = prefix(calls, returns[first]);
    let culprit = calls.iter().position(|call| call.returned() == Some(returns[first]));
    let culprit = culprit.expect("each return is some call's");
    found(Some(calls[culprit].place));
    let Answers { possible: answers, all: all_answers } = answers::possible(&calls, culprit, &mut trial);
    let values = of_few_values(&calls, &mut trial);
    let of_values = values.is_some();
    let (mut story, origin) = values.map_or_else(|| minimised(&calls, &mut trial), |story| (story, Origin::Start));
    story.retain(|call| call.invoked != calls[culprit].invoked);
    let story = story.iter().map(|call| call.place).collect();
    let from = match origin {
        Origin::Start => None,
        Origin::Anywhere(from) => Some(from),
    };
    Explanation { calls, culprit, answers, key, explained: first, all_answers, story, from, of_values }
}

impl Explanation {
    /// Returns the index in the history of [`Counterexample::culprit`].
    pub fn culprit(&self) -> u32 {
        self.calls[self.culprit].place
    }

    /// Converts the explanation to the types of the specification.
    pub(super) fn counterexample<S: Spec>(&self, typed: &Typed<'_, S>) -> Counterexample<S> {
        let (mut answers, mut story) = (Vec::new(), Vec::new());
        for &number in &self.answers {
            answers.push(typed.noted(number).clone());
        }
        for &place in &self.story {
            story.push(typed.history[place as usize].clone());
        }
        let &Explanation { key, explained, all_answers, from, of_values, .. } = self;
        let culprit = typed.operation(self.calls[self.culprit]).clone();
        Counterexample { key, explained, culprit, answers, all_answers, story, from, of_values }
    }
}

/// Runs the searches for an explanation, within a budget.
pub(super) struct Trial<'m> {
    pub(super) history: &'m mut dyn ErasedHistory,
    memory: &'m mut Memory,
    /// Number of states that the verdict took.
    verdict: u64,
    left: Budget,
}

impl Trial<'_> {
    pub(super) fn decide(&mut self, calls: &[Call]) -> Decision {
        self.spend(calls, Memory::decide)
    }

    /// Returns a linearization of calls, if one is found. This has a budget of its own.
    pub(super) fn linearization(&mut self, calls: &[Call]) -> Option<Vec<u32>> {
        let mut budget = Budget { states: 2 * MAX_STATES + 200 * calls.len() as u64, ..self.left };
        (self.memory.decide(self.history, calls, &mut budget) == Decision::Linearizable).then(|| self.memory.order())
    }

    #[inline(never)]
    fn spend(
        &mut self,
        calls: &[Call],
        decide: fn(&mut Memory, &mut dyn ErasedHistory, &[Call], &mut Budget) -> Decision,
    ) -> Decision {
        let allowed = 20_000 + 20 * calls.len() as u64 + 2 * self.verdict;
        let mut budget = Budget { states: self.left.states.min(allowed), ..self.left };
        let before = budget.states;
        let decision = decide(self.memory, self.history, calls, &mut budget);
        // Even a search that decides at once has looked at each call, if only briefly.
        let is_analyzed = calls.first().is_some_and(|&call| structures::is_described(self.history, call));
        let looked_at = if is_analyzed { calls.len() } else { calls.len() / 4 };
        self.left.states = self.left.states.saturating_sub(before - budget.states + looked_at as u64);
        if matches!(decision, Decision::Inconclusive { .. }) {
            // If one search runs out of budget, the next may well do so too.
            self.left.states /= 2;
        }
        decision
    }

    /// Returns the index in `returns` of the last of the calls that contradict each other, if the
    /// last decision found such calls.
    fn last_of_conflict(&self, calls: &[Call], returns: &[u32]) -> Option<usize> {
        let last = self.memory.conflict.iter().filter_map(|&call| calls[call as usize].returned()).max()?;
        returns.binary_search(&last).ok()
    }

    /// Returns whether the verdict took a long search on a well-known structure. The calls have no
    /// conflict then, and each further search from the start costs as much again.
    fn is_costly(&self, calls: &[Call]) -> bool {
        self.verdict > LONG_SEARCH && calls.first().is_some_and(|&call| structures::is_described(self.history, call))
    }

    fn is_violation(&mut self, calls: &[Call]) -> bool {
        matches!(self.decide(calls), Decision::Violation { .. })
    }

    fn is_violation_from(&mut self, origin: Origin, calls: &[Call]) -> bool {
        match origin {
            Origin::Start => self.is_violation(calls),
            Origin::Anywhere(_) => {
                matches!(self.spend(calls, Memory::decide_from_anywhere), Decision::Violation { .. })
            }
        }
    }
}

/// Returns the index in `returns` of the first that cannot be linearized.
fn first_violation(calls: &[Call], returns: &[u32], explained: usize, trial: &mut Trial<'_>) -> usize {
    // The return at which the verdict got stuck is often the first already. So begin there, and
    // continue in growing strides.
    let (mut low, mut high, mut stride) = (explained, returns.len() - 1, 0);
    let mut guess = trial.last_of_conflict(calls, returns);
    while low < high {
        let middle = guess.take().unwrap_or(low + ((high - low) / 2).min(stride)).clamp(low, high - 1);
        let calls = prefix(calls, returns[middle]);
        let ends_wrong = trial.is_costly(&calls) && latest(&calls, SHORTCUT_WINDOW, trial).is_some();
        if ends_wrong || trial.is_violation(&calls) {
            high = middle;
            // If a few calls contradict each other, no violation is certain before the last of them
            // returns. If that is at `high`, it is probably the first; so the return before it is
            // tried.
            guess = trial.last_of_conflict(&calls, returns);
        } else {
            low = middle + 1;
            stride = stride * 2 + 1;
        }
    }
    high
}

/// If the object is a buffer, returns contradicting calls about as few values as can be found.
///
/// Removing a value with everything that is known of it never creates a violation. Takes of unknown
/// outcome may be about any value, and stay.
fn of_few_values(calls: &[Call], trial: &mut Trial<'_>) -> Option<Vec<Call>> {
    let passages = monitors::passages(trial.history, calls)?;
    if !trial.is_violation(calls) {
        return None;
    }
    let conflict = std::mem::take(&mut trial.memory.conflict);
    if !conflict.is_empty() {
        return Some(conflict.iter().map(|&call| calls[call as usize]).collect());
    }
    let mut values = Interner::new(calls.len() / 2);
    let number = |(place, passage): (usize, &Passage)| match *passage {
        Passage::In(value) | Passage::Out(value) => Some(values.number((None, value))),
        Passage::Empty => Some(values.number((Some(place), 0))),
        Passage::UnrecordedResults => None,
    };
    let about: Vec<Option<u32>> = passages.iter().enumerate().map(number).collect();
    let mut kept: Vec<u32> = (0..values.values().len() as u32).collect();
    let of = |kept: &[u32]| -> Vec<Call> {
        let is_kept = |value: &Option<u32>| value.is_none_or(|value| kept.binary_search(&value).is_ok());
        calls.iter().zip(&about).filter(|(_, value)| is_kept(value)).map(|(&call, _)| call).collect()
    };
    let mut chunk = kept.len().div_ceil(2);
    while chunk > 0 {
        let mut begin = 0;
        while begin < kept.len() && trial.left.states > 0 {
            let fewer = [&kept[..begin], &kept[(begin + chunk).min(kept.len())..]].concat();
            if trial.is_violation(&of(&fewer)) {
                kept = fewer;
            } else {
                begin += chunk;
            }
        }
        chunk /= 2;
    }
    let few =
        calls.iter().zip(&about).filter(|(_, value)| value.is_some_and(|value| kept.binary_search(&value).is_ok()));
    Some(few.map(|(&call, _)| call).collect())
}

/// Returns as few calls as can be found that cannot be linearized, whatever the outcomes of the
/// other calls.
///
/// - A call is omitted only if there is still no linearization when its outcome is unknown.
/// - If that is shorter, the story begins late instead and holds for every state in which the
///   earlier calls can have left the object.
fn minimised(calls: &[Call], trial: &mut Trial<'_>) -> (Vec<Call>, Origin) {
    let few = if trial.is_costly(calls) { None } else { contradictory(calls, trial) };
    let begun = few.or_else(|| latest(calls, usize::MAX, trial));
    let (mut calls, origin) = begun.unwrap_or_else(|| (calls.to_vec(), Origin::Start));
    let mut chunk = count_returned(&calls).div_ceil(2);
    while chunk > 0 {
        let before = count_returned(&calls);
        let mut begin = 0;
        while begin < count_returned(&calls) && trial.left.states > 0 {
            let fewer = with_unknown_outcomes(&calls, begin, begin + chunk);
            if trial.is_violation_from(origin, &fewer) {
                calls = ByFootprint::useful(trial.history, fewer);
            } else {
                begin += chunk;
            }
        }
        // A call that was needed once is needed for everything that is left. But a search that ran
        // out of budget may finish when there are fewer calls.
        let again = chunk == 1 && count_returned(&calls) < before && trial.left.states > 0;
        chunk = if again { 1 } else { chunk / 2 };
    }
    calls.retain(|call| call.returned().is_some());
    (calls, origin)
}

/// The state in which a story finds the object.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Origin {
    /// The initial state.
    Start,
    /// Any state, right after this return.
    Anywhere(u32),
}

fn count_returned(calls: &[Call]) -> usize {
    calls.iter().filter(|call| call.returned().is_some()).count()
}

/// Returns the calls with unknown outcomes for all but the few that contradict each other, if there
/// are such.
fn contradictory(calls: &[Call], trial: &mut Trial<'_>) -> Option<(Vec<Call>, Origin)> {
    if !trial.is_violation(calls) || trial.memory.conflict.is_empty() {
        return None;
    }
    let conflict = std::mem::take(&mut trial.memory.conflict);
    let few = |call: u32| conflict.binary_search(&call).is_ok();
    let calls =
        (0..).zip(calls).filter_map(|(place, call)| if few(place) { Some(*call) } else { call.with_unknown_outcome() });
    let calls = ByFootprint::useful(trial.history, calls.collect());
    trial.is_violation(&calls).then_some((calls, Origin::Start))
}

/// Returns the latest calls that contradict each other in whichever state they find the object. The
/// window begins some returns before the end, and grows in large steps up to `longest` returns.
///
/// - Calls that had returned before the window are over.
/// - All other calls that were invoked before it get unknown outcomes, because they may have taken
///   effect by then.
fn latest(calls: &[Call], longest: usize, trial: &mut Trial<'_>) -> Option<(Vec<Call>, Origin)> {
    let mut returns: Vec<u32> = calls.iter().filter_map(Call::returned).collect();
    returns.sort_unstable();
    let mut look = FIRST_WINDOW;
    while look < returns.len() && look <= longest && trial.left.states > 0 {
        let begin = returns[returns.len() - 1 - look];
        let lasting = |call: &Call| match call.returned() {
            Some(order) if order <= begin => None,
            Some(_) if call.invoked < begin => call.with_unknown_outcome(),
            _ => Some(*call),
        };
        let window: Vec<_> = calls.iter().filter_map(lasting).collect();
        let origin = Origin::Anywhere(begin);
        if trial.is_violation_from(origin, &window) {
            return Some((window, origin));
        }
        look *= 4;
    }
    None
}

/// Returns the calls with unknown outcomes for some of those that returned: from the `begin`-th to
/// the `end`-th.
fn with_unknown_outcomes(calls: &[Call], begin: usize, end: usize) -> Vec<Call> {
    let mut number = 0;
    let kept = calls.iter().filter_map(|call| {
        let ignored = call.returned().is_some() && {
            number += 1;
            (begin + 1..=end).contains(&number)
        };
        if ignored { call.with_unknown_outcome() } else { Some(*call) }
    });
    kept.collect()
}
