//! Reads progress marks, such as `..F.`, which Minitest, RSpec and PHPUnit print by default.
//!
//! A runner writes each mark in a call of its own, which distinguishes it from the output of tests
//! on the same line. Such a test has only a number. If it fails, the runner names it in a report,
//! and the reports for each letter have the order of their marks.

use std::mem::{replace, take};
use std::sync::LazyLock;

use regex_lite::Regex;
use shaketable_sim::base::time::Span;
use shaketable_verdicts::suite::{Status, Test};

use super::{MAX_TESTS, Reader, SECTION_ENDS, first_group, keep, patterns};
use crate::spec::text::without_colours;

/// One mark or several, and the counter with which PHPUnit ends a row. Several are no word.
static MARKS: LazyLock<[Regex; 1]> =
    LazyLock::new(|| patterns([r"^([SIRWDNsxX*]|[FE]+|[FESIRWDN*]*\.[.FESIRWDN*]*)(?: +\d+ / \d+ \( *\d+%\))?$"]));

/// The lines that end a runner's output, with its number of tests.
static TOTALS: LazyLock<[Regex; 2]> = LazyLock::new(|| {
    patterns([
        r"^(\d+) (?:(?:runs|tests), \d+ assertions|examples?), ",
        r"^(?:OK \(|Tests: |Ran )(\d+)(?: test|, Assert)",
    ])
});

/// The part of such a line that counts failures.
static FAILURES: LazyLock<[Regex; 1]> =
    LazyLock::new(|| patterns([r", (?:[1-9]\d* (?:failure|error)|(?:Failures|Errors): [1-9])"]));

/// The headings of lists of reports, with their kind. Minitest has one for each report.
static LISTS: LazyLock<[Regex; 3]> = LazyLock::new(|| {
    patterns([
        r"^(?: *\d+\) )?(Failures?|Error|Skipped):$", // Minitest and RSpec
        r"^There w(?:as|ere) \d+ (.*):$",             // PHPUnit
        r"^=+ (FAILURES|ERRORS) =+$",                 // pytest
    ])
});

/// The first lines of reports, with the name of the test. It omits values, which may be random.
static TITLES: LazyLock<[Regex; 4]> = LazyLock::new(|| {
    patterns([
        r"^(\S.*#test_.*?)(?: \[.*:\d+\])?:?$",                       // Minitest
        r"^\d+\) (\S+::\w+(?: with data set (?:#\d+|\x22.*?\x22))?)", // PHPUnit
        r"^  \d+\) (\S.*? is expected (?:not )?to \S+|\S.*)",         // RSpec
        r"^_+ (?:ERROR at \w+ of )?([^_ ].*?) _+$",                   // pytest
    ])
});

/// The same for unittest, which begins that line with the letter of the mark.
static UNITTEST: LazyLock<[Regex; 1]> = LazyLock::new(|| patterns([r"^(?:FAIL|ERROR): (\w+ \([\w.]+\))"]));

/// With `-v`, Minitest prints the name of a test before its output, and then its time and mark.
static VERBOSE: LazyLock<[Regex; 2]> =
    LazyLock::new(|| patterns([r"^(\S.*?#test_.*?) =(?: |$)", r"\d\.\d\d s = ([.FES])$"]));

const REPORT_ENDS: [&str; 3] = ["Finished in ", "FAILURES!", "ERRORS!"];

#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum Phase {
    /// A mark counts at the start of a line. Elsewhere, it is part of a text such as `waiting...`.
    #[default]
    Unknown,
    /// A runner has announced itself, so its first mark may be anywhere.
    Expected,
    Marking,
    /// The runner reports its tests in another way.
    Off,
}

struct Report {
    letter: char,
    title: String,
    lines: Vec<String>,
}

/// The state of one runner. A script may start several in turn.
#[derive(Default)]
pub(super) struct Marks {
    phase: Phase,
    is_announced: bool,
    /// The test that verbose Minitest has started.
    started: Option<String>,
    /// The marks that came as whole lines, as through a pipe. They count if the totals agree.
    late: String,
    /// The index of the result of its first mark.
    first: Option<usize>,
    /// The letter of each failure, and the index of its result.
    failures: Vec<(char, usize)>,
    /// The letter of the current list of reports.
    list: Option<char>,
    reports: Vec<Report>,
    is_in_report: bool,
}

impl Marks {
    pub(super) fn on_named_result(&mut self) {
        if self.phase != Phase::Marking {
            self.phase = Phase::Off;
        }
    }

    fn read_report(&mut self, line: &str) {
        let of_unittest = || line.chars().next().zip(first_group(&*UNITTEST, line));
        if let Some(kind) = first_group(&*LISTS, line) {
            self.list = kind.to_ascii_uppercase().chars().next().filter(|letter| status(*letter) == Status::Failed);
            self.is_in_report = false;
        } else if let Some((letter, title)) = of_unittest().or_else(|| Some((self.list?, first_group(&*TITLES, line)?)))
        {
            self.is_in_report = self.reports.len() < MAX_TESTS;
            self.reports.extend(self.is_in_report.then(|| Report {
                letter,
                title: title.to_owned(),
                lines: Vec::new(),
            }));
            // The message of Minitest may name the test again.
            self.list.take_if(|_| TITLES[0].is_match(line));
        } else if line == "--" || REPORT_ENDS.iter().any(|end| line.starts_with(end)) || SECTION_ENDS[0].is_match(line)
        {
            self.is_in_report = false;
        } else if let Some(Report { lines, .. }) = self.reports.last_mut().filter(|_| self.is_in_report) {
            match lines.last_mut() {
                Some(expected) if line.starts_with("  Actual: ") => *expected += &line.replacen("  A", ", a", 1),
                Some(expected) if is_actual_value(expected, line) => *expected += &format!(", {}", line.trim()),
                _ => keep(lines, line),
            }
        }
    }
}

/// Returns whether RSpec continues the line of an expected value with the actual one.
fn is_actual_value(previous: &str, line: &str) -> bool {
    let starts = |line: &str, start: &str| line.starts_with(' ') && line.trim_start().starts_with(start);
    starts(previous, "expected") && ["got", "actual collection"].iter().any(|start| starts(line, start))
}

fn status(mark: char) -> Status {
    match mark {
        // PHPUnit also passes a risky test, and one with a warning, a deprecation or a notice.
        '.' | 'R' | 'W' | 'D' | 'N' => Status::Passed,
        'F' | 'E' => Status::Failed,
        _ => Status::Skipped,
    }
}

impl Reader {
    /// Reads a part of a line. Returns the name of the last test that it reports.
    pub(in super::super) fn read_part(&mut self, text: &str, starts_line: bool, after: Span) -> Option<&str> {
        let (text, phase) = (without_colours(text), &mut self.marks.phase);
        // PHPUnit writes the full stop of its totals in a call of its own.
        if starts_line && (VERBOSE[0].is_match(&text) || text.starts_with("Tests: ")) {
            *phase = Phase::Off;
        } else if starts_line && *phase == Phase::Unknown && text.ends_with(".py ") {
            // pytest begins a row with its file.
            *phase = Phase::Expected;
        }
        let may_be_mark = match phase {
            Phase::Unknown => starts_line && self.started.is_none() && self.sections.is_empty(),
            Phase::Expected | Phase::Marking => true,
            Phase::Off => false,
        };
        let marks = may_be_mark.then(|| first_group(&*MARKS, &text))??;
        self.marks.is_announced |= replace(phase, Phase::Marking) == Phase::Expected;
        let known = self.results.len();
        marks.chars().for_each(|mark| self.add_mark(mark, None, after));
        self.results[known..].iter_mut().for_each(|result| result.is_doubtful = !self.marks.is_announced);
        self.results[known..].last().map(|result| &*result.name)
    }

    /// Reads a line that no other runner reports a result with.
    pub(super) fn read_beside_marks(&mut self, line: &str, after: Span) -> Option<&str> {
        let (known, marks) = (self.results.len(), &mut self.marks);
        if line.contains("#test_") {
            marks.started = first_group(&VERBOSE[..1], line).map(str::to_owned).or(marks.started.take());
        }
        if let Some(mark) = marks.started.as_ref().and_then(|_| first_group(&VERBOSE[1..], line)?.chars().next()) {
            let name = marks.started.take();
            self.add_mark(mark, name, after);
        } else if line.starts_with("# Running") || (line.starts_with("PHPUnit ") && line.contains(" by ")) {
            marks.phase = Phase::Expected;
        } else if line.starts_with("JUnit version ") {
            // It prints a dot before each test, even if that fails.
            marks.phase = Phase::Off;
        } else if let Some(total) = first_group(&*TOTALS, line) {
            if matches!(marks.phase, Phase::Unknown | Phase::Expected) && total.parse() == Ok(marks.late.len()) {
                let tail = take(&mut self.tail);
                take(&mut marks.late).chars().for_each(|mark| self.add_mark(mark, None, after));
                self.tail = tail;
            }
            self.has_counted_failure |= FAILURES[0].is_match(line);
            self.end_runner(total.parse().ok());
        } else if let Some(row) = first_group(&*MARKS, line).filter(|_| marks.late.len() < MAX_TESTS) {
            marks.late += row;
        } else if !marks.failures.is_empty() || !marks.late.is_empty() {
            marks.read_report(line);
        }
        self.results.get(known..)?.last().map(|result| &*result.name)
    }

    fn add_mark(&mut self, mark: char, name: Option<String>, after: Span) {
        // A star is a pending example in RSpec, which has no banner, but a pass in minitest/pride.
        let mark = if mark == '*' && self.marks.is_announced { '.' } else { mark };
        let index = self.results.len();
        if name.is_none() {
            self.marks.first.get_or_insert(index);
        }
        let name = name.unwrap_or_else(|| Test::name_of_number(index + 1));
        if index < MAX_TESTS && self.add_result(name, status(mark), after).is_some() && status(mark) == Status::Failed {
            self.marks.failures.push((mark, index));
        }
        // Rails prints each report right after its mark.
        self.marks.is_in_report = false;
    }

    /// Ends a runner, and gives each of its failures its report. `total` counts its tests.
    pub(super) fn end_runner(&mut self, total: Option<usize>) {
        let Marks { first, failures, reports, .. } = take(&mut self.marks);
        // A pipe can join a mark to other output. The positions of the rest then mean nothing, so
        // the exit status has to judge the whole suite.
        if let Some((first, total)) = first.zip(total)
            && self.results.len() < first.saturating_add(total).min(MAX_TESTS)
        {
            self.printed.truncate(first);
            return self.results.truncate(first);
        }
        let claimed = total.unwrap_or(if failures.is_empty() { 0 } else { usize::MAX });
        self.results.iter_mut().rev().take(claimed).for_each(|result| result.is_doubtful = false);
        for letter in ['F', 'E'] {
            let failures = Vec::from_iter(failures.iter().filter(|failure| failure.0 == letter));
            let reports = Vec::from_iter(reports.iter().filter(|report| report.letter == letter));
            for (position, &&(_, index)) in failures.iter().enumerate() {
                // With unequal numbers, a report could belong to another test.
                let report = reports.get(position).filter(|_| reports.len() == failures.len());
                let is_numbered = Test::is_number(&self.results[index].name);
                self.results[index].title = report.filter(|_| is_numbered).map(|report| self.portable(&report.title));
                self.results[index].details = report.map_or_else(|| self.tail.clone(), |report| report.details());
            }
        }
    }
}

impl Report {
    /// Minitest and PHPUnit begin with the message, so the other lines are indented like a stack.
    fn details(&self) -> Vec<String> {
        let begins_with_message = self.title.contains("#test_") || self.title.contains("::");
        let indent = |index: usize| if begins_with_message && index > 0 { "  " } else { "" };
        self.lines.iter().enumerate().map(|(index, line)| format!("{}{line}", indent(index))).collect()
    }
}
