//! Finds the message of a failed test in the output of common test runners.

use std::sync::LazyLock;

use regex_lite::Regex;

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

/// Values in quotes or brackets.
static LITERAL: LazyLock<Regex> = LazyLock::new(|| pattern(r#""[^"]*"|\B'[^']*'|\[[^\]]*\]|<[^<>]*>|\{[^}]*\}"#));

/// What Python prints for an assertion without a message: nothing, or only its values.
static BARE_ASSERTION: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"^(?:AssertionError$|(?:AssertionError: )?assert )"));

/// Returns the message, with `*` for the values that may differ between runs.
pub(in crate::programs) fn of_test(output: &[&str]) -> Option<String> {
    let (index, message) = find(output)?;
    let mut source = output[..index].iter().rev().map(|line| line.trim_start_matches(['>', ' ']));
    if BARE_ASSERTION.is_match(message.trim())
        && let Some(statement) = source.find(|line| line.starts_with("assert "))
    {
        return Some(statement.to_owned());
    }
    let message = LITERAL.replace_all(message.trim(), "*");
    let masked = output[..index].iter().rev().find_map(|line| mask_by_source(&message, line));
    Some(masked.unwrap_or_else(|| message.into_owned()))
}

/// Returns the message as the test printed it.
pub(in crate::programs) fn verbatim<'a>(output: &[&'a str]) -> Option<&'a str> {
    find(output).map(|(_, message)| message.trim())
}

/// Returns the lines in which a failure's report states errors, without stack frames and source
/// code. A chain of exceptions has several.
pub(in crate::programs) fn statements<'a>(output: &[&'a str]) -> impl Iterator<Item = &'a str> {
    static CODE: LazyLock<Regex> = LazyLock::new(|| pattern(r"^\s*(?:at |❯ |>? *\d+ ?\|)"));
    let is_pytest = output.iter().any(|line| line.starts_with("E  "));
    let is_python = output.iter().any(|line| line.starts_with("Traceback "));
    output.iter().copied().filter(move |line| match (is_pytest, is_python) {
        (true, _) => line.starts_with("E  "),
        (false, true) => !line.starts_with(' '),
        (false, false) => !CODE.is_match(line),
    })
}

fn find<'a>(output: &[&'a str]) -> Option<(usize, &'a str)> {
    let marked = MESSAGES.iter().find_map(|pattern| {
        // The last failure has the last block of such lines, and its message comes first.
        let last = output.iter().rposition(|line| pattern.is_match(line))?;
        let first = output[..last].iter().rposition(|line| !pattern.is_match(line)).map_or(0, |index| index + 1);
        let index = if output[last].starts_with('E') { first } else { last };
        Some((index, pattern.captures(output[index])?.get(1)?.as_str()))
    });
    marked.or_else(|| output.iter().copied().enumerate().rfind(|(_, line)| !TRAILER.is_match(line)))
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

    fn message(output: &str) -> String {
        of_test(&output.lines().collect::<Vec<_>>()).unwrap_or_default()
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
    fn only_interpolated_words_are_masked() {
        let source = r#"    assert body == want, f"asked for {user}, got {body}""#;
        let masked = message(&format!("{source}\nAssertionError: asked for ann, got bob"));
        assert_eq!(masked, "AssertionError: asked for *, got *");
        let unrelated = message(&format!("{source}\nAssertionError: the order was charged twice"));
        assert_eq!(unrelated, "AssertionError: the order was charged twice");
    }
}
