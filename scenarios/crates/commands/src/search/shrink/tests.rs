use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::atomic::AtomicBool;

use shaketable_core::execution::failure::has_signature;
use shaketable_core::execution::runner::Budget;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::{Instant, Ppm};
use shaketable_sim::param::Value;

use super::edit::{
    Names, shorter_transactions, since, times, with_small_names, without_idle_clients, without_node, without_operations,
};
use super::*;
use crate::scale::scaled;
use crate::testing::stand_ins;

fn read(text: &str) -> Scenario {
    stand_ins::read(text, &crate::testing::shipped())
}

/// Returns the first failing run of a shipped scenario, with the faults that were injected.
fn failing(name: &str) -> Failing {
    let path = Path::new(crate::testing::SCENARIOS).join("negative").join(name);
    first_failing(read(&std::fs::read_to_string(path).unwrap()))
}

fn first_failing(mut scenario: Scenario) -> Failing {
    let mut runs =
        scenario.seeds.clone().map(|seed| Subject { scenario: &scenario, side: Side::Own }.run(Seed(seed), None));
    let run = runs.find(|run| matches!(run.verdict, Verdict::Violation(_))).expect("a planted bug is caught");
    scenario.plan.faults = scenario.as_struck(&run.applied);
    Failing { scenario, run }
}

fn smallest(name: &str, runs: u64, threads: usize) -> (Failing, u64, bool, Vec<Size>) {
    let threads = NonZeroUsize::new(threads).unwrap();
    let budget = Budget { runs, deadline: None, threads, stop: &AtomicBool::new(false) };
    let mut sizes = Vec::new();
    let failing = failing(name);
    let longest = failing.scenario.plan.duration;
    let failure = FailureKey::new(&failing.run.verdict, None).expect("it fails");
    let (smallest, runs, spent) =
        shrink(Runner::new(budget), (failing, failure), longest, &mut |smaller, _| sizes.push(smaller.size()));
    (smallest, runs, spent, sizes)
}

#[test]
fn what_is_left_is_small_and_fails_in_the_same_way_from_its_own_seed_sampled() {
    for (name, faults, operations) in [
        ("raft-votes-twice.toml", 1, 0),
        ("synod-learner-mixes-ballots.toml", 2, 1),
        ("synod-answers-before-sync.toml", 1, 1),
    ]
    .into_iter()
    .take(scaled(1, 3))
    {
        let before = failing(name);
        let (after, _, spent, sizes) = smallest(name, u64::MAX, 2);
        assert!(!spent && signature(&after) == signature(&before));
        let size = after.size();
        assert!(size.faults <= faults && size.operations <= operations, "{name}: {size:?}");
        let larger = before.size();
        assert!(
            larger.operations > 5 * operations.max(1) && size.events * 5 < larger.events,
            "{name}: {larger:?} to {size:?}"
        );
        assert_eq!(sizes.last(), Some(&size), "{name}: what is kept last is what is left");
        let again = Subject { scenario: &after.scenario, side: Side::Own }.run(after.run.seed, None);
        assert_eq!(again.digest, after.run.digest, "{name}");
    }
}

#[test]
fn the_number_of_threads_decides_nothing_sampled() {
    let runs = scaled(150, 400);
    let one = smallest("synod-promise-not-durable.toml", runs, 1);
    let three = smallest("synod-promise-not-durable.toml", runs, 3);
    assert_eq!((one.0.run.digest, one.1, one.2, one.3), (three.0.run.digest, three.1, three.2, three.3));
}

#[test]
fn a_budget_ends_it_with_the_smallest_so_far() {
    let (after, runs, spent, sizes) = smallest("raft-votes-twice.toml", 30, 1);
    assert!(spent && (30..40).contains(&runs), "{runs} runs");
    assert_eq!(sizes.last(), Some(&after.size()));
}

fn signature(failing: &Failing) -> Option<String> {
    match &failing.run.verdict {
        Verdict::Violation(violation) => Some(violation.signature()),
        _ => None,
    }
}

const NAMED: &str = r#"protocol = "raft"
nodes = 4
duration = "2s"
[clients]
count = 3
workload = "kv"
script = ["c1 1ms put k3 1000001", "c3→n4 2ms cas k3 1000001→3000001", "c3→n2 3ms get k1"]
[[fault]]
isolate = { node = ["n2", "n4"], at = "1s" }
[[fault]]
pause = { node = "n2", at = "1s", for = "1ms" }
[[fault]]
cut = { from = "c3", to = "n3", at = "1s" }
[[fault]]
partition = { groups = [["n1", "n2"], ["n3", "n4"]], at = "1s" }
"#;

fn script(scenario: &Scenario) -> Vec<String> {
    scenario.script.iter().flatten().map(ToString::to_string).collect()
}

fn faults(scenario: &Scenario) -> Vec<String> {
    scenario.plan.faults.iter().map(|fault| format!("{} {}", fault.kind.name, fault.args)).collect()
}

#[test]
fn without_a_node_those_behind_it_move_up_and_what_was_about_it_alone_is_gone() {
    let less = without_node(&read(NAMED), NodeId::at(1));
    assert_eq!(less.plan.nodes, 3);
    assert_eq!(script(&less), ["c1 1ms put k3 1000001", "c3→n3 2ms cas k3 1000001→3000001", "c3 3ms get k1"]);
    insta::assert_snapshot!(faults(&less).join("\n"));
}

#[test]
fn clients_that_ask_for_nothing_make_room_for_the_others() {
    let less = without_idle_clients(&without_operations(&read(NAMED), 0..1)).expect("two are idle");
    assert_eq!(less.plan.clients.count, 1);
    assert_eq!(script(&less), ["c1→n4 2ms cas k3 1000001→3000001", "c1→n2 3ms get k1"]);
    assert!(faults(&less)[2].contains("from = \"c1\""), "{:?}", faults(&less));
    assert!(without_idle_clients(&less).is_none());
}

#[test]
fn values_and_keys_get_small_names_that_tell_as_much() {
    let values = with_small_names(&read(NAMED), Names::VALUES).expect("there are large ones");
    assert_eq!(script(&values), ["c1 1ms put k3 1", "c3→n4 2ms cas k3 1→2", "c3→n2 3ms get k1"]);
    let keys = with_small_names(&read(NAMED), Names::KEYS).expect("they are out of order");
    assert_eq!(script(&keys), ["c1 1ms put k1 1000001", "c3→n4 2ms cas k1 1000001→3000001", "c3→n2 3ms get k2"]);
    let named = with_small_names(&read(NAMED), Names::ALL).expect("there are large ones");
    assert_eq!(script(&named), ["c1 1ms put k1 1", "c3→n4 2ms cas k1 1→2", "c3→n2 3ms get k2"]);
    assert!(with_small_names(&named, Names::ALL).is_none(), "what is small stays");
}

#[test]
fn transactions_get_small_names_and_lose_their_steps_one_by_one() {
    let scripted = r#"script = ["c1 1ms append k9 1000001, read k8", "c1 2ms read k9"]"#;
    let scenario = read(&format!(
        "protocol = \"raft\"\nnodes = 3\nduration = \"1s\"\n[clients]\ncount = 1\nworkload = \"lists\"\n{scripted}\n"
    ));
    let named = with_small_names(&scenario, Names::ALL).expect("there are large ones");
    assert_eq!(script(&named), ["c1 1ms append k1 1, read k2", "c1 2ms read k1"]);
    let shorter: Vec<(usize, String)> =
        shorter_transactions(&named).into_iter().map(|(line, op)| (line, op.to_string())).collect();
    assert_eq!(shorter, [(0, "read k2".to_owned()), (0, "append k1 1".to_owned())]);
}

/// Applies one pass with full effort.
fn after(failing: Failing, pass: impl FnOnce(&mut Shrinker<'_>)) -> Failing {
    let signature = signature(&failing).expect("it fails");
    let (threads, stop) = (NonZeroUsize::new(2).unwrap(), AtomicBool::new(false));
    let mut shrinker = Shrinker {
        long_wait: None,
        provenance: None,
        failure: FailureKey::new(&failing.run.verdict, None).expect("it fails"),
        runner: Runner::new(Budget { runs: u64::MAX, deadline: None, threads, stop: &stop }),
        keep: &mut |_, _| {},
        right: ReferenceVerdict::of(&failing.scenario, failing.run.seed),
        longest: failing.scenario.plan.duration,
        smallest: failing,
        runs: 0,
        kept: 0,
        on_trial: false,
        rejected: BTreeSet::new(),
        coarse: false,
    };
    pass(&mut shrinker);
    assert!(has_signature(&shrinker.smallest.run, &signature), "it fails otherwise now");
    shrinker.smallest
}

#[test]
fn a_candidate_runs_only_with_the_seeds_that_it_has_not_had() {
    after(failing("raft-forgets-vote.toml"), |shrinker| {
        let calm = |scenario: &Scenario, _| edit::changed(scenario, |it| it.plan.faults.clear());
        let runs = [5, 5, 8].map(|seeds| {
            let before = shrinker.runs;
            assert_eq!(shrinker.try_each(&[seeds], calm), None);
            shrinker.runs - before
        });
        assert_eq!(runs, [5, 0, 3]);
    });
}

const LONG: &str = r#"protocol = "raft"
nodes = 3
duration = "2s"
[clients]
count = 2
workload = "kv"
script = ["c1 1ms put k1 1", "c2 1100ms get k1"]
[heal]
at = "1500ms"
within = "300ms"
[[fault]]
isolate = { node = "n1", at = "100ms", for = "200ms" }
[[fault]]
cut = { from = "n1", to = "n2", at = "300ms" }
[[fault]]
campaign = { node = "n1", at = "400ms" }
[[fault]]
isolate = { node = "n2", at = "500ms", for = "900ms" }
[[fault]]
pause = { node = "n3", at = "1200ms", for = "30ms" }
"#;

#[test]
fn what_happened_last_comes_as_early_as_if_nothing_had_been_before() {
    let millis = |times: &[u64]| times.iter().map(|&at| Instant::ZERO + Span::millis(at)).collect::<Vec<_>>();
    let late = since(&read(LONG), Instant::ZERO + Span::secs(1), Span::millis(200));
    let kinds: Vec<&str> = late.plan.faults.iter().map(|fault| fault.kind.name).collect();
    assert_eq!(kinds, ["cut", "isolate", "pause"], "what was over is gone");
    assert_eq!(script(&late), ["c2 300ms get k1"]);
    // The two active faults, the operation, the pause and its end, the end of the isolation, the
    // heal.
    assert_eq!(times(&late), millis(&[0, 200, 300, 400, 430, 600, 700]));
    assert_eq!(late.plan.duration, Span::millis(1_200));
}

#[test]
fn a_long_run_that_needs_only_its_end_begins_there_sampled() {
    let before = failing("paxos-forgets-promise.toml");
    let (faults, span) = (before.size().faults, before.scenario.plan.duration);
    let (runs, factor) = scaled((20, 1), (u64::MAX, 4));
    let after = after(before, |shrinker| {
        shrinker.runner.budget.runs = runs;
        coarse_cuts::last_part(shrinker);
    });
    let size = after.size();
    assert!(size.faults * factor < faults, "{faults} faults to {}", size.faults);
    assert!(size.span.as_nanos() * 2 * factor < span.as_nanos(), "{span} to {}", size.span);
}

#[test]
fn a_threshold_goes_down_where_fewer_operations_reach_it() {
    let mut before = failing("directed/paxos-configurations-not-in-snapshot.toml");
    let mut script = shaketable_sim::plan::script::of(&before.run.history);
    script.retain(|line| line.client != before.scenario.plan.clients.auditor());
    before.scenario.script = Some(script);
    let window = |failing: &Failing| failing.scenario.config.get("window").cloned();
    let (operations, count) = (before.size().operations, window(&before));
    // The whole pass takes minutes without optimization.
    let after = after(before, |shrinker| {
        shrinker.runner.budget.runs = 300;
        thresholds::lower(shrinker, "window");
    });
    assert_eq!((count, window(&after)), (Some(Value::Count(16)), Some(Value::Count(1))));
    assert!(after.size().operations < operations, "{operations} to {}", after.size().operations);
}

#[test]
fn what_the_right_protocol_does_not_survive_either_is_not_kept_sampled() {
    let before = failing("directed/raft-lease-ignores-clock-bound.toml");
    let seed = before.run.seed;
    let mut careless = before.scenario.clone();
    careless.config.set("clock-bound", Value::Odds(Ppm::percent(1)));
    assert_eq!(
        ReferenceVerdict::of(&careless, seed),
        ReferenceVerdict::NoViolation,
        "clocks that drift by more than they are said to excuse any lease"
    );
    let runs = scaled(150, u64::MAX);
    let after = after(before, |shrinker| {
        shrinker.runner.budget.runs = runs;
        passes::configuration(shrinker);
    });
    assert_eq!(after.scenario.config.get("clock-bound"), Some(&Value::Odds(Ppm::percent(50))));
    assert_eq!(ReferenceVerdict::of(&after.scenario, after.run.seed), ReferenceVerdict::Passes);
}

#[test]
fn less_is_tried_of_what_is_costly_as_long_as_anything_helps() {
    use effort::{FEW, MANY};
    assert_eq!((MANY.seeds(10_000), MANY.coarse().seeds(10_000)), (50, 20));
    assert_eq!((FEW.seeds(100), FEW.coarse().seeds(100)), (40, 40));
    assert_eq!((MANY.seeds(1_000_000), MANY.coarse().seeds(1_000_000)), (16, 1));
}
