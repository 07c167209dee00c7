//! Rewrites generated operations to use small values, as Maelstrom's workloads do.
//!
//! The values of a key count from 1, and a new key replaces it after a number of writes. The key
//! that a generator has picked selects one of the keys that are in use at the time.

use shaketable_sim::base::id::Key;
use shaketable_sim::param::Value;
use shaketable_sim::protocol::Setting;
use shaketable_sim::spec::any::{self, Any};
use shaketable_sim::spec::history::Operation;
use shaketable_sim::spec::{kv, list, register};

use super::operations::{Maelstrom, Op};
use crate::spec::maelstrom::Options;

/// `lin-kv` writes the values below this.
const KV_VALUES: u64 = 5;

/// The number of keys that the type [`Key`] can name.
const MAX_KEYS: usize = u16::MAX as usize - 1;

#[derive(Clone, Copy)]
pub(super) struct SmallValues {
    /// The number of keys in use. The successor of a key is this much higher.
    keys: usize,
    writes_per_key: u64,
}

impl SmallValues {
    /// Returns `None` unless the run generates operations with small values.
    pub(super) fn of(setting: &Setting<'_>) -> Option<SmallValues> {
        let writes_per_key = Options::of(setting.args)?.writes_per_key.filter(|_| setting.script.is_none())?;
        let keys = if let Some(&Value::Count(keys)) = setting.plan.clients.mix.get("keys") { keys } else { 1 };
        Some(SmallValues { keys: keys as usize, writes_per_key })
    }

    /// Returns the key to use instead of `picked`, and the number of this write to it. `written`
    /// has the keys of all writes so far, the latest first.
    fn place(self, picked: Key, is_write: bool, written: impl Iterator<Item = Key>) -> (Key, u64) {
        let slot = picked.index() % self.keys;
        let mut written = written.filter(|key| key.index() % self.keys == slot);
        let Some(latest) = written.next() else { return (Key::at(slot), 1) };
        let (writes, next) = (1 + written.take_while(|&key| key == latest).count() as u64, latest.index() + self.keys);
        if is_write && writes >= self.writes_per_key && next < MAX_KEYS {
            (Key::at(next), 1)
        } else {
            (latest, writes + 1)
        }
    }

    /// Returns the part of a `kafka` history in which a log has been in use.
    pub(super) fn lifetime(self, log: Key, history: &[Operation<Maelstrom>]) -> &[Operation<Maelstrom>] {
        let is_older =
            |send: &Operation<_>| matches!(send.op, Op::Send(key, _) if key.index() + self.keys == log.index());
        &history[history.iter().rposition(is_older).unwrap_or(0)..]
    }

    pub(super) fn rewrite(self, op: Op, history: &[Operation<Maelstrom>]) -> Op {
        let earlier = || history.iter().rev().map(|operation| &operation.op);
        let sent = || earlier().filter_map(|op| if let Op::Send(key, _) = op { Some(*key) } else { None });
        let log = |picked| self.place(picked, false, sent()).0;
        let element = || {
            let added = |op: &Op| if let Op::Broadcast(last) | Op::Add(last) = op { Some(last + 1) } else { None };
            earlier().find_map(added).unwrap_or(0)
        };
        match op {
            Op::Broadcast(_) => Op::Broadcast(element()),
            Op::Add(_) => Op::Add(element()),
            Op::Send(picked, _) => {
                let (key, message) = self.place(picked, true, sent());
                Op::Send(key, message)
            }
            Op::Poll(logs) => Op::Poll(logs.into_iter().map(|(key, offset)| (log(key), offset)).collect()),
            Op::Commit(logs) => Op::Commit(logs.into_iter().map(|(key, offset)| (log(key), offset)).collect()),
            Op::ListCommitted(keys) => Op::ListCommitted(keys.into_iter().map(log).collect()),
            Op::Transaction(mut steps) => {
                for index in 0..steps.len() {
                    let before = earlier().map(|op| if let Op::Transaction(steps) = op { &steps[..] } else { &[] });
                    let before = [&steps[..index]].into_iter().chain(before).flat_map(|steps| steps.iter().rev());
                    let is_write = |step: &register::Op| step.action != register::Action::Read;
                    let written = before.filter(|step| is_write(step)).map(|step| step.key);
                    let (key, number) = self.place(steps[index].key, is_write(&steps[index]), written);
                    steps[index].key = key;
                    if let register::Action::Write(value) = &mut steps[index].action {
                        *value = number;
                    }
                }
                Op::Transaction(steps)
            }
            Op::Echo(_) | Op::Generate | Op::Read => op,
        }
    }

    /// Rewrites an operation of `lin-kv` or `txn-list-append`.
    pub(super) fn rewrite_builtin(self, op: &mut any::Op, history: &[Operation<Any>]) {
        let earlier = || history.iter().rev().map(|operation| &operation.op);
        match op {
            any::Op::Kv(kv::Op { key, action }) => {
                let written = earlier().filter_map(|op| match op {
                    any::Op::Kv(op) if op.action != kv::Action::Get => Some(op.key),
                    _ => None,
                });
                (*key, _) = self.place(*key, *action != kv::Action::Get, written);
                if let kv::Action::Put(value) | kv::Action::Cas { new: value, .. } = action {
                    *value %= KV_VALUES;
                }
            }
            any::Op::Lists(transaction) => {
                let steps = &mut transaction.steps;
                for index in 0..steps.len() {
                    let before = earlier().map(|op| if let any::Op::Lists(op) = op { &op.steps[..] } else { &[] });
                    let before = [&steps[..index]].into_iter().chain(before).flat_map(|steps| steps.iter().rev());
                    let is_write = |step: &list::Op| step.action != list::Action::Read;
                    let written = before.filter(|step| is_write(step)).map(|step| step.key);
                    let (key, number) = self.place(steps[index].key, is_write(&steps[index]), written);
                    steps[index].key = key;
                    if let list::Action::Append(item) = &mut steps[index].action {
                        *item = number;
                    }
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::checks::testing::history;
    use super::*;

    const SMALL: SmallValues = SmallValues { keys: 2, writes_per_key: 2 };

    fn rewritten(op: &str, lines: &[&str]) -> String {
        SMALL.rewrite(op.parse().unwrap(), &history(lines)).to_string()
    }

    #[test]
    fn elements_count_from_zero() {
        assert_eq!(rewritten("broadcast 1000001", &[]), "broadcast 0");
        assert_eq!(rewritten("add 1000001", &["1 add 0 → failed", "2 read → unknown"]), "add 1");
    }

    #[test]
    fn a_write_beyond_the_limit_starts_the_next_key() {
        let sent = ["1 send k1 1 → offset 0", "2 send k2 1 → offset 0", "3 send k1 2 → unknown"];
        assert_eq!(rewritten("send k2 99", &sent), "send k2 2");
        assert_eq!(rewritten("send k1 99", &sent), "send k3 1");
        assert_eq!(rewritten("poll k1 0", &sent), "poll k1 0");
        assert_eq!(rewritten("poll k1 0 k2 0", &[&sent[..], &["4 send k3 1 → offset 0"]].concat()), "poll k2 0 k3 0");
        assert_eq!(
            rewritten("write k1 99, read k1, write k1 98, read k1", &["1 write k1 1, read k1 → unknown"]),
            "write k1 2, read k1, write k3 1, read k3"
        );
    }

    #[test]
    fn the_last_key_is_never_replaced() {
        let last = Key::at(MAX_KEYS - 1);
        assert_eq!(SMALL.place(last, true, [last; 2].into_iter()), (last, 3));
    }
}
