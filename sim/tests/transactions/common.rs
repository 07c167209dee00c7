//! Helpers for the tests of both tiers.
#![allow(dead_code)] // Each tier uses a part.

use shaketable_sim::check::transactions::{
    Key, ListOp, Outcome, Process, RegisterOp, Transaction, TransactionId, Value,
};

pub(super) type Lists = Vec<Transaction<ListOp>>;
pub(super) type Registers = Vec<Transaction<RegisterOp>>;

/// Returns a transaction that committed. If it has no process, its index is its process.
pub(super) fn committed<O>(id: u64, process: u64, ops: Vec<O>, (invoked, completed): (u64, u64)) -> Transaction<O> {
    let outcome = Outcome::Committed { completed };
    Transaction { id: TransactionId(id), process: Process(process), ops, invoked, outcome }
}

/// Returns the same operations on registers: the value is the end of the list.
pub(super) fn as_registers(history: &[Transaction<ListOp>]) -> Registers {
    let op = |op: &ListOp| match op {
        ListOp::Append { key, value } => RegisterOp::Write { key: *key, value: *value },
        ListOp::Read { key, list } => {
            RegisterOp::Read { key: *key, value: list.as_ref().map(|list| list.last().copied()) }
        }
    };
    let transaction = |of: &Transaction<ListOp>| Transaction {
        id: of.id,
        process: of.process,
        ops: of.ops.iter().map(op).collect(),
        invoked: of.invoked,
        outcome: of.outcome,
    };
    history.iter().map(transaction).collect()
}

pub(super) fn append(key: u64, value: u64) -> ListOp {
    ListOp::Append { key: Key(key), value: Value(value) }
}

pub(super) fn read(key: u64, list: &[u64]) -> ListOp {
    ListOp::Read { key: Key(key), list: Some(list.iter().map(|&value| Value(value)).collect()) }
}
