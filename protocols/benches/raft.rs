//! Raft in the simulator: operations, idle seconds and whole seeds per second, beside a bare event
//! loop in the same call.

use std::hint::black_box;

use criterion::{BenchmarkId, Criterion, Throughput, criterion_group, criterion_main};
use shaketable_sim::base::time::Span;
use shaketable_sim::param::Args;
use shaketable_sim::plan::workload::WORKLOADS;
use shaketable_sim::plan::{CheckPlan, Plan};

#[path = "../../sim/benches/bare/mod.rs"]
mod bare;
mod cluster;
mod plans;
#[path = "plans/troubled.rs"]
mod troubled;

use cluster::{bare_deliveries, run, writing};
use plans::plan;
use troubled::troubled;

fn committed(criterion: &mut Criterion) {
    for (clients, duration) in [(1, Span::secs(400)), (64, Span::secs(10))] {
        let plan = writing(plan(clients, duration, false));
        let coverage = run(&plan, 1).coverage;
        let mut group = criterion.benchmark_group(format!("raft, {clients} outstanding"));
        group.throughput(Throughput::Elements(coverage.completed_ops)).sample_size(10);
        group.bench_function(BenchmarkId::from_parameter("shaketable, operations"), |bencher| {
            bencher.iter(|| run(&plan, black_box(1)).digest);
        });
        group.bench_function(BenchmarkId::from_parameter("bare loop, as many messages"), |bencher| {
            bencher.iter(|| bare_deliveries(black_box(coverage.delivered)));
        });
        group.finish();
    }
}

fn idle(criterion: &mut Criterion) {
    const SECONDS: u64 = 2_000;
    let plan = writing(plan(0, Span::secs(SECONDS), false));
    let delivered = run(&plan, 1).coverage.delivered;
    let mut group = criterion.benchmark_group("raft, idle");
    group.throughput(Throughput::Elements(SECONDS)).sample_size(10);
    group.bench_function(BenchmarkId::from_parameter("shaketable, simulated seconds"), |bencher| {
        bencher.iter(|| run(&plan, black_box(1)).digest);
    });
    group.bench_function(BenchmarkId::from_parameter("bare loop, as many messages"), |bencher| {
        bencher.iter(|| bare_deliveries(black_box(delivered)));
    });
    group.finish();
}

fn seeds(criterion: &mut Criterion) {
    const SEEDS: u64 = 5;
    let kv = WORKLOADS.iter().find(|kind| kind.name == "kv").expect("a workload");
    let mut checked = troubled();
    checked.clients.mix = Args::defaults(kv.params);
    let unchecked = Plan { check: CheckPlan { linearizable: false, ..checked.check.clone() }, ..checked.clone() };
    let mut group = criterion.benchmark_group("raft, 30 simulated seconds with faults");
    group.throughput(Throughput::Elements(SEEDS)).sample_size(10);
    for (name, plan) in [("shaketable, seeds", &checked), ("the same without the history's check", &unchecked)] {
        group.bench_function(BenchmarkId::from_parameter(name), |bencher| {
            bencher.iter(|| (1..=SEEDS).fold(0, |sum, seed| sum ^ run(plan, black_box(seed)).digest));
        });
    }
    group.finish();
}

criterion_group!(raft, committed, idle, seeds);
criterion_main!(raft);
