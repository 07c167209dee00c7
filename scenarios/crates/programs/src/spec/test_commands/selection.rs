//! Makes a known runner execute only one test of its suite.
//!
//! A filter may also match tests with similar names, and a test may depend on earlier ones. Callers
//! therefore read the results of the filtered suite, and fall back to the whole suite.

use std::path::Path;

use shaketable_core::runtime::keys::test_key;
use shaketable_sim::param::{Args, Value};
use shaketable_verdicts::suite::Test;

use crate::keys::search::ONLY;

/// The ways to select a test.
#[derive(Clone, Copy)]
enum Filter {
    Pytest,
    Unittest,
    Go,
    Cargo,
    Libtest,
    /// An option of a JavaScript runner that takes a regular expression.
    Pattern(&'static str),
}

impl Filter {
    /// Recognizes a runner by its name, or by an option that no other has. An executable of tests
    /// and `npm test` have only the latter.
    fn of(words: &[String]) -> Option<Filter> {
        let is_test = words.iter().any(|word| word == "test");
        words.iter().find_map(|word| match Path::new(word).file_name()?.to_str()? {
            "pytest" => Some(Filter::Pytest),
            "unittest" | "manage.py" => Some(Filter::Unittest),
            "go" if is_test => Some(Filter::Go),
            "-test.v" => Some(Filter::Go),
            "cargo" if is_test => Some(Filter::Cargo),
            "--test-threads=1" => Some(Filter::Libtest),
            "jest" | "--runInBand" | "vitest" | "--no-file-parallelism" => Some(Filter::Pattern("--testNamePattern")),
            "mocha" => Some(Filter::Pattern("--grep")),
            _ => None,
        })
    }
}

/// Returns the arguments to append to a command, given the name that its runner prints for a test.
pub(crate) fn arguments(command: &str, test: &str) -> Option<Vec<String>> {
    let words = shlex::split(command)?;
    let before = |separator: char| test.split(separator).next().unwrap_or(test);
    Some(match Filter::of(&words)? {
        // Parameters may contain characters that an expression cannot.
        Filter::Pytest => vec!["-k".to_owned(), before('[').rsplit("::").next()?.to_owned()],
        Filter::Unittest => vec!["-k".to_owned(), format!("*.{}", before(' '))],
        Filter::Go => vec![format!("-test.run=^{}$", before('/'))],
        Filter::Cargo if !words.iter().any(|word| word == "--") => ["--", "--exact", test].map(String::from).into(),
        Filter::Cargo | Filter::Libtest => ["--exact", test].map(String::from).into(),
        Filter::Pattern(option) => vec![format!("{option}={}$", regex_lite::escape(test.rsplit(" > ").next()?))],
    })
}

/// Returns the arguments that [`ONLY`] appends, given the values of `[program]`.
pub(crate) fn stated_arguments(args: &Args) -> Option<Vec<String>> {
    match (test_key(args, "suite")?, test_key(args, ONLY.name)?) {
        (Value::Text(command), Value::Text(test)) => arguments(command, test),
        _ => None,
    }
}

/// Returns the values of `[program]` with which a test runs alone, if its runner can select it.
pub(crate) fn with_only_test(args: &Args, test: &Test) -> Option<Args> {
    let (mut args, mut table) = (args.clone(), args.table("test").clone());
    table.set(ONLY.name, Value::Text(test.printed_name().filter(|_| !test.is_unnamed())?.to_owned()));
    args.set("test", Value::Table(table));
    stated_arguments(&args).map(|_| args)
}

#[cfg(test)]
mod tests {
    use super::arguments;

    #[test]
    fn each_runner_gets_its_own_filter() {
        for (command, test, expected) in [
            ("uv run pytest a.py", "a.py::Shop::test_pay[a::b]", "-k test_pay"),
            ("python3 ./manage.py test", "test_pay (a.Shop.test_pay)", "-k *.test_pay"),
            ("go test ./...", "TestPay/twice", "-test.run=^TestPay$"),
            ("./a.test -test.v", "TestPay", "-test.run=^TestPay$"),
            ("cargo test", "shop::pay", "-- --exact shop::pay"),
            ("cargo test -- --nocapture", "pay", "--exact pay"),
            ("npm test -- --no-file-parallelism", "a.js > shop > pays (1)", r"--testNamePattern=pays \(1\)$"),
        ] {
            assert_eq!(arguments(command, test).map(|words| words.join(" ")).as_deref(), Some(expected));
        }
    }

    #[test]
    fn other_commands_have_no_filter() {
        for command in ["make test", "sh -c 'pytest a.py'", "cargo nextest run"] {
            assert_eq!(arguments(command, "pay"), None);
        }
    }
}
