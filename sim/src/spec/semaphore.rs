//! A semaphore: a number of permits, each held or free. With one permit, it is a lock.
//!
//! - Holders have names, so that nobody can release a permit of another holder: such a release
//!   returns *no* and changes nothing.
//! - A holder may hold several permits. A holder that has a lock and acquires it again gets *no*,
//!   as everybody else does.
//! - If acquiring waits for a permit, the result is never *no*: the operation returns when there is
//!   a permit.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::Spec;
use crate::base::id::Key;

/// A semaphore with one permit, unless it is initialized with another number.
///
/// ```
/// # use shaketable_sim::base::id::Key;
/// # use shaketable_sim::spec::Spec;
/// # use shaketable_sim::spec::semaphore::{Action, Op, Ret, Semaphore, State};
/// let mut lock = State::default();
/// let mut ask = |action| Semaphore::apply(&mut lock, &Op { key: Key::at(0), action }) == Ret(true);
/// assert!(ask(Action::Acquire(1)));
/// assert!(!ask(Action::Acquire(2)) && !ask(Action::Release(2)));
/// assert!(ask(Action::Release(1)) && ask(Action::Acquire(2)));
/// ```
#[derive(Clone, Debug)]
pub struct Semaphore;

/// An operation on a semaphore.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Op {
    /// The semaphore.
    pub key: Key,
    /// The action.
    pub action: Action,
}

/// An action on a semaphore.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Action {
    /// Set the number of permits, if it was not set before and no permit is held.
    Init(u64),
    /// Give this holder a permit, if one is free.
    Acquire(u64),
    /// Take a permit back from this holder, if it has one.
    Release(u64),
}

/// Whether the action succeeded.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Ret(pub bool);

/// The state of a semaphore.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct State {
    /// The number of permits, if it was set; else there is one.
    permits: Option<u64>,
    /// The number of permits of each holder that has any.
    held: BTreeMap<u64, u64>,
}

impl Spec for Semaphore {
    type Op = Op;
    type Ret = Ret;
    type State = State;

    fn key(op: &Op) -> Key {
        op.key
    }

    fn apply(state: &mut State, op: &Op) -> Ret {
        let State { permits, held } = state;
        Ret(match op.action {
            Action::Init(count) => {
                let first = permits.is_none() && held.is_empty();
                if first {
                    *permits = Some(count);
                }
                first
            }
            Action::Acquire(holder) => {
                let free = held.values().sum::<u64>() < permits.unwrap_or(1);
                if free {
                    *held.entry(holder).or_default() += 1;
                }
                free
            }
            Action::Release(holder) => match held.get_mut(&holder) {
                None => false,
                Some(1) => held.remove(&holder).is_some(),
                Some(count) => {
                    *count -= 1;
                    true
                }
            },
        })
    }

    fn is_read(_: &Op) -> bool {
        false
    }
}

impl fmt::Display for Op {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.action {
            Action::Init(count) => write!(f, "init {} {count}", self.key),
            Action::Acquire(holder) => write!(f, "acquire {} {holder}", self.key),
            Action::Release(holder) => write!(f, "release {} {holder}", self.key),
        }
    }
}

impl fmt::Display for Ret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.0 { "ok" } else { "no" })
    }
}
