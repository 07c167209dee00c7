//! Partial events, which hold only the lists that a transaction has used.
//!
//! All lists of the `lists` workload are one entry that grows for ever. Events with the whole entry
//! would make a long run quadratic. No list is ever deleted, so merging the events of an entry in
//! order gives its value, whether they are partial or not.

use std::borrow::Cow;

use shaketable_sim::spec::any::{Op, State};

/// Returns the part of an entry's value that an operation uses.
pub(super) fn used_by<'a>(op: &Op, value: &'a State) -> Cow<'a, State> {
    let (Op::Lists(op), State::Lists(lists)) = (op, value) else { return Cow::Borrowed(value) };
    let used = op.steps.iter().filter_map(|step| Some((step.key, lists.get(&step.key)?.clone())));
    Cow::Owned(State::Lists(Box::new(used.collect())))
}

/// Updates an entry's value with that of its next event.
pub(super) fn merge(value: &mut State, event: &State) {
    match (value, event) {
        (State::Lists(lists), State::Lists(used)) => {
            used.iter().for_each(|(key, items)| lists.entry(*key).or_default().clone_from(items));
        }
        (value, event) => value.clone_from(event),
    }
}
