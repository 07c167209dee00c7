//! A cell: read, written, compared and set, where "nothing" is a value like any other.
//!
//! It corresponds to a [register](super::register) or an entry of a [map](super::kv) whose clients
//! may also write nothing, compare with it, and replace something by it. Histories of other systems
//! do this.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::{Footprint, Spec};
use crate::base::id::Key;

/// A cell that holds a value, or nothing, as it does at first.
#[derive(Clone, Debug)]
pub struct Cell;

/// An operation on a cell.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Op {
    /// The cell.
    pub key: Key,
    /// The action.
    pub action: Action,
}

/// An action on a cell.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Action {
    /// Read it.
    Read,
    /// Write this to it.
    Write(Option<u64>),
    /// Write something to it if it holds the expected content.
    Cas {
        /// The expected content.
        expect: Option<u64>,
        /// The new content.
        new: Option<u64>,
    },
}

/// The result of an operation on a cell.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Ret {
    /// The content.
    Value(Option<u64>),
    /// The write is done.
    Done,
    /// Whether the cell held the expected content, which has been replaced.
    Swapped(bool),
}

impl Spec for Cell {
    type Op = Op;
    type Ret = Ret;
    type State = Option<u64>;

    #[inline]
    fn key(op: &Op) -> Key {
        op.key
    }

    fn apply(state: &mut Option<u64>, op: &Op) -> Ret {
        match op.action {
            Action::Read => Ret::Value(*state),
            Action::Write(value) => {
                *state = value;
                Ret::Done
            }
            Action::Cas { expect, new } => {
                let matches = *state == expect;
                if matches {
                    *state = new;
                }
                Ret::Swapped(matches)
            }
        }
    }

    #[inline]
    fn is_read(op: &Op) -> bool {
        op.action == Action::Read
    }

    fn footprint(op: &Op, ret: Option<&Ret>) -> Footprint<Option<u64>> {
        match (&op.action, ret) {
            (Action::Write(value), _) => Footprint::Overwrites(*value),
            (Action::Read, Some(Ret::Value(value))) => Footprint::Finds(*value),
            (Action::Cas { expect, .. }, Some(Ret::Swapped(true))) => Footprint::Finds(*expect),
            (Action::Cas { expect, .. }, Some(Ret::Swapped(false))) => Footprint::Misses(*expect),
            (Action::Cas { expect, .. }, None) => Footprint::Changes(*expect),
            (Action::Read | Action::Cas { .. }, _) => Footprint::Unclear,
        }
    }
}

/// A value, or `none`.
struct Held(Option<u64>);

impl fmt::Display for Held {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Some(value) => value.fmt(f),
            None => f.write_str("none"),
        }
    }
}

impl fmt::Display for Op {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.action {
            Action::Read => write!(f, "read {}", self.key),
            Action::Write(value) => write!(f, "write {} {}", self.key, Held(value)),
            Action::Cas { expect, new } => write!(f, "cas {} {}→{}", self.key, Held(expect), Held(new)),
        }
    }
}

impl fmt::Display for Ret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Ret::Value(value) => Held(*value).fmt(f),
            Ret::Done => f.write_str("ok"),
            Ret::Swapped(true) => f.write_str("swapped"),
            Ret::Swapped(false) => f.write_str("differs"),
        }
    }
}
