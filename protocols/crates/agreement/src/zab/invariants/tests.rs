//! Each property is broken by outputs that all others allow.

use std::collections::BTreeSet;
use std::rc::Rc;

use shaketable_sim::base::id::{ClientId, Key, OpId};
use shaketable_sim::spec::any::{Op, Ret, State};
use shaketable_sim::spec::kv;

use super::*;
use crate::zab::content::Content;
use crate::zab::types::{Change, Txn};

const NODE: NodeId = NodeId::at(0);
const KEY: Key = Key::at(0);
const DONE: Ret = Ret::Kv(kv::Ret::Done);

/// 12 is the zxid `1.2`.
fn z(digits: u32) -> Zxid {
    Zxid { epoch: digits / 10, counter: digits % 10 }
}

fn id(seq: u32) -> OpId {
    OpId { client: ClientId::at(0), seq }
}

/// 0 is an absent entry.
fn state(value: u64) -> Content {
    Content::Plain(if value == 0 { State::Fresh } else { State::Kv(Some(value)) })
}

fn write(zxid: u32, seq: u32, value: u64, leaves: u64) -> Rc<Txn> {
    let action = if value == 0 { kv::Action::Delete } else { kv::Action::Put(value) };
    let change =
        Change::Write { id: id(seq), op: Op::Kv(kv::Op { key: KEY, action }), ret: DONE, state: Some(state(leaves)) };
    Rc::new(Txn { zxid: z(zxid), change })
}

/// `1.2` deletes the entry; every other transaction puts its own digits there.
fn txn(zxid: u32) -> Rc<Txn> {
    let value = if zxid == 12 { 0 } else { zxid.into() };
    write(zxid, zxid, value, value)
}

fn deliver(zxid: u32, after: u32) -> Output {
    Output::Delivered { txn: txn(zxid), after: z(after) }
}

fn commit(txn: Rc<Txn>) -> Vec<Output> {
    vec![Output::Broadcast { txn: txn.clone(), after: z(11) }, Output::Delivered { txn, after: z(11) }]
}

fn establish(epoch: u32, last: u32) -> Output {
    Output::Established { epoch, last: z(last) }
}

fn read(value: u64, at: u32, watch: bool) -> Output {
    Output::Read { id: id(99), key: KEY, state: state(value), at: z(at), watch }
}

/// `1.1` is delivered. `1.2` and `1.3` were broadcast after it, and so was `2.1`.
fn monitor() -> Monitor {
    let mut monitor = Monitor::new(1);
    let proposals = [(11, 0), (12, 11), (13, 12), (21, 11)]
        .map(|(zxid, after)| Output::Broadcast { txn: txn(zxid), after: z(after) });
    for output in [establish(1, 0)].iter().chain(&proposals).chain(&[deliver(11, 0)]) {
        assert_eq!(monitor.check(NODE, output, None), Ok(()));
    }
    monitor
}

/// Returns the property that the last output breaks. Those before it must break none.
fn broken(mut monitor: Monitor, outputs: &[Output]) -> Option<&'static str> {
    let (last, before) = outputs.split_last().expect("an output");
    before.iter().for_each(|output| assert_eq!(monitor.check(NODE, output, None), Ok(())));
    let empty = Tree { zxid: z(11), ..Tree::default() };
    monitor.check(NODE, last, Some(&empty)).err().map(|violation| violation.property)
}

#[test]
fn every_property_can_be_broken() {
    let cases = [
        ("one-leader-an-epoch", vec![establish(2, 11), establish(2, 11)]),
        ("prefix-consistency", vec![Output::Logged { zxid: z(21), after: z(12) }]),
        ("integrity", vec![deliver(31, 11)]),
        ("integrity", vec![Output::Delivered { txn: write(12, 12, 7, 7), after: z(11) }]),
        ("total-order", vec![deliver(21, 11), deliver(21, 0)]),
        ("agreement", vec![deliver(12, 11), deliver(21, 11)]),
        ("agreement", vec![read(13, 13, false), deliver(21, 11)]),
        ("local-primary-order", vec![deliver(13, 11)]),
        ("global-primary-order", vec![deliver(21, 11), deliver(12, 21)]),
        ("primary-integrity", vec![deliver(12, 11), establish(2, 11)]),
        ("primary-integrity", vec![establish(2, 11), deliver(12, 11)]),
        ("replicas-agree", vec![Output::Ready]),
        ("replicas-agree", vec![read(11, 11, false), read(11, 12, false)]),
        ("linearizable-writes", commit(write(31, 11, 11, 11))),
        ("linearizable-writes", commit(write(31, 31, 7, 8))),
        ("linearizable-writes", vec![Output::Written { id: id(12), ret: DONE, at: z(11) }]),
        ("linearizable-writes", vec![Output::Written { id: id(11), ret: Ret::Kv(kv::Ret::Swapped(true)), at: z(11) }]),
        ("session-monotone", vec![read(0, 12, false), read(11, 11, false)]),
        ("event-before-data", vec![read(0, 0, true), Output::Notified(KEY), read(11, 11, true), read(0, 12, false)]),
    ];
    let mut shown = BTreeSet::new();
    for (number, (property, outputs)) in cases.iter().enumerate() {
        assert_eq!(broken(monitor(), outputs), Some(*property), "case {number}");
        shown.insert(*property);
    }
    let mut tree = Tree::default();
    shown.insert(monitor().check_healed(NODE, &tree).expect_err("the observer lags").property);
    tree.apply(&txn(11));
    assert_eq!(monitor().check_healed(NODE, &tree), Ok(()));
    assert_eq!(shown, PROPERTIES.iter().map(|property| property.name).collect());
}

#[test]
fn a_watch_may_miss_only_an_entry_that_came_and_went_between_two_links() {
    let transient = [read(0, 0, true), Output::Connected(z(12))];
    assert_eq!(broken(monitor(), &transient), None);
    assert_eq!(broken(Monitor { every_event: true, ..monitor() }, &transient), Some("event-before-data"));
    for (what, outputs) in [
        ("on one link", [read(0, 0, true), read(0, 12, false)]),
        ("a creation", [read(0, 0, true), Output::Connected(z(11))]),
        ("a deletion", [read(11, 11, true), Output::Connected(z(12))]),
    ] {
        assert_eq!(broken(monitor(), &outputs), Some("event-before-data"), "{what}");
    }
}
