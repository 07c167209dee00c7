//! The event loop: messages delivered and timers fired per second, beside a bare loop in the same
//! call.

use std::hint::black_box;

use criterion::{BenchmarkId, Criterion, Throughput, criterion_group, criterion_main};
use shaketable_sim::base::id::{NodeId, RequestId};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::Span;
use shaketable_sim::facts::Observation;
use shaketable_sim::node::{Ctx, NoInvariants, Node, Op, Recovered};
use shaketable_sim::spec::counter::Counter;
use shaketable_sim::world::run;

mod bare;
mod calm;
use bare::Bare;
use calm::{Ball, LOW, NODES, PingPong, bare_ping_pong, no_workload, plan};

/// Sets many timers when it boots, and counts them as they run out.
#[derive(Clone)]
struct Alarms(u64);

impl Node for Alarms {
    type Config = u64;
    type Msg = Ball;
    type Timer = u32;
    type Record = ();
    type Service = Counter;
    type Invariants = NoInvariants;

    fn boot(timers: &u64, _: Recovered<()>, ctx: &mut Ctx<'_, Self>) -> Self {
        for timer in 0..*timers as u32 {
            let after = ctx.rng().span((LOW, Span::secs(1)));
            ctx.set_timer(timer, after);
        }
        Alarms(0)
    }
    fn on_message(&mut self, _: NodeId, _: Ball, _: &mut Ctx<'_, Self>) {}
    fn on_request(&mut self, _: RequestId, _: Op<Self>, _: &mut Ctx<'_, Self>) {}
    fn on_timer(&mut self, _: u32, _: &mut Ctx<'_, Self>) {
        self.0 += 1;
    }
    fn observe(&self) -> Observation {
        Observation { applied: self.0, ..Observation::default() }
    }
}

fn ping_pong(criterion: &mut Criterion) {
    for in_flight in [1_u64, 50] {
        let mut group = criterion.benchmark_group(format!("ping-pong, {in_flight} in flight per pair"));
        let seconds = 200 / in_flight;
        let plan = plan(NODES, Span::secs(seconds));
        let delivered = run::<PingPong>(&plan, &in_flight, &no_workload, Seed(1), None).coverage.delivered;
        group.throughput(Throughput::Elements(delivered)).sample_size(20);
        group.bench_function(BenchmarkId::from_parameter("shaketable"), |bencher| {
            bencher.iter(|| run::<PingPong>(&plan, &in_flight, &no_workload, black_box(Seed(1)), None).digest);
        });
        group.bench_function(BenchmarkId::from_parameter("bare loop"), |bencher| {
            bencher.iter(|| bare_ping_pong(black_box(in_flight), delivered));
        });
        group.finish();
    }
}

fn timers(criterion: &mut Criterion) {
    const TIMERS: u64 = 1_000_000;
    let mut group = criterion.benchmark_group("a million timers");
    group.throughput(Throughput::Elements(TIMERS)).sample_size(10);
    let plan = plan(1, Span::secs(2));
    group.bench_function(BenchmarkId::from_parameter("shaketable"), |bencher| {
        bencher.iter(|| run::<Alarms>(&plan, &TIMERS, &no_workload, black_box(Seed(1)), None).digest);
    });
    group.bench_function(BenchmarkId::from_parameter("bare loop"), |bencher| {
        bencher.iter(|| {
            let mut queue: Bare<u32> = Bare::new();
            for timer in 0..black_box(TIMERS) as u32 {
                let at = queue.delay(LOW.as_nanos(), 1_000_000_000);
                queue.push(at, timer);
            }
            std::iter::from_fn(|| queue.pop()).fold(0, |sum, (at, timer)| sum ^ at ^ u64::from(timer))
        });
    });
    group.finish();
}

criterion_group!(kernel, ping_pong, timers);
criterion_main!(kernel);
