//! A counter that goes up and down.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::semantics::Semantics;
use super::{Footprint, Spec};
use crate::base::id::Key;

/// A counter that starts at 0 and can be negative.
#[derive(Clone, Debug)]
pub struct SignedCounter;

/// An operation on a counter.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Op {
    /// The counter.
    pub key: Key,
    /// The action.
    pub action: Action,
}

/// An action on a counter.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Action {
    /// Read it.
    Read,
    /// Add this much to it, and return the sum.
    Add(i32),
}

/// The value of the counter after the operation.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Ret(pub i64);

impl Spec for SignedCounter {
    type Op = Op;
    type Ret = Ret;
    type State = i64;

    fn key(op: &Op) -> Key {
        op.key
    }

    fn apply(state: &mut i64, op: &Op) -> Ret {
        if let Action::Add(amount) = op.action {
            *state += i64::from(amount);
        }
        Ret(*state)
    }

    fn is_read(op: &Op) -> bool {
        op.action == Action::Read
    }

    fn footprint(op: &Op, ret: Option<&Ret>) -> Footprint<i64> {
        match (&op.action, ret) {
            (Action::Read, Some(Ret(sum))) => Footprint::Finds(*sum),
            (Action::Add(amount), Some(Ret(sum))) => Footprint::Finds(sum - i64::from(*amount)),
            (_, None) => Footprint::Unclear,
        }
    }

    fn semantics<'a>(op: &'a Op, ret: Option<&'a Ret>) -> Semantics<'a> {
        let amount = if let Action::Add(amount) = op.action { amount.into() } else { 0 };
        Semantics::Sum { amount, found: ret.map(|&Ret(sum)| i128::from(sum) - amount) }
    }
}

impl fmt::Display for Op {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.action {
            Action::Read => write!(f, "read {}", self.key),
            Action::Add(amount) => write!(f, "add {} {amount}", self.key),
        }
    }
}

impl fmt::Display for Ret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
