//! What reports say about services that their restart policies keep running.

use super::project::{Project, assert_has};
use crate::common::{file, folder};

fn project(name: &str, groups: &str) -> Project {
    let project = Project(folder(&format!("programs-restart-policies-{name}")));
    let head = "protocol = 'program'\nduration = '10s'\nseeds = '0..2'\n[program]\ndiscovery.enabled = false\n";
    file(&project.0, "s.toml", &format!("{head}{groups}\n"));
    project
}

fn service(name: &str, script: &str, keys: &str) -> String {
    format!("groups.{name} = {{ role = 'service', command = \"sh -c '{script}'\", {keys} }}\n")
}

#[test]
fn the_exits_of_passing_runs_are_counted() {
    let once = "test -e {data}/old && exec sleep 999; touch {data}/old; sleep 2; exit 3";
    let report = project("count", &service("app", once, "restart = 'always'")).expect(&["run", "s.toml"], 0);
    assert_has(&report, &["app exited with code 3, and was restarted by its restart policy (2 times)"]);
}

#[test]
fn a_panic_that_a_service_survives_is_reported() {
    let script = "echo panicked at boot.rs:1:1; sleep 1; echo ready; sleep 2; echo panicked at beat.rs:7:5; sleep 99";
    let project_with = |keys: &str| project("panic", &service("app", script, &format!("log.ready = 'ready'{keys}")));
    let advice = ["app logged a panic of a thread or task at boot.rs:1", "at beat.rs:7", "log.never.panic"];
    let project = project_with(", log.sometimes.beat = 'beat'");
    for (command, format) in [("run", "human"), ("replay", "human"), ("replay", "json")] {
        assert_has(&project.expect(&[command, "s.toml", "--seed=0", "--format", format], 0), &advice);
    }
    let report = project_with(", log.never.panic = 'panicked at'").expect(&["run", "s.toml"], 1);
    assert!(report.contains("log/panic") && !report.contains("log.never.panic"), "{report}");
}

#[test]
fn the_panic_of_any_command_is_reported() {
    let check = "healthcheck.command = 'echo panicked at health.rs:1:1'";
    // One panic is in the middle of a long output, and the other follows the command's exit.
    let script = "seq 20; echo panicked at early.rs:1:1; seq 2100; (sleep 2; echo panicked at late.rs:1:1) & sleep 1";
    let groups = service("app", "sleep 999", check) + &format!("test.during = \"sh -c '{script}'\"");
    let report = project("command-panic", &groups).expect(&["run", "s.toml", "--seed=0"], 0);
    assert_has(&report, &["a command on app logged a panic", "task at early.rs:1", "task at late.rs:1"]);
}

#[test]
fn a_failed_rust_test_of_a_suite_is_no_advice() {
    for code in [0, 1] {
        let script = format!("echo ok 1 - a; echo panicked at a.rs:1:1; echo Exception in thread b; exit {code}");
        let groups = service("app", "sleep 999", "restart = 'always'") + &format!("test.suite = \"sh -c '{script}'\"");
        let report = project("suite-panic", &groups).command(&["run", "s.toml", "--seed=0"]).stdout;
        assert_has(&report, &["logged an uncaught exception"]);
        assert_eq!(report.contains("logged a panic"), code == 0, "{report}");
    }
}

#[test]
fn a_boot_stops_after_three_equal_exits() {
    let keys = "restart = 'always', healthcheck.command = 'false'";
    let project = project("loop", &service("app", "echo $$ $(date +%N) ImportError; exit 1", keys));
    let report = project.expect(&["inspect", "--boot", "s.toml"], 3);
    assert_has(&report, &["it has failed 3 times in the same way", "ImportError"]);
    assert_eq!(report.matches("and restarts in").count(), 3, "{report}");
}

#[test]
fn a_boot_waits_for_a_service_that_exits_while_another_starts() {
    let slow = service("db", "sleep 5; echo ready; exec sleep 999", "log.ready = 'ready'");
    let waits = "test $(date +%S) -ge 05 || exit 1; echo ready; exec sleep 999";
    let project = project("wait", &(slow + &service("app", waits, "restart = 'always', log.ready = 'ready'")));
    assert_has(&project.expect(&["inspect", "--boot", "s.toml"], 0), &["the cluster started in"]);
}

#[test]
fn a_boot_warns_of_a_service_without_a_health_check_that_still_starts() {
    let migrates = service("app", "sleep 1; echo migrated; exec sleep 999", "restart = 'always'");
    let polls = service("worker", "while :; do echo poll $(date +%S); sleep 1; done", "restart = 'always'");
    let report = project("late", &(migrates + &polls)).expect(&["inspect", "--boot", "s.toml"], 0);
    assert_has(&report, &["warning: app has no health check, and may still be starting", "`migrated`"]);
    assert!(!report.contains("warning: worker"), "{report}");
}
