//! Raft as it is measured, and the bare loop with as many messages.

use shaketable_protocols::raft;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::check::Verdict;
use shaketable_sim::param::{Args, Value};
use shaketable_sim::plan::Plan;
use shaketable_sim::plan::workload::WORKLOADS;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;

use crate::bare::Bare;

/// Runs Raft with its default parameters, as the program does. The run must pass.
pub(crate) fn run(plan: &Plan, seed: u64) -> Run<AnyService> {
    let run = raft::descriptor().run_plan(plan, &Args::defaults(raft::descriptor().params), None, Seed(seed));
    assert_eq!(run.verdict, Verdict::Pass, "a benchmark must measure a run that works");
    run
}

/// The same plan with clients that only write, so that every operation goes through the log.
pub(crate) fn writing(mut plan: Plan) -> Plan {
    let kv = WORKLOADS.iter().find(|kind| kind.name == "kv").expect("a workload");
    let mut mix = Args::defaults(kv.params);
    mix.set("reads", Value::Count(0));
    mix.set("cas", Value::Count(0));
    plan.clients.mix = mix;
    plan
}

/// So many deliveries of a bare loop with twenty messages on their way.
pub(crate) fn bare_deliveries(deliveries: u64) -> u64 {
    let mut queue: Bare<u64> = Bare::new();
    for message in 0..20 {
        let at = queue.delay(1_000_000, 10_000_000);
        queue.push(at, message);
    }
    let mut sum = 0;
    for _ in 0..deliveries {
        let (now, message) = queue.pop().expect("never empty");
        sum ^= message;
        let at = now + queue.delay(1_000_000, 10_000_000);
        queue.push(at, message + 1);
    }
    sum
}
