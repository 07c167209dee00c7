//! Reads the real output of each runner.

use super::*;
use crate::machine::diagnosis::message;

#[allow(clippy::disallowed_methods)] // It reads the samples.
fn output(name: &str) -> String {
    let file = format!("{}/tests/programs/runners/{name}.txt", crate::testing::SCENARIOS);
    std::fs::read_to_string(file).expect("the sample exists")
}

fn sample(name: &str) -> Vec<TestResult> {
    results(&output(name))
}

fn results(output: &str) -> Vec<TestResult> {
    reader_of(output).finish().0
}

/// `¦` marks the end of a write within a line.
fn reader_of(output: &str) -> Reader {
    let mut reader = Reader::default();
    for line in output.lines() {
        for (index, part) in line.split('¦').enumerate().filter(|_| line.contains('¦')) {
            reader.read_part(part, index == 0, Span::ZERO);
        }
        reader.read(&line.replace('¦', ""), Span::ZERO);
    }
    reader
}

fn statuses(results: &[TestResult]) -> String {
    results.iter().map(|result| ['P', 'S', 'F'][result.status as usize]).collect()
}

#[test]
fn each_runner_has_its_tests_told_apart() {
    for (runner, expected, failed) in [
        ("pytest-verbose", "PFSF", "test_shop.py::TestShop::test_b_order"),
        ("pytest-native", "PFSF", "test_shop.py::TestShop::test_b_order"),
        ("pytest-times", "PFSP", "test_shop.py::test_order"),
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
    for runner in ["pytest", "pytest-logs", "junit4", "junit5"] {
        assert_eq!(statuses(&sample(runner)), "", "{runner}");
    }
}

#[test]
fn a_name_is_unique_unless_its_teardown_has_failed() {
    let read = results("ok 1 - a\nok 2 - a\nt.py::b PASSED [ 50%]\nt.py::b ERROR [ 50%]\nt.py::c[a b] output\nPASSED");
    let names: Vec<&str> = read.iter().map(|result| result.name.as_str()).collect();
    assert_eq!((names, statuses(&read).as_str()), (vec!["a", "a (2)", "t.py::b", "t.py::c[a b]"], "PPFP"));
}

#[test]
fn progress_marks_are_results_and_failures_have_their_reports() {
    for (runner, failed) in [
        ("minitest", "ShopTest#test_b_order"),
        ("minitest-verbose", "ShopTest#test_b_order"),
        ("rspec", "shop order"),
        ("phpunit", "ShopTest::testOrder"),
        ("unittest", "test_b_order (test_shop.Shop.test_b_order)"),
    ] {
        let results = sample(&format!("../marks/{runner}"));
        assert_eq!(statuses(&results), "PFSF", "{runner}");
        assert_eq!(results[1].title.as_ref().unwrap_or(&results[1].name), failed);
        for (result, expected) in [(&results[1], "charged twice"), (&results[3], "reset by peer")] {
            let details: Vec<&str> = result.details.iter().map(String::as_str).collect();
            assert!(message::of_report(&details).is_some_and(|it| it.contains(expected)), "{runner}: {details:?}");
        }
        assert!(results[1].details.iter().all(|line| !line.contains("reset")), "{runner}");
    }
}

#[test]
fn the_values_of_rspec_are_in_its_message_and_not_in_a_generated_title() {
    let results = results(
        "F¦\nFailures:\n\n  1) shop is expected to eq 71\n     Failure/Error: it { is_expected.to eq(price) }\n\n       \
         expected: 71\n            got: 142\n\n       (compared using ==)\n\nFinished in 1 second\n1 example, 1 failure",
    );
    assert_eq!(results[0].title.as_deref(), Some("shop is expected to eq"));
    let details: Vec<&str> = results[0].details.iter().map(String::as_str).collect();
    assert_eq!(message::of_report(&details).as_deref(), Some("expected: 71, got: 142"));
}

#[test]
fn a_message_is_neither_source_code_nor_a_heading() {
    let rspec = |report: &str| format!("F¦\nFailures:\n\n  1) pays\n     {report}\n     # a.rb\n1 example, 1 failure");
    let part = |got: u8| format!("\n\n     1.{got}) Failure/Error: eq 0\n\n      expected: 0\n           got: {got}");
    let diff = "--- expected\n+++ actual\n@@ -1 +1 @@\n-[1]\n+[1, 1]\n\n1 runs, 1 assertions, 1 failures";
    for (output, expected) in [
        (rspec("Failure/Error:\n       expect {\n       }.to change\n\n       it changed by 2"), "it changed by 2"),
        (rspec(&format!("Got 2 failures:{}{}", part(1), part(2))), "expected: 0, got: 1"),
        (rspec("Failure/Error: be true\n\n       expected true\n            got false"), "expected true, got false"),
        (format!("F¦\nFailure:\nShop#test_a [a.rb:4]:\n{diff}"), "expected (-) and actual (+) differ: -[1] +[1, 1]"),
    ] {
        let results = results(&output);
        let details: Vec<&str> = results[0].details.iter().map(String::as_str).collect();
        assert_eq!(message::of_report(&details).as_deref(), Some(expected));
    }
}

#[test]
fn whole_rows_of_marks_count_only_if_the_totals_agree() {
    assert_eq!(statuses(&sample("rspec")), "PF");
    assert_eq!(statuses(&results("..  2 / 3 ( 66%)\nS   3 / 3 (100%)\nTests: 3, Assertions: 2")), "PPS");
    assert_eq!(statuses(&results("...\n2 examples, 0 failures")), "");
}

#[test]
fn other_dots_and_letters_are_no_marks() {
    for (output, expected) in [
        ("# Running:\n*¦S¦", "PS"),
        ("# Running:\n.¦.hello\nS¦\n3 runs, 2 assertions, 1 skips", ""),
        ("waiting¦.¦.¦", ""),
        ("JUnit version 4.13.2\n.¦E¦", ""),
        (".¦SEND¦\nFinished\n...\n\x1b[31mF\x1b[0m¦", "PF"),
        ("# Running:\nok 1 - a\n.¦", "P"),
        ("=== RUN   TestA\n.¦\n--- PASS: TestA", "P"),
        ("test_a.py ¦.¦s¦ [100%]", "PS"),
    ] {
        assert_eq!(statuses(&results(output)), expected, "{output}");
    }
}

#[test]
fn a_test_with_a_failed_attempt_has_failed() {
    for (runner, expected) in [("pytest-rerun", "PFSP"), ("pytest-retry", "PFSP"), ("vitest-retry", "FFP")] {
        assert_eq!(statuses(&sample(runner)), expected, "{runner}");
    }
    assert_eq!(sample("vitest-retry")[0].name, "shop.spec.mjs > order");
    assert_eq!(statuses(&results("[shaketable] ✕ a (0 ms)\n  ✓ a (3 ms)")), "F");
}

#[test]
fn a_runner_reveals_its_retries() {
    let recorded =
        ["pytest-rerun", "pytest-retry", "pytest-flaky", "playwright-retry", "nextest-retry", "gotestsum-retry"];
    let others = [
        "..[MinitestRetry] retry 'test_order' count: 1,  msg: twice",
        "[WARNING] Tests run: 2, Failures: 0, Errors: 0, Skipped: 0, Flakes: 1",
        "3 tests completed, 1 failed",
        "There was 1 retried test:",
        "There were 2 retried tests:",
    ];
    for text in recorded.map(output).into_iter().chain(others.map(String::from)) {
        assert!(reader_of(&text).retry.is_some(), "{text}");
    }
    for text in [&output("pytest-verbose"), "sync: 3 retried in 2s", "DONE 2 tests in 0.1s", "ok 1 - 2 flaky"] {
        assert!(reader_of(text).retry.is_none(), "{text}");
    }
}

#[test]
fn a_late_report_corrects_an_early_result() {
    let early = "[shaketable] ✓ a (0 ms)\n[shaketable] ✕ a (0 ms)\n[shaketable] ✓ b (0 ms)";
    let read = results(&format!("{early}\n ✓ a (3 ms)\n ✕ a\n  twice\n ○ skipped c\n ✓ b"));
    let names: Vec<&str> = read.iter().map(|result| result.name.as_str()).collect();
    assert_eq!((names, statuses(&read).as_str()), (vec!["a", "a (2)", "b", "skipped c"], "PFPS"));
    assert_eq!(read[1].details, ["  twice"]);
    assert_eq!(statuses(&results("[shaketable] ✓ a (0 ms)\n ✕ a")), "F");
    assert_eq!(statuses(&results(" ✓ a 1ms\n[shaketable] ✓ a 0ms\n[shaketable] × b 0ms\n × b 1ms")), "PF");
}

#[test]
fn a_subtest_ends_when_another_starts_unless_it_is_paused() {
    let mut reader = Reader::default();
    for (line, ended) in [
        ("=== RUN   A", None),
        ("=== RUN   A/x", None),
        ("=== RUN   A/x/1", None),
        ("=== RUN   A/xy", Some("A/x")),
        ("=== PAUSE A/xy", None),
        ("=== RUN   A/z", None),
        ("--- PASS: A (0s)", Some("A")),
        ("    --- PASS: A/x (0s)", None),
        ("=== RUN   B", None),
    ] {
        assert_eq!(reader.read(line, Span::ZERO), ended, "{line}");
    }
}

#[test]
fn a_name_is_the_same_in_every_clone() {
    let mut reader = Reader { project: Some("/src/shop/".to_owned()), ..Reader::default() };
    assert_eq!(reader.read("ok 1 - /src/shop/a.js", Span::ZERO), Some("/scenario/a.js"));
}
