//! The trials of a suite start after its preparation, and a test confirms its own failure and fix.

use std::fs;

use super::project::{Project, assert_has, case_of};
use super::suite_verdicts::{project, without, write_tests};
use super::suites::hunt;
use crate::common::file;

const OPENS: &str = "t opens 'post /set/a?5 && is a 5'";

/// Returns a project with a runner that selects tests as pytest does, and its scenario.
fn selective(name: &str, tests: &[&str]) -> (Project, String) {
    let project = project(name, tests);
    file(&project.0, "pytest", "only=$2\n. ./tests.sh");
    (project, without("patterns").replace("sh tests.sh", "sh pytest"))
}

/// Hunts the scenario, and returns the output of adding its case.
fn keep(project: &Project, scenario: &str) -> String {
    let hunted = hunt(project, scenario, "--from=0 --runs=20 --fail-fast", 1);
    project.expect(&["regress", "add", case_of(&hunted["found"][0])], 0)
}

#[test]
#[ignore = "nightly"]
fn a_test_that_fails_alone_confirms_its_fix_alone() {
    let (project, scenario) = selective("alone", &[OPENS, "t charges 'post /add/b && is b 1'"]);
    assert_has(&keep(&project, &scenario), &["alone 6 of 6 failed"]);
    for (test, result, code) in [
        ("t charges 'post /add/c && post /add/b && is b 1'", "still-fails", 0),
        ("t charges 'if is a 5; then post /add/b && is b 1; else post /set/b?1; fi'", "still-fails", 0),
        ("t charges 'post /set/b?1 && ! is a 5'", "undecided", 3),
        ("t charges 'post /set/b?1 && is b 1 && is a 5'", "undecided", 3),
        ("t charges 'post /set/b?1 && is b 1'", "fixed", 1),
    ] {
        write_tests(&project, &[OPENS, test]);
        assert_eq!(project.json("regress run", code)["cases"][0]["result"], result, "{test}");
    }
}

#[test]
fn a_test_that_needs_another_is_confirmed_with_the_whole_suite() {
    for (name, check) in [("needs-data", "is a 6"), ("hides-bug", "! is a 7")] {
        let (project, scenario) = selective(name, &[OPENS, &format!("t charges 'post /add/a && {check}'")]);
        assert_has(&keep(&project, &scenario), &["sites 6 of 6 failed"]);
    }
}

#[test]
fn only_a_known_runner_selects_a_test() {
    let (project, scenario) = selective("only", &[OPENS, "t other false"]);
    let scenario = scenario.replace("[swarm]", "only = 'opens'\n[swarm]");
    assert_has(&hunt(&project, &scenario, "--from=0 --runs=9", 0).to_string(), &["1 of 1 test passed"]);
    file(&project.0, "s.toml", &scenario.replace("sh pytest", "sh tests.sh"));
    assert_has(&project.expect(&["run", "s.toml"], 2), &["`only` needs a `suite`"]);
}

/// Hunts a suite whose runs must equal those from the start. Returns the output.
fn restored(project: &Project) -> String {
    file(&project.0, "s.toml", &without("patterns"));
    let text = project.expect(&["hunt", "s.toml", "--from=0", "--runs=9", "--jobs=1", "--snapshot-memory=1GiB"], 0);
    assert!(!text.contains("ran differently"), "{text}");
    assert_has(&text, &["3 tolerated"]);
    text
}

const WRITES: &str = "t writes 'post /set/a?1 && post /set/a?2 && post /set/a?3'";

#[test]
fn a_snapshot_survives_the_reports_of_a_runner_and_a_built_executable() {
    let prepare = "cp counter built; mv built counter; stat -c %i logs/appended; exec 3<logs/appended";
    let show = "cat - replaced deleted <&3; stat -c '%n %i %y %a %s %h' logs/appended replaced deleted";
    let change = "echo more >>logs/appended; echo new >new; mv new replaced; rm deleted";
    let project = project("reports", &[prepare, WRITES, show, change]);
    fs::create_dir(project.0.join("logs")).unwrap();
    for name in ["logs/appended", "replaced", "deleted"] {
        file(&project.0, name, "old\n");
    }
    let text = restored(&project);
    assert!(!text.contains("without a snapshot") && !text.contains("restored 0 "), "{text}");
}

#[test]
fn a_snapshot_does_not_keep_a_built_executable_busy() {
    let project = project("busy", &["cp counter built; mv built counter", WRITES, "t rebuilds 'echo >>counter'"]);
    assert_has(&restored(&project), &["2 of 2 tests passed", "a write to an executable that has run"]);
}

#[test]
fn a_service_without_a_published_port_is_named() {
    let project = project("unpublished", &[OPENS]);
    let scenario = without("patterns").replace("publish = ['8080:8080']\n", "");
    assert_has(&hunt(&project, &scenario, "--from=0 --runs=9", 3).to_string(), &["api publishes no port"]);
}

#[test]
fn writes_whose_faults_end_the_suite_are_all_tried() {
    let tests = "export TRIES=1; for key in 1 2 3 4 5 6 7; do post /add/$key || exit 1; t adds-$key true; done";
    let project = project("endings", &["trap - EXIT", tests]);
    let hunted = hunt(&project, &without("patterns"), "--from=0 --runs=20", 0);
    assert_has(&hunted.to_string(), &["7 of 7 lost responses tried"]);
}
