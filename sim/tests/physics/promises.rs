//! What a node breaks by booting is excused by a disk that lost records without a sign, and only if
//! the node keeps its promises with them. The promise here is one that only a look at all nodes
//! shows.

use serde::Serialize;
use shaketable_sim::base::id::{NodeId, RequestId};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::Span;
use shaketable_sim::check::Verdict;
use shaketable_sim::check::invariant::{InvariantViolation, Property};
use shaketable_sim::machine::Stored;
use shaketable_sim::node::{Ctx, Invariants, Message, Node, Op, Recovered};
use shaketable_sim::spec::Objects;
use shaketable_sim::spec::counter::Counter;
use shaketable_sim::world;

use super::{Readers, fault, plan};

/// A node that counts the requests it has served, on its disk.
#[derive(Clone)]
struct Counting {
    served: u64,
    objects: Objects<Counter>,
}

#[derive(Clone, Debug, Hash, Serialize)]
enum NoMessage {}

impl Message for NoMessage {
    fn kind(&self) -> &'static str {
        match *self {}
    }
}

/// Whether a node reads its disk when it boots.
type Reads = bool;

impl Node for Counting {
    type Config = Reads;
    type Msg = NoMessage;
    type Timer = ();
    type Record = u64;
    type Service = Counter;
    type Invariants = NeverFewer;

    fn boot(reads: &Reads, disk: Recovered<u64>, _: &mut Ctx<'_, Self>) -> Self {
        let numbers = disk.records.iter().map(|record| match record {
            Stored::Intact(number) => *number,
            Stored::Damaged => 0,
        });
        Counting { served: numbers.max().filter(|_| *reads).unwrap_or(0), objects: Objects::default() }
    }

    fn on_message(&mut self, _: NodeId, msg: NoMessage, _: &mut Ctx<'_, Self>) {
        match msg {}
    }

    fn on_request(&mut self, id: RequestId, op: Op<Self>, ctx: &mut Ctx<'_, Self>) {
        self.served += 1;
        ctx.write(self.served);
        let ret = self.objects.apply(&op);
        ctx.after_sync(|ctx| ctx.reply(id, ret));
    }

    fn on_timer(&mut self, (): (), _: &mut Ctx<'_, Self>) {}
}

/// All nodes together have never served fewer requests than before.
#[derive(Clone)]
struct NeverFewer {
    most: u64,
}

impl Invariants<Counting> for NeverFewer {
    const PROPERTIES: &'static [Property] =
        &[Property { name: "never-fewer", doc: "the nodes have served no fewer requests than before" }];

    fn new(_: usize) -> Self {
        NeverFewer { most: 0 }
    }

    fn after_event(&mut self, _: NodeId, _: &Counting) -> Result<(), Box<InvariantViolation>> {
        Ok(())
    }

    fn compares_nodes(&self) -> bool {
        true
    }

    fn after_event_among(&mut self, nodes: &[Option<&Counting>]) -> Result<(), Box<InvariantViolation>> {
        if nodes.iter().any(Option::is_none) {
            return Ok(());
        }
        let served = nodes.iter().flatten().map(|node| node.served).sum();
        if served < self.most {
            return Err(InvariantViolation::new("never-fewer", format!("{served} of {} are left", self.most)));
        }
        self.most = served;
        Ok(())
    }
}

#[test]
fn a_lying_disk_excuses_no_node_that_would_break_its_promise_anyhow() {
    let ignored = fault("ignore-sync", &[("node", "n1")]).at(Span::millis(300)).lasting(Span::secs(1), Span::secs(1));
    let power = fault("crash", &[("node", "n1"), ("disk", "lose-unsynced"), ("max-down", "any")]);
    let power = power.at(Span::millis(600)).lasting(Span::millis(5), Span::millis(5));
    let mut plan = plan(vec![ignored, power]);
    plan.check.linearizable = false;
    let verdict = |reads: Reads| world::run::<Counting>(&plan, &reads, &Readers, Seed(1), None).verdict;
    let Verdict::AssumptionExceeded(proof) = verdict(true) else { panic!("{}", verdict(true)) };
    assert!(proof.starts_with("the disk of n1 lost") && proof.ends_with("(never-fewer)"), "{proof}");
    let Verdict::Violation(violation) = verdict(false) else { panic!("{}", verdict(false)) };
    assert_eq!(violation.signature(), "invariant/never-fewer");
}
