//! Tests the stories that begin late in a history.

use shaketable_sim::base::id::{Key, OpId};
use shaketable_sim::base::rng::{Seed, Stream};
use shaketable_sim::base::time::Ppm;
use shaketable_sim::check::linearizable::{Counterexample, Linearizability, check};
use shaketable_sim::spec::history::{Moment, Operation, Outcome};
use shaketable_sim::spec::kv::{Action, Kv, Op, Ret};

use crate::linearizability::generate::{Shape, history, spoil};
use crate::linearizability::minimal::{assert_minimal, contradicts, is_told, told, until_culprit};
use crate::linearizability::{AMPLE, assert_holds, moment, operation};

/// Returns whether these outcomes contradict each other in whichever state the entry is at a
/// moment. Operations that had returned by then are over. Nothing is known about the others that
/// were invoked before: they may have taken effect by then.
fn contradicts_from(begin: u32, until: &[Operation<Kv>], told: &[&Operation<Kv>]) -> bool {
    let later = |at: Moment| Moment { order: at.order + 2, ..at };
    let left = until.iter().filter_map(|operation| {
        let outcome = match &operation.outcome {
            Outcome::Ok { returned, .. } if returned.order <= begin => return None,
            Outcome::Ok { ret, returned } if is_told(told, operation) => {
                Outcome::Ok { ret: ret.clone(), returned: later(*returned) }
            }
            _ => Outcome::Unknown,
        };
        Some(Operation { invoked: later(operation.invoked), outcome, ..operation.clone() })
    });
    let left: Vec<Operation<Kv>> = left.collect();
    let values = (0..10).map(Action::Put).chain([Action::Delete]);
    values.into_iter().all(|action| {
        let op = Op { key: Key::at(0), action };
        let first = operation::<Kv>(0, op, 0, Outcome::Ok { ret: Ret::Done, returned: moment(1) });
        contradicts(&[vec![first], left.clone()].concat())
    })
}

/// Asserts that a story that begins late contradicts itself whatever came before, and that every
/// operation of it is needed for that.
fn assert_contradicts_from(begin: u32, history: &[Operation<Kv>], found: &Counterexample<Kv>) {
    let (until, told) = (until_culprit(history, found), told(found));
    assert!(told.iter().all(|operation| operation.invoked.order > begin), "{:#?} begins after {begin}", found.tell());
    for left_out in (0..told.len()).map(Some).chain([None]) {
        let mut told = told.clone();
        left_out.map(|place| told.remove(place));
        let found = contradicts_from(begin, &until, &told);
        assert_eq!(found, left_out.is_none(), "from {begin}, without {left_out:?}: {told:#?}");
    }
}

fn few(_: OpId, rng: &mut Stream) -> Op {
    let action = match rng.below(20) {
        0..8 => Action::Get,
        8..12 => Action::Put(rng.below(4)),
        12..19 => Action::Cas { expect: rng.below(4), new: rng.below(4) },
        _ => Action::Delete,
    };
    Op { key: Key::at(0), action }
}

#[test]
fn a_story_that_begins_late_contradicts_itself_whatever_came_before() {
    let (mut late, mut early) = (0, 0);
    for seed in 0..500 {
        let mut rng = Seed(seed).stream("late stories");
        let shape = Shape {
            clients: rng.between(2, 6) as usize,
            operations: rng.between(20, 60) as usize,
            unknown: Ppm::percent(rng.below(3) as u32 * 4),
        };
        let mut history = history::<Kv>(shape, &mut rng, few);
        let end = history.len() - 10;
        for _ in 0..3 {
            spoil(&mut history[end..], &mut rng);
        }
        let Linearizability::Violation(found) = check(&history, AMPLE) else { continue };
        match found.from {
            Some(begin) => assert_contradicts_from(begin, &history, &found),
            None => assert_minimal(&history, &found),
        }
        *(if found.from.is_some() { &mut late } else { &mut early }) += 1;
    }
    assert!(late > 50 && early > 50, "{late} stories begin late, {early} with the history");
}

fn answered(from: u32, to: u32, action: Action, ret: Ret) -> Operation<Kv> {
    operation(from as usize, Op { key: Key::at(0), action }, from, Outcome::Ok { ret, returned: moment(to) })
}

fn put(at: u32, value: u64) -> Operation<Kv> {
    answered(at, at + 1, Action::Put(value), Ret::Done)
}

fn get(from: u32, to: u32, value: u64) -> Operation<Kv> {
    answered(from, to, Action::Get, Ret::Value(Some(value)))
}

fn unknown(at: u32, action: Action) -> Operation<Kv> {
    operation(at as usize, Op { key: Key::at(0), action }, at, Outcome::Unknown)
}

/// Two writes of unknown outcome are read, and overwritten, and the second is read again. In the
/// meantime a long operation reads what was there before. It may be over when the others begin, so
/// it contradicts none of them.
#[test]
fn who_began_before_a_story_contradicts_nobody_in_it() {
    let mut history = vec![unknown(0, Action::Put(3)), unknown(1, Action::Put(3)), put(2, 1), get(4, 50, 1)];
    history.extend([get(5, 6, 3), put(7, 2), get(9, 10, 3), put(11, 2)]);
    history.extend((0..14).map(|read| 30 + 2 * read + if read < 7 { 0 } else { 20 }).map(|at| get(at, at + 1, 2)));
    history.push(get(90, 91, 3));
    let Linearizability::Violation(found) = check(&history, AMPLE) else { panic!("3 was written twice only") };
    assert_holds(&history, &found);
    assert_eq!((found.culprit.invoked, found.from), (moment(90), None));
    assert!(!is_told(&told(&found), &get(4, 50, 1)), "{:#?}", found.tell());
    assert_minimal(&history, &found);
}

#[test]
fn the_possible_result_is_told_after_twenty_thousand_calls() {
    let mut history: Vec<_> = (0..20_000).map(|at| put(2 * at, at.into())).collect();
    history.push(get(40_000, 40_001, 0));
    let Linearizability::Violation(found) = check(&history, AMPLE) else { panic!("0 was overwritten") };
    assert_eq!((found.answers, found.all_answers), (vec![Ret::Value(Some(19_999))], true));
}
