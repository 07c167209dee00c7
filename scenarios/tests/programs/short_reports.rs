//! The short report of `test` and `hunt`, and their heartbeat.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use super::project::{Project, assert_has};
use super::suite_verdicts;
use super::suites::{application, library};
use crate::common::{command, file, folder, one_screen};

#[track_caller]
fn hunt(project: &Project, scenario: &str, options: &str, code: i32) -> String {
    file(&project.0, "s.toml", scenario);
    one_screen(&project.0, &format!("hunt s.toml --from=0 --out=out {options}"), code)
}

#[test]
fn a_suspect_is_named_and_its_finding_appears_once() {
    let project = Project::new("suite", "short-finding");
    let suspected = hunt(&project, &library("resends"), "--runs=2", 3);
    assert_has(&suspected, &["suspected the lost response to `INCR` in the test after `stores a value`"]);
    let report = hunt(&project, &library("resends"), "--runs=9 --fail-fast --quiet", 1);
    assert_has(&report, &["FAIL the test `counts once` fails when", "expected 1, got 2", "sent again INCR n 0"]);
    assert_eq!(report.matches("see the steps").count(), 1, "{report}");
}

#[test]
fn an_unfinished_list_is_no_pass_until_the_hunt_has_resumed_and_finished_it() {
    let (project, scenario) = (Project::new("suite", "short-unfinished"), library("correct"));
    let report = hunt(&project, &scenario, "--runs=2 --junit=j.xml", 3);
    assert!(report.ends_with(" of 4 lost responses tried\n") && !report.contains("held"), "{report}");
    assert_has(&report, &["to finish, repeat the command", "INCONCLUSIVE nothing found in 2 runs; only"]);
    let junit = std::fs::read_to_string(project.0.join("j.xml")).expect("a report");
    assert_has(&junit, &["message=\"inconclusive: nothing found in 2 runs"]);
    let full = project.expect(&["hunt", "s.toml", "--out=out", "--runs=2"], 3);
    assert!(full.contains("\nunfinished ") && !full.contains("held"), "{full}");
    assert!(hunt(&project, &scenario, "--runs=9", 0).contains("PASS  nothing found in 4 runs: "));
}

#[test]
fn a_test_that_fails_without_faults_prevents_a_pass_even_beside_a_finding_to_review() {
    for (index, tests) in
        ["t sets 'post /set/a?1'", "t swallows 'TRIES=1 post /add/a >said; [ $? = 0 ]'"].iter().enumerate()
    {
        let project = suite_verdicts::project(&format!("short-excluded-{index}"), &[tests, "t broken false"]);
        let report = hunt(&project, &suite_verdicts::without("patterns"), "--runs=9", 4);
        assert_has(
            &report,
            &["not tested the test `broken` fails without faults", "some tests were excluded: nothing found"],
        );
        assert_eq!(report.contains("(1 to review)"), index == 1, "{report}");
    }
}

#[test]
fn the_long_output_of_a_broken_suite_does_not_hide_its_reason() {
    let project = suite_verdicts::project("short-broken", &[]);
    file(&project.0, "tests.sh", "seq 99; echo no such module; exit 1");
    let report = hunt(&project, &suite_verdicts::without("patterns"), "--runs=1", 3);
    assert_has(&report, &["it fails without faults", "no such module", "INCONCLUSIVE no verdict in 1 run"]);
}

const SERVICE: &str = "protocol = 'program'\nduration = '10s'\n[program]\ndiscovery.enabled = false\n\
    groups.api = { role = 'service', command = 'sh api.sh' }\n";
const KILL: &str = "[[fault]]\nkill = { node = 'api', at = '1s', for = '100ms' }\n";

#[test]
fn a_service_that_never_stays_up_shows_its_error() {
    let project = Project(folder("programs-short-loop"));
    file(&project.0, "api.sh", "sleep 2; echo no such table; exit 1");
    let scenario = SERVICE.replace("command =", "restart = 'always', command =");
    assert_has(&hunt(&project, &scenario, "--runs=1 --fail-fast", 1), &["api exited with code 1", "no such table"]);
}

#[test]
fn a_failed_test_shows_the_new_error_of_its_service() {
    let project = Project(folder("programs-short-error"));
    let script = "test -e /data/old && echo cache not available; : >/data/old; echo cannot tune; exec sleep 99";
    file(&project.0, "api.sh", script);
    let scenario = format!("{SERVICE}test.after = 'false'\n{KILL}");
    let report = project.expect(&["replay", &file(&project.0, "s.toml", &scenario), "--seed=0"], 1);
    let lead = report.split("\n\n").find(|part| part.starts_with("FAIL  ")).unwrap_or_default();
    assert!(lead.contains("api logs  cache not available") && !lead.contains("cannot tune"), "{report}");
}

#[test]
fn an_exit_is_announced_with_its_fault_and_the_error_before_a_long_stack() {
    let project = Project(folder("programs-short-exit"));
    let crash = "echo Error: stale lock; yes '    at load' | head -20; echo Node.js v20; exit 1";
    file(&project.0, "api.sh", &format!("test -e /data/old && {{ {crash}; }}; : >/data/old; exec sleep 99"));
    let report = hunt(&project, &format!("{SERVICE}{KILL}"), "--strategy=file --runs=1", 1);
    assert_has(&report, &["FAIL api exited with code 1", "fault kill api at 1s for 100ms", "log Error: stale lock"]);
    assert_eq!(report.matches(" replay out/").count(), 1, "{report}");
}

#[test]
fn a_simplified_case_corrects_its_announcement() {
    let project = Project(folder("programs-short-update"));
    file(&project.0, "api.sh", "test -e /data/old && exit 1; : >/data/old; exec sleep 99");
    let pause = "[[fault]]\npause = { node = 'api', at = '100ms', for = '100ms' }\n";
    // The announcement does not wait for runs that last so much longer than the failure.
    let scenario = format!("{}{pause}{KILL}", SERVICE.replace("10s", "70s"));
    let report = hunt(&project, &scenario, "--strategy=file --runs=20", 1);
    let (first, update) = report.split_once("UPDATE").unwrap_or_else(|| panic!("{report}"));
    assert!(first.contains("pause api") && update.contains("kill api") && !update.contains("pause"), "{report}");
}

#[test]
fn an_application_without_postgresql_is_not_told_about_races() {
    let report = hunt(&Project::new("suite", "short-races"), &application("", ""), "--runs=1", 4);
    assert!(!report.contains("concurrent") && report.contains("planned faults tried"), "{report}");
}

#[test]
fn a_suite_without_tests_is_told_about_its_filter_and_a_restart_names_the_change() {
    let project = suite_verdicts::project("short-filter", &["echo no tests to run"]);
    let scenario = suite_verdicts::without("patterns");
    assert_has(&hunt(&project, &scenario, "--runs=1", 4), &["its filter select"]);
    suite_verdicts::write_tests(&project, &["echo still none"]);
    assert_has(&hunt(&project, &scenario, "--runs=1", 4), &["the tested system has changed (", "tests.sh"]);
}

/// Each command waits for its input, which is a step that reports no progress of its own.
#[test]
fn a_silent_step_has_a_heartbeat_without_a_terminal() {
    let directory = folder("programs-heartbeat");
    let start = |line: &str| {
        let mut program = Command::new(command(&[]).get_program());
        program.args(line.split(' ')).current_dir(&directory).env_remove("SHAKETABLE_PROGRESS");
        program.stdin(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the program runs")
    };
    for mut child in ["hunt /dev/stdin --runs=1", "regress add /dev/stdin", "inspect --boot /dev/stdin"].map(start) {
        let (sender, receiver) = std::sync::mpsc::channel();
        let stderr = BufReader::new(child.stderr.take().expect("a pipe"));
        std::thread::spawn(move || sender.send(stderr.lines().next()));
        let line = receiver.recv_timeout(std::time::Duration::from_secs(90));
        child.wait().expect("it ends with its input");
        assert!(matches!(&line, Ok(Some(Ok(line))) if line.starts_with('[')), "{line:?}");
    }
}
