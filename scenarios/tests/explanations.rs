//! Compares explanations with the planted bugs, and `explain` with the names in reports.

mod claims;
mod model;
mod truth;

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

/// Returns whether a first screen has given up everything that may give way to its steps: context,
/// lanes, a second band of frames, and their sentences unless it is about a stall.
fn has_only_steps(screen: &str) -> bool {
    let head = screen.split("\n 1. ").next().unwrap_or_default();
    let is_band = |part: &&str| {
        ["at ", "(a) ", "(b) ", "(c) ", "(d) "]
            .iter()
            .any(|it| part.starts_with(' ') && part.trim_start().starts_with(it))
    };
    let context = ["  earlier, ", "  recent data ", "\n  protocol ", " │ "];
    head.split("\n\n").filter(is_band).count() <= 1
        && !context.iter().any(|part| screen.contains(part))
        && (screen.starts_with("violated: liveness/") || !screen.contains("\n(a) "))
}

#[test]
fn context_gives_way_to_the_steps_until_the_first_screen_has_55_lines() {
    for name in ["raft-commits-old-term", "raft-votes-twice", "paxos-accepts-below-promise", "ring-stale-ring"] {
        let path = format!("{ROOT}/scenarios/negative/directed/{name}.toml");
        let output = command(&["replay", "--seed=0", &path]).env("COLUMNS", "80").output().unwrap();
        let text = String::from_utf8(output.stdout).unwrap();
        let words = Vec::from_iter(text.split_whitespace()).join(" ");
        assert!(text.lines().count() <= 55 && words.contains("The check fails here."), "{text}");
    }
}

#[test]
#[ignore = "nightly"]
fn a_replay_shows_all_steps_and_accuses_no_sync_of_another_bug() {
    for path in files(&["scenarios/negative/directed"], "toml") {
        let name = path.file_name().unwrap().to_str().unwrap();
        if !ACKNOWLEDGEMENTS.iter().any(|(protocol, _)| name.starts_with(protocol)) {
            continue;
        }
        let output = command(&["replay", "--seed=0"]).arg(&path).env("COLUMNS", "80").output().unwrap();
        let text = String::from_utf8(output.stdout).unwrap();
        assert!(text.starts_with("violated: ") && (text.lines().count() <= 55 || has_only_steps(&text)), "{text}");
        let rows = json_in(Path::new(ROOT), &format!("replay {} --seed=0", path.display()))["explanation"].take();
        for step in rows.as_array().into_iter().flatten().filter_map(|row| row["step"].as_u64()) {
            assert!(text.contains(&format!("\n{step:>2}. ")), "step {step} is missing in:\n{text}");
        }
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
    let patterns = "scenarios/src/scenario/auto/programs/patterns";
    names.extend(literals_after("RemarkClass::Gap,", "scenarios/src", ".rs"));
    names.extend(literals_after("RemarkClass::Gap,", "sim/src", ".rs"));
    names.extend(literals_after("decisive_gap(", "scenarios/src", ".rs"));
    names.extend(literals_after("list_gap((", "scenarios/src", ".rs"));
    names.extend(literals_after("kind:", "reports/src/results/evidence", ".rs"));
    for (directory, ending) in [("sim/src", "/remark.rs"), ("reports/src/results/evidence", ".rs")] {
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
