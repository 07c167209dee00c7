//! Makes known test runners print each result, run tests serially, and continue after a failure
//! without retrying it.

use std::path::Path;

/// Each runner with its options. A group is omitted if the command has one of its conflicts.
const OPTIONS: [(&str, &[&str], &[&str]); 22] = [
    ("unittest", &["-v"], &["--verbose"]),
    ("manage.py", &["--verbosity=2"], &["--verbosity", "-v", "-v0", "-v1", "-v2", "-v3"]),
    ("jest", &["--verbose"], &[]),
    ("jest", &["--runInBand"], &["-i", "-w", "--maxWorkers"]),
    ("jest", &["--no-bail"], &["--"]),
    ("jest", &["--maxConcurrency=1"], &["--", "--maxConcurrency"]),
    ("jest", &["--reporters=default"], &["--", "--reporters"]),
    ("jest", &["--reporters=/dev/shaketable/jest.cjs"], &["--"]),
    ("vitest", &["--reporter=verbose"], &["--reporter"]),
    ("vitest", &["--no-file-parallelism"], &[]),
    ("vitest", &["--reporter=/dev/shaketable/vitest.mjs"], &["--"]),
    ("mocha", &["--reporter=tap"], &["--reporter", "-R"]),
    ("mocha", &["--no-bail"], &["--"]),
    ("mocha", &["--no-parallel"], &["--"]),
    ("mocha", &["--require=/dev/shaketable/mocha.cjs"], &["--"]),
    ("rspec", &["--format=progress"], &["--format", "-f", "-fp", "-fd"]),
    ("rspec", &["--no-fail-fast"], &["--"]),
    ("ava", &["--tap"], &["-t"]),
    ("ava", &["--serial"], &["-s"]),
    (GO_BINARY, &["-test.v"], &[]),
    (GO_BINARY, &["-test.parallel=1"], &["-test.parallel"]),
    (RUST_BINARY, &["--test-threads=1"], &["--test-threads"]),
];

/// These stand for the executables of `go test -c` and of `cargo test --no-run`.
const GO_BINARY: &str = "NAME.test";
const RUST_BINARY: &str = "deps/NAME";

/// The variables for each runner. They also reach one that `make` or a script starts.
const VARIABLES: [(&[&str], &str, &str); 5] = [
    // pytest's own tracebacks parse the source of every frame, which takes longer than most tests.
    // Uncaptured output would run into the results.
    // With `-x` in a project's settings, a failing test would hide all later ones.
    // The cache of a native run could change the order of the tests.
    (
        &["pytest", "unittest"],
        "PYTEST_ADDOPTS",
        "--verbosity=1 --tb=native --capture=fd --maxfail=0 -o cache_dir=/tmp/pytest-cache",
    ),
    (&["pytest", "unittest", "manage.py"], "PYTHONDONTWRITEBYTECODE", "1"),
    // The simulator has no package index.
    (&["uv"], "UV_NO_SYNC", "1"),
    // Go would print a cached result, and hold back the output of packages that run in parallel.
    (&["go"], "GOFLAGS", "-count=1 -v -p=1 -parallel=1"),
    (&["cargo"], "RUST_TEST_THREADS", "1"),
];

/// Returns the name of the runner that a word would be.
fn runner(word: &str, is_first: bool) -> &str {
    let path = Path::new(word);
    match path.file_name().and_then(|name| name.to_str()).unwrap_or_default() {
        name if is_first && name.ends_with(".test") => GO_BINARY,
        _ if is_first && is_built_by_cargo(path) => RUST_BINARY,
        name => name,
    }
}

/// Cargo writes a test to `build/PACKAGE/HASH/out`. Its older releases use `deps`.
fn is_built_by_cargo(path: &Path) -> bool {
    let is_below = |levels, name| path.ancestors().nth(levels).is_some_and(|directory| directory.ends_with(name));
    is_below(1, "deps") || (is_below(1, "out") && is_below(4, "build"))
}

fn has_option(command: &[String], option: &str) -> bool {
    command.iter().any(|word| word == option || word.split('=').next() == Some(option))
}

/// Returns whether a word may be a group of short options with this one, such as `-vx`.
fn has_flag(word: &str, flag: char) -> bool {
    word.strip_prefix('-').is_some_and(|flags| !flags.starts_with('-') && flags.contains(flag))
}

/// Appends the options for the runner that a script of `package.json` ends with.
pub(super) fn through_script(command: &[String], manifest: &str) -> Option<Vec<String>> {
    let words: Vec<&str> = command.iter().map(String::as_str).collect();
    let (["npm" | "pnpm" | "yarn", "run", name, rest @ ..] | ["npm" | "pnpm" | "yarn", name, rest @ ..]) = &words[..]
    else {
        return None;
    };
    let manifest: serde_json::Value = serde_json::from_str(manifest.trim_start_matches('\u{feff}')).ok()?;
    let last = manifest["scripts"][name].as_str()?.rsplit(['&', '|', ';']).next()?;
    let mut inner = shlex::split(last).filter(|inner| !inner.is_empty())?;
    inner.extend(rest.iter().map(|word| (*word).to_owned()));
    let (completed, _) = verbose(&inner);
    let options = completed.strip_prefix(&inner[..]).filter(|options| !options.is_empty())?;
    let separator = (words[0] == "npm" && !rest.contains(&"--")).then(|| "--".to_owned());
    Some(command.iter().cloned().chain(separator).chain(options.iter().cloned()).collect())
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
    // Jest refuses `--runInBand` beside a number of workers. This implies it.
    if runners.contains(&"jest")
        && ["-w", "--maxWorkers"].iter().any(|it| has_option(command, it))
        && !has_option(command, "--")
    {
        words.push("--detectOpenHandles".to_owned());
    }
    // Node.js passes the options after a file to the tests.
    if runners[0] == "node" && has_option(command, "--test") && !has_option(command, "--test-reporter") {
        words.insert(1, "--test-reporter=tap".to_owned());
    }
    // These come last, because they must override the user's options.
    if runners.contains(&"pytest") && !has_option(command, "--") {
        let has = |short, long| command.iter().any(|word| word.starts_with(short)) || has_option(command, long);
        words.extend(has("-q", "--quiet").then(|| "--verbosity=1".to_owned()));
        words.extend(has("-n", "--numprocesses").then(|| "--numprocesses=0".to_owned()));
        let stops = |word: &String| word.starts_with("--maxfail") || word == "--exitfirst" || has_flag(word, 'x');
        words.extend(command.iter().any(stops).then(|| "--maxfail=0".to_owned()));
    }
    // A custom runner of Django may lack this option.
    words.extend(
        (runners.contains(&"manage.py") && has_option(command, "--parallel")).then(|| "--parallel=1".to_owned()),
    );
    let is_used = |users: &[&str]| users.iter().any(|user| runners.contains(user));
    let is_unknown = words == command && !VARIABLES.iter().any(|(users, ..)| is_used(users));
    let lacks_cache = command.iter().any(|word| word.ends_with("no:cacheprovider"));
    let variables = VARIABLES.iter().filter(|(users, ..)| is_unknown || is_used(users)).map(|&(_, name, value)| {
        let shortened = value.split_once(" -o cache_dir").filter(|_| lacks_cache);
        (name, shortened.map_or(value, |(start, _)| start).to_owned())
    });
    (words, variables.collect())
}

/// Returns a faster way to run the tests of a compiled language.
pub(super) fn advice(command: &[String]) -> Option<&'static str> {
    match (runner(&command[0], true), command.get(1)?.as_str()) {
        ("go", "test") => Some(
            "compilers are slow in the simulator; it is faster to run `go test -c -o suite.test ./PACKAGE`, and then to name `./suite.test` as the command",
        ),
        ("cargo", "test") => Some(
            "compilers are slow in the simulator; run `cargo test --no-run` first, so that nothing is left to build",
        ),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const JEST: &str = "--no-bail --maxConcurrency=1 --reporters=default --reporters=/dev/shaketable/jest.cjs";
    const MOCHA: &str = "--no-bail --no-parallel --require=/dev/shaketable/mocha.cjs";

    fn completed(command: &str) -> String {
        verbose(&Vec::from_iter(command.split(' ').map(str::to_owned))).0.join(" ")
    }

    #[test]
    fn known_runners_get_their_options() {
        assert_eq!(completed("python3 -m unittest a"), "python3 -m unittest a -v");
        assert_eq!(completed("uv run pytest -q -n 2"), "uv run pytest -q -n 2 --verbosity=1 --numprocesses=0");
        assert_eq!(completed("./manage.py test"), "./manage.py test --verbosity=2");
        assert_eq!(completed("bundle exec rspec"), "bundle exec rspec --format=progress --no-fail-fast");
        assert_eq!(completed("./manage.py test --parallel"), "./manage.py test --parallel --verbosity=2 --parallel=1");
        assert_eq!(completed("pytest -vx"), "pytest -vx --maxfail=0");
        assert!(verbose(&["make".to_owned()]).1[0].1.contains("--maxfail=0"));
        assert_eq!(completed("npx jest"), format!("npx jest --verbose --runInBand {JEST}"));
        assert_eq!(completed("mocha -b"), format!("mocha -b --reporter=tap {MOCHA}"));
        assert_eq!(completed("./lock.test"), "./lock.test -test.v -test.parallel=1");
        for test in ["target/debug/deps/api-1f", "target/debug/build/api/1f/out/api-1f"] {
            assert_eq!(completed(test), format!("{test} --test-threads=1"));
        }
        assert_eq!(completed("out/api"), "out/api");
        assert_eq!(completed("node --test a.js"), "node --test-reporter=tap --test a.js");
    }

    #[test]
    fn a_script_passes_the_options_on_to_its_last_command() {
        let manifest = r#"{"scripts": {"test": "tsc && jest -i", "e2e": "vitest run", "all": "jest && eslint ."}}"#;
        let completed = |command| through_script(&shlex::split(command)?, manifest).map(|words| words.join(" "));
        assert_eq!(completed("npm test"), Some(format!("npm test -- --verbose {JEST}")));
        let vitest = "pnpm run e2e --reporter=tap";
        assert_eq!(
            completed(vitest),
            Some(format!("{vitest} --no-file-parallelism --reporter=/dev/shaketable/vitest.mjs"))
        );
        assert_eq!(["npm run all", "npm run missing", "npm"].map(completed), [None, None, None]);
    }

    #[test]
    fn the_options_of_the_user_stay() {
        assert_eq!(completed("mocha -R dot"), format!("mocha -R dot {MOCHA}"));
        assert_eq!(completed("jest --verbose -w=1"), format!("jest --verbose -w=1 {JEST} --detectOpenHandles"));
        assert!(!completed("jest --reporters=junit").contains("default"));
        assert_eq!(completed("make check"), "make check");
    }
}
