//! A stack: last in, first out.

use std::fmt;

use serde::{Deserialize, Serialize};

pub use super::queue::Ret;
use super::{Discipline, Footprint, Passage, Spec};
use crate::base::id::Key;

/// An unbounded stack, empty at first.
#[derive(Clone, Debug)]
pub struct Stack;

/// An operation on a stack.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Op {
    /// The stack.
    pub key: Key,
    /// The action.
    pub action: Action,
}

/// An action on a stack.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Action {
    /// Put this value on top.
    Push(u64),
    /// Take the value on top out.
    Pop,
}

impl Spec for Stack {
    type Op = Op;
    type Ret = Ret;
    type State = Vec<u64>;

    fn key(op: &Op) -> Key {
        op.key
    }

    fn apply(state: &mut Vec<u64>, op: &Op) -> Ret {
        match op.action {
            Action::Push(value) => {
                state.push(value);
                Ret::Done
            }
            Action::Pop => Ret::Value(state.pop()),
        }
    }

    fn is_read(_: &Op) -> bool {
        false
    }

    fn footprint(op: &Op, ret: Option<&Ret>) -> Footprint<Vec<u64>> {
        let passage = match (&op.action, ret) {
            (Action::Push(value), None | Some(Ret::Done)) => Passage::In(*value),
            (Action::Pop, Some(Ret::Value(Some(value)))) => Passage::Out(*value),
            (Action::Pop, Some(Ret::Value(None))) => Passage::Empty,
            (Action::Pop, None) => Passage::UnrecordedResults,
            (Action::Push(_), Some(Ret::Value(_))) | (Action::Pop, Some(Ret::Done)) => return Footprint::Unclear,
        };
        Footprint::Passes(Discipline::Stack, passage)
    }
}

impl fmt::Display for Op {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.action {
            Action::Push(value) => write!(f, "push {} {value}", self.key),
            Action::Pop => write!(f, "pop {}", self.key),
        }
    }
}
