//! Tests that faults which have nothing to do with a planted bug do not hide it.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)] // It runs the program and reads its files.

use std::path::Path;

use shaketable_sim::base::time::Span;

use crate::common::{ROOT, file, folder, shaketable};

/// Returns the value of a key of a scenario, as it is written there.
fn value<'a>(scenario: &'a str, key: &str) -> Option<&'a str> {
    let mut lines = scenario.lines().filter_map(|line| line.split_once('='));
    lines.find(|(known, _)| known.trim() == key).map(|(_, value)| value.trim())
}

/// Returns a scenario with another value of a key that it has.
fn replaced(scenario: &str, key: &str, other: &str) -> String {
    let is_it = |line: &str| line.split_once('=').is_some_and(|(known, _)| known.trim() == key);
    let lines =
        scenario.lines().map(|line| if is_it(line) { format!("{key} = {other}\n") } else { format!("{line}\n") });
    lines.collect()
}

/// Returns a scenario with another node, which is no member and has nothing on its disk.
fn with_outsider(scenario: &str, protocol: &str, nodes: usize) -> String {
    let larger = replaced(scenario, "nodes", &(nodes + 1).to_string());
    if value(scenario, "members").is_some() {
        return larger;
    }
    let table = format!("[{protocol}]\n");
    let members = format!("{table}members = {nodes}\n");
    match larger.split_once("\n[") {
        _ if larger.contains(&table) => larger.replace(&table, &members),
        Some((top, tables)) => format!("{top}\n{members}\n[{tables}"),
        None => format!("{larger}\n{members}"),
    }
}

/// Returns a scenario once with each unrelated fault: the name of the fault, and the scenario.
fn with_unrelated_faults(scenario: &str) -> Vec<(String, String)> {
    let with = |scenario: &str, fault: &str| format!("{scenario}\n[[fault]]\n{fault}\n");
    let jump = r#"clock-jump = { node = "all", by = "+1s", at = "1ms" }"#;
    let mut variants = vec![("clock-jump".to_owned(), with(scenario, jump))];
    let protocol = value(scenario, "protocol").expect("a protocol").trim_matches('"');
    let protocol = protocol.split('/').next().unwrap_or_default();
    let nodes: usize = value(scenario, "nodes").and_then(|nodes| nodes.parse().ok()).expect("a number");
    let has_members = ["dynamo", "raft", "paxos"].contains(&protocol);
    let outsider = format!(r#"node = "n{}", for = "10ms", max-down = "any""#, nodes + 1);
    let Some((_, heal)) = scenario.split_once("\n[heal]\n") else {
        // The violation is seen during the run, before a fault at its end.
        if has_members {
            let larger = with_outsider(scenario, protocol, nodes);
            let wipe = format!(r#"wipe = {{ {outsider}, at = "30ms" }}"#);
            variants.push(("disk-of-outsider-wiped".to_owned(), with(&larger, &wipe)));
            let ignored = with(&larger, &format!(r#"ignore-sync = {{ node = "n{}", at = "0s" }}"#, nodes + 1));
            let crash = format!(r#"crash = {{ {outsider}, disk = "lose-unsynced", at = "40ms" }}"#);
            variants.push(("disk-of-outsider-goes-back".to_owned(), with(&ignored, &crash)));
        }
        return variants;
    };
    let heal: Span = value(heal, "at").expect("a time").trim_matches('"').parse().expect("a time");
    let before = Span::nanos(heal.as_nanos() - Span::millis(30).as_nanos());
    // A restart can end what keeps a cluster from serving, so it is no unrelated fault then.
    let restarts = if scenario.contains("\"liveness") { 0 } else { nodes };
    for node in 1..=restarts {
        let crash = format!(r#"crash = {{ node = "n{node}", at = "{before}", for = "10ms", max-down = "any" }}"#);
        variants.push((format!("crash-n{node}"), with(scenario, &crash)));
    }
    if has_members {
        let mut larger = with_outsider(scenario, protocol, nodes);
        if protocol == "dynamo" {
            // With another node, nodes take longer to compare.
            larger = replaced(&replaced(&larger, "duration", "\"30s\""), "within", "\"7s\"");
        }
        let wipe = format!(r#"wipe = {{ {outsider}, at = "{before}" }}"#);
        variants.push(("disk-of-outsider-wiped".to_owned(), with(&larger, &wipe)));
    }
    variants
}

/// Runs the directed scenarios of these protocols once with each unrelated fault. Each still
/// expects the violation that its bug causes. Returns the number of scenarios.
fn caught_all_the_same(protocols: &[&str]) -> usize {
    let name = format!("unrelated-faults-{}", protocols[0]);
    let (scenarios, out) = (folder(&name), folder(&format!("{name}-out")));
    let directed = std::fs::read_dir(Path::new(ROOT).join("scenarios/negative/directed")).expect("a folder");
    let mut count = 0;
    for path in directed.map(|entry| entry.expect("a file").path()) {
        let name = path.file_stem().expect("a name").to_string_lossy().into_owned();
        if !protocols.iter().any(|protocol| name.starts_with(protocol)) {
            continue;
        }
        let scenario = std::fs::read_to_string(&path).expect("text");
        for (fault, variant) in with_unrelated_faults(&scenario) {
            file(&scenarios, &format!("{name}-{fault}.toml"), &variant);
            count += 1;
        }
    }
    let text = |path: &Path| path.to_str().expect("text").to_owned();
    let output = shaketable(&["run", &text(&scenarios), "--out", &text(&out)]);
    assert_eq!(output.code, Some(0), "{}{}", output.stdout, output.stderr);
    count
}

#[test]
fn an_unrelated_fault_hides_no_planted_bug_of_the_stores() {
    let count = caught_all_the_same(&["dynamo-", "ring-"]);
    assert!(count > 70, "{count}");
}

#[test]
#[ignore = "nightly"]
fn an_unrelated_fault_hides_no_planted_bug_of_consensus() {
    let count = caught_all_the_same(&["raft-", "paxos-", "synod-"]);
    assert!(count > 200, "{count}");
}
