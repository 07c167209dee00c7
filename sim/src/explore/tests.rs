//! Models so small that their states can be counted by other means.

use std::collections::BTreeSet;

use serde::Serialize;

use super::state::State;
use super::*;
use crate::base::id::{Key, RequestId};
use crate::check::invariant::Property;
use crate::facts::Observation;
use crate::machine::Stored;
use crate::node::{Ctx, Invariants, Message, Recovered};
use crate::spec::counter::{Action, Counter, Op as CounterOp};

/// A node that adds up the numbers that it receives. It writes down each number that it is asked to
/// add, and sends it to the others once that is durable.
#[derive(Debug)]
struct Sums<const COPYABLE: bool = true> {
    hasty: bool,
    own: u64,
    heard: u64,
    timeouts: u64,
}

impl<const COPYABLE: bool> Clone for Sums<COPYABLE> {
    fn clone(&self) -> Self {
        assert!(COPYABLE, "nobody should try to copy this node");
        Sums { ..*self }
    }
}

#[derive(Clone, Debug, Hash, Serialize)]
struct Add(u64);

impl Message for Add {
    fn kind(&self) -> &'static str {
        "Add"
    }
}

impl<const COPYABLE: bool> Node for Sums<COPYABLE> {
    const COPYABLE: bool = COPYABLE;

    /// Whether it sends the number before it is durable.
    type Config = bool;
    type Msg = Add;
    type Timer = ();
    type Record = u64;
    type Service = Counter;
    type Invariants = Durable;

    fn boot(hasty: &bool, disk: Recovered<u64>, ctx: &mut Ctx<'_, Self>) -> Self {
        ctx.set_timer((), crate::base::time::Span::millis(1));
        let intact = |record: &Stored<u64>| match record {
            Stored::Intact(amount) => *amount,
            Stored::Damaged => 0,
        };
        Sums { hasty: *hasty, own: disk.records.iter().map(intact).sum(), heard: 0, timeouts: 0 }
    }

    fn on_message(&mut self, _: NodeId, Add(amount): Add, _: &mut Ctx<'_, Self>) {
        self.heard += amount;
    }

    fn on_request(&mut self, _: RequestId, op: CounterOp, ctx: &mut Ctx<'_, Self>) {
        let Action::Add(amount) = op.action else { return };
        self.own += amount;
        ctx.write(amount);
        let peers: Vec<NodeId> = ctx.peers().collect();
        let tell = |ctx: &mut Ctx<'_, Self>| peers.into_iter().for_each(|peer| ctx.send(peer, Add(amount)));
        if self.hasty {
            tell(ctx);
            ctx.after_sync(|_| {});
        } else {
            ctx.after_sync(tell);
        }
    }

    fn on_timer(&mut self, (): (), _: &mut Ctx<'_, Self>) {
        self.timeouts += 1;
    }

    fn observe(&self) -> Observation {
        Observation::default()
    }
}

/// Invariant: no node knows of more than the others remember (apart from duplicated messages).
#[derive(Clone, Debug)]
struct Durable(Vec<(u64, u64)>);

impl<const COPYABLE: bool> Invariants<Sums<COPYABLE>> for Durable {
    const PROPERTIES: &'static [Property] = &[Property { name: "durable", doc: "what is told is durable" }];

    fn new(nodes: usize) -> Self {
        Durable(vec![(0, 0); nodes])
    }

    fn after_event(&mut self, id: NodeId, node: &Sums<COPYABLE>) -> Result<(), Box<InvariantViolation>> {
        self.0[id.index()] = (node.own, node.heard);
        let known: u64 = self.0.iter().map(|(own, _)| own).sum();
        match self.0.iter().find(|(own, heard)| own + heard > known) {
            Some((own, heard)) => Err(InvariantViolation::new("durable", format!("{own} and {heard} of {known}"))),
            None => Ok(()),
        }
    }
}

const AMPLE: Limits = Limits { states: 1_000_000, bytes: 1 << 30 };
const QUIET: Budget = Budget { timers: 0, crashes: 0, duplicates: 0 };

/// Returns a model with this many nodes. The request of each index adds 1 at that node.
fn world(nodes: usize, requests: usize, budget: Budget) -> BoundedModel<Sums> {
    world_of(nodes, requests, budget)
}

fn world_of<const COPYABLE: bool>(nodes: usize, requests: usize, budget: Budget) -> BoundedModel<Sums<COPYABLE>> {
    let add = |amount| CounterOp { key: Key::at(0), action: Action::Add(amount) };
    let requests = (0..requests).map(|index| (NodeId::at(index), add(1 << index))).collect();
    BoundedModel { nodes, config: false, requests, budget, limits: AMPLE }
}

#[test]
fn messages_that_arrive_in_any_order_or_never_make_as_many_states_as_there_are_sets_of_them() {
    // The request was not made; or it was made, and any subset of the messages to the others has
    // arrived.
    assert_eq!(explore(&world(2, 1, QUIET)).states, 1 + 2);
    assert_eq!(explore(&world(4, 1, QUIET)).states, 1 + 8);
    assert_eq!(explore(&world(4, 2, QUIET)).states, 9 * 9);
    let explored = explore(&world(3, 3, QUIET));
    assert_eq!((explored.states, explored.depth, explored.outcome), (5 * 5 * 5, 9, Outcome::Hold));
}

#[test]
fn timers_and_duplicates_happen_as_often_as_their_budgets_allow() {
    let timers = Budget { timers: 2, ..QUIET };
    // A timer that has expired is not set again: it happens once at each node, or not at all.
    assert_eq!(explore(&world(3, 0, timers)).states, 8);
    // The request was not made; the message is in flight; it has arrived; it has arrived, and a
    // duplicate is in flight. The arrival of the duplicate violates these invariants.
    let duplicates = Budget { duplicates: 1, ..QUIET };
    let duplicated = explore(&world(2, 1, duplicates));
    assert_eq!((duplicated.states, duplicated.depth), (4, 3));
    assert!(matches!(duplicated.outcome, Outcome::Violated { ref steps, .. } if steps.len() == 3), "{duplicated:?}");
}

/// Collects every state by its text, depth first.
fn texts(state: &State<Sums>, world: &BoundedModel<Sums>, found: &mut BTreeSet<String>) {
    if found.insert(format!("{state:?}")) {
        for step in state.steps() {
            texts(&state.clone().after(&step, world).expect("nothing is wrong"), world, found);
        }
    }
}

#[test]
fn as_many_states_are_explored_as_a_search_that_compares_whole_states_finds() {
    for (nodes, requests, timers, crashes) in [(2, 1, 1, 1), (2, 2, 0, 2), (3, 2, 0, 1), (2, 2, 1, 1)] {
        let world = world(nodes, requests, Budget { timers, crashes, duplicates: 0 });
        let mut found = BTreeSet::new();
        texts(&State::first(&world).expect("nothing is wrong"), &world, &mut found);
        let explored = explore(&world);
        assert_eq!(explored.outcome, Outcome::Hold, "{nodes} nodes, {requests} requests");
        assert_eq!(explored.states, found.len() as u64, "{nodes} nodes, {requests} requests, {crashes} crashes");
    }
}

#[test]
fn a_crash_takes_back_what_was_told_before_it_was_durable_and_no_shorter_history_shows_it() {
    let budget = Budget { timers: 0, crashes: 1, duplicates: 0 };
    assert_eq!(explore(&world(3, 1, budget)).outcome, Outcome::Hold);
    let hasty = BoundedModel { config: true, ..world(3, 1, budget) };
    let Outcome::Violated { breach, steps } = explore(&hasty).outcome else { panic!("nothing was found") };
    assert_eq!(breach.property, "durable");
    assert_eq!(steps.len(), 3, "{steps:?}");
    assert_eq!(steps[0], "n1 receives the request add k1 1");
    assert!(steps.contains(&"n1 crashes, loses 1 of 1 unsynced writes, and restarts".to_owned()), "{steps:?}");
}

#[test]
fn without_a_crash_to_come_nobody_can_tell_when_a_write_is_durable() {
    let hasty = BoundedModel { config: true, ..world(3, 2, QUIET) };
    let (hasty, patient) = (explore(&hasty), explore(&world(3, 2, QUIET)));
    assert_eq!((hasty.states, hasty.transitions), (patient.states, patient.transitions));
}

#[test]
fn nodes_that_cannot_be_copied_have_the_same_states() {
    let budget = Budget { timers: 1, crashes: 1, duplicates: 0 };
    for hasty in [false, true] {
        let copied = BoundedModel { config: hasty, ..world(3, 2, budget) };
        let repeated = BoundedModel { config: hasty, ..world_of::<false>(3, 2, budget) };
        assert_eq!(explore(&repeated), explore(&copied));
    }
}

#[test]
fn a_limit_that_is_reached_makes_the_exploration_inconclusive() {
    let of = |limits| explore(&BoundedModel { limits, ..world(4, 2, QUIET) }).outcome;
    assert_eq!(of(Limits { states: 80, ..AMPLE }), Outcome::Inconclusive("states"));
    assert_eq!(of(Limits { states: 81, ..AMPLE }), Outcome::Hold);
    assert_eq!(of(Limits { bytes: 5_000, ..AMPLE }), Outcome::Inconclusive("bytes"));
}
