//! The result of `ci` as JUnit XML: a test suite for each scenario, a test case for each of its
//! properties.
//!
//! - Seeds are no test cases: no viewer shows ten thousand of them.
//! - A property that is undecided or not checked is `skipped`, with the reason. A seed that gave
//!   two runs is an `error`.
//! - No name holds a seed or a commit, because CI systems follow a test by its class and name.
//! - There are no times, so the same seeds give the same file.

use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus, TestSuite};
use shaketable_text::Exit;
use shaketable_text::results::checks::Checklist;
use shaketable_text::results::ci::{Ci, Examined, Failure, Property, Status};
use shaketable_text::results::evidence::Evidence;
use shaketable_text::results::regressions::Case;
use shaketable_text::text::{counted, grouped, service};

/// The result of `ci` as JUnit XML.
pub fn ci_junit(checklist: &Checklist, ci: &Ci) -> String {
    let mut report = Report::new("shaketable");
    report.add_test_suites(ci.own.iter().map(|examined| suite(examined, "", checklist)));
    if ci.regressions.asked > 0 {
        report.add_test_suite(regressions(ci, checklist));
    }
    if let Some(fresh) = &ci.fresh {
        for examined in &fresh.scenarios {
            let mut suite = suite(examined, " (fresh seeds)", checklist);
            suite.add_property(("fresh-from", fresh.from.as_str()));
            report.add_test_suite(suite);
        }
    }
    xml(&report)
}

/// Returns JUnit XML with one test for each name, given its result and its report.
pub fn outcomes_junit(command: &str, outcomes: &[(String, Exit, String)]) -> String {
    let test = |(name, exit, text): &(String, Exit, String)| {
        let mut status = match exit {
            Exit::Pass => TestCaseStatus::success(),
            Exit::Inconclusive | Exit::Interrupted => TestCaseStatus::skipped(),
            Exit::Violation | Exit::NothingTested => TestCaseStatus::non_success(NonSuccessKind::Failure),
            _ => TestCaseStatus::non_success(NonSuccessKind::Error),
        };
        status.set_message(text.trim().lines().next().unwrap_or_default()).set_description(text.as_str());
        let mut case = TestCase::new(name.as_str(), status);
        case.set_classname(command);
        case
    };
    let (mut report, mut suite) = (Report::new("shaketable"), TestSuite::new(command));
    suite.add_test_cases(outcomes.iter().map(test));
    xml(report.add_test_suite(suite))
}

fn xml(report: &Report) -> String {
    // The writer removes control characters, but not the other two that XML forbids.
    let mut text = report.to_string().expect("a text takes any XML").replace(['\u{fffe}', '\u{ffff}'], "\u{fffd}");
    if !text.ends_with('\n') {
        text.push('\n');
    }
    text
}

fn suite(examined: &Examined, what: &str, checklist: &Checklist) -> TestSuite {
    let tested = &examined.tested;
    let name = format!("{}{what}", tested.name);
    let mut suite = TestSuite::new(name.as_str());
    let seeds = &tested.seeds;
    let end = seeds.first.saturating_add(seeds.ran);
    for (key, text) in [
        ("protocol", tested.protocol.clone()),
        ("outcome", tested.outcome.name().to_owned()),
        ("seeds", format!("{}..{end}", seeds.first)),
        ("events", grouped(tested.coverage.events)),
    ] {
        suite.add_property((key, text.as_str()));
    }
    for (outcome, seeds) in tested.seed_counts() {
        suite.add_property((format!("seeds-{}", outcome.name()), seeds.to_string()));
    }
    for (signature, seeds) in tested.excused_violations() {
        suite.add_property(("broke", format!("{signature} in {}", counted(seeds, "seed")).as_str()));
    }
    if let Some(configuration) = checklist.configuration(tested) {
        let figures = service::HEADS.into_iter().zip(service::cells(&configuration.figures));
        for (name, value) in figures.filter_map(|(name, cell)| Some((name, cell.text()?))) {
            suite.add_property((name, value.as_str()));
        }
        for (name, cell) in service::selected_cells(&configuration.figures) {
            if let Some(value) = cell.text().filter(|_| !service::HEADS.contains(&name.as_str())) {
                suite.add_property((name, value));
            }
        }
        for note in service::notes(tested, configuration) {
            suite.add_property(("note", note.as_str()));
        }
    }
    let evidence = Evidence(&tested.coverage);
    if let Some(summary) = evidence.summary() {
        suite.add_property(("tested", summary.as_str()));
    }
    for (_, label, text) in evidence.remark_rows() {
        suite.add_property((label, text.as_str()));
    }
    for gap in evidence.gaps() {
        suite.add_property(("not-tested", gap.text().as_str()));
    }
    suite.add_test_cases(examined.properties.iter().map(|property| test_case(examined, property, &name, checklist)));
    suite
}

fn test_case(examined: &Examined, property: &Property, class: &str, checklist: &Checklist) -> TestCase {
    let status = match checklist.status(examined, property) {
        Status::Held => TestCaseStatus::success(),
        Status::Broken(failure) => failed(NonSuccessKind::Failure, &failure),
        Status::Unsteady(failure) => failed(NonSuccessKind::Error, &failure),
        Status::Unknown(why) => skipped(&why),
    };
    let mut case = TestCase::new(examined.name_of(property).as_str(), status);
    case.set_classname(class);
    let file = checklist.configuration(&examined.tested).map_or(&examined.tested.name, |row| &row.scenario);
    case.extra.insert("file".into(), file.as_str().into());
    case.extra.insert("line".into(), property.line.to_string().into());
    case
}

fn failed(kind: NonSuccessKind, failure: &Failure) -> TestCaseStatus {
    let mut status = TestCaseStatus::non_success(kind);
    status.set_message(failure.message.as_str());
    status.set_type(if kind == NonSuccessKind::Error { "nondeterministic" } else { "violation" });
    status.set_description(format!("{}\n{}", failure.message, failure.text()));
    status
}

fn skipped(why: &str) -> TestCaseStatus {
    let mut status = TestCaseStatus::skipped();
    status.set_message(why);
    status
}

fn regressions(ci: &Ci, checklist: &Checklist) -> TestSuite {
    let mut suite = TestSuite::new("regressions");
    suite.add_test_cases(ci.regressions.cases.iter().map(|case| regression(case, checklist)));
    let left = ci.regressions.asked - ci.regressions.cases.len() as u64;
    if left > 0 {
        let mut case = TestCase::new("remaining cases", skipped(&format!("{left} did not run")));
        case.set_classname("regressions");
        suite.add_test_case(case);
    }
    suite
}

fn regression(case: &Case, checklist: &Checklist) -> TestCase {
    let kind = match case.exit() {
        Exit::Pass => None,
        Exit::Inconclusive | Exit::NothingTested => Some(TestCaseStatus::skipped()),
        Exit::Nondeterministic => Some(TestCaseStatus::non_success(NonSuccessKind::Error)),
        _ => Some(TestCaseStatus::non_success(NonSuccessKind::Failure)),
    };
    let status = match kind {
        None => TestCaseStatus::success(),
        Some(mut status) => {
            let lines: Vec<String> = case.lines();
            status.set_message(case.sentence()).set_type(case.replayed.judgement().name());
            status.set_description(lines.join("\n"));
            status
        }
    };
    let mut test = TestCase::new(case.replayed.scenario.as_str(), status);
    test.set_classname("regressions");
    if let Some(note) = checklist.stored_settings_note(case) {
        test.set_system_out(note);
    }
    test.extra.insert("file".into(), case.replayed.scenario.as_str().into());
    test
}
