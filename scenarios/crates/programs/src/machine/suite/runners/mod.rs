//! Tells tests apart by the output of their runner.
//!
//! It knows pytest, unittest, `go test`, TAP, Jest, Vitest and `cargo test`. A runner is not
//! detected: every line is compared with the forms of all of them, so a script can run several.
//! `marks` reads the runners that print one character for each test, and `early` those that
//! report late.
//!
//! A test with a failed attempt has failed. The hooks disable retries, but some commands evade
//! them. A retry that prints nothing shows only in the test's requests.

mod early;
mod marks;

use std::collections::BTreeMap;
use std::sync::LazyLock;

use regex_lite::Regex;
use shaketable_guest::SCENARIO;
use shaketable_sim::base::time::Span;
use shaketable_verdicts::suite::Status;

use crate::spec::program::Program;
use crate::spec::text::printable;
use early::Early;
use marks::Marks;

/// The most lines of one failure that are kept, from its start and from its end. Some runners begin
/// with the message, and others end with it.
const HEAD: usize = 20;
const TAIL: usize = 40;

/// Bounds the memory if a program prints results without end.
const MAX_TESTS: usize = 50_000;

#[derive(Clone, Debug)]
pub(crate) struct TestResult {
    /// Unique within one start of the suite.
    pub(crate) name: String,
    /// For a failed progress mark: the name in the runner's report on that failure.
    pub(crate) title: Option<String>,
    /// Whether it is a mark that no runner has claimed. A script that waits prints dots too.
    pub(crate) is_doubtful: bool,
    pub(crate) status: Status,
    /// The time since the start of the suite.
    pub(crate) after: Span,
    /// The runner's report on a failure.
    pub(crate) details: Vec<String>,
    /// Whether the suite has sent a request since the previous result. Otherwise, the runner may
    /// have reported both tests late and together.
    pub(crate) follows_request: bool,
}

fn patterns<const N: usize>(texts: [&str; N]) -> [Regex; N] {
    texts.map(|text| Regex::new(text).expect("the pattern is valid"))
}

/// The lines with the groups `name` and `status`.
static RESULTS: LazyLock<[Regex; 5]> = LazyLock::new(|| {
    patterns([
        // pytest, without and with xdist
        r"^(?<name>\S+::\S.*?)(?: <- \S+)? (?<status>PASSED|FAILED|ERROR|RERUN|RETRY|SKIPPED|XFAIL|XPASS)(?: \(.*| +\[.*\]| +\d[\d.hmu ]*[ms])?$",
        r"^\[gw\d+\] \[.*?\] (?<status>[A-Z]+) (?<name>\S+::.*)",
        // go test
        r"^ *--- (?<status>PASS|FAIL|SKIP): (?<name>\S+)",
        // TAP
        r"^\s*(?<status>ok|not ok) \d+(?: -)? (?<name>.*?)(?: # (?<directive>(?i:skip|todo))\b.*| # time=.*)?$",
        // Jest, Vitest, and the default reporters of Node.js and Mocha
        r"^\s*(?<status>[✓✔√✕✖×✗○↓]) (?<name>.*?[^:])(?: \(?\d+(?:\.\d+)? ?m?s\)?)?(?<retry> \(retry x\d+\))?$",
    ])
});

/// The lines that reveal a failed attempt, which the exit status hides if a later one passes.
static RETRIES: LazyLock<[Regex; 8]> = LazyLock::new(|| {
    patterns([
        r"\d passed, .*\b\d+ (?:rerun|retried)\b.* in \d", // pytest-rerunfailures and pytest-retry
        r"^\S+ failed \(\d+ runs remaining out of \d+\)",  // flaky
        r"\[MinitestRetry\] retry '",                      // minitest-retry
        r"^ +[1-9]\d* flaky$|^ +Summary \[.*\b\d+ flaky\b", // Playwright and nextest
        r"^DONE \d+ runs, ",                               // gotestsum
        r"Tests run: \d+, .*, Flakes: [1-9]",              // Surefire
        r"^\d+ tests? completed, [1-9]\d* failed",         // Gradle
        r"^There w(?:as|ere) \d+ retried tests?:$",        // PHPUnit
    ])
});

/// The lines that name a test, whose own output may precede its status.
static STARTS: LazyLock<[Regex; 3]> = LazyLock::new(|| {
    patterns([
        r"^(\S+\.py::[^\s\[]+(?:\[.*\])?) ", // pytest
        r"^(\w+ \([\w.]+\))(?:$| \.\.\.)",   // unittest
        r"^test (\S.*?) \.\.\.",             // cargo test
    ])
});

/// The ends of lines with the status of the test that has started.
static STATUSES: LazyLock<[Regex; 2]> = LazyLock::new(|| {
    patterns([
        r"(?:^| \.\.\. )(ok|FAIL|FAILED|ERROR|ignored|skipped|expected failure|unexpected success)(?:, .*| ['\x22].*)?$",
        r"(?:^|\W)(PASSED|FAILED|ERROR|RERUN|RETRY|SKIPPED|XFAIL|XPASS)(?: \(.*\))?(?: +\[.*\]| +\d[\d.hmu ]*[ms])?$",
    ])
});

/// The lines that begin the output of a test, or the report on its failure.
static SECTIONS: LazyLock<[Regex; 6]> = LazyLock::new(|| {
    patterns([
        r"^_+ (?:ERROR at \w+ of )?([^_ ].*?) _+$", // pytest
        r"^(?:FAIL|ERROR): (\w+ \([\w.]+\))",       // unittest
        r"^=== (?:RUN|CONT|NAME) +(\S+)",           // go test
        r"^ *● (.*)",                               // Jest
        r"^ FAIL +(\S+ > .*)",                      // Vitest
        r"^---- (.*) stdout ----$",                 // cargo test
    ])
});

/// The lines that end such a section. Captured logs are not the failure's own message.
static SECTION_ENDS: LazyLock<[Regex; 2]> = LazyLock::new(|| {
    patterns([
        r"^(?:={5}|-+ Captured |Ran \d+ tests? |=== PAUSE|Test Suites: |(?:PASS|FAIL) \S|failures:$|⎯)",
        r"^\s*(?:# Subtest|# tests |1\.\.\d+$|ℹ tests )",
    ])
});

fn status(word: &str) -> Status {
    match word {
        "PASSED" | "PASS" | "ok" | "✓" | "✔" | "√" => Status::Passed,
        "FAILED" | "FAIL" | "ERROR" | "RERUN" | "RETRY" | "not ok" | "✕" | "✖" | "×" | "✗" => Status::Failed,
        _ => Status::Skipped,
    }
}

fn first_group<'a>(patterns: &[Regex], line: &'a str) -> Option<&'a str> {
    patterns.iter().find_map(|pattern| Some(pattern.captures(line)?.get(1)?.as_str()))
}

/// Returns whether a name has another as its last parts.
fn ends_with_name(long: &str, short: &str) -> bool {
    long.strip_suffix(short)
        .is_some_and(|rest| !rest.ends_with(|letter: char| letter.is_alphanumeric() || letter == '_'))
}

fn keep(lines: &mut Vec<String>, line: &str) {
    lines.push(line.to_owned());
    if lines.len() > HEAD + TAIL {
        // Stack frames are indented, and the exceptions of a chain between them are not.
        let frame = lines[HEAD..].iter().position(|line| line.is_empty() || line.starts_with(' '));
        lines.remove(HEAD + frame.unwrap_or(0));
    }
}

/// The report that further lines belong to.
#[derive(Default)]
enum Destination {
    #[default]
    Nothing,
    Section(String),
    LastResult,
    EarlyResult(usize),
}

/// Reads the output of one start of a suite.
#[derive(Default)]
pub(super) struct Reader {
    results: Vec<TestResult>,
    /// The name of each result as the runner has printed it.
    printed: Vec<String>,
    occurrences: BTreeMap<String, u64>,
    started: Option<String>,
    sections: BTreeMap<String, Vec<String>>,
    destination: Destination,
    tail: Vec<String>,
    has_request: bool,
    /// Whether Node.js has begun to list its failed tests again.
    is_repeating: bool,
    early: Early,
    marks: Marks,
    /// Whether the totals of a runner with marks have counted a failure.
    pub(super) has_counted_failure: bool,
    /// The first line in which a runner has said that it has repeated a failed test.
    pub(super) retry: Option<String>,
    /// The project's own path, with a final slash. Names must be the same in every clone.
    project: Option<String>,
}

impl Reader {
    pub(super) fn new(program: &Program) -> Reader {
        let is_on_host = program.client.as_ref().is_some_and(|tests| tests.container.image.is_none());
        Reader { project: is_on_host.then(|| format!("{}/", program.paths.top().display())), ..Reader::default() }
    }

    fn portable(&self, name: &str) -> String {
        self.project.as_ref().map_or_else(|| name.to_owned(), |path| name.replace(path, &format!("{SCENARIO}/")))
    }

    pub(super) fn note_request(&mut self) {
        self.has_request = true;
    }

    pub(super) fn has_results(&self) -> bool {
        !self.results.is_empty()
    }

    /// Returns the name of the test, if the line has the result of a further one. `after` is the
    /// time since the start of the suite.
    pub(super) fn read(&mut self, line: &str, after: Span) -> Option<&str> {
        let line = printable(line.trim_end_matches('\r'));
        self.is_repeating |= line == "✖ failing tests:";
        let known = self.results.len();
        if self.read_hook(&line, after) {
            self.marks.on_named_result();
            return self.results[known..].last().map(|result| &*result.name);
        }
        let Some((name, status)) = self.result(&line) else {
            if self.retry.is_none() && RETRIES.iter().any(|pattern| pattern.is_match(&line)) {
                self.retry = Some(line.trim().to_owned());
            }
            self.add_to_sections(&line);
            self.follow_subtests(&line, after);
            if self.results.len() > known {
                return self.results.last().map(|result| &*result.name);
            }
            return self.read_beside_marks(&line, after);
        };
        self.marks.on_named_result();
        self.started = None;
        let early = self.early.on_report(&name, status);
        self.destination = match status {
            Status::Failed if self.is_repeating || self.sections.contains_key(&name) => {
                Destination::Section(name.clone())
            }
            Status::Failed => early.map_or(Destination::LastResult, Destination::EarlyResult),
            Status::Passed | Status::Skipped => Destination::Nothing,
        };
        if let Some(result) = early.and_then(|index| self.results.get_mut(index)) {
            if result.status != Status::Failed {
                result.status = status;
            }
            self.tail.clear();
            return None;
        }
        let is_new = !self.is_repeating && self.results.len() < MAX_TESTS;
        is_new.then(|| self.add_result(name, status, after)).flatten()
    }

    fn result(&mut self, line: &str) -> Option<(String, Status)> {
        if let Some(found) = RESULTS.iter().find_map(|pattern| pattern.captures(line)) {
            let status = match (found.name("directive"), found.name("retry")) {
                (Some(_), _) => Status::Skipped,
                (_, Some(_)) => Status::Failed,
                _ => status(&found["status"]),
            };
            return Some((found["name"].to_owned(), status));
        }
        if let Some(name) = first_group(&*STARTS, line) {
            self.started = Some(name.to_owned());
        }
        let name = self.started.as_ref()?;
        first_group(&*STATUSES, line).map(|word| (name.clone(), status(word)))
    }

    fn add_result(&mut self, printed: String, status: Status, after: Span) -> Option<&str> {
        // pytest reports a test again if its teardown fails, and after each retry.
        let is_again = printed.contains("::") && self.printed.last() == Some(&printed);
        if let Some(last) =
            self.results.last_mut().filter(|last| is_again && [last.status, status].contains(&Status::Failed))
        {
            last.status = Status::Failed;
            return None;
        }
        let count = self.occurrences.entry(printed.clone()).or_default();
        *count += 1;
        let name = if *count == 1 { printed.clone() } else { format!("{printed} ({count})") };
        let name = self.portable(&name);
        let follows_request = std::mem::take(&mut self.has_request);
        self.tail.clear();
        self.printed.push(printed);
        Some(
            &self
                .results
                .push_mut(TestResult {
                    name,
                    title: None,
                    is_doubtful: false,
                    status,
                    after,
                    details: Vec::new(),
                    follows_request,
                })
                .name,
        )
    }

    fn add_to_sections(&mut self, line: &str) {
        keep(&mut self.tail, line);
        if let Some(name) = first_group(&*SECTIONS, line).filter(|_| self.sections.len() < MAX_TESTS) {
            self.sections.entry(name.to_owned()).or_default();
            self.destination = Destination::Section(name.to_owned());
            return;
        }
        if SECTION_ENDS.iter().any(|pattern| pattern.is_match(line)) {
            self.destination = Destination::Nothing;
        }
        let result = match &self.destination {
            Destination::Nothing => None,
            Destination::Section(name) => return keep(self.sections.entry(name.clone()).or_default(), line),
            Destination::LastResult => self.results.last_mut(),
            Destination::EarlyResult(index) => self.results.get_mut(*index),
        };
        result.into_iter().for_each(|result| keep(&mut result.details, line));
    }

    /// Returns the results, and the output after the last one.
    pub(super) fn finish(mut self) -> (Vec<TestResult>, Vec<String>) {
        self.end_runner(None);
        let failed = self.results.iter_mut().zip(&self.printed).filter(|(result, _)| result.status == Status::Failed);
        for (result, printed) in failed {
            // A heading may have more parts of the name than the result, or fewer.
            let dotted = printed.replace("::", ".");
            let is_similar = |name: &String| ends_with_name(&dotted, name) || ends_with_name(name, printed);
            let similar = self.sections.iter().filter(|(name, _)| is_similar(name));
            let longest = || similar.max_by_key(|(name, _)| name.len()).map(|(_, lines)| lines);
            if let Some(lines) = self.sections.get(printed).or_else(longest) {
                result.details.clone_from(lines);
            }
        }
        (self.results, self.tail)
    }
}

#[cfg(test)]
mod tests;
