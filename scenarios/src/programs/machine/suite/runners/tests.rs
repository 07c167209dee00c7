//! Reads the real output of each runner.

use super::*;
use crate::programs::machine::diagnosis::message;

#[allow(clippy::disallowed_methods)] // It reads the samples.
fn sample(name: &str) -> Vec<TestResult> {
    let file = format!("{}/tests/programs/runners/{name}.txt", env!("CARGO_MANIFEST_DIR"));
    results(&std::fs::read_to_string(file).expect("the sample exists"))
}

fn results(output: &str) -> Vec<TestResult> {
    let mut reader = Reader::default();
    output.lines().for_each(|line| _ = reader.read(line, Span::ZERO));
    reader.finish().0
}

fn statuses(results: &[TestResult]) -> String {
    results.iter().map(|result| ['P', 'S', 'F'][result.status as usize]).collect()
}

#[test]
fn each_runner_has_its_tests_told_apart() {
    for (runner, expected, failed) in [
        ("pytest-verbose", "PFSF", "test_shop.py::TestShop::test_b_order"),
        ("pytest-native", "PFSF", "test_shop.py::TestShop::test_b_order"),
        ("unittest-verbose", "PFSF", "test_b_order (test_shop.TestShop.test_b_order)"),
        ("go-subtests", "PFFPS", "TestOrder/pays"),
        ("go-testify", "F", "TestTestify"),
        ("node-suite", "PFSPF", "order"),
        ("node-spec", "PF", "order"),
        ("mocha-tap", "PFSP", "shop order"),
        ("jest-verbose", "PFPS", "order"),
        ("vitest-verbose", "PFSP", "shop.spec.mjs > shop > order"),
        ("cargo-serial", "PFS", "order"),
    ] {
        let results = sample(runner);
        assert_eq!(statuses(&results), expected, "{runner}");
        let result = results.iter().find(|result| result.name == failed).expect(runner);
        let details: Vec<&str> = result.details.iter().map(String::as_str).collect();
        let message = message::of_report(&details).unwrap_or_default();
        assert!(message.contains("the order was charged twice"), "{runner}: {message}");
        // Neither a captured log nor the source code is a part of the failure.
        assert!(message::statements(&details).all(|line| !line.contains("reset")), "{runner}: {details:?}");
    }
}

#[test]
fn the_cause_of_an_exception_is_a_part_of_its_failure() {
    for runner in ["pytest-verbose", "pytest-native", "unittest-verbose"] {
        let results = sample(runner);
        let details: Vec<&str> = results[3].details.iter().map(String::as_str).collect();
        assert!(message::statements(&details).any(|line| line.contains("reset by peer")), "{runner}");
    }
}

#[test]
fn a_quiet_runner_has_no_results() {
    for runner in ["pytest", "pytest-logs", "junit4", "junit5", "rspec"] {
        assert_eq!(statuses(&sample(runner)), "", "{runner}");
    }
}

#[test]
fn a_name_is_unique_unless_its_teardown_has_failed() {
    let read = results("ok 1 - a\nok 2 - a\nt.py::b PASSED [ 50%]\nt.py::b ERROR [ 50%]\nt.py::c[a b] output\nPASSED");
    let names: Vec<&str> = read.iter().map(|result| result.name.as_str()).collect();
    assert_eq!((names, statuses(&read).as_str()), (vec!["a", "a (2)", "t.py::b", "t.py::c[a b]"], "PPFP"));
}
