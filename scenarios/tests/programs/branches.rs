//! Reseeds, and the branches of a guided hunt.

use std::fs;

use serde_json::Value;

use super::exit_codes::NOTHING_FOUND;
use crate::common::file;
use crate::programs::STORE;
use crate::programs::project::Project;
use crate::programs::search::{hunt, script};

const LOCK: &str = "protocol = 'program'\nnodes = 1\nduration = '2s'\n[program]\ncommand = './lock'
[swarm]\nfaults = ['pause']\n";

/// Checks that a reseed at 1 s changes this field of the later events, and no earlier event.
fn assert_reseeds(project: &Project, scenario: &str, fields: &[&str]) {
    let halves = |reseed: &str| -> (Vec<Value>, Vec<Value>) {
        let trace = project.trace(&scenario.replace("[program]", &format!("[program]\nreseed = [{reseed}]")));
        trace
            .into_iter()
            .filter(|event| event["t"].is_u64())
            .partition(|event| event["t"].as_u64() < Some(1_000_000_000))
    };
    let [plain, one, again, other] = ["", "'1s with 1'", "'1s with 1'", "'1s with 2'"].map(halves);
    assert!(plain.0 == one.0 && one.0 == other.0 && one.1 == again.1);
    for field in fields {
        let values = |events: &[Value]| {
            events.iter().filter_map(|event| event.get(field)).map(Value::to_string).collect::<String>()
        };
        assert!(values(&plain.1) != values(&one.1) && values(&one.1) != values(&other.1), "{field}");
    }
}

#[test]
fn a_reseed_changes_the_workload_and_the_network() {
    let project = Project::new("store", "reseed");
    assert_reseeds(&project, STORE, &["op", "t"]);
    for wrong in ["1s", "0s with 1", "1s with -1", "soon with 1"] {
        let error = project.run(&STORE.replace("[program]", &format!("[program]\nreseed = ['{wrong}']")), 2);
        assert!(error.contains("invalid reseed") && error.contains("s.toml:8"), "{error}");
    }
}

#[test]
fn a_reseed_changes_the_entropy_of_a_running_test_command() {
    let project = script("reseed-command", "", "test.during = 'sh draw.sh'");
    file(&project.0, "draw.sh", "sleep 1.5; echo drawn $(od -An -N8 -tx8 /dev/urandom)");
    let scenario = fs::read_to_string(project.0.join("s.toml")).expect("a scenario");
    let drawn = |salt: u64| {
        let trace = Value::from(project.trace(&format!("{scenario}\nreseed = '1s with {salt}'"))).to_string();
        trace.split_once("drawn ").expect("a log line").1[..16].to_owned()
    };
    assert!(drawn(1) == drawn(1) && drawn(1) != drawn(2));
}

#[test]
fn branches_follow_new_functions_from_snapshots_whatever_the_jobs() {
    let project = Project::new("lock", "chain");
    // Independent runs would open the lock about once in 20,000.
    file(&project.0, "s.toml", LOCK);
    let args = ["hunt", "s.toml", "--from=0", "--runs=240", "--jobs=2", "--out=two", "--snapshot-memory=1GiB"];
    let output = project.command(&[&args[..], &["--format=json"]].concat());
    let counts = output.stderr.lines().find(|line| line.contains("machines of branches")).expect("a note");
    let counts: Vec<u64> = counts.split(' ').filter_map(|word| word.parse().ok()).collect();
    // The removal of faults runs a branch with other seeds, which have no snapshots.
    let result: Value = serde_json::from_str(&output.stdout).expect("JSON");
    let branches = counts[1] - result["speed"]["removal-runs"].as_u64().expect("a count");
    assert!(output.code == Some(1) && counts[0] * 100 >= branches * 80, "{}{result}", output.stderr);

    // Neither an interruption nor the lack of snapshots changes the search.
    hunt(&project, &["--runs=30", "--jobs=1", "--out=one", "--snapshot-memory=0"], NOTHING_FOUND);
    let hunted = hunt(&project, &["--runs=240", "--jobs=1", "--out=one", "--snapshot-memory=0"], 1);
    let [one, two] =
        ["one", "two"].map(|out| fs::read_to_string(project.0.join(out).join("hunt.json")).expect("a state"));
    assert!(one == two);
    let case = hunted["found"][0]["reproduce"].as_str().and_then(|line| line.rsplit(' ').next()).expect("a case");
    assert!(fs::read_to_string(project.0.join(case)).expect("a case").contains("\nreseed = "));
    assert!(project.expect(&["replay", case], 1).contains("exactly as recorded"));
}
