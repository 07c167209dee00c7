//! Several Raft groups in one node: with a single group, clients see exactly what they see of plain
//! Raft, seed by seed.

use shaketable_all_protocols::shards;
#[allow(dead_code)] // Other tests use the rest.
use shaketable_protocols::raft;
use shaketable_sim::base::time::Ppm;
use shaketable_sim::check::Verdict;
use shaketable_sim::param::Value;
use shaketable_sim::plan::Plan;

use crate::common::{args, every, heal, plan, run, target};

fn troubled() -> Plan {
    let mut plan = plan(5, 10, "kv");
    heal(&mut plan, 4);
    (plan.network.loss, plan.network.duplicate) = (Ppm::percent(1), Ppm::percent(1));
    let leader = || ("node", target("leader"));
    plan.faults = vec![
        every("crash", (300, 1_500), Some((20, 800)), &[("node", target("random"))]),
        every("crash", (300, 1_500), Some((20, 300)), &[leader(), ("after-effects", Value::Counts(0, 12))]),
        every("isolate", (300, 2_000), Some((200, 1_500)), &[leader()]),
        every("transfer", (500, 2_000), None, &[leader(), ("to", target("random"))]),
        every("fail-sync", (500, 2_000), Some((5, 50)), &[("node", target("random"))]),
        every("wipe", (6_000, 9_000), Some((20, 300)), &[("node", target("random"))]),
    ];
    plan
}

#[test]
fn one_group_gives_its_clients_what_plain_raft_gives_them() {
    let plan = troubled();
    for (snapshot_every, read) in [(1_000_000, "read-index"), (20, "lease"), (3, "log")] {
        let changes = [("snapshot-every", Value::Count(snapshot_every)), ("read", Value::Choice(read))];
        let raft = args(&raft::descriptor(), &changes);
        let mut shards = args(&shards::descriptor(), &changes);
        shards.set("groups", Value::Count(1));
        for seed in 0..30 {
            let plain = run(&raft::descriptor(), &plan, &raft, None, seed);
            let hosted = run(&shards::descriptor(), &plan, &shards, None, seed);
            assert_eq!(hosted.verdict, plain.verdict, "seed {seed}");
            assert_eq!(hosted.coverage.events, plain.coverage.events, "seed {seed}");
            let shown = |run: &shaketable_sim::result::Run<_>| format!("{:?}", run.history);
            assert!(shown(&hosted) == shown(&plain), "seed {seed}, {read}");
        }
    }
}

#[test]
fn three_groups_serve_while_each_has_its_own_leader() {
    let plan = troubled();
    let mut operations = 0;
    for seed in 0..60 {
        let run = run(
            &shards::descriptor(),
            &plan,
            &args(&shards::descriptor(), &[("snapshot-every", Value::Count(10))]),
            None,
            seed,
        );
        assert_eq!(run.verdict, Verdict::Pass, "seed {seed}");
        operations += run.coverage.completed_ops;
    }
    assert!(operations > 20_000, "{operations}");
}
