//! Work that is not an attempt to linearize an operation is bounded by the budget too.

use std::cell::Cell;

use shaketable_sim::base::id::Key;
use shaketable_sim::check::linearizable::{Budget, Linearizability, Online, ProofResult, Reason, check, decide};
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::counter::{Action, Counter, Op, Ret};
use shaketable_sim::spec::history::{Operation, Outcome};
use shaketable_sim::spec::{kv, queue};

use crate::linearizability::{AMPLE, moment, operation};

thread_local! {
    static CALLS: Cell<u64> = const { Cell::new(0) };
}

/// A counter without faster algorithms, which counts the calls of its methods.
#[derive(Clone, Debug)]
struct Counted;

impl Spec for Counted {
    type Op = Op;
    type Ret = Ret;
    type State = u64;

    fn key(op: &Op) -> Key {
        op.key
    }

    fn apply(state: &mut u64, op: &Op) -> Ret {
        CALLS.set(CALLS.get() + 1);
        Counter::apply(state, op)
    }

    fn is_read(op: &Op) -> bool {
        Counter::is_read(op)
    }

    fn too_late(_: &u64, _: &Op, _: &Ret) -> bool {
        CALLS.set(CALLS.get() + 1);
        false
    }
}

fn op(action: Action) -> Op {
    Op { key: Key::at(0), action }
}

fn returned<R>(ret: R, order: u32) -> Outcome<R> {
    Outcome::Ok { ret, returned: moment(order) }
}

#[test]
fn pending_reads_that_are_tried_in_every_state_count_against_the_budget() {
    let adds = (0..20).map(|call| operation(0, op(Action::Add(2 << call)), call, Outcome::Unknown));
    let reads = (20..5_000).map(|call| operation(0, op(Action::Read), call, returned(Ret(1), 5_000 + call)));
    let history: Vec<Operation<Counted>> = adds.chain(reads).collect();
    let states = 10_000;
    CALLS.set(0);
    let result = decide(&history, Budget { states, ..AMPLE });
    assert!(matches!(result, ProofResult::Inconclusive(undecided) if undecided.reason == Reason::States));
    // Trying each read in each state would take 100 million calls.
    assert!(CALLS.get() < 1_000 * states, "{}", CALLS.get());
}

#[test]
fn a_history_without_reads_is_not_scanned_to_its_end_at_each_return() {
    let count = 20_000;
    let add = |call: u32| operation(0, op(Action::Add(1)), 2 * call, returned(Ret(u64::from(call) + 1), 2 * call + 3));
    let history: Vec<Operation<Counted>> = (0..count).map(add).collect();
    CALLS.set(0);
    assert!(matches!(decide(&history, AMPLE), ProofResult::Linearizable(_)));
    assert!(CALLS.get() < 200 * u64::from(count), "{}", CALLS.get());
}

#[test]
fn the_online_check_gives_up_an_object_whose_returns_compare_too_many_calls() {
    let mut online = Online::<Counted>::new(10);
    (0..100).for_each(|call| online.invoked(call, &op(Action::Read)));
    for call in 100..2_000 {
        assert_eq!(online.given_up().filter(|_| call < 110), None);
        online.invoked(call, &op(Action::Add(1)));
        online.returned(call, &Ret(u64::from(call) - 99));
    }
    assert_eq!(online.given_up(), Some(Key::at(0)));
}

#[test]
fn a_long_chain_of_unknown_swaps_is_followed_once() {
    let length = 100_000_u32;
    let kv = |action| kv::Op { key: Key::at(0), action };
    let swap = |call: u32| kv(kv::Action::Cas { expect: call.into(), new: u64::from(call) + 1 });
    let mut history = vec![operation::<kv::Kv>(0, kv(kv::Action::Put(0)), 0, Outcome::Unknown)];
    history.extend((0..length).map(|call| operation(0, swap(call), call + 1, Outcome::Unknown)));
    for (order, value) in [(length + 1, length), (length + 3, 0)] {
        history.push(operation(0, kv(kv::Action::Get), order, returned(kv::Ret::Value(Some(value.into())), order + 1)));
    }
    // A proof for each swap would list five billion calls.
    let ProofResult::Violation { conflict, .. } = decide(&history, AMPLE) else { panic!("0 was replaced") };
    assert!(conflict.len() > length as usize);
}

#[test]
fn only_a_few_values_of_a_long_queue_are_candidates_for_a_result() {
    let op = |action| queue::Op { key: Key::at(0), action };
    let actions = (0..50_000).map(queue::Action::Enqueue).chain([queue::Action::Dequeue]);
    let call = |(order, action): (u32, queue::Action)| {
        let ret = queue::Queue::apply(&mut Default::default(), &op(action.clone()));
        operation::<queue::Queue>(0, op(action), 2 * order, returned(ret, 2 * order + 1))
    };
    let Linearizability::Violation(found) = check(&(0..).zip(actions).map(call).collect::<Vec<_>>(), AMPLE) else {
        panic!("the queue was not empty")
    };
    assert_eq!((found.answers.len(), found.all_answers), (1, false));
}
