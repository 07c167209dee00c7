//! The ring store in the simulated world: it survives its fault model, and refuses workloads that
//! it cannot serve.

use shaketable_protocols::quorum_store;
use shaketable_sim::base::rng::{Delay, Seed};
use shaketable_sim::base::time::{Instant, Ppm, Span};
use shaketable_sim::check::Verdict;
use shaketable_sim::faults::PlannedFault;
use shaketable_sim::param::{Args, Value};
use shaketable_sim::plan::workload::WORKLOADS;
use shaketable_sim::plan::{Heal, Plan};
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::{Coverage, Run};
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::history::Outcome;

use crate::scale::scaled;

/// Returns a plan over twelve seconds, with all faults healed for the last five. `changes` sets
/// parameters of the workload.
fn plan(nodes: usize, workload: &str, changes: &[(&'static str, u64)]) -> Plan {
    let workload = WORKLOADS.iter().find(|known| known.name == workload).expect("a workload of that name");
    let mut plan = Plan::without_faults(nodes, Span::secs(12));
    plan.heal = Some(Heal::new(Instant::ZERO + Span::secs(7), Span::millis(4_999)));
    (plan.clients.workload, plan.clients.mix) = (workload.name, Args::defaults(workload.params));
    changes.iter().for_each(|&(name, count)| plan.clients.mix.set(name, Value::Count(count)));
    plan
}

fn fault(kind: &str, params: &[(&str, &str)]) -> PlannedFault {
    let fault = PlannedFault::new(kind, params).expect("a fault");
    fault.every(Span::millis(300), Span::secs(2)).lasting(Span::millis(50), Span::millis(900))
}

/// Draws a mixture of faults, cluster size, quorums and placement from the seed.
fn swarm(seed: u64) -> (Plan, Args) {
    let mut rng = Seed(seed).stream("swarm");
    let nodes = rng.between(1, 7);
    let mut plan = match rng.below(2) {
        0 => plan(nodes as usize, "register", &[("keys", 2)]),
        _ => plan(nodes as usize, "kv", &[("keys", 2), ("cas", 0), ("delete", 20)]),
    };
    plan.clients.timeout = Span::millis(rng.between(60, 400));
    plan.network.loss = Ppm::percent(rng.below(4) as u32);
    plan.network.duplicate = Ppm::percent(rng.below(3) as u32);
    plan.network.reorder = Ppm::percent(rng.below(6) as u32);
    let random = || ("node", "random");
    let faults = [
        fault("crash", &[random()]),
        fault("crash", &[("node", "all"), ("max-down", "any")]),
        fault("isolate", &[random()]),
        fault("partition", &[]),
        fault("pause", &[random()]),
        fault("cut", &[("from", "random"), ("to", "random")]),
        fault("hold", &[("from", "random"), ("to", "random"), ("message", "Store")]),
        fault("loss", &[("odds", "30%"), ("from", "all"), ("to", "clients")]),
        fault("duplicate", &[("odds", "30%"), ("from", "clients"), ("to", "all")]),
    ];
    plan.faults.extend(faults.into_iter().filter(|_| rng.below(2) == 0));
    let replicas = rng.between(1, nodes.min(5));
    let write = rng.between(1, replicas);
    let mut args = Args::defaults(quorum_store::descriptor().params);
    for (name, count) in [("replicas", replicas), ("write-quorum", write), ("read-quorum", replicas + 1 - write)] {
        args.set(name, Value::Count(count));
    }
    args.set("placement", Value::Choice(["ring", "rendezvous", "jump"][rng.below(3) as usize]));
    (plan, args)
}

fn run(plan: &Plan, args: &Args, bug: Option<&str>, seed: u64) -> Run<AnyService> {
    assert_eq!((quorum_store::descriptor().check)(args, plan), vec![]);
    quorum_store::descriptor().run_plan(plan, args, bug, Seed(seed))
}

#[test]
fn the_store_survives_what_it_claims_to_bear_sampled() {
    let mut reached = Coverage::default();
    let divisor = scaled(4, 1);
    for seed in 0..400 / divisor {
        let (plan, args) = swarm(seed);
        let run = run(&plan, &args, None, seed);
        assert_eq!(run.verdict, Verdict::Pass, "seed {seed}");
        reached.add(&run.coverage);
    }
    let least = [
        (reached.completed_ops, 150_000),
        (reached.ops_after_heal, 60_000),
        (reached.retries, 20_000),
        (reached.restarts, 800),
        (reached.records_lost, 40),
        (reached.cut_on_sending, 10_000),
        (reached.held, 300),
    ];
    for (place, (count, least)) in least.into_iter().enumerate() {
        let least = least / divisor;
        assert!(count >= least, "figure {place}: {count} of at least {least} in {:?}", reached.named());
    }
}

#[test]
fn every_planted_bug_runs() {
    let mut plan = plan(3, "register", &[]);
    plan.faults = vec![fault("crash", &[("node", "random")])];
    for bug in quorum_store::descriptor().bugs {
        assert!(
            run(&plan, &Args::defaults(quorum_store::descriptor().params), Some(bug.name), 1).coverage.events > 0,
            "{}",
            bug.name
        );
    }
}

#[test]
fn what_registers_cannot_do_is_refused_by_name() {
    let refused = |plan: &Plan| -> Vec<&str> {
        (quorum_store::descriptor().check)(&Args::defaults(quorum_store::descriptor().params), plan)
            .iter()
            .map(|(name, _)| *name)
            .collect()
    };
    assert_eq!(refused(&plan(3, "register", &[])), Vec::<&str>::new());
    assert_eq!(refused(&plan(3, "kv", &[("cas", 0)])), Vec::<&str>::new());
    for workload in ["kv", "counter", "list"] {
        assert_eq!(refused(&plan(3, workload, &[])), ["workload"], "{workload}");
    }
    assert_eq!(refused(&plan(2, "register", &[])), ["replicas"]);
}

/// Returns the longest time for which one client, all reads or all writes waited for a success.
fn longest_wait(run: &Run<AnyService>, clients: usize) -> Span {
    let mut events = Vec::new();
    for operation in run.history.iter() {
        for waiter in [operation.id.client.index(), clients + usize::from(AnyService::is_read(&operation.op))] {
            events.push((operation.invoked.at, true, waiter));
            if let Outcome::Ok { returned, .. } = &operation.outcome {
                events.push((returned.at, false, waiter));
            }
        }
    }
    events.extend((0..clients + 2).map(|waiter| (run.end, false, waiter)));
    events.sort_unstable();
    let (mut since, mut longest) = (vec![None; clients + 2], Span::ZERO);
    for (at, is_request, waiter) in events {
        if is_request {
            since[waiter].get_or_insert(at);
        } else if let Some(start) = since[waiter].take() {
            longest = longest.max(at.since(start));
        }
    }
    longest
}

/// Returns a plan without faults, in which all clients use one key.
fn contended(delay: Delay, clients: usize, reads: u64) -> Plan {
    let mut plan = plan(5, "register", &[("keys", 1), ("reads", reads)]);
    (plan.duration, plan.heal, plan.clients.count) = (Span::secs(30), None, clients);
    (plan.network.delay, plan.network.client_delay) = (delay, delay);
    plan
}

/// At 300 ms, a write takes 1.8 s of its client's 2 s, so none of three retries may preempt it.
#[test]
fn nobody_starves_on_slow_links_sampled() {
    // Fewer retransmissions make the runs cheaper.
    let mut args = Args::defaults(quorum_store::descriptor().params);
    args.set("retry", Value::Spans(Span::millis(400), Span::millis(800)));
    for (delay, clients, reads) in [(300, 4, 50), (300, 20, 90), (300, 8, 0)].into_iter().take(scaled(1, 3)) {
        let plan = contended(Delay::Fixed(Span::millis(delay)), clients, reads);
        let [correct, dueling] = [None, Some("dueling-coordinators")].map(|bug| run(&plan, &args, bug, 0));
        assert_eq!(correct.verdict, Verdict::Pass);
        let waits = [&correct, &dueling].map(|run| longest_wait(run, clients));
        assert!(waits[0] < Span::secs(10) && waits[1] > Span::secs(15), "{delay} ms, {clients} clients: {waits:?}");
    }
}
