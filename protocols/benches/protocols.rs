//! Whole seeds of every protocol per second, and what an event costs as a cluster grows.

use std::hint::black_box;

use criterion::{BenchmarkId, Criterion, Throughput, criterion_group, criterion_main};
use shaketable_all_protocols::all;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::check::Verdict;
use shaketable_sim::param::{Args, Value};
use shaketable_sim::plan::Plan;
use shaketable_sim::plan::workload::WORKLOADS;
use shaketable_sim::protocol::{AnyService, ProtocolType};
use shaketable_sim::result::Run;

mod plans;
#[path = "plans/troubled.rs"]
mod troubled;

/// Four clients, crashes, and a leader that is cut off, for 30 simulated seconds.
fn plan(protocol: &ProtocolType, nodes: usize) -> Plan {
    let workload = match protocol.name {
        "synod" => "consensus",
        "ring" => "register",
        "two-phase" | "three-phase" | "transactions" => "lists",
        "files" => "files",
        "queue" => "queue",
        _ => "kv",
    };
    let kind = WORKLOADS.iter().find(|kind| kind.name == workload).expect("a workload");
    let mut plan = troubled::troubled();
    plan.nodes = nodes;
    (plan.clients.workload, plan.clients.mix) = (workload, Args::defaults(kind.params));
    if protocol.name == "dynamo" {
        // It is not linearizable, so it has no compare-and-set.
        plan.check.linearizable = false;
        plan.clients.mix.set("cas", Value::Count(0));
    }
    // A consumer that crashes makes a message come twice; the servers of Zab read locally.
    plan.check.linearizable &= !["queue", "zab"].contains(&protocol.name);
    plan
}

fn run(protocol: &ProtocolType, plan: &Plan, seed: u64) -> Run<AnyService> {
    let run = protocol.run_plan(plan, &Args::defaults(protocol.params), None, Seed(seed));
    assert_eq!(run.verdict, Verdict::Pass, "a benchmark must measure a run that works: {}", protocol.name);
    run
}

fn seeds(criterion: &mut Criterion) {
    const SEEDS: u64 = 5;
    let mut group = criterion.benchmark_group("30 simulated seconds with faults, seeds");
    group.throughput(Throughput::Elements(SEEDS)).sample_size(10);
    for protocol in all().iter().filter(|protocol| protocol.workloads.is_empty()) {
        let plan = plan(protocol, 5);
        group.bench_function(BenchmarkId::from_parameter(protocol.name), |bencher| {
            bencher.iter(|| (1..=SEEDS).fold(0, |sum, seed| sum ^ run(protocol, &plan, black_box(seed)).digest));
        });
    }
    group.finish();
}

/// Measures clusters of 5 to 200 nodes with the same clients: by events, as larger ones send more
/// messages for an operation.
fn nodes(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("events of large clusters");
    group.sample_size(10);
    for protocol in all().iter().filter(|protocol| ["raft", "paxos"].contains(&protocol.name)) {
        for nodes in [5, 25, 50, 100, 200] {
            let plan = plan(protocol, nodes);
            group.throughput(Throughput::Elements(run(protocol, &plan, 1).coverage.events));
            group.bench_function(BenchmarkId::new(protocol.name, format!("{nodes} nodes")), |bencher| {
                bencher.iter(|| run(protocol, &plan, black_box(1)).digest);
            });
        }
    }
    group.finish();
}

criterion_group!(protocols, seeds, nodes);
criterion_main!(protocols);
