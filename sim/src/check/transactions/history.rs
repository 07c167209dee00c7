//! Histories of transactions, as clients saw them: the input of the check.

/// The name of a transaction, unique in its history.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct TransactionId(pub u64);

/// A client that runs one transaction after another. Jepsen calls it a process, others a session.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Process(pub u64);

/// The name of an object.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Key(pub u64);

/// A value that is appended or written. Invariant: on one key, each value is written at most once
/// in a history.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Value(pub u64);

/// One transaction as its client saw it. `O` is [`ListOp`] or [`RegisterOp`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Transaction<O> {
    /// The name.
    pub id: TransactionId,
    /// The process that ran it.
    pub process: Process,
    /// Its operations, in order.
    pub ops: Vec<O>,
    /// When its client invoked it: a position among all invocations and completions of the history.
    /// No two are equal.
    pub invoked: u64,
    /// The outcome.
    pub outcome: Outcome,
}

/// The outcome of a transaction, as far as its client knows.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// It took effect.
    Committed {
        /// When its client knew: a position in the same order as that of invocations, after its
        /// own.
        completed: u64,
    },
    /// It certainly had no effect.
    Aborted,
    /// It may take effect at any time after its invocation, or never. If a transaction that took
    /// effect has read from it, it did.
    Unknown,
}

/// An operation on an append-only list. Every list is empty at first.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ListOp {
    /// Appends a value.
    Append {
        /// The list.
        key: Key,
        /// The value.
        value: Value,
    },
    /// Returns the list.
    Read {
        /// The list.
        key: Key,
        /// The values, in the order of the appends. `None` if the client never received the
        /// response.
        list: Option<Vec<Value>>,
    },
}

/// An operation on a register. Every register is nil at first.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RegisterOp {
    /// Replaces the value, whatever it was.
    Write {
        /// The register.
        key: Key,
        /// The new value.
        value: Value,
    },
    /// Returns the value.
    Read {
        /// The register.
        key: Key,
        /// The value; `Some(None)` is nil. `None` if the client never received the response.
        value: Option<Option<Value>>,
    },
}

/// The common part of both kinds of operations.
pub(super) trait Op {
    /// Whether a read returns all earlier writes.
    const IS_LIST: bool;

    /// Returns the newest value that a read returned, if its result is known.
    fn newest(&self) -> Option<Option<Value>>;
    /// Returns the object.
    fn key(&self) -> Key;
    /// Returns the value that is appended or written, if this is no read.
    fn written(&self) -> Option<Value>;
    /// Returns the size for the limit of the check: 1, plus the length of a list.
    fn size(&self) -> usize;
}

impl Op for ListOp {
    const IS_LIST: bool = true;

    fn newest(&self) -> Option<Option<Value>> {
        let ListOp::Read { list, .. } = self else { return None };
        Some(list.as_ref()?.last().copied())
    }

    fn key(&self) -> Key {
        let (ListOp::Append { key, .. } | ListOp::Read { key, .. }) = self;
        *key
    }

    fn written(&self) -> Option<Value> {
        match self {
            ListOp::Append { value, .. } => Some(*value),
            ListOp::Read { .. } => None,
        }
    }

    fn size(&self) -> usize {
        match self {
            ListOp::Append { .. } | ListOp::Read { list: None, .. } => 1,
            ListOp::Read { list: Some(list), .. } => 1 + list.len(),
        }
    }
}

impl Op for RegisterOp {
    const IS_LIST: bool = false;

    fn newest(&self) -> Option<Option<Value>> {
        let RegisterOp::Read { value, .. } = self else { return None };
        *value
    }

    fn key(&self) -> Key {
        let (RegisterOp::Write { key, .. } | RegisterOp::Read { key, .. }) = self;
        *key
    }

    fn written(&self) -> Option<Value> {
        match self {
            RegisterOp::Write { value, .. } => Some(*value),
            RegisterOp::Read { .. } => None,
        }
    }

    fn size(&self) -> usize {
        1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_there_is_to_look_at_is_counted() {
        let (key, value) = (Key(1), Value(1));
        let read = |list| ListOp::Read { key, list };
        let lists = [ListOp::Append { key, value }, read(None), read(Some(vec![])), read(Some(vec![value; 5]))];
        assert_eq!(lists.map(|op| op.size()), [1, 1, 1, 6]);
        let registers = [RegisterOp::Write { key, value }, RegisterOp::Read { key, value: Some(Some(value)) }];
        assert_eq!(registers.map(|op| op.size()), [1, 1]);
    }
}
