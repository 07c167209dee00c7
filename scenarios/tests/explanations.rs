//! Compares explanations with the planted bugs, and `explain` with the names in reports.

mod claims;
mod model;
mod truth;

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use crate::common::{ROOT, assert_contains, command, file, files, folder, json_in, shaketable};
use crate::scale::scaled;

/// The responses that each protocol may send only after a sync.
const ACKNOWLEDGEMENTS: [(&str, &[&str]); 3] =
    [("paxos", &["Accepted", "Promise"]), ("raft", &["Appended", "Durable", "Vote"]), ("ring", &["Stored", "Claimed"])];

/// Returns the texts of the rows of a run that are marked as its cause.
fn accusations(scenario: &str, seed: u64) -> Vec<String> {
    let result = json_in(Path::new(ROOT), &format!("replay {scenario} --seed={seed}"));
    let causes = result["explanation"].as_array().expect("rows").iter().filter(|row| row["is-cause"] == true);
    causes.map(|row| row["text"].to_string()).collect()
}

#[test]
#[ignore = "nightly"]
fn a_missing_sync_is_explained_by_the_acknowledgement() {
    for (protocol, responses) in ACKNOWLEDGEMENTS {
        let scenario = format!("scenarios/negative/{protocol}-acks-before-sync.toml");
        let all = Vec::from_iter((0..8).flat_map(|seed| accusations(&scenario, seed)));
        let is_right = |text: &String| responses.iter().any(|name| text.contains(&format!("sends {name} before")));
        assert!(all.len() >= 4 && all.iter().all(is_right), "{protocol}: {all:#?}");
    }
}

/// Returns the explanation of a directed scenario in a terminal of this width.
fn screen(path: &Path, columns: &str) -> String {
    let output = command(&["replay", "--seed=0"]).arg(path).env("COLUMNS", columns).output().expect("it runs");
    String::from_utf8(output.stdout).expect("text")
}

#[test]
fn an_explanation_has_all_its_steps_and_ends_with_the_answer_sampled() {
    let mut paths = files(&["scenarios/negative/directed"], "toml");
    let name = |path: &Path| path.file_name().unwrap().to_str().unwrap().to_owned();
    paths.retain(|path| ACKNOWLEDGEMENTS.iter().any(|(protocol, _)| name(path).starts_with(protocol)));
    for (path, columns) in paths.iter().step_by(scaled(9, 1)).zip(["100", "80"].into_iter().cycle()) {
        let text = screen(path, columns);
        let end = Vec::from_iter(text.lines().rev().take(24));
        let has = |start: &str| end[1..].iter().any(|line| line.starts_with(start));
        assert!(end[0].starts_with("FAIL  seed 0") && has("FAIL  ") && has("  check ") && has("  next "), "{text}");
        let is_command = |line: &&str| line.starts_with("  next ") || *line == end[0];
        let fits = |line: &str| line.chars().count() <= columns.parse().unwrap();
        assert!(text.lines().filter(|line| !is_command(line)).all(fits), "{text}");

        let rows = json_in(Path::new(ROOT), &format!("replay {} --seed=0", path.display()))["explanation"].take();
        for step in rows.as_array().into_iter().flatten().filter_map(|row| row["step"].as_u64()) {
            let is_row = |line: &str| line.trim_start_matches(['✗', '▶', ' ']).starts_with(&format!("{step}  "));
            assert!(text.lines().any(is_row), "step {step} is missing in:\n{text}");
        }
        assert!(name(path).contains("before-sync") || !text.contains("before it has synced"), "{text}");
    }
}

#[test]
fn the_fault_of_a_deposed_leader_is_a_step_however_many_others_there_are() {
    let directory = folder("crowded-steps");
    let scenario = "protocol = 'raft/local-reads'\nnodes = 5\nduration = '20s'\nraft.elections = 'plain'\n\
        check.consensus = false\nheal = { at = '14s', within = '5s' }\n\
        clients = { count = 6, workload = 'register', keys = 1, reads = 90 }\n\
        [[fault]]\nisolate = { node = 'leader', every = ['500ms', '2s'], for = ['500ms', '2s'] }";
    let text = screen(Path::new(&file(&directory, "s.toml", scenario)), "100");
    assert_contains(&text, &["fault  isolate n2 until", "\n▶ ", "\n✗ ", "FAIL  stale read: c4's read k1 returned"]);
}

#[test]
fn the_key_event_is_the_stale_read_even_if_the_checker_rejects_a_later_one() {
    let text = shaketable(&["replay", "scenarios/negative/paxos-lease-ignores-clock-bound.toml", "--seed=1"]).stdout;
    assert!(text.lines().any(|line| line.starts_with("  look at") && line.contains("still acts as leader")), "{text}");
}

/// Returns the string literals that directly follow `marker` in the matching files of a directory.
fn literals_after(marker: &str, directory: &str, ending: &str) -> Vec<String> {
    let mut found = Vec::new();
    for path in files(&[directory], ending) {
        let text = fs::read_to_string(path).expect("a file");
        let starts = text.split(marker).skip(1).filter_map(|rest| rest.trim_start().strip_prefix('"'));
        found.extend(starts.filter_map(|rest| rest.split('"').next()).map(str::to_owned));
    }
    assert!(!found.is_empty(), "no literal follows `{marker}` in {directory}");
    found
}

#[test]
fn explain_knows_every_signature_gap_and_pattern() {
    let mut names = BTreeSet::from(["linearizability/read", "isolation/G2-item", "clock-stall"].map(str::to_owned));
    let patterns = "scenarios/crates/programs/src/generator/patterns";
    names.extend(literals_after("RemarkClass::Gap,", "scenarios/crates", ".rs"));
    names.extend(literals_after("RemarkClass::Gap,", "sim/src", ".rs"));
    names.extend(literals_after("decisive_gap(", "scenarios/crates", ".rs"));
    names.extend(literals_after("list_gap((", "scenarios/crates", ".rs"));
    names.extend(literals_after("kind:", "reports/text/src/results/evidence", ".rs"));
    for (directory, ending) in [("sim/src", "/remark.rs"), ("reports/text/src/results/evidence", ".rs")] {
        names.extend(
            literals_after(": &str =", directory, ending)
                .into_iter()
                .filter(|name| name.contains('-') && !name.contains(' ')),
        );
    }
    names.extend(["incomplete-workload", "incomplete-final-checks", "untested-races"].map(str::to_owned));
    names.extend(literals_after(" row(", patterns, ".rs"));
    names.extend(literals_after("Condition { name:", patterns, ".rs"));
    let bugs = json_in(Path::new(ROOT), "list bugs");
    names.extend(bugs.as_array().unwrap().iter().map(|bug| bug["caught-by"].as_str().unwrap().to_owned()));
    assert!(names.len() > 100);
    names.retain(|name| shaketable(&["explain", name]).code != Some(0));
    assert!(names.is_empty(), "{names:?}");
}

#[test]
fn a_bug_can_be_turned_off_in_one_step() {
    let replay = "replay scenarios/negative/directed/raft-votes-twice.toml --seed=0";
    let original = json_in(Path::new(ROOT), replay);
    let steps = original["explanation"].as_array().expect("rows").iter().filter(|row| !row["step"].is_null());
    let results = Vec::from_iter(
        steps.map(|step| json_in(Path::new(ROOT), &format!("{replay} --without-bug-in={}", step["event"]))),
    );
    assert!(results.iter().any(|result| result["verdict"] != original["verdict"]), "{results:?}");
    assert!(results.iter().any(|result| result["digest"] == original["digest"]), "{results:?}");
}
