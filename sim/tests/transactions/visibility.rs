//! Compares the levels that are decided one at a time with their definitions: some order of the
//! transactions, and some set of visible ones for each, explain all reads (Cerone, Bernardi,
//! Gotsman 2015).

use shaketable_sim::base::rng::{Seed, Stream};
use shaketable_sim::check::linearizable::{Budget, Reason};
use shaketable_sim::check::transactions::{
    Assumptions, Checkable, Decision, Isolation, Key, Level, ListOp, Outcome, RegisterOp, Seen, Transaction, Value,
};

use crate::scale::sample;
use crate::transactions::brute::{Execute, State, precedes};
use crate::transactions::evidence::{Fact, assert_cycles_are_true, values};
use crate::transactions::{Lists, Registers, append, as_registers, committed, differential, read};

const AMPLE: Budget = Budget { states: 1_000_000, bytes: 100_000_000 };

fn decide<O: Checkable>(level: &str, history: &[Transaction<O>]) -> Decision {
    let isolation = Isolation::named(level).expect("it is a level");
    O::decide(history, Assumptions::default(), isolation, AMPLE).expect("it meets the preconditions")
}

/// The search for an explanation. Sets of transactions are bit masks of places in `order`.
struct Definition<'h, O> {
    level: Isolation,
    /// The transactions so far, each with those that it sees.
    order: Vec<(&'h Transaction<O>, u32)>,
}

impl<'h, O: Execute + Fact> Definition<'h, O> {
    fn holds(level: &str, history: &'h [Transaction<O>]) -> bool {
        let left: Vec<_> = history.iter().filter(|of| of.outcome != Outcome::Aborted).collect();
        Definition { level: Isolation::named(level).expect("it is a level"), order: Vec::new() }.place(&left)
    }

    fn place(&mut self, left: &[&'h Transaction<O>]) -> bool {
        left.iter().all(|of| of.outcome == Outcome::Unknown)
            || (0..left.len()).any(|next| {
                let mut rest = left.to_vec();
                let transaction = rest.remove(next);
                !rest.iter().any(|other| self.in_session(other, transaction))
                    && (0..1 << self.order.len()).any(|visible| {
                        if !self.may_see(transaction, visible) || !self.explains(&transaction.ops, 0, visible) {
                            return false;
                        }
                        self.order.push((transaction, visible));
                        let found = self.place(&rest);
                        self.order.pop();
                        found
                    })
            })
    }

    fn in_session(&self, one: &Transaction<O>, other: &Transaction<O>) -> bool {
        self.level == Isolation::Causal && precedes(Level::StrongSessionSerializable, one, other)
    }

    fn may_see(&self, transaction: &Transaction<O>, visible: u32) -> bool {
        let is_transitive = !matches!(self.level, Isolation::MonotonicAtomicView | Isolation::ReadAtomic);
        let orders_writers = matches!(self.level, Isolation::ConsistentView | Isolation::ParallelSnapshotIsolation);
        let writes = |key| transaction.ops.iter().any(|op| op.writes() == Some(key));
        (0..).zip(&self.order).all(|(place, (other, inherited))| match visible >> place & 1 {
            1 => !is_transitive || inherited & !visible == 0,
            _ => {
                let conflicts = orders_writers && other.ops.iter().filter_map(O::writes).any(writes);
                !conflicts && !self.in_session(other, transaction)
            }
        })
    }

    /// Returns the state after the writes of some transactions, and of some operations.
    fn state(&self, visible: u32, own: &[O]) -> State {
        let others = (0..).zip(&self.order).filter(|(place, _)| visible >> place & 1 == 1);
        let mut state = State::new();
        for op in others.flat_map(|(_, (other, _))| &other.ops).chain(own).filter(|op| op.writes().is_some()) {
            op.execute(&mut state);
        }
        state
    }

    /// Returns whether the operations from `next` on return their results.
    fn explains(&self, ops: &[O], next: usize, visible: u32) -> bool {
        let Some(op) = ops.get(next) else { return true };
        // All lists that are read show one order of the appends.
        let is_prefix = match op.saw() {
            Some((key, seen @ Seen::List(_))) => {
                self.state(u32::MAX, &ops[..next]).remove(&key).unwrap_or_default().starts_with(&values(&seen))
            }
            _ => true,
        };
        let may_follow = |later: &u32| match self.level {
            Isolation::MonotonicAtomicView => visible & !later == 0,
            _ => *later == visible,
        };
        is_prefix
            && op.execute(&mut self.state(visible, &ops[..next]))
            && (0..1 << self.order.len()).filter(may_follow).any(|later| self.explains(ops, next + 1, later))
    }
}

/// Returns up to five transactions that read arbitrary committed versions, and never their own.
fn stale(rng: &mut Stream) -> Lists {
    let (mut lists, mut history) = ([const { Vec::new() }; 3], Vec::new());
    let count = rng.between(3, 5);
    let mut times: Vec<u64> = (0..count).collect();
    times.swap(rng.below(count) as usize, rng.below(count) as usize);
    for (id, time) in (0..).zip(times) {
        let (mut ops, first) = (Vec::new(), rng.below(3));
        for key in (first..first + rng.between(1, 3)).map(|key| key % 3) {
            let list: &mut Vec<u64> = &mut lists[key as usize];
            let kind = rng.below(5);
            if kind < 3 {
                ops.push(read(key, &list[..list.len().saturating_sub(rng.below(3) as usize / 2)]));
            }
            if kind > 1 {
                ops.push(append(key, id));
                list.push(id);
            }
        }
        history.push(committed(id, rng.below(3), ops, (2 * time, 2 * time + 1)));
    }
    history.sort_by_key(|transaction| transaction.invoked);
    history
}

/// Returns whether a transaction reads a key after it wrote it.
fn reads_own_key<O: Fact>(transaction: &Transaction<O>) -> bool {
    let is_read_later = |(at, op): (usize, &O)| {
        op.wrote().is_some_and(|(key, _)| transaction.ops[at..].iter().filter_map(O::saw).any(|(read, _)| read == key))
    };
    transaction.ops.iter().enumerate().any(is_read_later)
}

const LEVELS: [&str; 6] = [
    "monotonic-atomic-view",
    "read-atomic",
    "causal-cerone",
    "causal",
    "consistent-view",
    "parallel-snapshot-isolation",
];

/// For each level: how often it held, was violated, and was undecided.
type Counts = [[u32; 3]; LEVELS.len()];

fn compare<O: Checkable + Execute + Fact>(history: &[Transaction<O>], counts: &mut Counts) {
    for (level, counts) in LEVELS.into_iter().zip(counts) {
        // Unlike the reference, these two levels let a transaction miss its own writes.
        if ["monotonic-atomic-view", "consistent-view"].contains(&level) && history.iter().any(reads_own_key) {
            continue;
        }
        match (decide(level, history), Definition::holds(level, history)) {
            (Decision::Holds, true) => counts[0] += 1,
            (Decision::Violated(found), false) => {
                assert_cycles_are_true(&found.evidence, history);
                counts[1] += 1;
            }
            (Decision::NothingFound, _) if LEVELS[4..].contains(&level) => counts[2] += 1,
            (decision, holds) => panic!("{level} holds: {holds}, but {decision:?}\n{history:#?}"),
        }
    }
}

#[test]
fn small_histories_are_decided_as_by_the_definitions_sampled() {
    let (mut lists, mut registers) = (Counts::default(), Counts::default());
    for seed in 0..sample(6_000) {
        let rng = &mut Seed(seed).stream("visibility");
        let history = if seed % 3 == 0 { differential::small(rng) } else { stale(rng) };
        compare(&history, &mut lists);
        compare(&as_registers(&history), &mut registers);
    }
    for counts in [lists, registers] {
        let is_varied =
            |&[holds, violated, open]: &[u32; 3]| holds > sample(500) && violated > sample(150) && open < sample(400);
        assert!(counts.iter().all(is_varied), "{counts:?}");
        // Each level forbids more than the one before.
        assert!(counts[..4].is_sorted_by(|weaker, stronger| weaker[1] < stronger[1]), "{counts:?}");
    }
}

#[test]
fn dependencies_may_have_to_agree_with_processes_or_real_time() {
    let levels = [
        "strong-session-read-uncommitted",
        "strong-read-uncommitted",
        "strong-session-read-committed",
        "strong-read-committed",
    ];
    let violated = |process: u64, first: ListOp, second: ListOp, last: &[u64]| {
        let history = [
            committed(1, 1, vec![first], (0, 1)),
            committed(2, process, vec![second], (2, 3)),
            committed(3, 3, vec![read(0, last)], (4, 5)),
        ];
        levels.map(|level| match decide(level, &history) {
            Decision::Violated(found) => found.name,
            decision => {
                if decision == Decision::Holds {
                    ""
                } else {
                    "undecided"
                }
            }
        })
    };
    assert_eq!(violated(1, append(0, 1), append(0, 2), &[2, 1]), ["G0-process"; 4]);
    assert_eq!(violated(2, append(0, 1), append(0, 2), &[2, 1]), ["", "G0-realtime", "", "G0-realtime"]);
    assert_eq!(violated(1, read(0, &[2]), append(0, 2), &[2]), ["", "", "G1c-process", "G1c-process"]);
    assert_eq!(violated(2, read(0, &[2]), append(0, 2), &[2]), ["", "", "", "G1c-realtime"]);
    // Stale reads are allowed.
    assert_eq!(violated(1, append(0, 1), read(0, &[]), &[]), [""; 4]);
}

/// Returns two sessions that each extend a chain of their own, and never see the other's writes.
/// The search for visible transactions covers the whole past each time.
fn partitioned(length: u64) -> Registers {
    let transaction = |id: u64| {
        let (own, other) = (Key(id % 2), Key(1 - id % 2));
        let mut ops = vec![RegisterOp::Read { key: Key(3), value: Some(None) }; 200];
        ops.extend([
            RegisterOp::Read { key: own, value: Some(id.checked_sub(2).map(Value)) },
            RegisterOp::Read { key: other, value: Some(None) },
            RegisterOp::Write { key: own, value: Value(id) },
        ]);
        committed(id, id % 2, ops, (2 * id, 2 * id + 1))
    };
    // A lost update keeps snapshot isolation from proving the weaker levels.
    let mut history: Registers = (0..length).map(transaction).collect();
    for of in &mut history[..2] {
        of.ops.insert(0, RegisterOp::Read { key: Key(2), value: Some(None) });
        of.ops.push(RegisterOp::Write { key: Key(2), value: Value(of.id.0) });
    }
    history
}

#[test]
fn the_search_for_visible_transactions_counts_against_the_budget() {
    let causal = |length, states| {
        RegisterOp::decide(&partitioned(length), Assumptions::default(), Isolation::Causal, Budget { states, ..AMPLE })
    };
    assert_eq!(causal(200, 1), Ok(Decision::Holds));
    assert_eq!(causal(2_000, 1), Ok(Decision::Exhausted(Reason::States)));
    assert_eq!(causal(2_000, 10_000_000), Ok(Decision::Holds));
}
