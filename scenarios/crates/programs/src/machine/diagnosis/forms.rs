//! The forms of failures that span several lines, or that later output follows.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use regex_lite::Regex;

/// A text that the output must contain, and a pattern whose last group is the message.
type Form = (&'static str, Regex);

fn forms<const N: usize>(table: [(&'static str, &str); N]) -> [Form; N] {
    table.map(|(marker, text)| (marker, Regex::new(&format!("(?m){text}")).expect("the pattern is valid")))
}

/// The first form that matches decides, with its last match.
static FORMS: LazyLock<[Form; 10]> = LazyLock::new(|| {
    forms([
        // Go. A panic ends the tests, so it explains more than their earlier errors.
        ("goroutine ", r"^((?:panic|fatal error): .*?)(?: \[recovered.*)?$"),
        // testify
        ("Error Trace:", r"^ +Error: +(\S.*?):? *\n(?: .*\n)*? +Test: .*(?:\n +Messages: +(\S.*))?"),
        // Rust
        (" panicked at ", r"^thread '.*' (?:\(\d+\) )?panicked at .*:\n(\S.*)"),
        // JUnit 4
        (") ", r"^\d+\) \w+\([\w.]+\)\n(\S.*)"),
        // The YAML of TAP. A parent of subtests only counts them.
        ("  ---", r"^ +(?:error|message): (?:[|>][-+]?\n +(\S.*)|'?((?:[^\d'|>]|\d+(?:[^\d ]| [^s])).*?)'?$)"),
        // Mocha's TAP, which has no YAML
        ("not ok ", r"^ *not ok .*\n +([^\s-].*)"),
        // pytest with `--tb=native`
        ("= FAILURES =", r"^Traceback \(.*\n(?: .*\n)+(\S.*)\n(?:.*\n)??(?:-+ Captured|_+ |=+ )"),
        // Jest
        ("● ", r"^ *● .*\n\n +(\S.*)\n(?:.*\n)*? +(?:> *\d+ \||at )"),
        // Vitest
        (" FAIL  ", r"^ FAIL  .*\n(\S.*)"),
        // RSpec
        ("Failure/Error:", r"^ +Failure/Error:.*\n(?: *\n)*(?: +[\w:]+:\n)? +(\S.*)"),
    ])
});

/// An uncaught exception. In the report of one test, it is the failure. In the output of a whole
/// command, it may have been handled.
static EXCEPTIONS: LazyLock<[Form; 4]> = LazyLock::new(|| {
    forms([
        ("Traceback (", r"^Traceback \(.*\n(?: .*\n)+(\S.*)"),
        ("Error", r"^ *(\w*Error\b[^:\n]*(?:: .*)?)\n(?:.*\n){0,20}? +at "),
        // PHPUnit and Minitest, which end with their totals
        (", Assertions: ", r"^\d+\) \S+::.*\n(\S.*)"),
        (" assertions, ", r"^(?: *\d+\) )?(?:Failure|Error):\n.*:\n(\S.*)"),
    ])
});

/// Forms that are read only in the report on one test, because stored causes depend on `FORMS`.
static REPORTS: LazyLock<[Form; 1]> = LazyLock::new(|| {
    // RSpec, also with several lines of source code or several failures
    let source = r"^ +(?:\d+\.1\) )?Failure/Error:(?: .*\n|\n(?: +\S.*\n)+)";
    forms([("Failure/Error:", &format!(r"{source}(?: *\n)*(?: +[\w:]+:\n)? +(\S.*)"))])
});

/// Returns the index of a message's line, and the message.
fn last_match(forms: &[Form], output: &[&str]) -> Option<(usize, String)> {
    let text = output.join("\n") + "\n";
    let mut possible = forms.iter().filter(|(marker, _)| text.contains(marker));
    let message = possible.find_map(|(_, form)| form.captures_iter(&text).last()?.iter().flatten().last())?;
    Some((text[..message.start()].matches('\n').count(), message.as_str().to_owned()))
}

pub(super) fn find(output: &[&str]) -> Option<(usize, String)> {
    last_match(&*FORMS, output).or_else(|| go_test(output))
}

/// The same for the report on one test.
pub(super) fn in_report(report: &[&str]) -> Option<(usize, String)> {
    last_match(&*REPORTS, report).or_else(|| minitest_diff(report)).or_else(|| find(report))
}

/// Returns the changed lines of the diff that Minitest prints instead of long values.
fn minitest_diff(report: &[&str]) -> Option<(usize, String)> {
    let lines = report.strip_prefix(&["--- expected"])?.iter().skip(1).map(|line| line.trim());
    // Comments state the encodings of strings.
    let changes = Vec::from_iter(lines.filter(|line| line.starts_with(['-', '+']) && !line[1..].starts_with("# ")));
    Some((0, format!("expected (-) and actual (+) differ: {}", changes.join(" "))))
}

pub(super) fn exception(report: &[&str]) -> Option<(usize, String)> {
    last_match(&*EXCEPTIONS, report)
}

/// Returns the message of the last Go test that has failed. Its logs look like its errors, so it
/// takes the last line that reads as an assertion, or else both the first and the last line.
fn go_test(output: &[&str]) -> Option<(usize, String)> {
    static PATTERNS: LazyLock<[Form; 3]> = LazyLock::new(|| {
        forms([
            ("", r"^ *(?:=== (?:RUN|CONT|NAME) +|--- (FAIL|PASS|SKIP): )(\S+)"),
            ("", r"^ +\w+_test\.go:\d+: (\S.*)"),
            ("", r"(?i)\b(?:got|want|wanted|(?:un)?expected|should|mismatch)\b"),
        ])
    });
    let [(_, heading), (_, log), (_, assertion)] = &*PATTERNS;
    // The report of a single test has no heading.
    let (mut current, mut failed) = ("", vec![""]);
    let mut lines: BTreeMap<&str, Vec<(usize, &str)>> = BTreeMap::new();
    for (index, line) in output.iter().enumerate().filter(|(_, line)| line.contains(": ") || line.starts_with('=')) {
        if let Some(found) = heading.captures(line) {
            current = found.get(2)?.as_str();
            failed.extend(found.get(1).filter(|status| status.as_str() == "FAIL").map(|_| current));
        } else if let Some(message) = log.captures(line).and_then(|found| found.get(1)) {
            lines.entry(current).or_default().push((index, message.as_str()));
        }
    }
    let own = failed.iter().rev().find_map(|test| lines.get(test))?;
    let (&(_, first), &(index, last)) = own.first().zip(own.last())?;
    Some(match own.iter().rfind(|(_, message)| assertion.is_match(message)) {
        Some(&(index, message)) => (index, message.to_owned()),
        None if first == last => (index, last.to_owned()),
        None => (index, format!("{first}; {last}")),
    })
}
