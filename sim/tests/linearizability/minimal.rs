//! Checks that stories are minimal: their outcomes contradict each other, and without any one of
//! them they do not.

use shaketable_sim::check::linearizable::{Counterexample, ProofResult, decide};
use shaketable_sim::spec::history::{Operation, Outcome};
use shaketable_sim::spec::semantics::Semantics;
use shaketable_sim::spec::{Footprint, Passage, Spec};

use crate::linearizability::{AMPLE, looked_at};

/// Returns the operations of a story, the culprit's last.
pub(super) fn told<S: Spec>(found: &Counterexample<S>) -> Vec<&Operation<S>> {
    found.story.iter().chain([&found.culprit]).collect()
}

pub(super) fn is_told<S: Spec>(told: &[&Operation<S>], operation: &Operation<S>) -> bool {
    told.iter().any(|told| told.invoked == operation.invoked)
}

pub(super) fn contradicts<S: Spec>(history: &[Operation<S>]) -> bool {
    match decide(history, AMPLE) {
        ProofResult::Linearizable(_) => false,
        ProofResult::Violation { .. } => true,
        ProofResult::Inconclusive(undecided) => panic!("{undecided:?}: {history:#?}"),
    }
}

/// Returns the checked operations up to the return of the culprit. Those that had not returned by
/// then have no outcome.
pub(super) fn until_culprit<S: Spec>(history: &[Operation<S>], found: &Counterexample<S>) -> Vec<Operation<S>> {
    let Outcome::Ok { returned: end, .. } = &found.culprit.outcome else { panic!("the culprit has returned") };
    let begun = looked_at(history, found).map(|(_, operation)| operation).filter(|operation| operation.invoked < *end);
    begun
        .map(|operation| match &operation.outcome {
            Outcome::Ok { returned, .. } if returned > end => {
                Operation { outcome: Outcome::Unknown, ..operation.clone() }
            }
            _ => operation.clone(),
        })
        .collect()
}

/// Asserts that every operation of a story is needed, if it begins with the history.
pub(crate) fn assert_minimal<S: Spec>(history: &[Operation<S>], found: &Counterexample<S>) {
    let until = until_culprit(history, found);
    if found.of_values {
        return assert_few_values(&until, found);
    }
    let told = told(found);
    for left_out in (0..told.len()).map(Some).chain([None]) {
        let mut told = told.clone();
        left_out.map(|place| told.remove(place));
        let forgotten = |operation: &Operation<S>| match operation.outcome {
            Outcome::Ok { .. } if !is_told(&told, operation) => {
                Operation { outcome: Outcome::Unknown, ..operation.clone() }
            }
            _ => operation.clone(),
        };
        let rest: Vec<_> = until.iter().map(forgotten).collect();
        assert_eq!(contradicts(&rest), left_out.is_none(), "without {left_out:?}: {:#?} of {history:#?}", found.tell());
    }
}

/// Returns the effect of an operation on a buffer.
fn passage<S: Spec>(operation: &Operation<S>) -> Option<Passage> {
    let ret = if let Outcome::Ok { ret, .. } = &operation.outcome { Some(ret) } else { None };
    match (S::footprint(&operation.op, ret), S::semantics(&operation.op, ret)) {
        (Footprint::Passes(_, passage), _) | (_, Semantics::Ranked(_, passage)) => Some(passage),
        _ => None,
    }
}

/// Returns the value that an operation on a buffer is about.
fn value<S: Spec>(operation: &Operation<S>) -> Option<u64> {
    if let Passage::In(value) | Passage::Out(value) = passage(operation)? { Some(value) } else { None }
}

/// Asserts that every value of a story is needed, if a search has found it. (A story that was found
/// without a search has few calls, though not always the fewest.)
fn assert_few_values<S: Spec>(until: &[Operation<S>], found: &Counterexample<S>) {
    if !matches!(decide(until, AMPLE), ProofResult::Violation { conflict, .. } if conflict.is_empty()) {
        return;
    }
    let unheard = |operation: &Operation<S>| passage(operation) == Some(Passage::UnrecordedResults);
    let with_unheard = |told: &[&Operation<S>]| -> Vec<Operation<S>> {
        until.iter().filter(|operation| is_told(told, operation) || unheard(operation)).cloned().collect()
    };
    // An operation that takes the wrong value out may be missing for others. The story then shows
    // it for them, and not for that value.
    let mut told: Vec<&Operation<S>> = found.story.iter().collect();
    if !contradicts(&with_unheard(&told)) {
        told.push(&found.culprit);
    }
    let of_story = with_unheard(&told);
    assert!(contradicts(&of_story), "{of_story:#?} do not contradict each other");
    for left_out in told {
        let same = |other: &Operation<S>| match value(left_out) {
            Some(left_out) => value(other) == Some(left_out),
            None => other.invoked == left_out.invoked,
        };
        let rest: Vec<_> = of_story.iter().filter(|operation| !same(operation)).cloned().collect();
        assert!(!contradicts(&rest), "without {left_out:#?}, {rest:#?} contradict each other as well");
    }
}
