//! A priority queue: the value with the smallest priority is taken out first, and among equals the
//! one that was put in first.

use std::fmt;

use serde::{Deserialize, Serialize};

pub use super::queue::Ret;
use super::semantics::Semantics;
use super::{Passage, Spec};
use crate::base::id::Key;

/// An unbounded priority queue, empty at first.
///
/// ```
/// # use shaketable_sim::base::id::Key;
/// # use shaketable_sim::spec::Spec;
/// # use shaketable_sim::spec::priority::{Action, Op, PriorityQueue, Ret};
/// let mut state = Vec::new();
/// let mut ask = |action| PriorityQueue::apply(&mut state, &Op { key: Key::at(0), action });
/// for (priority, value) in [(5, 1), (3, 2), (3, 3)] {
///     ask(Action::Insert { priority, value });
/// }
/// assert_eq!([(); 4].map(|()| ask(Action::TakeMin)), [Some(2), Some(3), Some(1), None].map(Ret::Value));
/// ```
#[derive(Clone, Debug)]
pub struct PriorityQueue;

/// An operation on a priority queue.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Op {
    /// The priority queue.
    pub key: Key,
    /// The action.
    pub action: Action,
}

/// An action on a priority queue.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Action {
    /// Put a value in.
    Insert {
        /// The priority: the value goes behind all others with a smaller or the same one.
        priority: u64,
        /// The value.
        value: u64,
    },
    /// Take the first value out.
    TakeMin,
}

impl Spec for PriorityQueue {
    type Op = Op;
    type Ret = Ret;
    /// Priorities and values. The first in the queue is the last here.
    type State = Vec<(u64, u64)>;

    fn key(op: &Op) -> Key {
        op.key
    }

    fn apply(state: &mut Vec<(u64, u64)>, op: &Op) -> Ret {
        match op.action {
            Action::Insert { priority, value } => {
                let at = state.partition_point(|&(other, _)| other > priority);
                state.insert(at, (priority, value));
                Ret::Done
            }
            Action::TakeMin => Ret::Value(state.pop().map(|(_, value)| value)),
        }
    }

    fn is_read(_: &Op) -> bool {
        false
    }

    fn semantics<'a>(op: &'a Op, ret: Option<&'a Ret>) -> Semantics<'a> {
        match (&op.action, ret) {
            (&Action::Insert { priority, value }, None | Some(Ret::Done)) => {
                Semantics::Ranked(priority, Passage::In(value))
            }
            (Action::TakeMin, Some(Ret::Value(value))) => {
                Semantics::Ranked(0, value.map_or(Passage::Empty, Passage::Out))
            }
            (Action::TakeMin, None) => Semantics::Ranked(0, Passage::UnrecordedResults),
            _ => Semantics::Opaque,
        }
    }
}

impl fmt::Display for Op {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.action {
            Action::Insert { priority, value } => write!(f, "insert {} {priority} {value}", self.key),
            Action::TakeMin => write!(f, "take-min {}", self.key),
        }
    }
}
