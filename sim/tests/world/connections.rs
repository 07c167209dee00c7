//! Connections keep the order of messages and lose none, until they break; and both ends know.

use std::cell::Cell;
use std::collections::BTreeMap;

use serde::Serialize;
use shaketable_sim::base::id::{NodeId, RequestId};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::{Ppm, Span};
use shaketable_sim::faults::PlannedFault;
use shaketable_sim::node::{Ctx, Message, NoInvariants, Node, Op, Recovered};
use shaketable_sim::plan::Plan;
use shaketable_sim::result::Coverage;
use shaketable_sim::spec::counter::Counter;
use shaketable_sim::world;

use crate::world::common::adding;

/// Counts to every node that it is connected to, beginning anew with each connection, and checks
/// that the others do.
#[derive(Clone)]
struct Counting {
    /// By node: the present connection, and the last number sent on it.
    sent: BTreeMap<NodeId, (u64, u64)>,
    heard: BTreeMap<NodeId, (u64, u64)>,
    connections: u64,
}

#[derive(Clone, Debug, Hash, Serialize)]
struct Number {
    connection: u64,
    number: u64,
}

impl Message for Number {
    fn kind(&self) -> &'static str {
        "Number"
    }
}

thread_local! {
    /// The numbers that arrived, and the connections that were lost, in all runs of a thread.
    static SEEN: Cell<(u64, u64)> = const { Cell::new((0, 0)) };
}

impl Node for Counting {
    type Config = ();
    type Msg = Number;
    type Timer = ();
    type Record = ();
    type Service = Counter;
    type Invariants = NoInvariants;

    const CONNECTED: bool = true;

    fn boot((): &(), _: Recovered<()>, ctx: &mut Ctx<'_, Self>) -> Self {
        ctx.set_timer((), Span::millis(1));
        // After a restart, no connection must have the name of an earlier one.
        Counting { sent: BTreeMap::new(), heard: BTreeMap::new(), connections: ctx.now().as_nanos() }
    }

    fn on_connection(&mut self, peer: NodeId, up: bool, _: &mut Ctx<'_, Self>) {
        self.heard.remove(&peer);
        if up {
            self.connections += 1;
            let before = self.sent.insert(peer, (self.connections, 0));
            assert!(before.is_none(), "a connection to {peer} takes the place of one that nobody has called lost");
        } else {
            self.sent.remove(&peer);
            SEEN.set((SEEN.get().0, SEEN.get().1 + 1));
        }
    }

    fn on_message(&mut self, from: NodeId, msg: Number, _: &mut Ctx<'_, Self>) {
        let (connection, last) = *self.heard.entry(from).or_insert((msg.connection, 0));
        assert_eq!((msg.connection, msg.number), (connection, last + 1), "from {from}");
        self.heard.insert(from, (connection, msg.number));
        SEEN.set((SEEN.get().0 + 1, SEEN.get().1));
    }

    fn on_request(&mut self, _: RequestId, _: Op<Self>, _: &mut Ctx<'_, Self>) {}

    fn on_timer(&mut self, (): (), ctx: &mut Ctx<'_, Self>) {
        ctx.set_timer((), Span::millis(1));
        for (&peer, (connection, number)) in &mut self.sent {
            *number += 1;
            ctx.send(peer, Number { connection: *connection, number: *number });
        }
    }
}

/// Returns the numbers that arrived and the connections that were lost in some runs.
fn count(faults: &[PlannedFault]) -> (u64, u64, Coverage) {
    SEEN.set((0, 0));
    let mut plan = Plan::without_faults(3, Span::secs(5));
    plan.clients.count = 0;
    (plan.network.loss, plan.network.duplicate, plan.network.reorder) =
        (Ppm::percent(5), Ppm::percent(5), Ppm::percent(20));
    plan.faults = faults.to_vec();
    let mut coverage = Coverage::default();
    for seed in 0..20 {
        coverage = world::run::<Counting>(&plan, &(), &adding, Seed(seed), None).coverage;
    }
    (SEEN.get().0, SEEN.get().1, coverage)
}

#[test]
fn nothing_is_lost_overtaken_or_doubled_while_a_connection_lasts() {
    let (arrived, lost, coverage) = count(&[]);
    assert!(coverage.lost > 1_000, "{} messages were lost on their way", coverage.lost);
    assert_eq!(lost, 0, "no connection breaks");
    assert!(arrived > 20 * 6 * 4_000, "only {arrived} numbers arrived");
}

#[test]
fn both_ends_are_told_when_a_connection_breaks_and_when_there_is_a_new_one() {
    let often = |kind: &str, params: &[(&str, &str)]| {
        let fault = PlannedFault::new(kind, params).expect("a fault");
        fault.every(Span::millis(50), Span::millis(500)).lasting(Span::millis(1), Span::millis(200))
    };
    let faults = [
        often("crash", &[("node", "random"), ("max-down", "any")]),
        often("isolate", &[("node", "random"), ("direction", "in")]),
        often("pause", &[("node", "random"), ("max-down", "any")]),
        often("hold", &[("from", "random"), ("to", "random")]),
        often("cut", &[("from", "random"), ("to", "random")]),
    ];
    let (arrived, lost, coverage) = count(&faults);
    assert!(lost > 20 * 20 && coverage.crashes > 5, "{lost} connections were lost");
    assert!(arrived > 20 * 6 * 300, "only {arrived} numbers arrived");
}

#[test]
fn a_cut_has_acted_if_it_keeps_running_nodes_from_a_connection() {
    let fault = |kind: &str, at: u64| {
        let fault = PlannedFault::new(kind, &[("node", "n1")]).expect("a fault");
        fault.at(Span::millis(at)).lasting(Span::secs(10), Span::secs(10))
    };
    let acted = |faults: &[PlannedFault]| count(faults).2.kinds["isolate"].acted;
    assert_eq!(acted(&[fault("isolate", 200)]), 1);
    assert_eq!(acted(&[fault("crash", 100), fault("isolate", 200)]), 0);
}
