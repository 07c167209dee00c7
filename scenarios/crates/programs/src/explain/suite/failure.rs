//! Reads the result of one test in one start of a suite.

use std::sync::LazyLock;

use regex_lite::Regex;
use shaketable_sim::base::time::Span;
use shaketable_verdicts::suite::{Message, Report, Start, Test};

use crate::explain::cause::template;
use crate::machine::diagnosis::message;
use crate::machine::suite::{Attempt, TestResult};

/// The most lines of a runner's report that a story shows.
const SHOWN_LINES: usize = 25;

/// How client libraries report a broken connection. A timeout is not among these, because a
/// swallowed assertion also ends in one.
static CONNECTION_ERROR: LazyLock<Regex> = LazyLock::new(|| {
    let phrases = [
        r"\bE(?:CONNRESET|CONNREFUSED|CONNABORTED|PIPE)\b|\bEOF\b|AbortError|UNAVAILABLE",
        r"Connection(?:Reset|Refused|Aborted|Closed|Lost)?(?:Error|Exception)|Disconnected|SocketClosed",
        r"(?i:connection (?:is |was |has been )?(?:reset|refused|closed|lost|aborted|terminated|ended|broken|error))",
        r"(?i:closed (?:the|network) connection|lost connection|bad connection|conn closed|server disconnected)",
        r"server has gone away|reading greeting packet|EOFError|NotConnected|MongoNetworkError",
        r"socket error on read|read error on connection|Redis server .*went away", // phpredis
        r"(?i:broken pipe|socket hang up|socket closed|other side closed|fetch failed|stream isn't writeable)",
    ];
    Regex::new(&phrases.join("|")).expect("the pattern is valid")
});

/// How assertion libraries report a failure.
static ASSERTION: LazyLock<Regex> = LazyLock::new(|| {
    let phrases = r"Assertion\w*Error|Not equal|(?i:\b(?:assert(?:ion|ing)?|expect(?:ed)?|want)\b)";
    Regex::new(phrases).expect("the pattern is valid")
});

/// The lines of TAP that say nothing about a failure: the plan, and the class of an assertion.
static TAP_SYNTAX: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"^\s*(?:1\.\.\d+|name: '?AssertionError'?)\s*$").expect("the pattern is valid"));

impl Attempt {
    /// Returns the facts that the verdicts need.
    pub(super) fn start(&self) -> Start {
        let assertions = |result| self.failure_in(result).assertions().into_iter().map(template).collect();
        let report = |result| self.report(result, assertions(Some(result)));
        Start::new(self.results.iter().map(report).collect(), self.has_succeeded, self.failure_in(None).class())
            .with_last_assertions(assertions(None))
    }

    fn report(&self, result: &TestResult, assertions: Vec<String>) -> Report {
        Report {
            name: result.name.clone(),
            status: result.status,
            message: self.failure_in(Some(result)).class(),
            assertions,
            follows_request: result.follows_request,
        }
    }

    fn result(&self, test: &Test) -> Option<&TestResult> {
        self.results.iter().find(|result| matches!(test, Test::Named(name) if *name == result.name))
    }

    /// Returns the time from the start of the suite to the result of a test.
    pub(super) fn end_of(&self, test: &Test) -> Span {
        self.result(test).map_or(self.duration, |result| result.after)
    }

    pub(super) fn failure(&self, test: &Test) -> Failure<'_> {
        self.failure_in(self.result(test))
    }

    fn failure_in<'a>(&'a self, result: Option<&'a TestResult>) -> Failure<'a> {
        match result {
            Some(result) => Failure { lines: &result.details, expiry: None },
            None => Failure { lines: &self.tail, expiry: self.expiry.as_deref() },
        }
    }
}

/// What a runner has said about a failed test.
pub(super) struct Failure<'a> {
    lines: &'a [String],
    /// Why the suite was killed in this test.
    expiry: Option<&'a str>,
}

impl Failure<'_> {
    fn lines(&self) -> Vec<&str> {
        self.lines.iter().map(String::as_str).filter(|line| !TAP_SYNTAX.is_match(line)).collect()
    }

    pub(super) fn class(&self) -> Message {
        if self.expiry.is_some() {
            Message::Other
        } else if self.lines.iter().all(|line| line.trim().is_empty()) {
            Message::None
        } else if message::statements(&self.lines()).any(|line| CONNECTION_ERROR.is_match(line)) {
            Message::ConnectionError
        } else {
            Message::Other
        }
    }

    /// Returns the lines that report a failed assertion, unless they quote a connection error.
    pub(super) fn assertions(&self) -> Vec<&str> {
        // RSpec quotes the source code after this heading.
        let is_own = |line: &&str| !CONNECTION_ERROR.is_match(line) && !line.contains("Failure/Error:");
        let lines = if self.expiry.is_some() { Vec::new() } else { self.lines() };
        message::statements(&lines).filter(|line| ASSERTION.is_match(line)).filter(is_own).map(str::trim).collect()
    }

    /// Returns the lines before one of its messages, and the others.
    fn around(&self, message: &str) -> (Vec<&str>, Vec<&str>) {
        let mut before = self.lines();
        let after = before.split_off(before.iter().rposition(|line| line.contains(message)).unwrap_or(0));
        (before, after)
    }

    /// Masks the values in one of its messages.
    pub(super) fn masked(&self, message: &str) -> String {
        message::masked(message, &self.around(message).0)
    }

    /// Returns the source code of the assertion that has a message, if the runner quotes it.
    pub(super) fn source(&self, message: &str) -> Option<&str> {
        let (before, after) = self.around(message);
        let jest = || after.iter().find_map(|line| Some(line.trim_start().strip_prefix("> ")?.split_once(" | ")?.1));
        let is_caret = |line: &str| line.trim_start().strip_prefix('|').is_some_and(|rest| rest.trim() == "^");
        let vitest = || Some(after.windows(2).find(|pair| is_caret(pair[1]))?[0].split_once("| ")?.1);
        let rspec = || before.iter().rev().find_map(|line| Some(line.split_once("Failure/Error: ")?.1));
        let python = || {
            let traceback = before.iter().rev().take_while(|line| line.starts_with(' ')).map(|line| line.trim());
            // The inner ones are those of libraries.
            traceback.filter(|line| line.starts_with("self.assert") || line.starts_with("assert ")).last()
        };
        ASSERTION.find(message).and_then(|_| jest().or_else(vitest).or_else(rspec).or_else(python)).map(str::trim)
    }

    pub(super) fn message(&self) -> Option<String> {
        match self.expiry {
            Some(why) => Some(format!("the suite was killed, because {why}")),
            None => message::of_report(&self.lines()),
        }
    }

    /// Returns the end of the report, as the details of a story.
    pub(super) fn story(&self) -> Vec<String> {
        let mut lines = self.lines();
        lines.retain(|line| !line.trim().is_empty());
        let shown = &lines[lines.len().saturating_sub(SHOWN_LINES)..];
        shown.iter().map(|line| format!("  | {line}")).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_totals_of_a_runner_are_not_its_message() {
        for (before, message, after) in [
            ("1) LockTest::testLock", "PDOException: MySQL server has gone away", "ERRORS!\nTests: 3, Assertions: 2"),
            ("1) ShopTest::testPay", "RedisException: socket error on read socket", "Tests: 3, Assertions: 2"),
            ("  1) Error:\nTube#test_put:", "EOFError: end of file", "20 runs, 20 assertions, 0 failures"),
        ] {
            let report: Vec<String> = format!("{before}\n{message}\n\n{after}").lines().map(String::from).collect();
            let failure = Failure { lines: &report, expiry: None };
            assert_eq!((failure.message().as_deref(), failure.class()), (Some(message), Message::ConnectionError));
        }
    }

    #[test]
    fn neither_source_code_nor_a_connection_error_is_an_assertion() {
        let report = [
            "Unhandled error. (Error: read ECONNRESET",
            "  > 15 |   expect(count).toBe(1);",
            "Failure/Error: expect(queue.size).to eq 1",
            "AssertionError: expected no error, got connection reset",
            "Tests: 3, Assertions: 2",
            "  Expected: 1",
        ];
        assert_eq!(Failure { lines: &report.map(String::from), expiry: None }.assertions(), ["Expected: 1"]);
    }

    #[test]
    fn the_source_of_an_assertion_is_found_in_the_report() {
        for (before, message, after, expected) in [
            ("", "expect(received).toBe(expected)", "  14 | add();\n> 15 |   expect(a);", Some("expect(a);")),
            ("", "AssertionError: expected 2", " 3| add();\n 4|   expect(a)\n  |   ^\n 5| }", Some("expect(a)")),
            ("  Failure/Error: expect(a).to eq 1\n", "expected: 1, got: 2", "", Some("expect(a).to eq 1")),
            (
                "  self.assertIn(a, b)\n  self.assertTrue(c)",
                "AssertionError: 2 not found",
                "",
                Some("self.assertIn(a, b)"),
            ),
            ("  assert a\nAssertionError\nTraceback:\n  fail()", "AssertionError: lost", "", None),
            ("", "Error: billed twice", "> 15 |   throw error;", None),
        ] {
            let lines = Vec::from_iter(format!("{before}\n{message}\n{after}").lines().map(String::from));
            assert_eq!(Failure { lines: &lines, expiry: None }.source(message), expected);
        }
    }

    #[test]
    fn the_syntax_of_tap_is_not_a_message() {
        let report = ["    name: AssertionError", "    message: the job ran twice", "1..103"].map(String::from);
        let message = Failure { lines: &report, expiry: None }.message();
        assert!(message.as_ref().is_some_and(|it| it.ends_with("the job ran twice")), "{message:?}");
    }
}
