//! Helpers for the tests of both tiers.
#![allow(dead_code)] // Each tier uses a part.

use super::{brute, minimal, verify};
use shaketable_sim::base::id::{ClientId, NodeId, OpId};
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::time::Instant;
use shaketable_sim::check::linearizable::{Budget, Counterexample, Linearizability, ProofResult, check, decide};
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::history::{Moment, Operation, Outcome};

/// More than any small history needs.
pub(super) const AMPLE: Budget = Budget { states: 10_000_000, bytes: 1_000_000_000 };

/// Returns a moment by its order. Its time is as many milliseconds.
pub(super) fn moment(order: u32) -> Moment {
    Moment { order, at: Instant::nanos(u64::from(order) * 1_000_000) }
}

/// Returns an operation of a client of its own. The number of the client is its index in the
/// history.
pub(super) fn operation<S: Spec>(client: usize, op: S::Op, invoked: u32, outcome: Outcome<S::Ret>) -> Operation<S> {
    let id = OpId { client: ClientId::at(client), seq: 1 };
    Operation { id, op, invoked: moment(invoked), node: NodeId::at(0), outcome }
}

/// Returns whether the check finds a history linearizable. Asserts that it comes to a verdict, and
/// that its proof and its explanation hold.
pub(super) fn is_linearizable<S: Spec>(history: &[Operation<S>]) -> bool {
    match check(history, AMPLE) {
        Linearizability::Linearizable { .. } => {
            assert!(is_proved(history));
            true
        }
        Linearizability::Violation(counterexample) => {
            assert!(!is_proved(history));
            assert_holds(history, &counterexample);
            if history.len() <= 6 {
                verify::assert_answers(history, &counterexample);
            }
            if history.len() <= 12 && counterexample.from.is_none() {
                minimal::assert_minimal(history, &counterexample);
            }
            false
        }
        Linearizability::Inconclusive { reason, .. } => panic!("{reason}: {history:#?}"),
    }
}

/// Returns whether there is a proof that a history is linearizable, and verifies it. If the history
/// is refuted by a few contradicting operations, verifies that they do contradict each other.
pub(super) fn is_proved<S: Spec>(history: &[Operation<S>]) -> bool {
    match decide(history, AMPLE) {
        ProofResult::Linearizable(proof) => {
            verify::assert_explains(history, &proof.order);
            true
        }
        ProofResult::Violation { conflict, .. } => {
            assert!(conflict.is_sorted());
            if (1..=7).contains(&conflict.len()) && history.len() <= 12 {
                let alone: Vec<_> = (0..).zip(history).filter(|(place, _)| conflict.contains(place)).collect();
                let alone: Vec<_> = alone.into_iter().map(|(_, operation)| operation.clone()).collect();
                assert!(!brute::is_linearizable(&alone), "{alone:#?} do not contradict each other");
            }
            false
        }
        ProofResult::Inconclusive(undecided) => panic!("{undecided:?}: {history:#?}"),
    }
}

/// Returns the operations among which a counterexample was found, with their indices: all on its
/// key; or those on one part of it, if all that may have taken effect have a part.
pub(super) fn looked_at<'h, S: Spec>(
    history: &'h [Operation<S>],
    found: &Counterexample<S>,
) -> impl Iterator<Item = (u32, &'h Operation<S>)> {
    let key = found.key;
    let on_key = move || (0..).zip(history).filter(move |(_, operation)| S::key(&operation.op) == key);
    let matters = |operation: &Operation<S>| match operation.outcome {
        Outcome::Ok { .. } => true,
        Outcome::Unknown => !S::is_read(&operation.op),
        Outcome::Failed => false,
    };
    let whole = on_key().any(|(_, operation)| matters(operation) && S::part(&operation.op).is_none());
    let part = S::part(&found.culprit.op);
    on_key().filter(move |(_, operation)| whole || S::part(&operation.op) == part)
}

/// Asserts that a counterexample's own operations are not linearizable, and that each of the other
/// results would be possible.
pub(super) fn assert_holds<S: Spec>(history: &[Operation<S>], counterexample: &Counterexample<S>) {
    let mut story = counterexample.story.clone();
    story.push(counterexample.culprit.clone());
    story.compact_sort_by_key(|operation| operation.invoked);
    assert!(
        matches!(check(&story, AMPLE), Linearizability::Violation(_)),
        "the story can be explained: {:#?}",
        counterexample.tell()
    );
    let forgotten: Vec<_> = history
        .iter()
        .filter(|operation| S::key(&operation.op) == counterexample.key && operation.outcome != Outcome::Failed)
        .map(|operation| {
            let told = story.iter().any(|told| told.invoked == operation.invoked);
            let from = counterexample.from.unwrap_or(0);
            let before = matches!(&operation.outcome, Outcome::Ok { returned, .. } if returned.order <= from);
            let outcome = if told || before { operation.outcome.clone() } else { Outcome::Unknown };
            Operation { outcome, ..operation.clone() }
        })
        .collect();
    assert!(
        // With many more pending operations, this would take longer than everything else. And an
        // operation that did not return may take any value.
        history.len() > 60
            || counterexample.of_values
            || matches!(check(&forgotten, AMPLE), Linearizability::Violation(_)),
        "if others came out otherwise, the story can be explained: {:#?}",
        counterexample.tell()
    );
    let Outcome::Ok { returned, ret: given } = &counterexample.culprit.outcome else {
        panic!("the culprit has not returned");
    };
    let before: Vec<_> = looked_at(history, counterexample)
        .map(|(_, operation)| operation)
        .filter(|operation| operation.invoked < *returned)
        .cloned()
        .map(|mut operation| {
            if matches!(&operation.outcome, Outcome::Ok { returned: other, .. } if other > returned) {
                operation.outcome = Outcome::Unknown;
            }
            operation
        })
        .collect();
    let without = |answer: Option<&S::Ret>| {
        let mut history = before.clone();
        let culprit = history.iter_mut().find(|operation| operation.invoked == counterexample.culprit.invoked);
        culprit.expect("the culprit is in the history").outcome = match answer {
            Some(answer) => Outcome::Ok { ret: answer.clone(), returned: *returned },
            None => Outcome::Unknown,
        };
        matches!(check(&history, AMPLE), Linearizability::Linearizable { .. })
    };
    assert!(without(None), "the culprit is not the first return that cannot be explained");
    assert!(!without(Some(given)), "the history up to the culprit's return can be explained");
    assert!(!counterexample.answers.is_empty(), "some answer is always possible");
    for answer in &counterexample.answers {
        assert!(without(Some(answer)), "{answer} is not possible either");
    }
    assert!(counterexample.tell().len() <= 12);
}
