//! Tests the models that need no search against their definitions, applied to all pairs and triples
//! of operations in small random histories.

use shaketable_sim::base::rng::{Seed, Stream};
use shaketable_sim::check::linearizable::Budget;
use shaketable_sim::check::transactions::Assumptions;
use shaketable_text::Judged;

use crate::calls::Keyed;
use crate::check::model::CheckOptions;
use crate::{HistoryOptions, check};

/// An operation. What its numbers mean is up to the model.
struct Op {
    process: usize,
    /// Whether it is the first of the model's two operations.
    first: bool,
    numbers: [i64; 4],
    invoked: usize,
    /// When it was answered, if it was.
    returned: Option<usize>,
    failed: bool,
}

/// Returns the name, the argument and the answer of an operation, in EDN.
type Words = fn(&Op) -> (&'static str, String, String);

fn random(rng: &mut Stream, words: Words) -> (Vec<Op>, String) {
    let (mut ops, mut text): (Vec<Op>, String) = (Vec::new(), String::new());
    let mut open = [None; 3];
    for now in 0..rng.between(4, 14) as usize {
        let process = rng.below(3) as usize;
        let (kind, place) = match open[process].take() {
            None => {
                open[process] = Some(ops.len());
                let (first, numbers) = (rng.below(3) > 0, [(); 4].map(|()| rng.below(4) as i64));
                ops.push(Op { process, first, numbers, invoked: now, returned: None, failed: false });
                ("invoke", ops.len() - 1)
            }
            Some(place) => (*["fail", "info"].get(rng.below(10) as usize).unwrap_or(&"ok"), place),
        };
        (ops[place].returned, ops[place].failed) = ((kind == "ok").then_some(now), kind == "fail");
        let (f, argument, answer) = words(&ops[place]);
        let value = if kind == "ok" { answer } else { argument };
        text += &format!("{{:process {process}, :type :{kind}, :f :{f}, :value {value}}}\n");
    }
    (ops, text)
}

fn assert_agrees(model: &str, level: &'static str, words: Words, twin: impl Fn(&[Op]) -> bool) {
    let budget = Budget { states: 10_000, bytes: 1_000_000 };
    let options = CheckOptions { budget, level: Some(level), assume: Assumptions::default(), so_far: &|_| {} };
    let how = HistoryOptions {
        format: None,
        model: super::named(model).ok(),
        keyed: Keyed::Never,
        renames: Vec::new(),
        strict_cas: false,
        initial: None,
        options,
    };
    let mut right = 0;
    for seed in 0..4_000 {
        let (ops, text) = random(&mut Seed(seed).stream(level), words);
        let found = check(Box::new(text.as_bytes()), &how, &|_| {}).expect(&text).found;
        let holds = matches!(found.decisive(), Judged::Holds { .. }) || found.decisive().is_untested();
        assert_eq!(holds, twin(&ops), "{level}:\n{text}");
        right += usize::from(holds);
    }
    assert!((400..3_600).contains(&right), "{level}: {right} are right");
}

/// Returns whether something holds for any two answered operations of the first kind.
fn all_pairs(ops: &[Op], holds: impl Fn(&Op, &Op) -> bool) -> bool {
    let answered = || ops.iter().filter(|op| op.first && op.returned.is_some());
    answered().all(|one| answered().all(|other| one.invoked == other.invoked || holds(one, other)))
}

#[test]
fn identifiers() {
    let words: Words =
        |op| ("generate", "nil".into(), (if op.first { op.numbers[0] } else { 9 + op.invoked as i64 }).to_string());
    assert_agrees("unique-ids", "unique", words, |ops| all_pairs(ops, |one, other| one.numbers[0] != other.numbers[0]));
}

#[test]
fn banks() {
    let words: Words = |op| match op.numbers {
        [a, b, ..] if op.first => ("read", "nil".into(), format!("{{0 {}, 1 {b}}}", a - 1)),
        _ => ("transfer", "{:from 0, :to 1, :amount 1}".into(), "nil".into()),
    };
    let total = |op: &Op| op.numbers[0] + op.numbers[1];
    let balanced = |ops: &[Op]| all_pairs(ops, |one, other| total(one) == total(other));
    let in_debt = |op: &Op| op.first && op.returned.is_some() && op.numbers[0] == 0;
    assert_agrees("bank", "balanced", words, balanced);
    assert_agrees("bank", "solvent", words, |ops| balanced(ops) && !ops.iter().any(in_debt));
}

#[test]
fn fenced_locks() {
    let words: Words = |op| (if op.first { "acquire" } else { "release" }, "nil".into(), op.numbers[0].to_string());
    let rise = |one: &Op, other: &Op| one.numbers[0] < other.numbers[0];
    let increasing = |ops: &[Op]| {
        all_pairs(ops, |one, other| rise(one, other) || rise(other, one) && one.returned > Some(other.invoked))
    };
    assert_agrees("fenced-lock", "increasing", words, increasing);
    assert_agrees("fenced-lock", "exclusive", words, |ops| {
        let releases = |one: &Op, other: &Op| {
            let mut own = ops.iter().filter(|op| !op.first && !op.failed && op.process == one.process);
            own.any(|op| op.returned.is_none_or(|end| end > one.invoked) && Some(op.invoked) < other.returned)
        };
        increasing(ops) && all_pairs(ops, |one, other| !rise(one, other) || releases(one, other))
    });
}

#[test]
fn logs_with_offsets() {
    /// Returns the offsets in an answer, each with its message, which is mostly the same number.
    fn seen(op: &Op) -> Vec<(i64, i64)> {
        let [a, b, c, d] = op.numbers;
        let first = (a, if c + d == 0 { b } else { a });
        if op.first || c < 2 { vec![first] } else { vec![first, (b, b)] }
    }
    let words: Words = |op| {
        let pairs: String = seen(op).iter().map(|(offset, message)| format!("[{offset} {message}]")).collect();
        match op.first {
            true => ("send", format!("[[:send :k {}]]", seen(op)[0].1), format!("[[:send :k {pairs}]]")),
            false => ("poll", "[[:poll]]".into(), format!("[[:poll {{:k [{pairs}]}}]]")),
        }
    };
    assert_agrees("log", "consistent", words, |ops| {
        let answered = || ops.iter().filter(|op| op.returned.is_some());
        let mut all: Vec<(i64, i64)> = answered().flat_map(seen).collect();
        all.sort_unstable();
        all.dedup();
        let sends = |message| ops.iter().filter(move |op| op.first && !op.failed && seen(op)[0].1 == message);
        let polls = || ops.iter().filter(|op| !op.first);
        // Without an assignment, a consumer may skip what any poll may have returned.
        let continues = |op: &Op| {
            let Some(last) = polls().rfind(|last| last.process == op.process && last.invoked < op.invoked) else {
                return true;
            };
            let is_polled = |offset| {
                polls().any(|poll| match poll.returned {
                    Some(_) => seen(poll).iter().any(|record| record.0 == offset),
                    None => Some(poll.invoked) < op.returned,
                })
            };
            let gap = seen(last)[seen(last).len() - 1].0 + 1..seen(op)[0].0;
            all.iter().all(|record| !gap.contains(&record.0) || is_polled(record.0))
        };
        answered().all(|op| {
            let is_right = |&(offset, message): &(i64, i64)| {
                sends(message).any(|send| Some(send.invoked) < op.returned)
                    && all.iter().all(|other| other.0 != offset || other.1 == message)
                    && all.iter().filter(|other| other.1 == message).count() <= sends(message).count()
            };
            let goes_on = |pair: &[(i64, i64)]| {
                pair[0].0 < pair[1].0 && !all.iter().any(|other| pair[0].0 < other.0 && other.0 < pair[1].0)
            };
            seen(op).iter().all(is_right) && seen(op).windows(2).all(goes_on) && (op.first || continues(op))
        })
    });
}

#[test]
fn sets_that_only_grow() {
    /// Returns what a read saw. The element of an addition is the time of its invocation.
    fn seen(op: &Op) -> Vec<usize> {
        (0..3).filter(|&element| op.numbers[element] > element as i64).collect()
    }
    fn in_some_order(left: &[&Op], set: &[usize]) -> bool {
        left.iter().all(|op| op.returned.is_none())
            || left.iter().any(|next| {
                let rest: Vec<&Op> = left.iter().copied().filter(|op| op.invoked != next.invoked).collect();
                let mut set: Vec<usize> = set.iter().copied().chain(next.first.then_some(next.invoked)).collect();
                set.sort_unstable();
                rest.iter().all(|op| op.returned.is_none_or(|end| end > next.invoked))
                    && (next.first || seen(next) == set)
                    && in_some_order(&rest, &set)
            })
    }
    let words: Words = |op| match op.first {
        true => ("add", op.invoked.to_string(), "nil".into()),
        false => ("read", "nil".into(), format!("{:?}", seen(op))),
    };
    assert_agrees("set", "linearizable", words, |ops| {
        in_some_order(&ops.iter().filter(|op| !op.failed).collect::<Vec<_>>(), &[])
    });
}
