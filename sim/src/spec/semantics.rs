//! Descriptions of operations in terms of data structures for which the linearizability check has
//! faster algorithms than its general search.

use super::Passage;

/// The effect of an operation on a well-known data structure, and what its result reveals.
///
/// A description must be exact: the operation is legal in the same states as by
/// [`Spec::apply`](super::Spec::apply), and changes them in the same way.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Semantics<'a> {
    /// There is no description.
    Opaque,
    /// An operation on a sum that starts at 0.
    Sum {
        /// The amount that it adds.
        amount: i128,
        /// The sum before the addition, if the result reveals it.
        found: Option<i128>,
    },
    /// An operation on a sequence that starts empty.
    Sequence(Edit, Items<'a>),
    /// A transaction on entries that start empty. If the operation has no result, its reads are a
    /// condition: unless they hold, it changes nothing.
    Entries(Vec<Access>),
    /// An operation on a priority queue that starts empty, with the priority of an inserted value.
    Ranked(u64, Passage),
}

/// An operation on a sequence.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Edit {
    /// It found exactly these items.
    Read,
    /// It replaces the sequence with these items.
    Replace,
    /// It appends these items.
    Append,
}

/// The items of a sequence.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Items<'a> {
    /// The bytes of a string.
    Bytes(&'a [u8]),
    /// The elements of a list.
    Numbers(&'a [u64]),
}

impl Items<'_> {
    pub(crate) fn len(self) -> usize {
        match self {
            Items::Bytes(items) => items.len(),
            Items::Numbers(items) => items.len(),
        }
    }

    pub(crate) fn at(self, index: usize) -> u64 {
        match self {
            Items::Bytes(items) => items[index].into(),
            Items::Numbers(items) => items[index],
        }
    }
}

/// A group of entries. `None` is the main table, which is all that most objects need.
pub type Table = Option<u64>;

/// A step of a transaction. An entry is named by a table and a number, and `None` is an empty one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Access {
    /// It found this value in an entry.
    Read(Table, u64, Option<u64>),
    /// It writes this value to an entry.
    Write(Table, u64, Option<u64>),
    /// It found all entries of a table empty, except for those of its earlier steps.
    ReadRest(Table),
    /// It empties all entries of a table.
    Clear(Table),
}

impl Semantics<'_> {
    /// Returns whether the description of an operation without a result has no condition, so that
    /// it also describes the operation if that certainly took effect.
    pub(super) fn is_unconditional(&self) -> bool {
        match self {
            Semantics::Entries(steps) => steps.iter().all(|step| matches!(step, Access::Write(..) | Access::Clear(_))),
            Semantics::Ranked(_, passage) => matches!(passage, Passage::In(_)),
            Semantics::Opaque | Semantics::Sum { .. } | Semantics::Sequence(..) => true,
        }
    }
}
