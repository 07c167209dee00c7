//! A re-entrant lock: its holder may take it again, and gives it back as often.

use serde::{Deserialize, Serialize};

use super::Spec;
use super::semaphore::{Action, Op, Ret};
use crate::base::id::Key;

/// A re-entrant lock. Its operations are those of a [semaphore](super::semaphore) that nobody
/// initializes.
///
/// ```
/// # use shaketable_sim::base::id::Key;
/// # use shaketable_sim::spec::Spec;
/// # use shaketable_sim::spec::reentrant::ReentrantLock;
/// # use shaketable_sim::spec::semaphore::{Action, Op, Ret};
/// let mut lock = Default::default();
/// let mut ask = |action| ReentrantLock::apply(&mut lock, &Op { key: Key::at(0), action }) == Ret(true);
/// assert!(ask(Action::Acquire(1)) && ask(Action::Acquire(1)) && ask(Action::Release(1)));
/// assert!(!ask(Action::Acquire(2)) && ask(Action::Release(1)) && ask(Action::Acquire(2)));
/// ```
#[derive(Clone, Debug)]
pub struct ReentrantLock;

/// The holder, and how often it has taken the lock.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct State(Option<(u64, u64)>);

impl Spec for ReentrantLock {
    type Op = Op;
    type Ret = Ret;
    type State = State;

    fn key(op: &Op) -> Key {
        op.key
    }

    fn apply(State(held): &mut State, op: &Op) -> Ret {
        let (after, done) = match (op.action.clone(), *held) {
            (Action::Acquire(holder), None) => (Some((holder, 1)), true),
            (Action::Acquire(holder), Some((by, times))) if by == holder => (Some((holder, times + 1)), true),
            (Action::Release(holder), Some((by, 1))) if by == holder => (None, true),
            (Action::Release(holder), Some((by, times))) if by == holder => (Some((holder, times - 1)), true),
            (Action::Init(_) | Action::Acquire(_) | Action::Release(_), _) => (*held, false),
        };
        *held = after;
        Ret(done)
    }

    fn is_read(_: &Op) -> bool {
        false
    }
}
