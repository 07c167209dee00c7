//! Paxos in the simulated world: the correct protocol survives its fault model, and planted bugs
//! are caught.

use shaketable_protocols::paxos;
use shaketable_protocols::paxos::config::Config;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::{Ppm, Span};
use shaketable_sim::check::Verdict;
use shaketable_sim::faults::PlannedFault;
use shaketable_sim::param::{Args, Value};
use shaketable_sim::plan::Plan;
use shaketable_sim::plan::workload::WORKLOADS;

use crate::common::{args, assert_at_least, every, heal, plan, run, seeds_that_catch, survives, target};
use crate::scale::scaled;

/// Draws a mixture of faults, cluster size, workload, quorums and variant of the protocol from the
/// seed.
fn swarm(seed: u64) -> (Plan, Args) {
    let mut rng = Seed(seed).stream("swarm");
    let workload = rng.pick(WORKLOADS).expect("there are workloads").name;
    let nodes = rng.between(1, 5);
    let mut plan = plan(nodes as usize, 12, workload);
    heal(&mut plan, 5);
    plan.network.loss = Ppm::percent(rng.below(4) as u32);
    plan.network.duplicate = Ppm::percent(rng.below(3) as u32);
    plan.network.reorder = Ppm::percent(rng.below(6) as u32);
    let leader = || ("node", target("leader"));
    let random = || ("node", target("random"));
    let message = |kind: &str| ("message", Value::Text(kind.to_owned()));
    let ends = |from, to| [("from", target(from)), ("to", target(to))];
    let on = |from, to, kind| [ends(from, to).to_vec(), vec![message(kind)]].concat();
    let faults = [
        every("crash", (300, 2_000), Some((50, 800)), &[random()]),
        every("crash", (300, 2_000), Some((20, 300)), &[leader(), ("after-effects", Value::Counts(0, 12))]),
        every("partition", (300, 2_000), Some((200, 1_500)), &[]),
        every("isolate", (300, 2_000), Some((200, 1_500)), &[leader()]),
        every("pause", (300, 2_000), Some((100, 800)), &[leader()]),
        every("cut", (300, 2_000), Some((200, 1_500)), &ends("random", "random")),
        every("cut", (300, 1_000), Some((100, 800)), &on("leader", "random", "Accept")),
        every("hold", (300, 1_000), Some((50, 800)), &on("all", "random", "Promise")),
        every("hold", (300, 1_000), Some((50, 800)), &on("random", "leader", "Accepted")),
        every("campaign", (100, 1_000), None, &[random()]),
        every("transfer", (100, 1_000), None, &[leader(), ("to", target("random"))]),
    ];
    plan.faults.extend(faults.into_iter().filter(|_| rng.below(2) == 0));
    let changes = [
        ("elections", Value::Choice(["plain", "canvass"][rng.below(2) as usize])),
        ("read", Value::Choice(["confirm", "lease", "log"][rng.below(3) as usize])),
        ("window", Value::Count(*rng.pick(&[1, 4, 16]).expect("not empty"))),
        ("batch", Value::Count(*rng.pick(&[1, 8, 64]).expect("not empty"))),
        ("chunk", Value::Count(*rng.pick(&[1, 2, 16]).expect("not empty"))),
        // Any size from one to a majority. Quorums of phase 1 are then as large as they must be to
        // meet these.
        ("phase2-quorum", Value::Count(rng.between(1, nodes / 2 + 1))),
    ];
    let mut args = args(&paxos::descriptor(), &changes);
    if rng.below(2) == 0 {
        args.set("snapshot-every", Value::Count(*rng.pick(&[1, 3, 20, 100]).expect("not empty")));
    }
    if rng.below(2) == 0 {
        // Quorums are then majorities of the current members.
        args.remove("phase2-quorum");
        args.set("alpha", Value::Count(*rng.pick(&[1, 2, 4, 32]).expect("not empty")));
        args.set("members", Value::Count(rng.between(1, nodes)));
        plan.faults.push(every("reconfigure", (100, 2_000), None, &[leader(), ("members", target("some"))]));
    }
    (plan, args)
}

#[test]
fn paxos_survives_what_it_claims_to_bear_sampled() {
    let divisor = scaled(4, 1);
    let reached = survives(&paxos::descriptor(), 300 / divisor, swarm);
    let figures = [
        (reached.completed_ops, 100_000),
        (reached.ops_after_heal, 40_000),
        (reached.leader_changes, 1_000),
        (reached.restarts, 500),
        (reached.crashes_between_effects, 50),
        (reached.records_torn, 30),
        (reached.cut_on_sending, 10_000),
        (reached.held, 1_000),
        (reached.commands, 500),
        (reached.reconfigurations, 500),
    ];
    assert_at_least(&reached, figures.map(|(count, least)| (count, least / divisor)));
}

#[test]
fn every_planted_bug_runs() {
    let (plan, args) = swarm(1);
    for bug in paxos::descriptor().bugs {
        assert!(run(&paxos::descriptor(), &plan, &args, Some(bug.name), 1).coverage.events > 0, "{}", bug.name);
    }
}

/// Leaders are isolated and messages are lost, so bugs in the proposals of a new leader show within
/// a few seeds.
#[test]
fn bugs_of_phase_one_are_caught_where_paxos_survives() {
    let mut falling = plan(3, 12, "kv");
    heal(&mut falling, 5);
    falling.clients.count = 8;
    falling.network.loss = Ppm::percent(3);
    falling.faults = vec![every("isolate", (300, 1_000), Some((300, 800)), &[("node", target("leader"))])];
    let args = args(&paxos::descriptor(), &[]);
    for bug in ["ignores-accepted-value", "noop-over-accepted", "skip-phase1"] {
        let caught = seeds_that_catch(bug, &paxos::descriptor(), &falling, &args);
        assert!(caught >= 4, "{bug}: caught by {caught} of 12 seeds");
    }
}

/// Two of five servers are down permanently, and the others crash shortly before the heal and
/// restart with it. Three are a majority, but a new leader needs `phase1` promises.
#[test]
fn a_heal_leaves_as_many_servers_as_the_larger_of_both_quorums_needs() {
    for (phase1, undone) in [(3, 0), (4, 1), (5, 2)] {
        let mut plan = plan(5, 12, "kv");
        heal(&mut plan, 5);
        let crash = |node: &str| PlannedFault::new("crash", &[("node", node), ("max-down", "any")]).expect("a fault");
        let for_good = |node, at| PlannedFault { permanent: true, ..crash(node).at(Span::secs(at)) };
        plan.faults = vec![for_good("n4", 1), for_good("n5", 2)];
        plan.faults.extend(["n1", "n2", "n3"].map(|node| crash(node).at(Span::millis(6_900))));
        let args = args(&paxos::descriptor(), &[("phase1-quorum", Value::Count(phase1))]);
        for seed in 0..5 {
            let run = run(&paxos::descriptor(), &plan, &args, None, seed);
            assert_eq!(run.verdict, Verdict::Pass, "{phase1} promises, seed {seed}");
            assert_eq!(run.coverage.restarts, 3 + undone, "{phase1} promises, seed {seed}");
        }
    }
}

#[test]
fn quorums_that_need_not_meet_are_refused_before_anything_runs() {
    let plan = plan(5, 12, "kv");
    let args = args(&paxos::descriptor(), &[("phase1-quorum", Value::Count(3)), ("phase2-quorum", Value::Count(2))]);
    let errors = (paxos::descriptor().check)(&args, &plan);
    assert_eq!(errors.iter().map(|(name, _)| *name).collect::<Vec<_>>(), ["phase2-quorum"]);
    assert!(Config::from_args(&args, 4).is_ok(), "of four nodes they would meet");
}
