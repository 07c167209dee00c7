//! The cases of a hunt survive a kill, a change of the system and another version.

use std::fs;

use shaketable_sim::base::digest::digest_of;

use super::project::{Project, assert_has, case_of};
use super::rebuilds::edit;
use crate::common::{file, folder};

const SCENARIO: &str = r#"
protocol = "program"
nodes = 1
duration = "2s"

[program]
command = "sh server.sh"

[[fault]]
kill = { node = "n1", at = "1s", for = "100ms" }
"#;

const BUGGY: &str = "mkdir /data/lock || { echo 'panic: stale lock file'; exit 1; }\nexec sleep 999\n";
const CORRECT: &str = "exec sleep 999\n";

const HUNT: &str = "hunt s.toml --strategy=file --from=0 --runs=4";

fn project(name: &str, server: &str) -> Project {
    let project = Project(folder(&format!("programs-stored-hunts-{name}")));
    file(&project.0, "s.toml", SCENARIO);
    file(&project.0, "server.sh", server);
    project
}

/// Runs a shard, and returns its folder.
fn shard(project: &Project, number: u64) -> String {
    let result = project.hunt_shard(&format!("{HUNT} --shard={number}/2 --out=shards"));
    result["folder"].as_str().expect("a folder").to_owned()
}

/// Rewrites the state of a hunt.
fn edit_state(project: &Project, folder: &str, change: impl Fn(&mut serde_json::Value)) {
    let path = project.0.join(folder).join("hunt.json");
    let mut stored: serde_json::Value = serde_json::from_slice(&fs::read(&path).expect("a state")).expect("JSON");
    change(&mut stored["body"]);
    stored["digest"] = format!("{:016x}", digest_of(&stored["body"].to_string())).into();
    fs::write(path, stored.to_string()).expect("a file");
}

#[test]
fn merge_reads_the_cases_that_a_killed_shard_has_not_listed() {
    let project = project("killed", BUGGY);
    for number in [1, 2] {
        edit_state(&project, &shard(&project, number), |body| body["state"]["finds"] = serde_json::json!([]));
    }
    assert_eq!(project.json("merge shards", 1)["found"][0]["causes"][0]["cause"], "panic: stale lock file");
}

#[test]
fn an_unfinished_shard_is_no_pass() {
    let project = project("unfinished", CORRECT);
    shard(&project, 1);
    edit_state(&project, &shard(&project, 2), |body| body["state"]["is_unfinished"] = true.into());
    assert_has(&project.expect(&["merge", "shards", "--out=first"], 4), &["shard 2/2 was stopped"]);
    shard(&project, 2);
    project.expect(&["merge", "shards", "--out=second"], 0);
}

#[test]
#[ignore = "nightly"]
fn merge_checks_the_cases_again_after_a_change_and_counts_no_old_run() {
    let project = project("changed", BUGGY);
    shard(&project, 1);
    shard(&project, 2);
    edit(&project, "server.sh", "mkdir", "sleep 0.1; mkdir");
    let merged = project.json("merge shards --out=changed", 2);
    assert_eq!(merged["exit"], 2);
    assert_eq!(
        (&merged["runs"], &merged["found"][0]["causes"][0]["cause"]),
        (&0.into(), &"panic: stale lock file".into())
    );
    file(&project.0, "server.sh", CORRECT);
    assert_has(&project.expect(&["merge", "shards", "--out=fixed"], 2), &["do not count here"]);
}

#[test]
fn merge_does_not_add_up_the_passes_of_different_systems() {
    let project = project("mixture", CORRECT);
    shard(&project, 1);
    file(&project.0, "server.sh", &format!(": another build\n{CORRECT}"));
    shard(&project, 2);
    assert_eq!(project.json("merge shards", 5)["runs"], 0);
}

#[test]
fn another_version_restarts_the_counts_and_keeps_the_cases() {
    let project = project("version", BUGGY);
    let first = project.json(&format!("{HUNT} --out=hunt"), 1);
    edit_state(&project, "hunt", |body| body["hunt"]["tool"] = "0.0.1".into());
    let second = project.json("hunt s.toml --strategy=file --runs=1 --out=hunt", 1);
    assert_eq!((&second["runs"], case_of(&second["found"][0])), (&1.into(), case_of(&first["found"][0])));
}

#[test]
fn a_second_case_with_the_same_name_has_its_own_page() {
    let project = project("pages", BUGGY);
    let violation = || project.json("run s.toml --seed=0", 1)["scenarios"][0]["violations"][0].take();
    let first = violation();
    edit(&project, "server.sh", "mkdir", "sleep 0.1; mkdir");
    let second = violation();
    assert_ne!(case_of(&first), case_of(&second));
    for violation in [first, second] {
        assert_eq!(violation["page"], case_of(&violation).replace(".toml", ".html"));
    }
}
