//! A node that is told when its disk has what it wrote never finds less after a crash.

use std::cell::Cell;

use shaketable_sim::base::id::RequestId;
use shaketable_sim::base::rng::{Delay, Seed};
use shaketable_sim::base::time::Span;
use shaketable_sim::faults::PlannedFault;
use shaketable_sim::node::{Ctx, NoInvariants, NoMessage, Node, Op, Recovered};
use shaketable_sim::plan::Plan;
use shaketable_sim::spec::counter::Counter;
use shaketable_sim::world;

use crate::world::common::adding;

thread_local! {
    /// The last number that was said to be durable, and how many were.
    static DURABLE: Cell<(u64, u64)> = const { Cell::new((0, 0)) };
}

/// Writes numbers, each after the last.
#[derive(Clone)]
struct Writing;

impl Writing {
    fn write(number: u64, ctx: &mut Ctx<'_, Self>) {
        ctx.write(number);
        ctx.sync(number);
    }
}

impl Node for Writing {
    type Config = ();
    type Msg = NoMessage;
    type Timer = u64;
    type Record = u64;
    type Service = Counter;
    type Invariants = NoInvariants;

    fn boot((): &(), disk: Recovered<u64>, ctx: &mut Ctx<'_, Self>) -> Self {
        let last = disk.intact().last().unwrap_or(0);
        let durable = DURABLE.get().0;
        assert!(last >= durable, "{durable} was durable, and now there is only {last}");
        Writing::write(last + 1, ctx);
        Writing
    }

    fn on_timer(&mut self, number: u64, ctx: &mut Ctx<'_, Self>) {
        DURABLE.set((number, DURABLE.get().1 + 1));
        Writing::write(number + 1, ctx);
    }

    fn on_request(&mut self, _: RequestId, _: Op<Self>, _: &mut Ctx<'_, Self>) {}
}

#[test]
fn what_a_node_was_told_to_be_durable_is_there_after_a_crash() {
    let mut plan = Plan::without_faults(1, Span::secs(5));
    plan.clients.count = 0;
    plan.disk.sync = Delay::Uniform(Span::millis(1), Span::millis(5));
    let crash = PlannedFault::new("crash", &[("node", "all"), ("max-down", "any")]).expect("a fault");
    plan.faults = vec![crash.every(Span::millis(10), Span::millis(100)).lasting(Span::millis(1), Span::millis(10))];
    for seed in 0..20 {
        DURABLE.set((0, 0));
        let coverage = world::run::<Writing>(&plan, &(), &adding, Seed(seed), None).coverage;
        let told = DURABLE.get().1;
        assert!(coverage.records_lost > 10 && told > 500, "{} lost, {told} durable", coverage.records_lost);
    }
}
