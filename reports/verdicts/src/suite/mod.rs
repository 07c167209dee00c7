//! Judges the tests of an ordinary suite. They expect no faults, so a failure alone shows nothing.
//!
//! - [`Baseline`] is the run without faults. Only the tests that pass in it are judged.
//! - [`comparison`] compares a lost response with a refusal of the same request.
//! - [`Repetition`] tells a bug from a flaky test.
//! - [`recovery`] requires a pass after the heal.

pub mod comparison;
pub mod recovery;
mod repetition;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

pub use repetition::{QUICK_SEEDS, Repeat, Repeated, Repetition};

/// The result that a runner reports for a test.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Status {
    /// It has passed.
    Passed,
    /// It has not run to its end, and has not failed.
    Skipped,
    /// It has failed.
    Failed,
}

/// What the runner says about a failure.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Message {
    /// Nothing, as for a parent of subtests.
    None,
    /// A connection has broken.
    ConnectionError,
    /// Anything else.
    Other,
}

/// The subject of a verdict.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Test {
    /// A test that the runner reports.
    Named(String),
    /// The command, judged by its exit status. It covers all that the runner does not report.
    Whole,
}

/// The start of the name of a test for which the runner prints only a progress mark.
const NUMBER: &str = "unnamed #";

impl Test {
    /// Returns the name of a test that has only a position in its suite, from 1.
    pub fn name_of_number(position: usize) -> String {
        format!("{NUMBER}{position}")
    }

    /// Returns whether a name is only a position. In another seed, it may mean another test.
    pub fn is_number(name: &str) -> bool {
        name.starts_with(NUMBER)
    }

    /// Returns whether the test has such a name.
    pub fn is_unnamed(&self) -> bool {
        matches!(self, Test::Named(name) if Test::is_number(name))
    }

    /// Returns whether the runner prints the same name for both. Such tests are numbered, as in
    /// `works (2)`, so an edit of the suite can turn one into another.
    pub fn has_name_of(&self, other: &Test) -> bool {
        self.printed_name() == other.printed_name()
    }

    /// Returns the name without that number.
    pub fn printed_name(&self) -> Option<&str> {
        let Test::Named(name) = self else { return None };
        let numbered = name.strip_suffix(')').and_then(|rest| rest.rsplit_once(" ("));
        Some(numbered.filter(|(_, number)| number.parse::<u64>().is_ok()).map_or(name, |(printed, _)| printed))
    }
}

/// One result in a runner's output.
#[derive(Clone, Debug)]
pub struct Report {
    /// Unique within one start of the suite.
    pub name: String,
    /// The result.
    pub status: Status,
    /// The reason, if it has failed.
    pub message: Message,
    /// The assertions that have failed in it, without their values.
    pub assertions: Vec<String>,
    /// Whether the suite has sent a request since the previous result. Otherwise, the runner may
    /// have reported both tests late and together.
    pub follows_request: bool,
}

/// One execution of the suite's command.
#[derive(Clone, Debug)]
pub struct Start {
    reports: Vec<Report>,
    positions: BTreeMap<String, usize>,
    has_succeeded: bool,
    /// What follows the last result.
    last_words: Message,
    /// The failed assertions in those words.
    last_assertions: Vec<String>,
    /// The names of the unnamed tests that have failed, from the reports on them.
    titles: Vec<Test>,
}

impl Start {
    /// Describes a start by its results, its exit status, and the output after its last result.
    pub fn new(reports: Vec<Report>, has_succeeded: bool, last_words: Message) -> Start {
        let positions = reports.iter().enumerate().map(|(index, report)| (report.name.clone(), index)).collect();
        Start { reports, positions, has_succeeded, last_words, last_assertions: Vec::new(), titles: Vec::new() }
    }

    /// Adds the assertions that have failed after the last result, without their values.
    pub fn with_last_assertions(self, last_assertions: Vec<String>) -> Start {
        Start { last_assertions, ..self }
    }

    /// Adds the names that the runner has revealed for its failed unnamed tests.
    pub fn with_titles(self, titles: Vec<Test>) -> Start {
        Start { titles, ..self }
    }

    /// Returns the passing test that covers the test of a saved case. That is the whole command if
    /// no passing test has a name.
    pub fn covering(&self, test: &Test) -> Option<Test> {
        let passing = self.passing();
        if !test.is_unnamed() && passing.contains(test) {
            return Some(test.clone());
        }
        let is_excluded = self.titles.contains(test) || self.report(test).is_some_and(|it| it.status != Status::Passed);
        let passed = self.with_status(Status::Passed);
        (!is_excluded && !passed.is_empty() && passed.iter().all(Test::is_unnamed)).then_some(Test::Whole)
    }

    /// Treats a flaky test like one that has failed, so that no verdict rests on it.
    pub fn exclude(&mut self, test: &Test) {
        if let Some(index) = self.position(test) {
            self.reports[index].status = Status::Failed;
        }
        self.has_succeeded = false;
    }

    fn position(&self, test: &Test) -> Option<usize> {
        let Test::Named(name) = test else { return None };
        self.positions.get(name).copied()
    }

    fn report(&self, test: &Test) -> Option<&Report> {
        self.position(test).map(|index| &self.reports[index])
    }

    fn message(&self, test: &Test) -> Message {
        self.report(test).map_or(self.last_words, |report| report.message)
    }

    fn assertions(&self, test: &Test) -> &[String] {
        self.report(test).map_or(&self.last_assertions, |report| &report.assertions)
    }

    /// Returns the reported tests with a status.
    pub fn with_status(&self, status: Status) -> Vec<Test> {
        let reports = self.reports.iter().filter(|report| report.status == status);
        reports.map(|report| Test::Named(report.name.clone())).collect()
    }

    /// Returns the tests that have passed, in order.
    pub fn passing(&self) -> Vec<Test> {
        let mut passing = self.with_status(Status::Passed);
        // A command that skips all of its tests succeeds too.
        let has_tested = self.reports.is_empty() || !passing.is_empty();
        passing.extend((self.has_succeeded && has_tested).then_some(Test::Whole));
        passing
    }

    /// Returns whether the command has failed although none of its results is a failure. The runner
    /// has crashed then, or reports failures in an unknown form.
    pub fn has_unreported_failure(&self) -> bool {
        !self.has_succeeded && self.with_status(Status::Failed).is_empty()
    }

    /// Returns the failed test to report: the first with a message of its own.
    fn witness(&self, failed: &[Test]) -> Option<Test> {
        let is_explained = |test: &&Test| **test != Test::Whole && self.message(test) != Message::None;
        failed.iter().find(is_explained).or(failed.first()).cloned()
    }
}

/// The start without faults.
#[derive(Clone, Copy, Debug)]
pub struct Baseline<'a>(pub &'a Start);

impl Baseline<'_> {
    /// Returns the passing tests that may have made the requests after a result. An empty name
    /// stands for the start of the suite.
    pub fn tests_after(self, result: &str) -> Vec<Test> {
        let first = match self.0.positions.get(result) {
            _ if result.is_empty() => 0,
            Some(index) => index + 1,
            None => self.0.reports.len(),
        };
        let Some((next, later)) = self.0.reports[first..].split_first() else {
            return Vec::from_iter(self.0.has_succeeded.then_some(Test::Whole));
        };
        let together = [next].into_iter().chain(later.iter().take_while(|report| !report.follows_request));
        let passed = together.filter(|report| report.status == Status::Passed);
        passed.map(|report| Test::Named(report.name.clone())).collect()
    }

    /// Returns the status of one of its tests in another start.
    ///
    /// Any line that looks like a result is taken for one, such as `✓ created order 7`. So the exit
    /// status decides what a missing name means.
    pub fn status(self, test: &Test, start: &Start) -> Status {
        if let Some(report) = start.report(test) {
            return report.status;
        }
        // An excluded test fails every start. Then only the last result shows that it has ended.
        let has_last_result = self.0.reports.last().is_some_and(|last| start.positions.contains_key(&last.name));
        let has_ended = start.has_succeeded || (!self.0.has_succeeded && has_last_result);
        let passes = |start: &Start| start.reports.iter().filter(|report| report.status == Status::Passed).count();
        match has_ended {
            false => Status::Failed,
            // Another result has taken its place.
            true if passes(start) >= passes(self.0) => Status::Passed,
            true => Status::Skipped,
        }
    }

    /// Returns its passing tests that fail in another start. The whole command is among them only
    /// if no reported test accounts for its failure.
    fn new_failures(self, start: &Start) -> Vec<Test> {
        let mut failed = self.0.passing();
        failed.retain(|test| self.status(test, start) == Status::Failed);
        if failed.len() > 1 {
            failed.retain(|test| *test != Test::Whole);
        }
        failed
    }

    /// Returns the test that stands for one of its own in the baseline of another seed. A name may
    /// contain a random value, and is then replaced by the new name at its position.
    pub fn counterpart(self, test: &Test, other: &Start) -> Test {
        let at_position = self.0.position(test).and_then(|index| other.reports.get(index));
        let is_renamed =
            |report: &&Report| other.report(test).is_none() && !self.0.positions.contains_key(&report.name);
        at_position.filter(is_renamed).map_or_else(|| test.clone(), |report| Test::Named(report.name.clone()))
    }

    /// Returns the position of a test in the suite. The command ends after all of them.
    pub fn rank(self, test: &Test) -> usize {
        self.0.position(test).unwrap_or(usize::MAX)
    }
}
