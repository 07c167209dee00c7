//! Compares the checks that use footprints with the general search, on histories that are too long
//! for the slow reference.
//!
//! With `SHAKETABLE_HISTORIES=2000000` it compares as many of each kind:
//!
//! ```sh
//! SHAKETABLE_HISTORIES=2000000 make acceptance ONLY=linearizability::general
//! ```

use shaketable_sim::base::id::{Key, OpId};
use shaketable_sim::base::rng::{Seed, Stream};
use shaketable_sim::base::time::Ppm;
use shaketable_sim::check::linearizable::{Budget, ProofResult, decide};
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::history::{Operation, Outcome};
use shaketable_sim::spec::kv::{Action, Kv, Op, Ret};

use crate::linearizability::differential::Taciturn;
use crate::linearizability::generate::{Shape, history, spoil};
use crate::linearizability::{is_linearizable, is_proved, verify};
use crate::scale::scaled;

/// The budget of the general search. Few of these histories take more, and those prove nothing.
const BUDGET: Budget = Budget { states: 20_000, bytes: 20_000_000 };

#[allow(clippy::disallowed_methods)] // How many are compared is no matter of any of them.
pub(crate) fn histories() -> u64 {
    let told = std::env::var("SHAKETABLE_HISTORIES").ok();
    told.map_or(scaled(400, 2_500), |count| count.parse().expect("SHAKETABLE_HISTORIES is a number"))
}

/// Returns the same history, of an object without footprints.
fn taciturn(history: &[Operation<Kv>]) -> Vec<Operation<Taciturn>> {
    let same = |operation: &Operation<Kv>| {
        let Operation { id, op, invoked, node, outcome } = operation.clone();
        Operation { id, op, invoked, node, outcome }
    };
    history.iter().map(same).collect()
}

/// Compares random histories of up to forty operations, most of them slightly corrupted.
fn compare(name: &str, op: impl Fn(OpId, &mut Stream) -> Op) {
    let (mut right, mut wrong, mut undecided, mut few) = (0, 0, 0, 0);
    for seed in 0..histories() {
        let mut rng = Seed(seed).stream(name);
        let shape = Shape {
            clients: rng.between(2, 8) as usize,
            operations: rng.between(8, 40) as usize,
            unknown: Ppm::percent(rng.below(3) as u32 * 8),
        };
        let mut history = history::<Kv>(shape, &mut rng, &op);
        for _ in 0..rng.below(3) {
            spoil(&mut history, &mut rng);
        }
        // Explaining takes longer than deciding, so a share is enough.
        let found = if seed % 8 == 0 { is_linearizable(&history) } else { is_proved(&history) };
        match decide(&taciturn(&history), BUDGET) {
            ProofResult::Linearizable(proof) => {
                verify::assert_explains(&history, &proof.order);
                assert!(found, "{name}, seed {seed}");
                right += 1;
            }
            ProofResult::Violation { .. } => {
                assert!(!found, "{name}, seed {seed}");
                wrong += 1;
            }
            ProofResult::Inconclusive(_) => undecided += 1,
        }
        few += u64::from(
            matches!(decide(&history, BUDGET), ProofResult::Violation { conflict, .. } if !conflict.is_empty()),
        );
    }
    let all = histories();
    assert!(
        right.min(wrong) > all / scaled(10, 8) && undecided < all / 8,
        "{right} right, {wrong} wrong, {undecided} unknown"
    );
    assert!(few > wrong / 2, "only {few} of {wrong} contradictions were found without a search");
}

/// Returns a number that no other operation writes.
fn unique(id: OpId) -> u64 {
    u64::from(id.seq)
}

fn recent(id: OpId, rng: &mut Stream) -> u64 {
    u64::from(id.seq).saturating_sub(1 + rng.below(6))
}

#[test]
fn values_that_tell_who_wrote_them_are_judged_as_by_the_general_search_sampled() {
    compare("general: unique", |id, rng| {
        let action = if rng.below(2) == 0 { Action::Get } else { Action::Put(unique(id)) };
        Op { key: Key::at(0), action }
    });
}

#[test]
fn chains_of_compare_and_set_are_judged_as_by_the_general_search_sampled() {
    compare("general: chains", |id, rng| {
        let action = match rng.below(10) {
            0..3 => Action::Get,
            3..5 => Action::Put(unique(id)),
            _ => Action::Cas { expect: recent(id, rng), new: unique(id) },
        };
        Op { key: Key::at(0), action }
    });
}

#[test]
fn values_some_of_which_are_written_twice_are_judged_as_by_the_general_search_sampled() {
    compare("general: some twice", |id, rng| {
        let value = if rng.below(4) == 0 { rng.below(3) } else { unique(id) };
        let action = match rng.below(10) {
            0..4 => Action::Get,
            4..7 => Action::Put(value),
            7 | 8 => Action::Cas { expect: recent(id, rng), new: value },
            _ => Action::Delete,
        };
        Op { key: Key::at(0), action }
    });
}

/// The general search and the other checks agree on a result that no operation of that kind can
/// have.
#[test]
fn an_answer_that_is_none_is_wrong_for_both() {
    let mut wrong = history::<Kv>(
        Shape { clients: 1, operations: 1, unknown: Ppm::ZERO },
        &mut Seed(0).stream("general: none"),
        |_, _| Op { key: Key::at(0), action: Action::Put(1) },
    );
    if let Outcome::Ok { ret, .. } = &mut wrong[0].outcome {
        *ret = Ret::Swapped(true);
    }
    assert!(!is_proved(&wrong) && Kv::footprint(&wrong[0].op, None) == Kv::footprint(&wrong[0].op, Some(&Ret::Done)));
    assert!(matches!(decide(&taciturn(&wrong), BUDGET), ProofResult::Violation { .. }));
}
