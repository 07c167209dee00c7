//! Clock steps, long outages and the time scale of generated faults.

use serde_json::Value;
use shaketable_sim::base::time::Span;

use super::exit_codes::NOTHING_FOUND;
use crate::common::file;
use crate::programs::search::{generated, hunt, script};

const SERVICES: &str = "protocol = 'program'\nduration = '10s'\n[program]\ncommand = 'sh node.sh'
discovery.enabled = false\ngroups.db.role = 'service'
groups.app = { role = 'service', depends-on = { db = 'started' } }\n";

/// Returns the faults of a generated run, each with its type.
fn faults(run: &str) -> Vec<(String, Value)> {
    let run: Value = toml::from_str(run).expect("TOML");
    let tables = run["fault"].as_array().into_iter().flatten().filter_map(Value::as_object);
    tables.flatten().map(|(kind, keys)| (kind.clone(), keys.clone())).collect()
}

fn duration(fault: &(String, Value)) -> Option<Span> {
    fault.1["for"].as_str()?.parse().ok()
}

#[test]
fn a_hunt_steps_clocks_back_unless_the_system_relies_on_them() {
    let node = "start=$(date +%s); sleep 7; [ $(date +%s) -ge $start ] || echo went back";
    let keys = "log.never.backwards = 'went back'\n[swarm]\nfaults = ['clock-jump', 'pause']";
    let found = &hunt(&script("steps", node, keys), &["--runs=6"], 1)["found"][0];
    assert_eq!(found["causes"][0]["cause"], "a clock fault", "{found}");
    hunt(&script("no-steps", node, &format!("relies-on-clock = true\n{keys}")), &["--runs=6"], NOTHING_FOUND);
}

#[test]
fn a_clock_keeps_running_after_a_step_of_a_day() {
    let node = "a=$(date +%s); sleep 2; b=$(date +%s); sleep 3; echo moved $((b - a)) $(($(date +%s) - b))";
    let keys = "[clock]\noffset = '+500ms'\n[[fault]]\nclock-jump = { node = 'n1', by = '-24h', at = '1s' }";
    let trace = script("long-step", node, keys).expect(&["trace", "s.toml", "--seed=0", "--as=json"], 0);
    assert!(trace.contains("moved -86398 3"), "{trace}");
}

#[test]
#[ignore = "nightly"]
fn applications_get_long_outages_that_spare_the_clients() {
    let project = script("outages", "", "");
    let runs: Vec<_> = generated(&project, SERVICES, "auto", 110).iter().map(|run| faults(run)).collect();
    let is_outage = |run: &&Vec<(String, Value)>| matches!(&run[..], [only] if only.1["node"] == "db" && duration(only) >= Some(Span::secs(5)));
    assert!(runs.iter().filter(is_outage).count() >= 2);
    let count = |kind: &str| runs.iter().filter(|run| run.iter().any(|(other, _)| other == kind)).count();
    assert!((4..=14).contains(&count("clock-jump")), "{}", count("clock-jump"));
    let connections = ["reset-connection", "drop-connection", "lose-response", "fail-dns", "change-address"];
    for kind in
        connections.into_iter().chain(["rolling-restart", "kill-child", "full-disk", "fail-sync", "hold", "slow-link"])
    {
        assert!(count(kind) > 0, "{kind}");
    }
    for keys in ["[heal]\nat = '6s'\nwithin = '4s'", "[swarm]\nwithout = 'outages'"] {
        let runs = generated(&project, &format!("{SERVICES}{keys}"), "auto", 12);
        assert!(runs.iter().all(|run| run.contains("duration = \"10s\"")), "{keys}");
    }
}

#[test]
fn a_long_outage_waits_for_the_end_of_a_test_with_deadlines() {
    let project = script("deadlines", "", "");
    let scenario = format!("{SERVICES}test.during = 'sleep 7'\n");
    let runs = generated(&project, &scenario, "auto", 54);
    let extended: Vec<usize> = (0..runs.len()).filter(|&seed| !runs[seed].contains("duration = \"10s\"")).collect();
    let mut late = 0;
    for seed in extended {
        let trace = project.command(&["trace", "s.toml", "--strategy=auto", &format!("--seed={seed}"), "--as=json"]);
        let mut events = trace.stdout.lines().map(|line| serde_json::from_str::<Value>(line).expect("JSON"));
        let first = events.find(|event| event["kind"] == "fault").expect("a fault");
        let is_late = first["t"].as_u64() > Some(Span::secs(7).as_nanos());
        // The outage under load is one stop, and the test may fail after its own period of faults.
        let is_under_load =
            runs[seed].matches("[[fault]]").count() == 1 && runs[seed].contains("command-window = \"6s\"");
        assert!(is_late || is_under_load, "{}", runs[seed]);
        late += u32::from(is_late);
    }
    assert!(late > 0);
}

#[test]
fn all_nodes_restart_soon_after_the_episodes_of_some_runs() {
    let project = script("cold-restarts", "", "");
    let scenario = "protocol = 'program'\nnodes = 3\nduration = '10s'\n[program]\ncommand = 'sh node.sh'
[swarm]\nfaults = ['hold', 'crash']\nwithout = ['failovers', 'bursts', 'triggers'";
    let count = |without: &str| {
        let runs = generated(&project, &format!("{scenario}{without}]"), "auto", 24);
        // Only such a restart postpones the heal of these runs.
        let ends_with_restart = |run: &&String| {
            let is_last = faults(run).pop().is_some_and(|(kind, keys)| kind == "crash" && keys["node"] == "all");
            is_last && !run.contains("duration = \"10s\"")
        };
        runs.iter().filter(ends_with_restart).count()
    };
    assert!(count("") >= 2, "{}", count(""));
    assert_eq!(count(", 'blackouts'"), 0);
}

#[test]
fn one_run_in_four_has_only_the_stated_faults() {
    let project = script("stated", "", "");
    let scenario = format!("{SERVICES}[[fault]]\npause = {{ node = 'db', at = '1s', for = '7ms' }}");
    let runs = generated(&project, &scenario, "auto", 8);
    let is_stated = |run: &&String| matches!(&faults(run)[..], [only] if duration(only) == Some(Span::millis(7)));
    assert_eq!(runs.iter().filter(is_stated).count(), 2);
}

#[test]
fn faults_scale_with_the_measured_failover_time() {
    let project = script("failover", "", "");
    let scenario = "protocol = 'program'\nnodes = 2\nduration = '10s'\n[program]\ncommand = 'sh node.sh {name}'
log.leader = 'leads'\n[swarm]\nfaults = ['hold', 'pause']";
    let median = |election: &str| {
        file(&project.0, "node.sh", &format!("[ $1 = n1 ] || sleep {election}; echo leads; exec sleep 999"));
        let runs = generated(&project, scenario, "auto", 10);
        let mut durations: Vec<Span> =
            runs.iter().flat_map(|run| faults(run)).filter_map(|one| duration(&one)).collect();
        durations.sort();
        durations[durations.len() / 2]
    };
    // The leader is paused after 0.2 s, so the failovers take 0.1 s and 8 s.
    let (fast, slow) = (median("0.3"), median("8.2"));
    assert!(fast < Span::millis(500) && slow > Span::secs(3), "{fast} {slow}");
}
