//! The rules of consensus that scenarios and their cases check.

use std::fs;
use std::path::Path;

use serde_json::Value;

use crate::common::{file, folder, json_in};

const STALE: &str = "protocol = 'raft/local-reads'\nduration = '4s'\nseeds = '0..12'\nraft.elections = 'plain'\n\
    clients = { count = 4, workload = 'register', keys = 1, reads = 90 }\n\
    fault = [{ isolate = { node = 'leader', at = '1s', for = '2s' } }]\n";

/// Returns the result of a file, after checking that only this violation has occurred.
#[track_caller]
fn violates(directory: &Path, arguments: &str, signature: &str) -> Value {
    let result = json_in(directory, &format!("run {arguments} --out out"))["scenarios"][0].take();
    let found =
        Vec::from_iter(result["violations"].as_array().expect("a list").iter().map(|it| it["signature"].as_str()));
    assert_eq!(found, [Some(signature)], "{arguments}");
    result
}

fn saved_case(directory: &Path, result: &Value) -> String {
    fs::read_to_string(directory.join(result["violations"][0]["page"].as_str().expect("a path")).with_extension("toml"))
        .expect("the case is saved")
}

#[test]
fn an_expected_violation_disables_only_the_rules_that_it_does_not_cover() {
    let directory = folder("rules-expected");
    for (expected, found) in [
        ("linearizability", "linearizability/read"),
        ("invariant/fresh-reads", "invariant/fresh-reads"),
        ("invariant", "invariant/read-quorum"),
    ] {
        file(&directory, "s.toml", &format!("{STALE}expect.verdict.violation = '{expected}'"));
        violates(&directory, "s.toml", found);
        violates(&directory, "s.toml --set check.consensus=true", "invariant/read-quorum");
    }
}

#[test]
fn a_case_checks_the_rules_that_it_states_unless_it_is_older_than_they_are() {
    let directory = folder("rules-cases");
    file(&directory, "s.toml", &format!("{STALE}check.consensus = false"));
    let case = saved_case(&directory, &violates(&directory, "s.toml", "linearizability/read"));
    let with_rules = case.replace("consensus = false\n", "");
    let older = with_rules.replace("stated-checks = true\n", "");
    for (text, signature) in
        [(case, "linearizability/read"), (with_rules, "invariant/read-quorum"), (older, "linearizability/read")]
    {
        file(&directory, "case.toml", &text);
        violates(&directory, "case.toml", signature);
    }
}

#[test]
fn a_fault_that_a_violation_has_preceded_is_listed_with_zero() {
    let directory = folder("rules-faults");
    file(&directory, "s.toml", STALE);
    let result = violates(&directory, "s.toml --seeds 0..1", "invariant/read-quorum");
    assert_eq!(result["coverage"]["faults-by-kind"]["isolate"]["struck"], 0);
}
