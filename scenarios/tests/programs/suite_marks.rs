//! Suites with progress marks, and with tests that fail without faults.

use std::fs;
use std::process::Command;

use super::project::{Project, assert_has, case_of};
use super::rebuilds::edit;
use super::suite_verdicts::{SUITE, project, without, write_tests};
use super::suites::{findings, hunt};
use crate::common::file;

const MARKS: &str = include_str!("marks.sh");
const OPENS: &str = "t opens 'post /set/a?5 && is a 5'";
const CHARGES: &str = "t charges 'post /add/b && is b 1'";
const BROKEN: &str = "t broken false";
const COIN: &str = "[ $(od -An -N1 -tu1 /dev/urandom) -lt 128 ]";

fn shuffled(tests: &[&str]) -> String {
    format!("{MARKS}eval \"$(shuf <<E\n{}\nE\n)\"", tests.join("\n"))
}

/// Returns the lines that the suite prints in seed 0.
pub(super) fn output(project: &Project, scenario: &str) -> Vec<String> {
    let trace = project.trace(scenario);
    let effects = trace.iter().filter_map(|event| event["effects"].as_array()).flatten();
    effects.filter_map(|effect| effect.as_str()?.strip_prefix("log: [suite] ")).map(str::to_owned).collect()
}

#[test]
fn a_failing_test_hides_no_finding_among_shuffled_marks() {
    let project = project("shuffled-marks", &[&shuffled(&[OPENS, BROKEN, CHARGES])]);
    assert_eq!(
        findings(&hunt(&project, &without("patterns"), "--from=0 --runs=9", 1)),
        ["command/suite: the test `Shop#test_charges` fails when the response to `POST /add/b` is lost"]
    );
}

#[test]
fn a_failing_test_that_moves_is_no_failed_recovery() {
    let project = project("moving-mark", &[&shuffled(&[OPENS, BROKEN, "t reads true"])]);
    let scenario = SUITE.to_owned() + "\n[[fault]]\nkill = { node = 'api', at = '2s', for = '500ms' }";
    file(&project.0, "s.toml", &scenario);
    assert!(!project.json("run s.toml --seeds=0..3", 0).to_string().contains("unrepeatable-test"));
    file(&project.0, "s.toml", &scenario.replace("serve", "serve stuck"));
    write_tests(&project, &[&shuffled(&["t adds 'post /add/b'", BROKEN, "t reads true"])]);
    assert_has(&project.json("run s.toml --seed=0", 1).to_string(), &["`Shop#test_adds` still fails"]);
}

#[test]
#[ignore = "nightly"]
fn a_case_follows_a_test_that_has_only_a_mark() {
    let project = project("marked-case", &[MARKS, BROKEN, CHARGES]);
    let hunted = hunt(&project, &without("patterns"), "--from=0 --runs=9", 1);
    project.expect(&["regress", "add", case_of(&hunted["found"][0]), "--name=c", "--runs=24"], 0);
    edit(&project, "scenarios/regressions/c.toml", "search-seeds = 20", "search-seeds = 2");
    for (test, result, code) in [
        (CHARGES, "still-fails", 0),
        ("t charges false", "undecided", 3),
        ("printf S; n=$((n + 1))", "undecided", 3),
        ("t charges 'post /set/b?1 && is b 1'", "fixed", 1),
    ] {
        write_tests(&project, &[MARKS, BROKEN, OPENS, test]);
        assert_eq!(project.json("regress run", code)["cases"][0]["result"], result, "{test}");
    }
}

#[test]
fn only_ruby_sees_a_terminal_and_that_equals_a_native_one() {
    let project = Project::new("terminal", "ruby");
    fs::hard_link(project.0.join("terminal"), project.0.join("ruby3.1")).expect("a link");
    let native = Command::new(project.0.join("terminal")).arg("/dev/ptmx").output().expect("it runs").stdout;
    let native = String::from_utf8(native).expect("text");
    let scenario = "protocol = 'program'\n[program]\ntest.suite = \"sh -c './ruby3.1; ./ruby3.1 | cat; ./terminal'\"\n";
    assert_eq!(output(&project, scenario), [native.trim(), "pipe", "pipe"]);
}

#[test]
fn a_test_that_fails_in_some_seeds_is_flaky_and_not_broken() {
    for (other, code) in [(OPENS, 4), ("", 3)] {
        let project = project("coin", &[&format!("t tosses '{COIN}'"), other]);
        file(&project.0, "s.toml", SUITE);
        let mut runs =
            (0..16).map(|seed| (seed, project.command(&["run", "s.toml", &format!("--seed={seed}"), "--format=json"])));
        let (seed, run) = runs.find(|(_, run)| run.stdout.contains("`tosses` is flaky")).expect("a seed that fails");
        assert_has(&run.stdout, &[&format!("trace s.toml --seed {seed} --full")]);
        assert!(run.code == Some(code) && !run.stdout.contains("cannot simulate"), "{}", run.stdout);
    }
}

#[test]
fn a_flaky_test_hides_no_finding_in_a_later_one() {
    let flaky = format!("t tosses 'is b 1 && {COIN}'");
    let project = project("flaky-witness", &["t adds 'post /add/b'", &flaky, "t counts 'is b 1'"]);
    let fault = "\n[[fault]]\nlose-response = { node = 'api', request = 'POST /add/b', at = '0s' }";
    file(&project.0, "s.toml", &format!("{SUITE}{fault}"));
    for seed in 0..3 {
        project.json(&format!("run s.toml --seed={seed}"), 1);
    }
}

#[test]
fn a_flaky_test_that_fails_the_control_hides_no_finding() {
    // It fails whenever the fault has delayed the first test, and in some seeds without it.
    let timed = "t adds 'date +%s%N >/tmp/start; post /add/b'";
    let flaky = format!("t tosses '[ $(($(date +%s%N) - $(cat /tmp/start))) -lt 150000000 ] && {COIN}'");
    let fault = "\n[[fault]]\nlose-response = { node = 'api', request = 'POST /add/b', at = '0s' }";
    for (name, runner) in [("named", ""), ("marked", MARKS)] {
        let project = project(&format!("flaky-control-{name}"), &[runner, timed, &flaky, "t counts 'is b 1'"]);
        file(&project.0, "s.toml", &format!("{SUITE}{fault}"));
        for seed in 1..3 {
            assert_has(&project.json(&format!("run s.toml --seed={seed}"), 1).to_string(), &["counts` fails when"]);
        }
    }
}

#[test]
fn a_fault_that_only_ends_the_setup_tests_nothing() {
    let project = project("setup-write", &["trap - EXIT; TRIES=1 post /set/a?5 || exit 1", "t reads 'is a 5'"]);
    assert_has(&hunt(&project, &without("patterns"), "--from=0 --runs=9", 4).to_string(), &["setup-writes"]);
}

#[test]
fn the_totals_fail_a_suite_whose_marks_and_exit_status_are_lost() {
    let totals = "post /add/b; is b 1; echo \"seeding.\n1 runs, 1 assertions, $? failures\"";
    hunt(&project("only-totals", &[totals]), &without("patterns"), "--from=0 --runs=9", 1);
}

#[test]
fn the_dots_of_a_waiting_script_do_not_pass_a_failed_suite() {
    let project = project("waiting-dots", &["post /set/a?1; printf .; echo", BROKEN]);
    hunt(&project, &without("patterns"), "--from=0 --runs=9", 3);
}

#[test]
fn neither_an_extra_dot_nor_a_broken_namesake_hides_a_finding() {
    let noisy = "exec 4>&1; t charges 'post /add/b; is b 1 || ! printf . >&4'";
    for (name, tests) in [("extra-dot", [noisy, BROKEN]), ("namesake", ["t charges false", CHARGES])] {
        let project = project(name, &[MARKS, OPENS, tests[0], tests[1]]);
        assert_eq!(
            findings(&hunt(&project, &without("patterns"), "--from=0 --runs=9", 1)),
            ["command/suite: the test `Shop#test_charges` fails when the response to `POST /add/b` is lost"]
        );
    }
}
