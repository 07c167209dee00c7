//! What makes two failures of a suite the same, and what its summary says. They test `pipeline.c`.

use std::fs;

use serde_json::Value;

use super::compiler::compile;
use super::project::{Project, assert_has, case_of};
use super::rebuilds::edit;
use super::suite_marks::output;
use super::suite_verdicts::{SUITE, project, without, write_tests};
use super::suites::{full_findings, hunt};
use crate::common::{file, one_screen};

const FUNCTIONS: &str = r#"send() { ./pipeline "$@" >unused; }
once() { got=$(./pipeline GET - $1); [ $got = 1 ] || { echo "AssertionError: ${2:-$got != 1}"; false; }; }"#;

/// Returns a project for `shaketable test`, with one test.
fn store(name: &str, test: &str) -> Project {
    let project = project(name, &[]);
    compile("scenarios/tests/programs/pipeline.c", &["-static", "-s"], &project.0.join("pipeline"));
    fs::create_dir_all(project.0.join("images/store")).expect("a directory");
    fs::copy(project.0.join("pipeline"), project.0.join("images/store/pipeline")).expect("a file");
    let compose = "services:\n  store: {image: store, command: /pipeline serve, ports: ['8080:8080']}";
    file(&project.0, "compose.yaml", compose);
    set_test(&project, test);
    project
}

fn set_test(project: &Project, test: &str) {
    write_tests(project, &[FUNCTIONS, &format!("t orders '{test}'")]);
}

#[track_caller]
fn test(project: &Project, options: &str, code: i32) -> Value {
    let _ = fs::remove_dir_all(project.0.join("shaketable-out"));
    let line = format!("test {options} --format=json -- sh tests.sh");
    let output = project.command(&Vec::from_iter(line.split_whitespace()));
    assert_eq!(output.code, Some(code), "{}{}", output.stdout, output.stderr);
    serde_json::from_str(&output.stdout).expect("JSON")
}

fn keep(project: &Project, hunted: &Value) {
    project.expect(&["regress", "add", case_of(&hunted["found"][0]), "--name=s", "--runs=12"], 0);
    edit(project, "scenarios/regressions/s.toml", "search-seeds = 20", "search-seeds = 2");
}

#[track_caller]
fn assert_result(project: &Project, result: &str, code: i32) {
    assert_eq!(project.json("regress run", code)["cases"][0]["result"], result);
}

#[test]
fn a_case_neither_matches_nor_waives_another_defect_of_its_test() {
    for (name, tests) in [
        ("by-message", "send INCR add a; send INCR add b; once a \"wrong stock\" && once b \"billed twice\""),
        ("by-script", "send EVAL add a; send EVAL add2 b; once a && once b"),
        ("by-kind", "send INCR add a; send RPUSH add b; once a && once b"),
    ] {
        let project = store(name, tests);
        assert_eq!(full_findings(&test(&project, "--from=0", 1)).len(), 2, "{name}");
        keep(&project, &test(&project, "--from=0 --fail-fast", 1));
        test(&project, "--from=0 --known=scenarios/regressions", 1);

        set_test(&project, &tests.replacen(" add b", " set b", 1).replacen(" add2 b", " set b", 1));
        test(&project, "--from=0 --known=scenarios/regressions", 0);
        assert_result(&project, "still-fails", 0);

        set_test(&project, &tests.replacen("INCR add a", "SET 1 a", 1).replacen("EVAL add a", "EVAL set a", 1));
        test(&project, "--from=0 --known=scenarios/regressions", 1);
        assert_result(&project, "fails-differently", 1);
    }
}

#[test]
fn assertions_with_the_same_message_differ_in_their_source() {
    let check = r#"check() { once $1 >unused || { echo "Failure/Error: expect($1).to eq 1
       expected: 1"; false; }; }"#;
    let project = store("by-source", "");
    let set = |first: &str| {
        let test = format!("t orders 'send INCR {first} a; send INCR add b; check a && check b'");
        write_tests(&project, &[FUNCTIONS, check, &test]);
    };
    set("add");
    assert_eq!(full_findings(&test(&project, "--from=0", 1)).len(), 2);
    keep(&project, &test(&project, "--from=0 --fail-fast", 1));
    set("set");
    test(&project, "--from=0 --known=scenarios/regressions", 1);
}

#[test]
fn a_random_value_may_have_several_words() {
    let tests = "send INCR add a; once a \"user x$(mktemp -u XXXXXXXXXXXX | tr 0-9A-F -)x has paid the order twice\"";
    let project = store("random-words", tests);
    for seed in [0, 1_000, 2_000] {
        let found = full_findings(&test(&project, &format!("--from={seed}"), 1));
        assert_has(&found[0], &["`AssertionError: user * has paid the order twice`"]);
    }
}

#[test]
fn a_request_that_the_test_repeats_in_any_case_is_no_resend() {
    let project = project("repeated-by-test", &[]);
    let test =
        "t counts 'done=0; for i in 1 2; do post /add/a?1 && done=$((done + 1)); done; is a $done && [ $done = 2 ]'";
    write_tests(&project, &["export TRIES=1", test]);
    file(&project.0, "s.toml", &without("patterns"));
    assert_has(&one_screen(&project.0, "hunt s.toml --from=0 --runs=9", 0), &["2 to review", "nothing retried"]);
}

#[test]
fn a_client_that_reports_the_error_may_still_have_retried() {
    let project = store("reported-and-resent", "REPORTS=1 ./pipeline SET 1 a");
    let report = project.expect(&["test", "--from=0", "--", "sh", "tests.sh"], 0);
    assert!(report.contains("; no test survived a lost response") && !report.contains("nothing retried"), "{report}");
}

#[test]
fn a_late_report_may_have_namesakes_in_another_order() {
    let project = store("namesakes", "");
    let tests = r#"send INCR add a; said=$(once a) && mark=✓ || mark=✕; echo "[shaketable] $mark adds (0 ms)"
        send SET 1 b; echo "[shaketable] ✓ adds (0 ms)"
        echo "  ✓ adds (1 ms)"; echo "    $mark adds (1 ms)"; echo "$said"; [ $mark = ✓ ]"#;
    file(&project.0, "tests.sh", &format!("{FUNCTIONS}\n{tests}\n"));
    let found = full_findings(&test(&project, "--from=0", 1));
    assert_has(&found[0], &["the test `adds` fails when the response to `INCR` is lost, with"]);
}

#[test]
fn a_case_follows_an_edit_of_its_script() {
    let project = store("edited-script", "send EVAL add a; once a");
    keep(&project, &test(&project, "--from=0", 1));
    set_test(&project, "send EVAL add2 a; once a");
    assert_result(&project, "still-fails", 0);
    set_test(&project, "send EVAL set a; once a");
    assert_result(&project, "fixed", 1);
}

#[test]
fn random_values_make_no_new_failure() {
    let tests = "k=$(mktemp -u XXXXXX | tr 0-9 a-j); send EVAL add$k $k; once $k \"$k paid $$ twice in $PWD\"";
    let project = store("random-values", tests);
    keep(&project, &test(&project, "--from=0", 1));
    for seed in (1..=20).map(|seed| seed * 1_000) {
        assert_eq!(
            full_findings(&test(&project, &format!("--from={seed} --known=scenarios/regressions"), 0)),
            ["command/suite: the test `orders` fails when the response to `EVAL` is lost, \
              with `AssertionError: * paid * twice in *`"]
        );
    }
    set_test(&project, &format!("mktemp -u >unused; sleep 1; {tests}"));
    assert_result(&project, "still-fails", 0);
}

#[test]
fn commands_that_were_resent_together_make_one_finding() {
    let project = store("pipeline", "send SADD set a GET - a RPUSH add b; once b");
    let hunted = test(&project, "--from=0", 1);
    assert_eq!(
        full_findings(&hunted),
        [
            "command/suite: the test `orders` fails when the response to `RPUSH + SADD` is lost, with `AssertionError: *`"
        ]
    );
    // The run without faults, a screening of each command, and one confirmation.
    assert_eq!(hunted["scenarios"][0]["runs"], 4);
    let replay = project.expect(&["replay", case_of(&hunted["found"][0])], 1);
    assert_has(&replay, &["sent again SADD set a; RPUSH add b", "its response 1; 2"]);
}

#[test]
fn an_older_case_keeps_its_cause_and_its_waiver() {
    let project = store("older", "send SADD set a RPUSH add b; once b");
    keep(&project, &test(&project, "--from=0 --fail-fast", 1));
    let case = fs::read_to_string(project.0.join("scenarios/regressions/s.toml")).expect("a case");
    let cause = case.lines().find(|line| line.starts_with("cause = ")).expect("a cause");
    let older = case.replace(cause, "cause = 'the test `orders` fails when the response to `SADD` is lost'");
    file(&project.0, "scenarios/regressions/s.toml", &older.replace("execution-model = 7", "execution-model = 6"));
    assert_result(&project, "still-fails", 0);
    test(&project, "--from=0 --known=scenarios/regressions --report=report.md", 0);
    assert_has(&fs::read_to_string(project.0.join("report.md")).expect("a report"), &["0 new, 0 regressed, 1 known"]);
}

#[test]
fn an_assertion_counts_although_the_error_reaches_the_test() {
    let tests = |word| format!("error=$(REPORTS=1 ./pipeline RPUSH {word} a) || {{ echo $error; once a; false; }}");
    let project = store("error-and-assertion", &tests("add"));
    let hunted = test(&project, "--from=0", 1);
    let replay = project.expect(&["replay", case_of(&hunted["found"][0])], 1);
    assert_has(&replay, &["this assertion does not fail when", "its message AssertionError: 2 != 1"]);
    set_test(&project, &tests("set"));
    assert!(full_findings(&test(&project, "--from=0", 0)).is_empty());
}

#[test]
fn the_summary_counts_the_faults_that_tests_survive() {
    let project = project("survived", &[]);
    file(&project.0, "s.toml", &without("patterns"));
    for (tries, row, end) in
        [(2, "2 of 2 0 2", " runs: "), (1, "2 of 2 0 0", " runs; nothing retried: no test survived a lost response: ")]
    {
        write_tests(&project, &[&format!("export TRIES={tries}"), "t sets 'post /set/a?1 && post /set/b?1'"]);
        let report = one_screen(&project.0, "hunt s.toml --from=0 --runs=9", 0);
        assert_has(&report, &[&format!("tried failed survived lost responses {row}")]);
        assert!(report.contains(end) && !report.contains("isolation"), "{report}");
    }
}

#[test]
fn a_suite_sees_the_hooks() {
    let project = project("hooks", &["echo $(ls /dev/shaketable 2>errors) $MT_CPU $PYTHONPATH."]);
    let scenario = format!("{SUITE}env = {{ PYTEST_ADDOPTS = '-v', PYTHONPATH = 'src' }}\n");
    let files = "jest-setup.cjs jest.cjs mocha.cjs python vitest-setup.mjs vitest.mjs";
    assert_eq!(output(&project, &scenario), [format!("{files} 1 src:/dev/shaketable/python.")]);
}

#[test]
fn a_suite_cannot_turn_retries_on_with_variables() {
    let project = project(
        "one-attempt",
        &["echo $RSPEC_RETRY_RETRY_COUNT $RSPEC_REBOUND_RETRY_COUNT $NEXTEST_RETRIES $MOCHA_OPTIONS"],
    );
    assert_eq!(
        output(&project, &format!("{SUITE}env.NEXTEST_RETRIES = '3'")),
        ["1 0 0 --require=/dev/shaketable/mocha.cjs"]
    );
}

#[test]
fn a_runner_that_reports_late_has_a_fault_in_each_test_of_a_run() {
    let project = project("late-report", &[]);
    for (each, end) in [
        ("post /set/a?1; echo \"[shaketable] ✓ t$n (0 ms)\"", "echo \"  ✓ t$n (5 ms)\""),
        ("echo \"=== RUN   TestA/t$n\"; post /set/a?1", "echo \"    --- PASS: TestA/t$n (0.00s)\""),
    ] {
        let [tests, report] = [each, end].map(|body| format!("for n in 1 2 3 4; do {body}; done"));
        write_tests(&project, &[&tests, &report]);
        let hunted = hunt(&project, &without("patterns"), "--from=0 --runs=9", 0);
        assert_has(&hunted.to_string(), &["4 of 4 tests passed", "4 tolerated"]);
        assert_eq!(hunted["scenarios"][0]["runs"], 2);
    }
}
