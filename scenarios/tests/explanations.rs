//! Compares explanations with the planted bugs, and `explain` with the names in reports.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use crate::common::{ROOT, command, files, json_in, shaketable};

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

#[test]
#[ignore = "nightly"]
fn a_replay_fits_a_screen_and_accuses_no_sync_of_another_bug() {
    for path in files(&["scenarios/negative/directed"], "toml") {
        let name = path.file_name().unwrap().to_str().unwrap();
        if !ACKNOWLEDGEMENTS.iter().any(|(protocol, _)| name.starts_with(protocol)) {
            continue;
        }
        let output = command(&["replay", "--seed=0"]).arg(&path).env("COLUMNS", "80").output().unwrap();
        let text = String::from_utf8(output.stdout).unwrap();
        assert!(text.starts_with("violated: ") && text.lines().count() <= 55, "{text}");
        assert!(name.contains("before-sync") || !text.contains("\n  cause "), "{text}");
    }
}

#[test]
fn the_key_event_is_the_stale_read_even_if_the_checker_rejects_a_later_one() {
    let text = shaketable(&["replay", "scenarios/negative/paxos-lease-ignores-clock-bound.toml", "--seed=1"]).stdout;
    assert!(
        text.lines().any(|line| line.starts_with("  key event") && line.contains("still acts as leader")),
        "{text}"
    );
}

/// Returns the names in a column of a table in the manual, without their links.
fn names_in(page: &str, heading: &str, column: usize) -> Vec<String> {
    let text = fs::read_to_string(Path::new(ROOT).join("docs/reference").join(page)).expect("a file");
    let rows = text.split_once(heading).expect("the table").1.lines().skip(2).take_while(|line| line.starts_with('|'));
    rows.flat_map(|row| row.split('|').nth(column).expect("a cell").split(','))
        .map(|name| name.split_once(']').map_or(name, |(text, _)| text).trim_matches([' ', '`', '[']).to_owned())
        .collect()
}

#[test]
fn explain_knows_every_signature_gap_and_pattern() {
    let mut names = BTreeSet::from(["linearizability/read", "isolation/G2-item", "clock-stall"].map(str::to_owned));
    names.extend(names_in("evidence.md", "| kind in JSON | gap", 1));
    names.extend(names_in("program-patterns.md", "| family | targets", 3));
    names.extend(names_in("program-patterns.md", "| condition | systems", 1));
    let bugs = json_in(Path::new(ROOT), "list bugs");
    names.extend(bugs.as_array().unwrap().iter().map(|bug| bug["caught-by"].as_str().unwrap().to_owned()));
    assert!(names.len() > 100);
    names.retain(|name| shaketable(&["explain", name]).code != Some(0));
    assert!(names.is_empty(), "{names:?}");
}
