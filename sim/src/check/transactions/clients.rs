//! The transactions of a run's clients, and violations told in their terms.

use super::decision::Violation;
use super::history::{Key, ListOp, Outcome, Process, Transaction, TransactionId, Value};
use super::text::Names;
use crate::base::id::{ClientId, OpId};
use crate::spec::history::Operation;
use crate::spec::{Spec, history, list, lists};

/// Returns the history of a run as one of transactions, each named by its index from 0. Returns
/// `None` if an operation [is none](Spec::transaction).
pub fn of_clients<S: Spec>(history: &[Operation<S>]) -> Option<Vec<Transaction<ListOp>>> {
    let transaction = |(place, operation): (u64, &Operation<S>)| {
        let (ret, outcome) = match &operation.outcome {
            history::Outcome::Ok { ret, returned } => {
                (Some(ret), Outcome::Committed { completed: returned.order.into() })
            }
            history::Outcome::Failed => (None, Outcome::Aborted),
            history::Outcome::Unknown => (None, Outcome::Unknown),
        };
        let (op, ret) = S::transaction(&operation.op, ret)?;
        Some(Transaction {
            id: TransactionId(place),
            process: Process(operation.id.client.index() as u64),
            ops: ops(op, ret),
            invoked: operation.invoked.order.into(),
            outcome,
        })
    };
    (0..).zip(history).map(transaction).collect()
}

fn ops(op: lists::Op, ret: Option<lists::Ret>) -> Vec<ListOp> {
    let mut read = ret.map(|lists::Ret(lists)| lists.into_vec().into_iter());
    let step = |list::Op { key, action }: list::Op| {
        let key = Key(key.index() as u64);
        match action {
            list::Action::Append(item) => ListOp::Append { key, value: Value(item) },
            list::Action::Read => {
                let items = read.as_mut().and_then(Iterator::next);
                ListOp::Read { key, list: items.map(|items| items.into_iter().map(Value).collect()) }
            }
        }
    };
    op.steps.into_iter().map(step).collect()
}

/// The names of the operations of a history.
struct OperationNames<'h>(&'h [OpId]);

impl Names for OperationNames<'_> {
    fn transaction(&self, id: TransactionId) -> String {
        self.0[id.0 as usize].to_string()
    }

    fn key(&self, key: Key) -> String {
        crate::base::id::Key::at(key.0 as usize).to_string()
    }

    fn process(&self, process: Process) -> String {
        ClientId::at(process.0 as usize).to_string()
    }
}

/// Returns the property that an anomaly violates, as signatures have it, and the lines that explain
/// it. `operations` names the operations of the history.
pub(crate) fn violation(finding: &Violation, operations: &[OpId]) -> (String, Vec<String>) {
    let lines = finding.tell(&OperationNames(operations));
    (finding.name.replace(' ', "-"), lines.into_iter().map(|line| line.trim_start().to_owned()).collect())
}
