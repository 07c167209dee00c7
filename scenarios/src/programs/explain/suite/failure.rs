//! Reads the result of one test in one start of a suite.

use std::sync::LazyLock;

use regex_lite::Regex;
use shaketable_sim::time::Span;

use crate::programs::machine::diagnosis::message;
use crate::programs::machine::suite::{Attempt, Status};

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
        r"(?i:broken pipe|socket hang up|socket closed|other side closed|fetch failed|stream isn't writeable)",
    ];
    Regex::new(&phrases.join("|")).expect("the pattern is valid")
});

/// The lines of TAP that say nothing about a failure: the plan, and the class of an assertion.
static TAP_SYNTAX: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"^\s*(?:1\.\.\d+|name: '?AssertionError'?)\s*$").expect("the pattern is valid"));

/// A test, or the whole command if its runner is unknown.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Test<'a> {
    Named(&'a str),
    Whole,
}

impl Test<'_> {
    /// Returns it as the subject of a sentence.
    pub(super) fn subject(self) -> String {
        match self {
            Test::Named(name) => format!("the test `{name}`"),
            Test::Whole => "the suite".to_owned(),
        }
    }

    /// A test without a result has hung, or has ended its runner.
    pub(super) fn status(self, attempt: &Attempt) -> Status {
        match self {
            Test::Named(name) => attempt.result(name).map_or(Status::Failed, |result| result.status),
            Test::Whole if attempt.has_succeeded => Status::Passed,
            Test::Whole => Status::Failed,
        }
    }

    /// Returns the time from the start of the suite to the result.
    pub(super) fn ended_after(self, attempt: &Attempt) -> Span {
        let result = if let Test::Named(name) = self { attempt.result(name) } else { None };
        result.map_or(attempt.duration, |result| result.after)
    }

    pub(super) fn failure(self, attempt: &Attempt) -> Failure<'_> {
        let result = if let Test::Named(name) = self { attempt.result(name) } else { None };
        match result {
            Some(result) => Failure { lines: &result.details, expiry: None },
            None => Failure { lines: &attempt.tail, expiry: attempt.expiry.as_deref() },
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

    /// A parent of subtests has no report of its own.
    pub(super) fn is_explained(&self) -> bool {
        self.expiry.is_some() || self.lines.iter().any(|line| !line.trim().is_empty())
    }

    pub(super) fn is_connection_error(&self) -> bool {
        self.expiry.is_none() && message::statements(&self.lines()).any(|line| CONNECTION_ERROR.is_match(line))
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
    fn the_syntax_of_tap_is_not_a_message() {
        let report = ["    name: AssertionError", "    message: the job ran twice", "1..103"].map(String::from);
        let message = Failure { lines: &report, expiry: None }.message();
        assert!(message.as_ref().is_some_and(|it| it.ends_with("the job ran twice")), "{message:?}");
    }
}
