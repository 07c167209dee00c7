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
    assert_has(&project_with("").expect(&["run", "s.toml"], 0), &advice);
    let report = project_with(", log.never.panic = 'panicked at'").expect(&["run", "s.toml"], 1);
    assert!(report.contains("log/panic") && !report.contains("log.never.panic"), "{report}");
}

#[test]
fn a_panic_is_advice_only_if_its_test_command_passes() {
    for code in [0, 1] {
        let test = format!("test.during = \"sh -c 'echo panicked at a.rs:1:1; sleep 1; exit {code}'\"");
        let groups = service("app", "sleep 999", "restart = 'always'") + &test;
        let report = project("command-panic", &groups).expect(&["run", "s.toml"], code);
        assert_eq!(report.contains("the command `during` logged a panic"), code == 0, "{report}");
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
