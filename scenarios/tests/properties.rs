//! Tests that all output formats agree on whether a property held, was violated or was not checked.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)] // It runs the program and reads its files.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use shaketable_sim::base::rng::{Seed, Stream};

use crate::common::{file, folder, shaketable};
use crate::scale::scaled;

const FEW_CHECKS: &str = r#"
protocol = "dynamo"
nodes    = 3
duration = "300ms"
seeds    = "0..2"

[clients]
workload = "register"

[check]
linearizable = false
disable = ["liveness", "invariant/convergence"]
"#;

/// A ring that acknowledges before its sync, on disks that are too slow for any recovery bound.
const SLOW_SYNC: &str = r#"
protocol = "ring/acks-before-sync"
nodes    = 3
duration = "12s"
seeds    = "0..2"
disk     = { sync = "3s" }
clients  = { count = 1, workload = "kv", script = ["c1 400ms put k1 5", "c1 8s get k1"] }

[[fault]]
crash = { node = "all", disk = "lose-unsynced", at = "1s", for = "100ms", max-down = "any" }

[heal]
at     = "2s"
within = "9s"
"#;

fn json(text: &str) -> Value {
    serde_json::from_str(text).expect("JSON")
}

/// Returns the result of each property of the first scenario.
fn results(report: &Value) -> BTreeMap<String, String> {
    let text = |value: &Value| value.as_str().expect("a string").to_owned();
    let checks = report["checks"].as_array().expect("a list of checks");
    checks.iter().map(|check| (text(&check["name"]), text(&check["result"]))).collect()
}

#[test]
fn every_format_names_the_properties_that_were_not_checked() {
    const DISABLED: [&str; 3] = ["liveness", "linearizability", "invariant/convergence"];
    let folder = folder("not-checked");
    let path = |name: &str| folder.join(name).to_str().expect("text").to_owned();
    let (scenario, out) = (file(&folder, "a.toml", FEW_CHECKS), path("out"));
    let report = json(&shaketable(&["run", &scenario, "--format=json", "--out", &out]).stdout);
    let results = results(&report["scenarios"][0]);
    for name in DISABLED {
        assert_eq!(results[name], "not-checked", "{name}");
    }
    assert_eq!(results["panic"], "held");

    let terminal = shaketable(&["run", &scenario, "--report", &path("report.html"), "--out", &out]).stdout;
    let replay = shaketable(&["replay", &scenario, "--seed=0", "--trace", &path("trace.ndjson")]).stdout;
    let ci = shaketable(&["ci", &scenario, "--format=json", "--junit", &path("junit.xml"), "--out", &out]);
    assert_eq!(ci.code, Some(0), "{}", ci.stderr);
    assert_eq!(self::results(&json(&ci.stdout)["own"][0]), results);
    let read = |name: &str| std::fs::read_to_string(path(name)).expect("a report");
    let (junit, html) = (read("junit.xml"), read("report.html"));
    let header = json(read("trace.ndjson").lines().next().expect("a header"));
    let after = |text: &str, mark: &str| text.split_once(mark).expect(mark).1.to_owned();
    let (terminal, html) = (after(&terminal, "not tested"), after(&html, "Not tested</h2>"));
    let html = html.split_once("</table>").expect("a table").0;
    for (name, result) in results.iter().filter(|(name, _)| *name != "panic") {
        let (short, skipped) = (name.trim_start_matches("invariant/"), result == "not-checked");
        // The first screen omits a property to which the run has merely given nothing to compare.
        let is_disabled = DISABLED.contains(&name.as_str());
        for text in [&terminal, &replay, html].into_iter().filter(|_| is_disabled || !skipped) {
            let mut words = text.split(|letter: char| !letter.is_alphanumeric() && letter != '-');
            assert_eq!(words.any(|word| word == short), skipped, "{name} in\n{text}");
        }
        assert_eq!(header["unchecked"].as_array().expect("a list").contains(&short.into()), is_disabled, "{name}");
        let case = after(&junit, &format!("<testcase name=\"{name}\""));
        assert_eq!(case.split("<testcase").next().expect("a case").contains("<skipped"), skipped, "{name}");
    }
}

#[test]
fn a_violation_leaves_the_checks_that_it_cuts_short_unchecked() {
    let out = folder("ended-early");
    let scenario = "scenarios/negative/directed/raft-votes-twice.toml";
    let output = shaketable(&["run", scenario, "--format=json", "--out", out.to_str().expect("text")]);
    let results = results(&json(&output.stdout)["scenarios"][0]);
    let found = ["invariant/election-safety", "invariant/log-matching", "linearizability"].map(|name| &*results[name]);
    assert_eq!(found, ["violated", "not-checked", "not-checked"]);
}

#[test]
fn the_last_line_says_that_an_assumption_was_exceeded() {
    let out = folder("excused");
    let scenario = "scenarios/tests/.verdicts/syncs-ignored.toml";
    let output = shaketable(&["run", scenario, "--seeds=0..3", "--out", out.to_str().expect("text")]);
    let last = output.stdout.lines().last().expect("a report");
    assert!(last.starts_with("UNTESTED  assumption exceeded in "), "{}", output.stdout);
}

/// Returns the lines of the trace of a scenario.
fn trace(name: &str, scenario: &str) -> Vec<Value> {
    let output = shaketable(&["replay", &file(&folder(name), "a.toml", scenario), "--seed=0", "--trace=-"]);
    output.stdout.lines().map(json).collect()
}

#[test]
fn a_hold_releases_its_messages_in_order_whatever_else_is_held() {
    let scenario = r#"
protocol = "raft"
nodes = 2
duration = "300ms"
raft = { election-timeout = ["20s", "40s"], heartbeat = "1s" }
network = { delay = "2ms", order = "fifo" }
disk = { sync = "0s" }
clients = { count = 2, script = ["c1→n1 100ms put k1 1", "c2→n1 196ms put k1 2"] }
fault = [
    { campaign = { node = "n1", at = "10ms" } },
    { hold = { from = "n1", to = "n2", at = "100ms", for = "100ms" } },
    { hold = { from = "n1", to = "n2", message = "TimeoutNow", at = "100ms" } },
]
"#;
    let lines = trace("end-of-a-hold", scenario);
    let arrived = lines.iter().filter(|line| line["t"] == 200_000_000 && line["kind"] == "message");
    let causes: Vec<&Value> = arrived.map(|line| &line["body"]).collect();
    let has = |body: &Value, value: u64| body.to_string().to_lowercase().contains(&format!("\"put\":{value}"));
    assert!(matches!(causes[..], [first, second] if has(first, 1) && has(second, 2)), "{causes:?}");
}

/// A message type that is missing from a protocol's list would be refused in scenarios.
#[test]
fn protocols_list_all_their_message_types_sampled() {
    let files = crate::common::files(&["scenarios/negative/directed"], ".toml");
    let texts: Vec<String> = files.iter().map(|file| std::fs::read_to_string(file).expect("text")).collect();
    for protocol in shaketable_all_protocols::all() {
        let mut sent = BTreeSet::new();
        // The long scenarios have no other messages.
        let is_own = |text: &&String| {
            text.contains(&format!("\nprotocol = \"{}/", protocol.name)) && !text.contains("permanent")
        };
        for text in texts.iter().filter(is_own).step_by(scaled(8, 1)) {
            let messages = trace("message-types", text).into_iter().filter(|line| line["kind"] == "message");
            sent.extend(messages.filter_map(|line| line["msg"].as_str().map(str::to_owned)));
        }
        assert!(!sent.is_empty(), "{}", protocol.name);
        for kind in &sent {
            assert!(protocol.messages.contains(&kind.as_str()), "{} does not list {kind}", protocol.name);
        }
    }
}

/// Returns the exit code of a sweep, and its part of the report.
fn run(name: &str, scenario: &str) -> (i32, Value) {
    let folder = folder(name);
    let (path, out) = (file(&folder, "a.toml", scenario), folder.join("out"));
    let output = shaketable(&["run", &path, "--format=json", "--out", out.to_str().expect("text")]);
    assert!(!output.stdout.is_empty(), "{}\n{scenario}", output.stderr);
    (output.code.expect("it has exited"), json(&output.stdout)["scenarios"][0].take())
}

/// Does the same with the result of each property.
fn sweep(name: &str, scenario: &str) -> (i32, BTreeMap<String, String>) {
    let (code, report) = run(name, scenario);
    (code, results(&report))
}

/// Returns a permanent slow disk, link or processor, of any size.
fn slow_part(rng: &mut Stream, at: u64) -> String {
    let (by, node) = (1 << rng.below(13), ["n1", "n2", "n3", "all"][rng.below(4) as usize]);
    let fault = match rng.below(3) {
        0 => format!("slow-disk = {{ node = '{node}', by = '{by}ms'"),
        1 => format!("slow-link = {{ from = 'all', to = '{node}', by = '{by}ms'"),
        _ => format!("slow-processor = {{ node = '{node}', event = '{}us'", by * 10),
    };
    format!("[[fault]]\n{fault}, at = '{at}ms', permanent = true }}")
}

#[test]
fn no_slow_part_lets_a_stale_replica_converge_sampled() {
    // n3 has every key, misses the last writes, and is never repaired.
    let rest = "nodes = 3\nduration = '3s'\nclients = { workload = 'register', keys = 2, reads = 5, until = '2s' }\n\
                [[fault]]\ncut = { from = 'not(n3)', to = 'n3', at = '1s', for = '2s' }";
    let mut rng = Seed(7).stream("slow parts");
    for seed in 0..scaled(12, 400) {
        // An earlier delay could hold a write back until n3 is reachable again.
        let at = 2_200 + rng.below(800);
        let slow = slow_part(&mut rng, at);
        let scenario = format!("protocol = 'ring/compares-keys-only'\nseeds = '{seed}..{}'\n{rest}\n{slow}", seed + 1);
        let (code, results) = sweep("stale", &scenario);
        assert_eq!((code, &*results["invariant/convergence"]), (1, "violated"), "{scenario}");
    }
}

#[test]
fn no_slow_part_lets_a_lagging_replica_catch_up_sampled() {
    let shipped = include_str!("../negative/zab-up-to-date-as-of-then.toml");
    let seed = run("lagging", shipped).1["violations"][0]["seed"].as_u64().expect("it is caught");
    let plain = shipped.split("[expect]").next().expect("text").replace("0..300", &format!("{seed}..{}", seed + 1));
    let elections = |report: &Value| report["coverage"]["elections"].clone();
    let (usual, mut rng) = (run("lagging", &plain).1, Seed(8).stream("slow parts"));
    for _ in 0..scaled(12, 400) {
        let at = 1_500 + rng.below(500);
        let scenario = format!("{plain}\n{}", slow_part(&mut rng, at));
        let (_, report) = run("lagging", &scenario);
        // A further election synchronizes the replica.
        assert!(results(&report)["liveness"] != "held" || elections(&report) != elections(&usual), "{scenario}");
    }
}

#[test]
fn a_slow_cluster_keeps_its_quorum_but_must_keep_its_writes() {
    let slow = "[[fault]]\nslow-processor = { node = 'all', event = '5ms', at = '0s', permanent = true }";
    let (code, results) =
        sweep("slow-cores", &format!("protocol = 'raft'\nduration = '3s'\nclients = {{ rate = 10 }}\n{slow}"));
    assert_eq!((code, &*results["liveness"]), (0, "held"));
    let (code, results) = sweep("slow-sync", SLOW_SYNC);
    assert_eq!((code, &*results["invariant/acknowledged-writes-kept"]), (1, "violated"));
}

#[test]
fn a_check_that_never_runs_has_not_held() {
    for (versions, expected) in [("", "not-checked"), ("versions = { clock-bound = '110ms' }", "held")] {
        let scenario = format!("protocol = 'dynamo'\nduration = '1s'\nseeds = '0..1'\n[dynamo]\n{versions}");
        assert_eq!(sweep("versions", &scenario).1["invariant/last-write-wins"], expected);
    }
}

#[test]
fn an_expectation_sets_aside_only_its_own_property() {
    let scenario = |protocol: &str, disabled: &str| {
        format!(
            "protocol = '{protocol}'\nnodes = 3\nduration = '4s'\nseeds = '0..1'\n\
             check = {{ beyond-assumptions = true{disabled} }}\n\
             expect = {{ max-outage = '10ms', verdict = {{ violation = 'liveness/outage', within-seeds = 1 }} }}\n\
             [[fault]]\nignore-sync = {{ node = 'all', at = '0s' }}\n\
             [[fault]]\ncrash = {{ node = 'all', at = '2s', for = '10ms', disk = 'lose-unsynced' }}"
        )
    };
    let (code, results) = sweep("expected", &scenario("raft", ""));
    assert_eq!(code, 1, "{results:?}");
    assert!(results.values().filter(|result| *result == "violated").count() > 1, "{results:?}");
    let named = ", invariants = 'none', disable = ['linearizability']";
    assert_eq!(sweep("set-aside", &scenario("raft", named)).0, 0);
}

#[test]
fn an_invariant_holds_only_in_a_run_that_has_its_subject() {
    for (protocol, duration, property, expected) in [
        ("paxos", "10ms", "invariant/chosen-by-quorum", "not-checked"),
        ("paxos", "1s", "invariant/chosen-by-quorum", "held"),
        ("raft", "1s", "invariant/configuration-overlap", "not-checked"),
        ("zab", "1s", "invariant/event-before-data", "not-checked"),
        ("shards", "1s", "invariant/log-matching", "held"),
    ] {
        let clients = if duration == "10ms" { "clients.count = 0" } else { "" };
        let scenario = format!("protocol = '{protocol}'\nduration = '{duration}'\nseeds = '0..1'\n{clients}");
        assert_eq!(sweep("subjects", &scenario).1[property], expected, "{scenario}");
    }
}

#[test]
fn a_permanent_fault_excuses_no_damage_that_outlasts_it() {
    let rest = "nodes = 3\nduration = '3s'\nseeds = '0..20'\nclients = { workload = 'register', keys = 2, reads = 5 }\n\
                [[fault]]\nloss = { to = 'n1', odds = '40%', at = '0s', permanent = true }";
    let (code, results) = sweep("lossy-stale", &format!("protocol = 'ring/compares-keys-only'\n{rest}"));
    assert_eq!((code, &*results["invariant/convergence"]), (1, "violated"));
    assert_eq!(sweep("lossy-correct", &format!("protocol = 'ring'\n{rest}")).0, 0);
}

#[test]
#[ignore = "nightly"]
fn a_violation_besides_the_expected_one_is_reported_everywhere() {
    for (expected, other) in [("linearizability", "liveness/outage"), ("liveness/outage", "linearizability/")] {
        let scenario = format!(
            "protocol = 'ring'\nnodes = 3\nduration = '4s'\nseeds = '0..1'\nclients = {{ workload = 'register', keys = 2 }}\n\
             check = {{ beyond-assumptions = true, invariants = 'none' }}\n\
             expect = {{ max-outage = '300ms', verdict = {{ violation = '{expected}' }} }}\n\
             [[fault]]\nignore-sync = {{ node = 'all', at = '0s' }}\n\
             [[fault]]\ncrash = {{ node = 'all', at = '2s', for = '1s', disk = 'lose-unsynced' }}"
        );
        let folder = folder("other-violation");
        let (path, out, junit) = (file(&folder, "a.toml", &scenario), folder.join("out"), folder.join("junit.xml"));
        let [out, xml] = [&out, &junit].map(|path| path.to_str().expect("text"));
        let output = shaketable(&["run", &path, "--format=json", "--out", out, "--junit", xml]);
        let violations = json(&output.stdout)["scenarios"][0]["violations"].to_string();
        assert!(output.code == Some(1) && violations.contains(&format!("\"signature\":\"{other}")), "{violations}");
        let junit = std::fs::read_to_string(junit).expect("a report");
        assert!(junit.contains(&format!("<failure message=\"violates {other}")), "{junit}");
    }
}
