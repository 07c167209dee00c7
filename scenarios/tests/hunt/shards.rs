//! Hunts in shards, and their merge.

use std::fs;
use std::path::Path;

use serde_json::Value;

use super::{arguments, cases, found, scenarios};
use crate::common::{Output, folder, shaketable};

fn shard(scenarios: &[String], runs: &str, root: &Path, more: &[&str]) {
    let out = root.join("shards");
    let output = shaketable(&[&arguments(scenarios, runs, out.to_str().expect("text"))[..], more].concat());
    let found: Value = output.stdout.parse().expect("JSON");
    assert_eq!(output.code, Some(i32::from(found["found"][0].is_object())), "{}", output.stderr);
}

fn merge(root: &Path) -> Output {
    let path = |name: &str| root.join(name).display().to_string();
    shaketable(&["merge", &path("shards"), "--out", &path("merged"), "--format=json", "--report", &path("report.md")])
}

#[test]
fn merged_shards_equal_one_hunt_and_resume_like_it() {
    let root = folder("hunt-shards");
    let scenarios = &scenarios(&root)[1..2];
    for part in ["--shard=3/3", "--shard=1/3", "--shard=2/3"] {
        shard(scenarios, "192", &root, &[part]);
    }
    let output = merge(&root);
    assert_eq!((output.code, merge(&root).code), (Some(1), Some(1)), "{}", output.stderr);
    let merged = fs::read_dir(root.join("merged")).expect("a folder").flatten().next().expect("a hunt").path();
    let report = fs::read_to_string(root.join("report.md")).expect("a report");
    for runs in ["192", "250"] {
        let (parts, whole) = (found(scenarios, runs, &merged, &[]), found(scenarios, runs, &root.join("whole"), &[]));
        assert_eq!((&parts["found"], &parts["scenarios"]), (&whole["found"], &whole["scenarios"]));
        assert!(report.contains(whole["found"][0]["signature"].as_str().expect("a signature")));
    }
    // Another merge would discard the runs since the first.
    let again = merge(&root);
    assert!(again.code == Some(2) && again.stderr.contains("has runs of its own"), "{}", again.stderr);
}

#[test]
fn a_guided_hunt_resumes_after_the_fastest_shard() {
    let root = folder("hunt-uneven-shards");
    let scenarios = &scenarios(&root)[1..2];
    shard(scenarios, "20", &root, &["--strategy=guided", "--shard=1/2"]);
    shard(scenarios, "192", &root, &["--strategy=guided", "--shard=2/2"]);
    merge(&root);
    let merged = fs::read_dir(root.join("merged")).expect("a folder").flatten().next().expect("a hunt").path();
    assert_eq!(found(scenarios, "107", &merged, &["--strategy=guided"])["runs"], 107);
    let state: Value = fs::read_to_string(merged.join("hunt.json")).expect("a state").parse().expect("JSON");
    assert_eq!(state["body"]["state"]["rest"][0]["place"], 193);
}

#[test]
fn missing_corrupt_and_foreign_shards_are_refused() {
    let root = folder("hunt-bad-shards");
    let scenarios = scenarios(&root);
    let refuses = |code, message: &str| {
        let output = merge(&root);
        assert!(output.code == Some(code) && output.stderr.contains(message), "{}", output.stderr);
    };
    shard(&scenarios[..1], "4", &root, &["--shard=1/2"]);
    refuses(3, "1 of 2 shards are missing: 2/2");
    shard(&scenarios[1..2], "4", &root, &["--shard=2/2"]);
    refuses(2, "it belongs to a hunt of");
    fs::write(root.join("shards/hunt-shard-2-of-2/hunt.json"), "{").expect("a file");
    refuses(3, "the file is corrupt");
    let unseeded = shaketable(&["hunt", &scenarios[0], "--runs=1", "--shard=1/2"]);
    assert!(unseeded.code == Some(2) && unseeded.stderr.contains("--from 0"), "{}", unseeded.stderr);
}

#[test]
fn a_shard_without_the_cases_of_its_failures_is_refused() {
    let root = folder("hunt-shard-without-cases");
    shard(&scenarios(&root)[1..2], "64", &root, &["--shard=1/1"]);
    let refuses = || {
        let output = merge(&root);
        assert!(output.code == Some(3) && output.stderr.contains("has lost its case"), "{}", output.stderr);
    };
    let cases = cases(&root.join("shards/hunt-shard-1-of-1"));
    for case in &cases {
        let text = fs::read_to_string(case).expect("a case");
        fs::write(case, text.replace("\"synod/vote-not-durable\"", "\"synod\"")).expect("a case");
    }
    refuses();
    fs::remove_dir_all(root.join("merged")).expect("a folder");
    cases.iter().for_each(|case| fs::write(case, "a note").expect("a case"));
    refuses();
    cases.iter().for_each(|case| fs::remove_file(case).expect("a case"));
    fs::remove_dir_all(root.join("merged")).expect("a folder");
    refuses();
}
