//! Verifies proofs by the specification and the order of the history alone, without any code of the
//! check.

use std::collections::BTreeSet;

use shaketable_sim::check::linearizable::Counterexample;

use shaketable_sim::spec::history::{Operation, Outcome};
use shaketable_sim::spec::{Objects, Spec};

use crate::linearizability::looked_at;

/// Asserts that carrying out the operations at these indices one after another gives all results of
/// a history, each operation between its invocation and its return. Keys are independent, so only
/// the operations on one key have an order.
pub(crate) fn assert_explains<S: Spec>(history: &[Operation<S>], order: &[u32]) {
    let mut objects = Objects::<S>::default();
    let mut done = BTreeSet::new();
    let mut latest: Vec<Option<u32>> = Vec::new();
    for &place in order {
        let Operation { op, invoked, outcome, .. } = &history[place as usize];
        assert!(done.insert(place), "the operation {place} occurs twice");
        let key = S::key(op).index();
        latest.resize(latest.len().max(key + 1), None);
        let ret = objects.apply(op);
        match outcome {
            Outcome::Ok { ret: given, returned } => {
                assert_eq!(ret, *given, "the operation {place} is answered otherwise");
                assert!(
                    latest[key] < Some(returned.order),
                    "the operation {place} comes after one invoked after its return"
                );
            }
            Outcome::Failed => panic!("the operation {place} failed"),
            Outcome::Unknown => {}
        }
        latest[key] = latest[key].max(Some(invoked.order));
    }
    let answered = |operation: &Operation<S>| matches!(operation.outcome, Outcome::Ok { .. });
    let missing = (0..).zip(history).find(|(place, operation)| answered(operation) && !done.contains(place));
    assert!(missing.is_none(), "{missing:?} is not in the order");
}

/// Returns all possible configurations right before the culprit returns. They are found without any
/// of the check's ideas: after each event, each open operation may take effect at once, or not yet.
fn ways_before<S: Spec>(history: &[Operation<S>], found: &Counterexample<S>) -> Vec<Way<S>> {
    let Outcome::Ok { returned: end, .. } = &found.culprit.outcome else { panic!("the culprit has returned") };
    let begun = |operation: &Operation<S>| operation.outcome != Outcome::Failed && operation.invoked < *end;
    let places = looked_at(history, found).filter(|(_, operation)| begun(operation));
    let mut events: Vec<(u32, u32, bool)> = Vec::new();
    for (place, operation) in places {
        events.push((operation.invoked.order, place, false));
        if let Outcome::Ok { returned, .. } = &operation.outcome
            && returned < end
        {
            events.push((returned.order, place, true));
        }
    }
    events.sort_unstable();
    let (mut all, mut open): (Vec<Way<S>>, Vec<u32>) = (vec![(S::State::default(), Vec::new())], Vec::new());
    for (_, place, is_return) in events {
        match (&history[place as usize].outcome, is_return) {
            (Outcome::Ok { ret, .. }, true) => {
                open.retain(|&other| other != place);
                all.retain(|(_, done)| done.iter().any(|(other, answer)| *other == place && answer == ret));
                all.iter_mut().for_each(|(_, done)| done.retain(|(other, _)| *other != place));
            }
            _ => open.push(place),
        }
        spread(&mut all, &open, history);
    }
    all
}

/// Asserts that each result that the culprit could have had instead is possible in some
/// configuration right before its return; and that these are all, if the check says so.
pub(crate) fn assert_answers<S: Spec>(history: &[Operation<S>], found: &Counterexample<S>) {
    let all = ways_before(history, found);
    let culprit =
        (0..).zip(history).find(|(_, operation)| operation.invoked == found.culprit.invoked).map(|(place, _)| place);
    let answers = all.iter().flat_map(|(_, done)| done).filter(|(place, _)| Some(*place) == culprit);
    let mut possible: Vec<&S::Ret> = Vec::new();
    for (_, answer) in answers {
        if !possible.contains(&answer) {
            possible.push(answer);
        }
    }
    let told = &found.answers;
    assert!(
        told.iter().all(|answer| possible.contains(&answer)),
        "{told:?} are not all among {possible:?}: {history:#?}"
    );
    // If there are few possible results, all are found, and reported as complete.
    assert_eq!(told.len(), possible.len().min(4), "{told:?} of {possible:?}: {history:#?}");
    assert!(found.all_answers || possible.len() > 3, "{told:?} are all of {possible:?}: {history:#?}");
    assert!(
        !found.all_answers || possible.iter().all(|answer| told.contains(answer)),
        "{told:?} are not all of {possible:?}: {history:#?}"
    );
}

/// A state, and the open operations that have taken effect, in order, with their results.
type Way<S> = (<S as Spec>::State, Vec<(u32, <S as Spec>::Ret)>);

/// Adds all configurations that follow from others when open operations take effect.
fn spread<S: Spec>(all: &mut Vec<Way<S>>, open: &[u32], history: &[Operation<S>]) {
    let mut next = 0;
    while next < all.len() {
        for &place in
            open.iter().filter(|&&place| !all[next].1.iter().any(|&(other, _)| other == place)).collect::<Vec<_>>()
        {
            let (mut state, mut done) = all[next].clone();
            let answer = S::apply(&mut state, &history[place as usize].op);
            done.insert(done.partition_point(|&(other, _)| other < place), (place, answer));
            if !all.contains(&(state.clone(), done.clone())) {
                all.push((state, done));
            }
        }
        next += 1;
    }
}
