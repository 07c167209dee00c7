//! Tests that the cost of a run is proportional to its duration. They count allocated bytes, which
//! do not depend on the machine's load; `make bench NAME=growth` measures CPU time.

#[allow(dead_code)] // The tests of the protocols use the rest.
#[path = "../../../protocols/tests/common/mod.rs"]
mod plans;

use std::collections::BTreeSet;

use shaketable_sim::base::id::{ClientId, OpId};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::Verdict;
use shaketable_sim::param::Value;
use shaketable_sim::plan::Plan;
use shaketable_sim::plan::workload::WORKLOADS;
use shaketable_sim::protocol::ProtocolType;
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::any::Any;

use plans::{args, every, heal, plan, run, target};

fn protocol(name: &str) -> ProtocolType {
    shaketable_all_protocols::all().into_iter().find(|protocol| protocol.name == name).expect("a built-in protocol")
}

/// Returns a plan with a crash every two seconds, and a heal.
fn with_crashes(nodes: usize, seconds: u64, workload: &str) -> Plan {
    let mut plan = plan(nodes, seconds, workload);
    plan.faults = vec![every("crash", (1_000, 3_000), Some((50, 500)), &[("node", target("random"))])];
    heal(&mut plan, 8);
    plan
}

/// Asserts that both runs pass, and that the second allocates at most a fifth more per event.
fn assert_linear_in(name: &str, plans: [Plan; 2]) {
    let protocol = &protocol(name);
    let sync_reads = [("reads", Value::Choice("sync"))];
    let args = args(protocol, if name == "zab" { &sync_reads } else { &[] });
    let [short, long] = plans.map(|mut plan| {
        plan.check.linearizable = name != "dynamo";
        let mut events = 0;
        let allocated = allocation_counter::measure(|| {
            let run = run(protocol, &plan, &args, None, 1);
            assert_eq!(run.verdict, Verdict::Pass, "{name} for {}", plan.duration);
            events = run.coverage.events;
        });
        allocated.bytes_total / events
    });
    println!("{name}: {short} and {long} bytes per event");
    assert!(long * 10 <= short * 12, "{name}: {short} bytes per event grow to {long}");
}

/// Compares runs of one and four minutes with crashes.
fn assert_linear(name: &str, nodes: usize, workload: &str) {
    assert_linear_in(name, [60, 240].map(|seconds| with_crashes(nodes, seconds, workload)));
}

fn with_keys(mut plan: Plan, keys: u64) -> Plan {
    plan.clients.mix.set("keys", Value::Count(keys));
    plan
}

#[test]
fn replicated_logs_are_compacted() {
    assert_linear("raft", 3, "lists");
    assert_linear("paxos", 3, "kv");
}

#[test]
fn journals_are_compacted() {
    assert_linear("dynamo", 5, "register");
    assert_linear("two-phase", 3, "lists");
    assert_linear("three-phase", 3, "lists");
}

#[test]
fn zab_shares_lists_between_transactions() {
    assert_linear("zab", 5, "lists");
}

#[test]
fn the_registry_reads_without_copying_its_entries() {
    assert_linear_in("registry", [10, 50].map(|seconds| plan(5, seconds, "files")));
}

/// Agents that restart reload the lists, and then merge partial events into them.
#[test]
fn the_registry_sends_only_the_lists_that_were_used() {
    let registry = &protocol("registry");
    let args = args(registry, &[("recipe", Value::Choice("cache"))]);
    let [minute, longer] = [60, 120].map(|seconds| {
        let mut plan = with_crashes(5, seconds, "lists");
        // Few operations fall into the first minute, which is quadratic.
        plan.clients.start = Instant::ZERO + Span::secs(50);
        plan.heal = None;
        let mut operations = 0;
        let allocated = allocation_counter::measure(|| {
            let run = run(registry, &plan, &args, None, 1);
            assert_eq!(run.verdict, Verdict::Pass);
            operations = run.history.len() as u64;
        });
        allocated.bytes_total / operations
    });
    assert!(longer < minute, "{minute} bytes per operation grow to {longer}");
}

#[test]
fn a_large_object_makes_snapshots_rarer() {
    let raft = &protocol("raft");
    let snapshots = |workload| {
        let run = run(raft, &plan(1, 600, workload), &args(raft, &[]), None, 1);
        assert_eq!(run.verdict, Verdict::Pass);
        (run.coverage.milestones["snapshots-taken"], run.coverage.commits)
    };
    let ((taken, commits), (small_taken, small_commits)) = (snapshots("lists"), snapshots("kv"));
    assert!(small_commits / small_taken < 1_200, "{small_taken} snapshots of {small_commits} entries");
    assert!(commits / taken > 1_500, "{taken} snapshots of {commits} entries");
}

#[test]
fn the_file_system_visits_only_changed_directories() {
    assert_linear_in("files", [10, 50].map(|seconds| with_keys(plan(7, seconds, "files"), 100)));
}

#[test]
fn the_file_system_has_a_bounded_state() {
    assert_linear_in("files", [120, 300].map(|seconds| with_crashes(7, seconds, "files")));
}

/// With few objects, most records of a long run are superseded.
#[test]
fn the_synod_writes_checkpoints() {
    assert_linear_in("synod", [60, 240].map(|seconds| with_keys(with_crashes(3, seconds, "consensus"), 300)));
}

/// Returns the indexes of the keys that these operations of a client use.
fn keys(workload: &str, renew: Option<u64>, operations: std::ops::RangeInclusive<u32>) -> BTreeSet<usize> {
    let mut plan = plan(1, 1, workload);
    renew.into_iter().for_each(|renew| plan.clients.mix.set("renew", Value::Count(renew)));
    let workload = WORKLOADS.iter().find(|known| known.name == workload).expect("a workload").of(&plan);
    let mut rng = Seed(1).stream("client");
    let key = |seq| Any::key(&workload.next(OpId { client: ClientId::at(0), seq }, None, &mut rng)).index();
    operations.map(key).collect()
}

#[test]
fn workloads_bound_their_objects_only_after_2000_operations() {
    assert_eq!(keys("list", None, 1..=2_000), (0..3).collect());
    assert_eq!(keys("list", None, 2_001..=2_150), (3..6).collect());
    assert_eq!(keys("list", None, 2_151..=2_300), (6..9).collect());
    assert_eq!(keys("list", Some(100), 101..=200), (3..6).collect());
    assert_eq!(keys("list", Some(1_000_000), 1..=5_000), (0..3).collect());
    assert_eq!(keys("files", None, 1_981..=2_000), (297..300).collect());
    assert_eq!(keys("files", None, 2_001..=2_020), (0..3).collect());
}

#[cfg(target_os = "linux")]
#[test]
fn ten_minutes_of_lists_fit_into_two_gibibytes() {
    use crate::common::{command, file, folder};

    let text = "protocol = 'raft'\nnodes = 3\nduration = '600s'\nseeds = '1..2'\n[clients]\nworkload = 'list'\n";
    let folder = folder("long-list");
    let run = command(&["run", &file(&folder, "list.toml", text), "--jobs=1"]);
    let mut limited = std::process::Command::new("sh");
    limited.args(["-c", "ulimit -v 2097152 && exec \"$@\"", "sh"]).arg(run.get_program()).args(run.get_args());
    let output = limited.current_dir(&folder).output().expect("the shell runs");
    assert_eq!(output.status.code(), Some(0), "{output:?}");
}
