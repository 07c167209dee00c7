//! Finds the message of a failure in the output of common test runners, or in a program's log.

use std::sync::LazyLock;

use regex_lite::Regex;

use super::forms;
use crate::machine::log::excerpt;

fn pattern(text: &str) -> Regex {
    Regex::new(text).expect("the pattern is valid")
}

/// Lines whose group 1 is the message, wherever they are. The first pattern that matches decides.
static MESSAGES: LazyLock<[Regex; 6]> = LazyLock::new(|| {
    [
        r"^((?:panic|fatal error): .*?)(?: \[recovered.*)?$", // Go
        r"^E +(\S.*)",                                        // pytest
        r"^ +\w+_test\.go:\d+: (\S.*)",                       // go test
        r"^ +=> (\S.*)",                                      // JUnit's console
        r"^ *AssertionError \[ERR_ASSERTION\]: (\S.*)",       // Node.js
        r#"^Exception in thread ".*?" (\S.*)"#,               // Java
    ]
    .map(pattern)
});

/// The lines that runners and runtimes print after a message: stack frames, diffs and summaries.
static TRAILER: LazyLock<Regex> = LazyLock::new(|| {
    pattern(concat!(
        r"^(?:$|\s|\W+$|[-+?#=\[…]|FAIL|PASS|ok\b|exit status |Ran \d+ test|\d+ (?:failed|passed|error)|Node\.js v",
        r"|note: |failures:|test result: |error: test failed|Tests? (?:run|Suites)|Tests:|npm |make(?:\[\d+\])?: )",
    ))
});

/// The lines that follow an uncaught exception: its stack, its properties and their headings.
static STACK: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"^(?:$|\s|\W+$|- |[\w ]+:$|Node\.js v|note: |npm |exit status )"));

/// The totals of a runner, and its commands that repeat a test.
static EPILOGUE: LazyLock<Regex> = LazyLock::new(|| {
    pattern(concat!(
        r"^\s*(?:1\.\.\d+$|\d+ (?:runs|tests?|examples?), \d|\d+ (?:tests? )?(?:passing|failing|passed|failed)\b",
        r"|Tests?: +\d|# (?:tests|pass|fail) +\d|(?:FAILURES|ERRORS)!$|Finished in \d|Time: +\d|Failed examples:",
        r"|Randomized with seed|rspec '?\./|(?:bin/)?rails test |error: .* to rerun|You have skipped tests)",
    ))
});

/// The first line with one of these begins a crash report.
const CRASH_WORDS: [&str; 5] = ["panic", "fatal", "assertion", "exception", "sigsegv"];

/// Without a crash report, the last line with one of these is the likely reason for the exit.
const ERROR_WORDS: [&str; 6] = ["error", "fail", "cannot", "can't", "invalid", "corrupt"];

/// Values in quotes or brackets.
static LITERAL: LazyLock<Regex> = LazyLock::new(|| pattern(r#""[^"]*"|\B'[^']*'|\[[^\]]*\]|<[^<>]*>|\{[^}]*\}"#));

/// What Python prints for an assertion without a message: nothing, or only its values.
static BARE_ASSERTION: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"^(?:AssertionError$|(?:AssertionError: )?assert )"));

/// Returns the message, with `*` for the values that may differ between runs.
pub(crate) fn of_test(output: &[&str]) -> Option<String> {
    let (index, message) = find(output)?;
    Some(masked(&message, &output[..index]))
}

/// Masks the values in a message. `before` is the output that precedes it.
pub(crate) fn masked(message: &str, before: &[&str]) -> String {
    let mut source = before.iter().rev().map(|line| line.trim_start_matches(['>', ' ']));
    if BARE_ASSERTION.is_match(message.trim())
        && let Some(statement) = source.find(|line| line.starts_with("assert "))
    {
        return statement.to_owned();
    }
    let message = LITERAL.replace_all(message.trim(), "*");
    let masked = before.iter().rev().find_map(|line| mask_by_source(&message, line));
    masked.unwrap_or_else(|| message.into_owned())
}

/// Returns the message as the test printed it.
pub(crate) fn verbatim(output: &[&str]) -> Option<String> {
    find(&without_epilogue(output)).map(|(_, message)| message.trim().to_owned())
}

fn without_epilogue<'a>(output: &[&'a str]) -> Vec<&'a str> {
    output.iter().copied().filter(|line| !EPILOGUE.is_match(line)).collect()
}

/// Returns the message in a runner's report on a single test. Some runners indent all of it.
pub(crate) fn of_report(report: &[&str]) -> Option<String> {
    let known = forms::in_report(report).or_else(|| marked(report)).or_else(|| forms::exception(report));
    let report = &without_epilogue(report);
    let first = || report.iter().find(|line| line.contains(char::is_alphanumeric)).map(|line| (*line).to_owned());
    known.or_else(|| last_statement(report)).map(|(_, message)| message).or_else(first).map(|it| it.trim().to_owned())
}

fn has_any(line: &str, words: &[&str]) -> bool {
    let lower = line.to_ascii_lowercase();
    words.iter().any(|word| lower.contains(word))
}

/// Returns the line of a program's log that most likely states the reason for its exit.
pub(crate) fn of_exit<'a>(lines: &[&'a str]) -> Option<&'a str> {
    let crash = lines.iter().find(|line| has_any(line, &CRASH_WORDS));
    crash.or_else(|| lines.iter().rfind(|line| has_any(line, &ERROR_WORDS))).copied()
}

/// Returns a program's own words on its exit: those of a panic, an error, or else its last line.
pub(crate) fn last_words(log: &[String]) -> Option<String> {
    Some(select_words(log, str::to_owned)?.trim().to_owned())
}

/// The same, with `*` for the values in the message of a panic.
pub(crate) fn masked_last_words(log: &[String]) -> Option<String> {
    select_words(log, |panic| LITERAL.replace_all(panic, "*").into_owned())
}

fn select_words(log: &[String], of_panic: fn(&str) -> String) -> Option<String> {
    let (all, end) = (Vec::from_iter(log.iter().map(String::as_str)), excerpt(log));
    // A program that has reported anything else since has survived that exception.
    let is_final = |(index, _): &(usize, String)| all[index + 1..].iter().all(|line| STACK.is_match(line));
    let panic = forms::find(&end).or_else(|| forms::find(&all).filter(is_final)).map(|(_, it)| of_panic(&it));
    let exception = || forms::exception(&all).filter(is_final).map(|(_, message)| message);
    let last = || end.iter().copied().rfind(|line| line.contains(char::is_alphabetic));
    panic.or_else(exception).or_else(|| of_exit(&end).or_else(last).map(str::to_owned))
}

/// Returns the lines in which a failure's report states errors, without stack frames and source
/// code. A chain of exceptions has several.
pub(crate) fn statements<'a>(output: &[&'a str]) -> impl Iterator<Item = &'a str> {
    static CODE: LazyLock<Regex> = LazyLock::new(|| pattern(r"^\s*(?:at |❯ |>? *\d+ ?\|)"));
    let is_pytest = output.iter().any(|line| line.starts_with("E  "));
    let is_python = output.iter().any(|line| line.starts_with("Traceback "));
    output.iter().copied().filter(move |line| match (is_pytest, is_python) {
        (true, _) => line.starts_with("E  "),
        (false, true) => !line.starts_with(' '),
        (false, false) => !CODE.is_match(line),
    })
}

/// Returns the index of the message's line, and the message.
fn find(output: &[&str]) -> Option<(usize, String)> {
    let last_line = || output.iter().rposition(|line| line.contains(char::is_alphanumeric));
    let known = forms::find(output).or_else(|| marked(output)).or_else(|| last_statement(output));
    known.or_else(|| last_line().map(|index| (index, output[index].to_owned())))
}

fn marked(output: &[&str]) -> Option<(usize, String)> {
    MESSAGES.iter().find_map(|pattern| {
        // The last failure has the last block of such lines, and its message comes first.
        let last = output.iter().rposition(|line| pattern.is_match(line))?;
        let first = output[..last].iter().rposition(|line| !pattern.is_match(line)).map_or(0, |index| index + 1);
        let index = if output[last].starts_with('E') { first } else { last };
        Some((index, pattern.captures(output[index])?.get(1)?.as_str().to_owned()))
    })
}

fn last_statement(output: &[&str]) -> Option<(usize, String)> {
    output.iter().rposition(|line| !TRAILER.is_match(line)).map(|index| (index, output[index].to_owned()))
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty())
}

/// If a line of a traceback has the format string of a message, masks the words that it lacks.
fn mask_by_source(message: &str, source: &str) -> Option<String> {
    let has_format = source.contains(['"', '\'', '`']) && source.contains(['{', '%']);
    let (class, text) = message.split_once(": ").filter(|_| has_format)?;
    let is_constant = |word: &str| words(source).any(|known| known == word);
    let constants = words(text).filter(|word| is_constant(word)).count();
    if constants < 2 || 2 * constants < words(text).count() {
        return None;
    }
    let mask = |piece: &str| {
        let word = piece.trim_end_matches(|letter: char| !letter.is_alphanumeric());
        if word.is_empty() || is_constant(word) { piece.to_owned() } else { piece.replacen(word, "*", 1) }
    };
    let masked: String = text.split_inclusive(|letter: char| !letter.is_alphanumeric()).map(mask).collect();
    Some(format!("{class}: {masked}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::spec::text::printable;

    fn message(output: &str) -> String {
        let lines: Vec<String> = output.lines().map(printable).collect();
        let lines: Vec<&str> = lines.iter().map(String::as_str).collect();
        of_test(&lines).unwrap_or_default()
    }

    /// Each file has the real output of a runner, whose test fails with the same message.
    #[test]
    fn the_message_is_found_in_the_real_output_of_each_runner() {
        for (runner, output) in samples() {
            assert!(message(&output).contains("the order was charged twice"), "{runner}: {}", message(&output));
            let other = message(&output.replace("the order was charged twice", "the order is lost"));
            assert!(other.contains("the order is lost"), "{runner}: {other}");
        }
    }

    #[allow(clippy::disallowed_methods)] // It reads the samples.
    fn samples() -> Vec<(String, String)> {
        let directory = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/programs/runners"));
        let files = directory.expect("the samples exist").map(|entry| entry.expect("an entry").path());
        let read =
            |file: std::path::PathBuf| (file.display().to_string(), std::fs::read_to_string(file).expect("text"));
        let is_retry = |name: &str| ["-retry.txt", "-rerun.txt", "-flaky.txt"].iter().any(|end| name.ends_with(end));
        let samples = Vec::from_iter(files.map(read).filter(|(name, _)| !is_retry(name)));
        assert!(samples.len() > 20);
        samples
    }

    #[test]
    fn each_runner_has_its_message_found() {
        for (output, expected) in [
            ("error: reset\nthe job is still waiting\n", "the job is still waiting"),
            ("Traceback:\n  File \"a.py\"\n    assert ok\nAssertionError: lost", "AssertionError: lost"),
            (
                "AssertionError: lost\n- a\n+ b\n\n-----\nRan 1 test in 1s\n\nFAILED (failures=1)",
                "AssertionError: lost",
            ),
            ("F\nE   Error: one\n__\nE   Error: two\nE   assert not [2]\nFAILED t.py\n2 failed in 1s", "Error: two"),
            ("t.py:3: in test\n    assert paid == orders\nE   assert [1, 1] == [1]", "assert paid == orders"),
            ("    assert a\n>   assert b == 'x'\nE   AssertionError: assert 'y' == 'x'", "assert b == 'x'"),
            ("Traceback:\n  File \"a.py\"\n    assert ok\nAssertionError", "assert ok"),
            ("--- FAIL: TestA\n    a_test.go:9: retrying\n    a_test.go:12: got \"x\"\nFAIL", "got *"),
            ("panic: boom [recovered]\n\ngoroutine 1:\nmain.f()\n /a.go:3\nexit status 2", "panic: boom"),
            (
                "Exception in thread \"main\" java.lang.Error: expected <a>\n at A.b(A.java:1)",
                "java.lang.Error: expected *",
            ),
            ("  => AssertionFailedError: lost\nTest run finished\n[ 1 tests failed ]", "AssertionFailedError: lost"),
            ("AssertionError [ERR_ASSERTION]: paid twice\n\n40 !== 30\n\n    at f (a.js:1)", "paid twice"),
            ("Error: lost\n    at f (a.js:1) {\n  code: 'X'\n}\n\nNode.js v20.1.0", "Error: lost"),
            (
                "thread 'a' panicked at a.rs:1:\nit's lost\nnote: run\nfailures:\n    a\ntest result: FAILED",
                "it's lost",
            ),
            ("", ""),
        ] {
            assert_eq!(message(output), expected, "{output}");
        }
    }

    #[test]
    fn an_exit_is_explained_by_the_exception_that_ends_the_log() {
        let words = |log: &str| last_words(&Vec::from_iter(log.lines().map(str::to_owned))).unwrap();
        let frames = "    at onerror (a.js:1)\n".repeat(20);
        let node = format!("Error: Cannot find module\nRequire stack:\n- a.js\n{frames}}}\n\nNode.js v20.1.0");
        assert_eq!(words(&node), "Error: Cannot find module");
        assert_eq!(words(&format!("Error: retrying\n{frames}FATAL: no lock")), "FATAL: no lock");
        let chained = "During handling of the above exception:\n\nTraceback (most recent):\n  File a\nOSError: full";
        assert_eq!(words(chained), "OSError: full");
        let rust = format!("thread 'main' panicked at a.rs:1:\nthe log has a gap\nstack backtrace:\n{frames}");
        assert_eq!(words(&rust), "the log has a gap");
    }

    #[test]
    fn totals_and_commands_are_not_the_message_of_a_report() {
        for end in ["bin/rails test a_test.rb:4", "rspec ./a_spec.rb:3 # pays", "3 examples, 1 failure", "FAILURES!"] {
            assert_eq!(of_report(&["paid twice", "", end]).as_deref(), Some("paid twice"));
            assert_eq!(of_report(&[end]), None);
        }
    }

    #[test]
    fn the_headline_of_tap_names_the_test() {
        let output = ["ok 1 - opens", "not ok 2 - pays", "ok 3 - closes", "1..3"];
        assert_eq!(verbatim(&output).as_deref(), Some(output[1]));
    }

    #[test]
    fn only_interpolated_words_are_masked() {
        let source = r#"    assert body == want, f"asked for {user}, got {body}""#;
        let masked = message(&format!("{source}\nAssertionError: asked for ann, got bob"));
        assert_eq!(masked, "AssertionError: asked for *, got *");
        let unrelated = message(&format!("{source}\nAssertionError: the order was charged twice"));
        assert_eq!(unrelated, "AssertionError: the order was charged twice");
    }
}
