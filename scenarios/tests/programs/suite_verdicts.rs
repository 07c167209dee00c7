//! Suites that are edited, flaky or misread, and their regression cases. They test `counter.c`.

use std::fs;

use super::compiler::compile;
use super::project::{Project, assert_has, case_of};
use super::rebuilds::edit;
use super::suites::{findings, hunt};
use crate::common::{file, folder};

pub(super) const SUITE: &str = "protocol = 'program'\nduration = '10s'\n\
    [program.groups.api]\nrole = 'service'\ncommand = './counter serve'\npublish = ['8080:8080']\n\
    [program.test]\nsuite = 'sh tests.sh'\n";

const OPENS: &str = "t opens 'post /set/a?5 && is a 5'";
const RENAMED: &str = "t starts 'post /set/a?5 && is a 5'";
/// The client resends the addition after a lost response.
const CHARGES: &str = "t charges 'post /set/b?0 && post /add/b && is b 1'";
const FIXED: &str = "t charges 'post /set/b?0 && post /set/b?1 && is b 1'";
const CLOSES: &str = "t closes 'post /set/c?7 && is c 7'";

/// Returns the scenario for a hunt that omits a part of its list.
pub(crate) fn without(part: &str) -> String {
    format!("{SUITE}[swarm]\nwithout = '{part}'")
}

pub(crate) fn project(name: &str, tests: &[&str]) -> Project {
    let project = Project(folder(&format!("programs-counter-{name}")));
    compile("scenarios/tests/programs/counter.c", &["-static", "-s"], &project.0.join("counter"));
    file(&project.0, "tap.sh", include_str!("tap.sh"));
    write_tests(&project, tests);
    project
}

pub(crate) fn write_tests(project: &Project, tests: &[&str]) {
    file(&project.0, "tests.sh", &format!(". ./tap.sh\n{}\n", tests.join("\n")));
}

#[track_caller]
fn report(project: &Project, scenario: &str, runs: &str, code: i32) -> String {
    file(&project.0, "s.toml", scenario);
    project.expect(&["hunt", "s.toml", "--from=0", "--runs", runs], code)
}

/// Keeps a case under the name of its scenario, which it must not take for its origin.
fn keep(project: &Project, case: &str) {
    project.expect(&["regress", "add", case, "--name=s", "--runs=24"], 0);
    edit(project, "scenarios/regressions/s.toml", "search-seeds = 20", "search-seeds = 2");
}

#[track_caller]
fn assert_result(project: &Project, tests: &[&str], result: &str, code: i32) {
    write_tests(project, tests);
    assert_eq!(project.json("regress run", code)["cases"][0]["result"], result, "{tests:?}");
}

#[test]
#[ignore = "nightly"]
fn a_case_follows_its_test_through_edits_of_the_suite() {
    let project = project("edits", &[OPENS, CHARGES, CLOSES]);
    keep(&project, case_of(&hunt(&project, &without("patterns"), "--from=0 --runs=20 --fail-fast", 1)["found"][0]));
    let earlier_write = CHARGES.replace("post /set", "post /add/b && post /set");
    let resends_twice =
        CHARGES.replace("post /add/b", "{ TRIES=1 post /add/b >unused || { post /add/b; post /add/b; }; }");
    let hangs = CHARGES.replace("post /add/b", "{ TRIES=1 post /add/b || sleep 999; }");
    assert_result(&project, &[OPENS, "t lists 'post /set/d?1'", CHARGES], "still-fails", 0);
    assert_result(&project, &[OPENS, &earlier_write], "still-fails", 0);
    for replacement in ["", "echo 'ok 2 - charges # SKIP'", &resends_twice, &hangs] {
        assert_result(&project, &[OPENS, replacement, CLOSES], "undecided", 3);
    }
    assert_result(&project, &[OPENS, FIXED, CHARGES], "fails-differently", 1);
    assert_result(&project, &[RENAMED, FIXED], "fixed", 1);

    project.expect(&["regress", "refresh", "--accept=fixed"], 0);
    assert_result(&project, &[OPENS, FIXED], "holds", 0);
    assert_result(&project, &[RENAMED, CHARGES], "fails-again", 1);
    assert_result(&project, &[OPENS, CLOSES], "undecided", 3);

    // A moved case finds its project through its scenario.
    write_tests(&project, &[OPENS, FIXED]);
    fs::create_dir(project.0.join("moved")).expect("a directory");
    fs::rename(project.0.join("scenarios"), project.0.join("moved/scenarios")).expect("a directory");
    project.expect(&["regress", "run", "moved"], 0);
}

#[test]
#[ignore = "nightly"]
fn a_recovery_is_checked_only_by_a_test_that_can_pass() {
    let project = project("recovery", &[CHARGES, CLOSES]);
    let scenario =
        SUITE.replace("serve", "serve stuck") + "[[fault]]\nkill = { node = 'api', at = '2s', for = '500ms' }";
    file(&project.0, "s.toml", &scenario);
    project.expect(&["run", "s.toml", "--seed=0"], 1);
    keep(&project, "shaketable-out/s-command-suite-0.toml");
    assert_result(&project, &["t charges false", CLOSES], "undecided", 3);
    assert_result(&project, &[FIXED, CLOSES], "fixed", 1);
    write_tests(&project, &["t charges 'post /add/b && is b 1'", CLOSES]);
    assert_has(&project.expect(&["run", "s.toml", "--seed=0"], 0), &["not tested the recovery of the test `charges`"]);
}

#[test]
fn a_committed_case_needs_no_output_directory() {
    let original = project("original", &[CHARGES]);
    fs::create_dir(original.0.join("root")).expect("a directory");
    fs::hard_link(original.0.join("counter"), original.0.join("root/counter")).expect("a link");
    file(
        &original.0,
        "compose.yaml",
        "services:\n  api: {image: ./root, command: /counter serve, ports: ['8080:8080']}",
    );
    let hunted = original.json("test --from=0 --fail-fast --format=json -- sh tests.sh", 1);
    for directory in ["tests/cases/saved", "scenarios/regressions"] {
        original
            .expect(&["regress", "add", case_of(&hunted["found"][0]), "--runs=0", "--name=c", "--dir", directory], 0);
    }
    // Released cases have no location.
    edit(&original, "scenarios/regressions/c.toml", "location = ", "# ");
    fs::remove_dir_all(original.0.join("shaketable-out")).expect("a directory");
    let clone = Project(folder("programs-counter-clone"));
    fs::rename(&original.0, clone.0.join("app")).expect("a directory");
    assert_has(&clone.expect(&["regress", "run", "app/tests", "app/scenarios"], 0), &["PASS 2 cases as expected"]);
}

#[test]
#[ignore = "nightly"]
fn every_new_failure_of_a_suite_counts() {
    let unavailable = CHARGES.replace("is b 1", "is b 1 \"the seat is UNAVAILABLE\"");
    for (name, tests, cause) in [
        ("later", &["t adds 'post /add/b'", "t counts 'post /set/c?1 && is b 1'"][..], "the test `counts` fails"),
        ("message", &["t opens 'post /put/a && post /set/a'", &unavailable], "the test `charges` fails"),
        ("unreported", &["post /set/b; echo ✓ seeded", "post /add/b && is b 1 || status=1"], "the suite fails"),
        ("random-name", &["t broken false", "t \"adds $(mktemp -u)\" 'post /add/b && is b 1'"], "the test `adds "),
        ("random-key", &["k=$(mktemp -u XXXXXX | tr 0-9 a-j)", "t adds 'post /add/$k && is $k 1'"], "the test `adds`"),
        ("shuffled", &[&format!("eval \"$(shuf <<E\n{OPENS}\n{CHARGES}\n{CLOSES}\nE\n)\"")], "the test `charges`"),
        ("status", &["post /add/b; echo ✓ sent", "is b 1 || status=1"], "the suite fails"),
    ] {
        let project = project(name, tests);
        let hunted = hunt(&project, &without("patterns"), "--from=0 --runs=20", 1);
        assert!(matches!(&findings(&hunted)[..], [only] if only.contains(cause)), "{name}: {hunted}");
        if name == "later" {
            keep(&project, case_of(&hunted["found"][0]));
            assert_result(&project, &[OPENS, tests[0], tests[1]], "still-fails", 0);
            assert_result(&project, &["t adds 'post /set/b?1'", tests[1]], "fixed", 1);
        }
    }
}

#[test]
fn the_exit_status_overrules_the_output() {
    let marks = project("marks", &["post /add/b; echo ✓ created order $got", CLOSES]);
    assert_has(&report(&marks, &without("patterns"), "20", 0), &["none failed, 2 tolerated"]);
    let crash = project("crash", &[OPENS, "kill -SEGV $$", CLOSES]);
    assert_has(
        &report(&crash, &without("patterns"), "20", 4),
        &["it fails without faults, but reports no failed test"],
    );
}

#[test]
fn the_first_attempt_of_a_test_decides() {
    let attempts = |pass: &str, retry: &str| {
        format!("post /set/c?1; echo 't.py::opens PASSED'; post /add/b; is b 1 || echo '{retry}'; echo '{pass}'")
    };
    for (name, tests, subject) in [
        ("rerun", attempts("t.py::adds PASSED", "t.py::adds RERUN"), "the test `t.py::adds`"),
        ("flakes", attempts("done", "Tests run: 2, Failures: 0, Errors: 0, Skipped: 0, Flakes: 1"), "the suite"),
        ("retried", attempts("OK (2 tests, 2 assertions)", "There was 1 retried test:"), "the suite"),
    ] {
        let hunted = hunt(&project(name, &[&tests]), &without("patterns"), "--from=0 --runs=20", 1);
        let expected = format!("command/suite: {subject} fails when the response to `POST /add/b` is lost");
        assert_eq!(findings(&hunted), [expected]);
        assert_eq!(hunted.to_string().contains("has retried a failed test"), subject == "the suite", "{hunted}");
    }
}

/// Returns a test that silently starts again if it fails.
fn with_retry(name: &str, commands: &str) -> String {
    format!("t {name} 'attempt() {{ {commands}; }}; attempt || attempt'")
}

#[test]
fn a_silent_second_attempt_is_to_review() {
    for (name, commands) in [
        ("silent", "post /set/b?0 && post /add/b && is b 1"),
        ("silent-random", "k=$(mktemp -u 1XXXXXX); post /add/$k && is $k 1"),
    ] {
        let project = project(name, &[OPENS, &with_retry("charges", commands), CLOSES]);
        let hunted = hunt(&project, &without("patterns"), "--from=0 --runs=20", 0);
        let expected = "command/review: the test `charges` repeats its writes when the response to `POST /add/";
        assert!(matches!(&findings(&hunted)[..], [only] if only.starts_with(expected)), "{hunted}");
        assert_has(&hunted["found"][0]["facts"].to_string(), &["sent again", "turn off the retries"]);
        let replay = project.expect(&["replay", case_of(&hunted["found"][0])], 1);
        assert_has(&replay, &["command/review", "but not when the request is refused"]);
    }
}

#[test]
fn a_test_may_repeat_requests_for_other_reasons() {
    let tests = [
        "t loops 'for i in 1 2 3; do post /set/a?0 && post /set/b?$i; done; is b 3'",
        &with_retry("restarts", "TRIES=1 post /set/c?1 && TRIES=1 post /set/d?1 && is d 1"),
        "t waits 'post /set/e?0; post /add/e; for i in $(seq $got); do post /set/e?0; done'",
    ];
    let report = report(&project("repeats", &tests), &without("patterns"), "40", 0);
    assert_has(&report, &["11 of 11 lost responses tried, none failed, 11 tolerated"]);
}

#[test]
fn a_write_is_tried_even_if_its_response_has_no_length() {
    let scenario = without("patterns").replace("serve", "serve bare");
    let hunted = hunt(&project("bare", &[CHARGES]), &scenario, "--from=0 --runs=20", 1);
    assert_eq!(
        findings(&hunted),
        ["command/suite: the test `charges` fails when the response to `POST /add/b` is lost"]
    );
}

#[test]
fn a_flaky_test_is_named_with_a_seed_that_fails_it() {
    // The test fails with the fault, and in about half of all seeds without it.
    let flaky = "t charges 'post /add/b && is b 1 && [ $(od -An -N1 -tu1 /dev/urandom) -lt 128 ]'";
    let project = project("flaky", &[flaky, CLOSES]);
    let fault = "[[fault]]\nlose-response = { node = 'api', request = 'POST /add/b', at = '0s' }";
    file(&project.0, "s.toml", &format!("{SUITE}{fault}"));
    let mut reports = (0..32).map(|seed| project.command(&["run", "s.toml", &format!("--seed={seed}")]).stdout);
    let text = reports.find(|text| text.contains("`charges` is flaky")).expect("a seed in which it is suspected");
    let seed =
        text.split("without faults in seed ").nth(1).and_then(|rest| rest.split([';', '\n']).next()).expect("a seed");
    file(&project.0, "s.toml", SUITE);
    assert_has(&project.expect(&["trace", "s.toml", "--seed", seed], 0), &["not ok 1 - charges"]);
}

#[test]
fn a_suspect_is_confirmed_next_and_is_inconclusive_until_then() {
    let project = project("suspect", &["t charges 'post /add/b && is b 1'"]);
    assert_has(&report(&project, SUITE, "2", 3), &["1 to confirm", "with a budget for about"]);
    assert_has(&report(&project, SUITE, "3", 1), &["1 of 1 lost response tried, 1 failed"]);
}

#[test]
fn a_pattern_that_needs_a_review_has_not_failed() {
    let project = project("review", &["t charges 'post /add/b'"]);
    let scenario = without("requests").replace("serve", "serve dead");
    // The runs have no faults, one pattern, a pack, and the first pattern of that pack.
    assert_has(&report(&project, &scenario, "4", 4), &["patterns tried, none failed alone, 2 to review"]);
}

#[test]
fn a_test_that_sleeps_before_it_finds_lost_data_has_not_stalled() {
    let project = project("clock", &["sleep 6", "t keeps 'post /set/a?2 && is a 2 lost'"]);
    let scenario =
        SUITE.replace("serve", "serve clock").replace("suite =", "during = './counter POST /set/a?1'\nafter =");
    file(&project.0, "s.toml", &format!("{scenario}[[fault]]\nclock-jump = {{ node = 'api', by = '-1h', at = '2s' }}"));
    assert_has(&project.expect(&["run", "s.toml", "--seed=0"], 1), &["check command/after"]);
}

#[test]
fn a_changed_address_is_not_blamed_for_what_any_restart_causes() {
    let project = project("address", &[CHARGES]);
    let fault = "[[fault]]\nchange-address = { node = 'api', at = '2s', for = '500ms' }";
    file(&project.0, "s.toml", &(SUITE.replace("serve", "serve stuck") + fault));
    let report = project.expect(&["run", "s.toml", "--seed=0"], 1);
    assert!(!report.contains("addresses stay"), "{report}");
}
