//! A set: elements are added, removed and looked up independently of each other; or all are read at
//! once.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::Spec;
use super::semantics::{Access, Semantics};
use crate::base::id::Key;

/// A set, empty at first.
#[derive(Clone, Debug)]
pub struct Set;

/// An operation on a set.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Op {
    /// The set.
    pub key: Key,
    /// The action.
    pub action: Action,
}

/// An action on a set.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Action {
    /// Add this element.
    Add(u64),
    /// Remove this element.
    Remove(u64),
    /// Look up this element.
    Contains(u64),
    /// Read all elements.
    Read,
}

/// The result of an operation on a set.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Ret {
    /// Whether an addition or a removal changed the set, or whether the element is there.
    Bool(bool),
    /// All elements.
    Elements(BTreeSet<u64>),
}

impl Spec for Set {
    type Op = Op;
    type Ret = Ret;
    type State = BTreeSet<u64>;

    fn key(op: &Op) -> Key {
        op.key
    }

    fn apply(state: &mut BTreeSet<u64>, op: &Op) -> Ret {
        match &op.action {
            Action::Add(element) => Ret::Bool(state.insert(*element)),
            Action::Remove(element) => Ret::Bool(state.remove(element)),
            Action::Contains(element) => Ret::Bool(state.contains(element)),
            Action::Read => Ret::Elements(state.clone()),
        }
    }

    fn is_read(op: &Op) -> bool {
        matches!(op.action, Action::Contains(_) | Action::Read)
    }

    /// Elements are independent of each other, unless an operation reads them all.
    fn part(op: &Op) -> Option<u64> {
        match op.action {
            Action::Add(element) | Action::Remove(element) | Action::Contains(element) => Some(element),
            Action::Read => None,
        }
    }

    fn semantics<'a>(op: &'a Op, ret: Option<&'a Ret>) -> Semantics<'a> {
        let read = |element, present: bool| Access::Read(None, element, present.then_some(1));
        let write = |element, present: bool| Access::Write(None, element, present.then_some(1));
        Semantics::Entries(match (&op.action, ret) {
            (&Action::Add(element), None) => vec![write(element, true)],
            (&Action::Remove(element), None) => vec![write(element, false)],
            (&Action::Add(element), Some(&Ret::Bool(added))) => vec![read(element, !added), write(element, true)],
            (&Action::Remove(element), Some(&Ret::Bool(removed))) => {
                vec![read(element, removed), write(element, false)]
            }
            (&Action::Contains(element), Some(&Ret::Bool(present))) => vec![read(element, present)],
            (Action::Read, Some(Ret::Elements(elements))) => {
                elements.iter().map(|&element| read(element, true)).chain([Access::ReadRest(None)]).collect()
            }
            _ => return Semantics::Opaque,
        })
    }
}

impl fmt::Display for Op {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.action {
            Action::Add(element) => write!(f, "add {} {element}", self.key),
            Action::Remove(element) => write!(f, "remove {} {element}", self.key),
            Action::Contains(element) => write!(f, "contains {} {element}", self.key),
            Action::Read => write!(f, "read {}", self.key),
        }
    }
}

impl fmt::Display for Ret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Ret::Bool(answer) => answer.fmt(f),
            Ret::Elements(elements) => {
                f.write_str("{")?;
                for (place, element) in elements.iter().enumerate() {
                    write!(f, "{}{element}", if place == 0 { "" } else { " " })?;
                }
                f.write_str("}")
            }
        }
    }
}
