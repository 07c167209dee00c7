//! Makes known test runners print each result, and run one test at a time.

use std::path::Path;

/// Each runner with its options. A group is omitted if the command has one of its conflicts.
const OPTIONS: [(&str, &[&str], &[&str]); 11] = [
    ("unittest", &["-v"], &["--verbose"]),
    ("jest", &["--verbose"], &[]),
    ("jest", &["--runInBand"], &["-i", "-w", "--maxWorkers"]),
    ("vitest", &["--reporter=verbose"], &["--reporter"]),
    ("vitest", &["--no-file-parallelism"], &[]),
    ("mocha", &["--reporter=tap"], &["--reporter", "-R"]),
    ("ava", &["--tap"], &["-t"]),
    ("ava", &["--serial"], &["-s"]),
    (GO_BINARY, &["-test.v"], &[]),
    (GO_BINARY, &["-test.parallel=1"], &["-test.parallel"]),
    (RUST_BINARY, &["--test-threads=1"], &["--test-threads"]),
];

/// These stand for the executables of `go test -c` and of `cargo test --no-run`.
const GO_BINARY: &str = "NAME.test";
const RUST_BINARY: &str = "deps/NAME";

/// pytest's own tracebacks parse the source of every frame, which takes longer than most tests. A
/// run that replaces the cache files of a native run cannot use snapshots.
const PYTHON_VARIABLES: [(&str, &str); 2] =
    [("PYTEST_ADDOPTS", "--verbosity=1 --tb=native -o cache_dir=/tmp/pytest-cache"), ("PYTHONDONTWRITEBYTECODE", "1")];

/// Returns the name of the runner that a word would be.
fn runner(word: &str, is_first: bool) -> &str {
    let path = Path::new(word);
    match path.file_name().and_then(|name| name.to_str()).unwrap_or_default() {
        name if is_first && name.ends_with(".test") => GO_BINARY,
        _ if is_first && path.parent().is_some_and(|parent| parent.ends_with("deps")) => RUST_BINARY,
        name => name,
    }
}

fn has_option(command: &[String], option: &str) -> bool {
    command.iter().any(|word| word == option || word.split('=').next() == Some(option))
}

/// Returns the command with those options, and the variables that have the same purpose.
pub(super) fn verbose<'a>(command: &[String]) -> (Vec<String>, Vec<(&'a str, String)>) {
    let mut words = command.to_vec();
    // A launcher such as `npx` or `python -m` may come first.
    let runners: Vec<&str> = command.iter().take(4).enumerate().map(|(index, word)| runner(word, index == 0)).collect();
    for (_, options, conflicts) in OPTIONS.iter().filter(|(name, ..)| runners.contains(name)) {
        if !options.iter().chain(*conflicts).any(|option| has_option(command, option)) {
            words.extend(options.iter().map(|option| (*option).to_owned()));
        }
    }
    // Node.js passes the options after a file to the tests.
    if runners[0] == "node" && has_option(command, "--test") && !has_option(command, "--test-reporter") {
        words.insert(1, "--test-reporter=tap".to_owned());
    }
    // A script may start either runner.
    let may_be_python = runners.contains(&"pytest") || runners.contains(&"unittest") || words == command;
    let variables = PYTHON_VARIABLES.iter().filter(|_| may_be_python);
    (words, variables.map(|(name, value)| (*name, (*value).to_owned())).collect())
}

/// Returns a faster way to run the tests of a compiled language.
pub(super) fn advice(command: &[String]) -> Option<&'static str> {
    match (runner(&command[0], true), command.get(1)?.as_str()) {
        ("go", "test") => {
            Some("each run would compile the tests; build them with `go test -c`, and name that executable")
        }
        ("cargo", "test") => {
            Some("each run would compile the tests; build them with `cargo test --no-run`, and name that executable")
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn completed(command: &str) -> String {
        verbose(&Vec::from_iter(command.split(' ').map(str::to_owned))).0.join(" ")
    }

    #[test]
    fn known_runners_get_their_options() {
        assert_eq!(completed("python3 -m unittest a"), "python3 -m unittest a -v");
        assert_eq!(completed("npx jest"), "npx jest --verbose --runInBand");
        assert_eq!(completed("./lock.test"), "./lock.test -test.v -test.parallel=1");
        assert_eq!(completed("target/debug/deps/api-1f"), "target/debug/deps/api-1f --test-threads=1");
        assert_eq!(completed("node --test a.js"), "node --test-reporter=tap --test a.js");
    }

    #[test]
    fn the_options_of_the_user_stay() {
        for command in ["node_modules/.bin/mocha -R dot", "npx jest --verbose --maxWorkers=2", "make check"] {
            assert_eq!(completed(command), command);
        }
    }
}
