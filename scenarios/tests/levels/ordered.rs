//! Compares the search for ordered sequential consistency with an enumeration of all orders.

use shaketable::rng::{Seed, Stream};
use shaketable::spec::{Spec, counter, kv};
use shaketable::{Key, Objects};
use shaketable_sim::check::linearizable::Budget;
use shaketable_sim::check::ordered::{Call, Limit, Verdict, check};

const BUDGET: Budget = Budget { states: 1_000_000, bytes: 100_000_000 };

/// Returns whether the operations that are not placed have an order, by the definition.
fn has_order<S: Spec>(history: &[Call<S>], placed: u32, objects: &Objects<S>) -> bool {
    let left = || history.iter().enumerate().filter(|(index, _)| placed & 1 << index == 0);
    let precedes = |one: &Call<S>, other: &Call<S>| {
        let returned_before = one.returned.as_ref().is_some_and(|(at, _)| *at < other.invoked);
        returned_before && (one.process == other.process || !S::is_read(&other.op))
    };
    left().all(|(_, call)| call.returned.is_none())
        || left().any(|(index, call)| {
            let mut objects = objects.clone();
            let ret = objects.apply(&call.op);
            left().all(|(_, other)| !precedes(other, call))
                && call.returned.as_ref().is_none_or(|(_, seen)| *seen == ret)
                && has_order(history, placed | 1 << index, &objects)
        })
}

/// Returns a history of three processes whose results come from recent states of a real execution.
fn random<S: Spec>(rng: &mut Stream, draw: fn(Key, &mut Stream) -> S::Op) -> Vec<Call<S>> {
    let (mut history, mut pending) = (Vec::<Call<S>>::new(), [None; 3]);
    let mut versions = vec![Objects::<S>::default()];
    for position in 0..18 {
        let process = rng.below(3) as usize;
        let Some(index) = pending[process].take() else {
            let (object, process_id) = (rng.below(2) as u32, process as u32);
            pending[process] = Some(history.len());
            let op = draw(Key::at(object as usize), rng);
            history.push(Call { process: process_id, object, op, invoked: position, returned: None });
            continue;
        };
        let call: &mut Call<S> = &mut history[index];
        let is_stale = S::is_read(&call.op) || rng.below(8) == 0;
        let mut objects =
            versions[versions.len().saturating_sub(1 + usize::from(is_stale) * rng.below(4) as usize)].clone();
        let ret = objects.apply(&call.op);
        versions.extend((!S::is_read(&call.op)).then_some(objects));
        call.returned = (rng.below(5) > 0).then_some((position, ret));
    }
    history
}

fn assert_agrees<S: Spec>(draw: fn(Key, &mut Stream) -> S::Op) {
    let mut violated = 0;
    for seed in 0..3_000 {
        let mut history = random::<S>(&mut Seed(seed).stream("history"), draw);
        let verdict = check(&history, BUDGET);
        assert_eq!(verdict == Verdict::Holds, has_order(&history, 0, &Objects::default()), "seed {seed}: {verdict:?}");
        let Verdict::Violated { culprit, .. } = verdict else { continue };
        violated += 1;
        // The culprit's response is the first after which no order exists.
        let end = history[culprit as usize].returned.as_ref().expect("the culprit has a response").0;
        for (end, holds) in [(end, false), (end - 1, true)] {
            history.retain(|call| call.invoked <= end);
            history.iter_mut().for_each(|call| drop(call.returned.take_if(|(at, _)| *at > end)));
            assert_eq!(has_order(&history, 0, &Objects::default()), holds, "seed {seed}");
        }
    }
    assert!((150..2_850).contains(&violated), "{violated} histories are violated");
}

#[test]
fn the_search_agrees_with_the_definition() {
    assert_agrees::<kv::Kv>(|key, rng| {
        let (one, other) = (rng.below(3), rng.below(3));
        let actions = [kv::Action::Put(one), kv::Action::Cas { expect: one, new: other }, kv::Action::Delete];
        let action = [0, 0, 1, 2].get(rng.below(8) as usize).map_or(kv::Action::Get, |&at| actions[at].clone());
        kv::Op { key, action }
    });
    assert_agrees::<counter::Counter>(|key, rng| {
        let action = if rng.below(2) == 0 { counter::Action::Read } else { counter::Action::Add(rng.between(1, 2)) };
        counter::Op { key, action }
    });
}

#[test]
fn an_exhausted_budget_decides_nothing() {
    let add = |step: u32| Call::<counter::Counter> {
        process: 0,
        object: 0,
        op: counter::Op { key: Key::at(0), action: counter::Action::Add(1) },
        invoked: 2 * step,
        returned: Some((2 * step + 1, counter::Ret(u64::from(step) + 1))),
    };
    let history: Vec<_> = (0..100).map(add).collect();
    assert_eq!(check(&history, BUDGET), Verdict::Holds);
    assert_eq!(check(&history, Budget { states: 50, ..BUDGET }), Verdict::Undecided(Limit::States));
    assert_eq!(check(&history, Budget { bytes: 1_000, ..BUDGET }), Verdict::Undecided(Limit::Bytes));
}

#[test]
fn comparing_subsets_of_unknown_updates_counts_against_the_budget() {
    let call = |invoked: u32, action, returned| Call::<counter::Counter> {
        process: invoked,
        object: 0,
        op: counter::Op { key: Key::at(0), action },
        invoked,
        returned,
    };
    // Thousands of the 2^18 subsets have the same sum, and none has an odd one.
    let adds = (0..18).map(|index| call(index, counter::Action::Add(2_000 + 2 * u64::from(index)), None));
    let history: Vec<_> = adds.chain([call(18, counter::Action::Read, Some((19, counter::Ret(99_999))))]).collect();
    // The search has 18 × 2^17 states.
    let budget = Budget { states: 2_500_000, bytes: u64::MAX };
    assert_eq!(check(&history, budget), Verdict::Undecided(Limit::States));
}

/// The history is from a run of `zab`, in which 199 of 235 operations timed out.
#[test]
fn a_linearizable_history_with_many_timeouts_needs_no_long_search() {
    let path = "scenarios/tests/timeouts/files.ndjson.gz";
    let output =
        crate::levels::check(&[path, "--level", "ordered-sequential", "--budget-states", &u64::MAX.to_string()]);
    assert_eq!(output.code, Some(0), "{}{}", output.stdout, output.stderr);
}
