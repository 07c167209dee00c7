//! The expected exit code of a hunt that is only a sample of its list.

/// Stands for a hunt with evidence and without a failure or an inconclusive run. It exits with 0,
/// or with 3 if its budget has ended before its list.
pub(crate) const NOTHING_FOUND: i32 = -1;

/// Checks an exit code. `output` has the report of the command.
#[track_caller]
pub(crate) fn assert_exit(actual: Option<i32>, expected: i32, output: &str) {
    let words = Vec::from_iter(output.split_whitespace()).join(" ");
    let is_run = |line: &str| line.starts_with("inconclusive") && !line.starts_with("inconclusive: nothing");
    let has_inconclusive_run = output.lines().any(is_run) || words.contains("\"inconclusive\": {");
    let expected = match expected {
        NOTHING_FOUND if words.contains("with a budget for about") && !has_inconclusive_run => 3,
        NOTHING_FOUND => 0,
        code => code,
    };
    assert_eq!(actual, Some(expected), "{output}");
}
