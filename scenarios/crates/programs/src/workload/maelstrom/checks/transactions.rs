//! The check of `txn-rw-register`: the isolation of transactions on registers.

use shaketable_sim::base::id::ClientId;
use shaketable_sim::check::CheckKind;
use shaketable_sim::check::Verdict;
use shaketable_sim::check::transactions::{
    self, Assumptions, Checkable, Decision, Key, Names, Process, RegisterOp, Transaction, TransactionId, Value,
};
use shaketable_sim::spec::history::Outcome;
use shaketable_sim::spec::register;

use super::{Checked, Entry, Rules, inconclusive, require, result, violation};
use crate::workload::maelstrom::operations::{Op, Ret};

/// Names transactions as the operations of a history.
struct OperationNames<'h>(&'h [Entry]);

impl Names for OperationNames<'_> {
    fn transaction(&self, id: TransactionId) -> String {
        self.0[id.0 as usize].id.to_string()
    }

    fn process(&self, process: Process) -> String {
        ClientId::at(process.0 as usize).to_string()
    }
}

fn transaction((index, operation): (u64, &Entry)) -> Transaction<RegisterOp> {
    let steps = if let Op::Transaction(steps) = &operation.op { steps.as_slice() } else { &[] };
    let mut values = if let Some(Ret::Read(values)) = result(operation) { values.iter() } else { [].iter() };
    let step = |step: &register::Op| {
        let key = Key(step.key.index() as u64 + 1);
        match step.action {
            register::Action::Read => RegisterOp::Read { key, value: values.next().map(|value| value.map(Value)) },
            register::Action::Write(value) => RegisterOp::Write { key, value: Value(value) },
        }
    };
    Transaction {
        id: TransactionId(index),
        process: Process(operation.id.client.index() as u64),
        ops: steps.iter().map(step).collect(),
        invoked: operation.invoked.order.into(),
        outcome: match operation.outcome {
            Outcome::Ok { returned, .. } => transactions::Outcome::Committed { completed: returned.order.into() },
            Outcome::Failed => transactions::Outcome::Aborted,
            Outcome::Unknown => transactions::Outcome::Unknown,
        },
    }
}

pub(in crate::workload::maelstrom) fn registers(history: &[Entry], rules: &Rules) -> Checked {
    let transactions: Vec<_> = (0..).zip(history).map(transaction).collect();
    let decision = RegisterOp::decide(&transactions, Assumptions::default(), rules.isolation, rules.budget);
    let names = OperationNames(history);
    match decision.map_err(|error| inconclusive(error.to_string()))? {
        Decision::Holds | Decision::NothingFound => {}
        Decision::Violated(found) => {
            let story = found.tell(&names).iter().map(|line| line.trim_start().to_owned()).collect();
            let about: Vec<&Entry> = found.evidence.transactions().iter().map(|id| &history[id.0 as usize]).collect();
            let anomaly = found.name.replace(' ', "-");
            return Err(Box::new(Verdict::Violation(violation(CheckKind::Isolation, &anomaly, story, &about))));
        }
        Decision::LeftOut(keys) => return Err(inconclusive(keys[0].tell(&names))),
        Decision::Exhausted(reason) => {
            let why = Decision::describe_limit(reason);
            return Err(inconclusive(format!("{why} (the limits are `states` and `bytes` in [check])")));
        }
    }
    let has_read = |operation| matches!(result(operation), Some(Ret::Read(values)) if !values.is_empty());
    require(history.iter().any(has_read), "no transaction with a read succeeded")
}

#[cfg(test)]
mod tests {
    use shaketable_sim::check::transactions::Isolation;

    use super::super::testing::{history, judge, rules, summary};
    use super::*;

    #[test]
    fn the_level_of_the_plan_decides() {
        assert_eq!(judge(registers, &["1 write k1 1 → read []", "2 read k1, read k2 → read [1,null]"]), "pass");
        let stale = ["1 write k1 1 → read []", "2 read k1 → read [null]"];
        let found = judge(registers, &stale);
        assert!(found.starts_with("isolation/G-single") && found.ends_with("[1, 2]"), "{found}");
        let at = |level, lines: &[&str]| {
            summary(registers(&history(lines), &Rules { isolation: Isolation::named(level).unwrap(), ..rules() }))
        };
        assert_eq!(at("serializable", &stale), "pass");
        let fractured = ["1 write k1 1, write k2 1 → read []", "2 read k1, read k2 → read [null,1]"];
        assert_eq!(at("monotonic-atomic-view", &fractured), "pass");
        assert_eq!(at("read-atomic", &fractured), "isolation/fractured-read [1, 2]");
    }

    #[test]
    fn only_a_failed_write_must_stay_invisible() {
        assert_eq!(judge(registers, &["1 write k1 1 → unknown", "2 read k1 → read [1]"]), "pass");
        assert_eq!(judge(registers, &["1 write k1 1 → failed", "2 read k1 → read [1]"]), "isolation/G1a [1, 2]");
    }

    #[test]
    fn a_history_without_reads_or_with_ambiguous_writes_is_inconclusive() {
        assert!(judge(registers, &["1 write k1 1 → read []"]).starts_with("inconclusive: nothing was checked"));
        assert!(judge(registers, &["1 write k1 1 → read []"; 2]).starts_with("inconclusive: k1 is not checked"));
    }
}
