//! Tests what the default hunt exercises and checks.

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::Value as Json;

use crate::common::{file, folder, shaketable};
use crate::scale::scaled;

/// Continues the hunt in this folder up to a number of runs.
fn hunt(folder: &Path, scenario: &str, runs: u64) -> Json {
    let (path, out, runs) = (file(folder, "minimal.toml", scenario), folder.join("out"), runs.to_string());
    let out = out.to_str().expect("text");
    let output = shaketable(&["hunt", &path, "--runs", &runs, "--from", "0", "--format", "json", "--out", out]);
    serde_json::from_str(&output.stdout).unwrap_or_else(|_| panic!("{}", output.stderr))
}

/// Hunts with ever more runs until the report satisfies `is_done`.
fn hunt_until(name: &str, scenario: &str, is_done: impl Fn(&Json) -> bool) -> Json {
    let folder = folder(name);
    let mut reports = (5..=12).map(|power| hunt(&folder, scenario, 1 << power));
    reports.find(is_done).unwrap_or_else(|| panic!("{scenario}{:#}", hunt(&folder, scenario, 1 << 12)))
}

fn finding<'a>(report: &'a Json, check: &str) -> Option<&'a Json> {
    let found = report["found"].as_array().expect("a list");
    found.iter().find(|finding| finding["signature"].as_str().is_some_and(|signature| signature.starts_with(check)))
}

/// Returns the path of the saved case whose violation belongs to this check.
fn case_of(report: &Json, check: &str) -> String {
    let cases = crate::hunt::cases(Path::new(report["folder"].as_str().expect("a folder")));
    let has_it = |path: &&std::path::PathBuf| {
        std::fs::read_to_string(path).expect("a case").contains(&format!("signature = \"{check}"))
    };
    cases.iter().find(has_it).expect("a case").display().to_string()
}

#[test]
fn the_default_hunt_reaches_every_milestone_of_every_protocol_sampled() {
    for protocol in shaketable_all_protocols::all().into_iter().step_by(scaled(5, 1)) {
        let scenario = format!("protocol = \"{}\"\n", protocol.name);
        let is_complete = |report: &Json| report["unreached"][0]["milestones"].as_array().is_some_and(Vec::is_empty);
        let report = hunt_until(&format!("milestones-{}", protocol.name), &scenario, is_complete);
        assert_eq!(report["found"], Json::Array(Vec::new()), "{}", protocol.name);
    }
}

#[test]
fn a_leader_that_keeps_resigning_is_found() {
    let scenario = "protocol = \"paxos/heartbeat-forgets-responses\"\n";
    let signature = "liveness/leader-stability";
    let report = hunt_until("unstable-leader", scenario, |report| finding(report, signature).is_some());
    let replayed = shaketable(&["replay", &case_of(&report, signature)]);
    assert!(replayed.stdout.contains("leaders are still being elected"), "{}", replayed.stdout);
}

/// With its invariants disabled, only the history can show the bug.
#[test]
#[ignore = "nightly"]
fn the_history_of_a_queue_is_checked_and_shrinks_within_the_conditions_sampled() {
    let scenario = "protocol = \"queue/confirms-before-sync\"\n[check]\ninvariants = \"none\"\n";
    let report = hunt_until("queue-history", scenario, |report| finding(report, "linearizability").is_some());
    let small = folder("queue-history-shrunk").join("small.toml");
    let case = case_of(&report, "linearizability");
    let runs = scaled("500", "1000000");
    let shrunk = shaketable(&["shrink", &case, "--for", "20min", "--runs", runs, "-o", small.to_str().expect("text")]);
    let text = std::fs::read_to_string(&small).unwrap_or_else(|_| panic!("{}{}", shrunk.stdout, shrunk.stderr));
    let span = |key: &str| {
        let line = text.lines().find(|line| line.starts_with(key));
        let value = line.and_then(|line| line.split('"').nth(1)).unwrap_or("1s");
        value.parse::<shaketable_sim::base::time::Span>().expect("a duration")
    };
    assert!(span("suspect-after") >= span("duration").times(2), "{text}");

    let disabled = format!("{scenario}[swarm]\nwithout = [\"guarantees\"]\n");
    let runs = report["runs"].as_u64().expect("a count");
    assert!(finding(&hunt(&folder("queue-no-history"), &disabled, runs), "linearizability").is_none());
}

/// Returns whether a node handles a response from an earlier term of its own while it leads again.
fn gets_response_of_its_earlier_term(trace: &str) -> bool {
    let mut leaders: BTreeMap<u64, Json> = BTreeMap::new();
    let events = trace.lines().map(|line| serde_json::from_str::<Json>(line).expect("JSON"));
    events.filter(|event| event["kind"] == "message").any(|event| {
        if let Some(term) = event["body"]["append-entries"]["term"].as_u64() {
            leaders.insert(term, event["from"].clone());
        }
        let Some((latest, leader)) = leaders.last_key_value() else { return false };
        let earlier = event["body"]["appended"]["term"].as_u64().filter(|term| term < latest);
        *leader == event["node"] && earlier.is_some_and(|term| leaders.get(&term) == Some(leader))
    })
}

#[test]
fn a_former_leader_is_elected_again_and_gets_responses_of_its_earlier_term() {
    let others = r#""parameters", "environment", "liveness", "aimed", "periodic", "bursts", "triggers",
        "failovers", "blackouts", "commands", "disk-loss", "late-messages", "mute", "power-cuts""#;
    let scenario = format!("protocol = \"raft\"\n[swarm]\nwithout = [{others}]\n");
    let path = file(&folder("reelection"), "minimal.toml", &scenario);
    let output =
        |command: &str, words: &[&str]| shaketable(&[&[command, &path, "--strategy", "auto"], words].concat()).stdout;
    let seeds = (0..400).map(|seed: u32| seed.to_string());
    let selected = seeds.filter(|seed| output("run", &["--explain-seed", seed]).contains("redeliver = "));
    let is_hit = |seed: &String| gets_response_of_its_earlier_term(&output("trace", &["--seed", seed, "--as", "json"]));
    assert_eq!(selected.take(20).filter(is_hit).take(3).count(), 3);
}

#[test]
fn a_hunt_counts_the_runs_and_failures_of_each_mechanism() {
    let scenario = "protocol = \"synod/promise-not-durable\"\n[swarm]\nwithout = [\"bursts\"]\n";
    let report = hunt(&folder("mechanism-counts"), scenario, 64);
    let count = |name: &str, key: &str| report["speed"]["mechanisms"][name][key].as_u64().expect("a count");
    let failures: u64 = report["found"].as_array().expect("a list").iter().filter_map(|one| one["runs"].as_u64()).sum();
    assert_eq!((count("all", "runs"), count("all", "failures"), count("bursts", "runs")), (64, failures, 0));
    assert!((1..64).contains(&count("triggers", "runs")) && failures > 0, "{report:#}");
}
