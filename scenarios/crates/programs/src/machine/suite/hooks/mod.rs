//! The hooks that make runners execute each test alone and once, and report it at once.
//!
//! `shaketable test` adds options to the command. These hooks cover what no option can.

use crate::spec::program::Program;

/// The start of a line on which a hook reports a result, before the runner does.
pub(super) const PREFIX: &str = "[shaketable] ";

const PYTHON: &str = "/dev/shaketable/python";

const MOCHA_HOOK: &str = "--require=/dev/shaketable/mocha.cjs";

const FILES: [(&str, &str); 8] = [
    ("/dev/shaketable/jest.cjs", include_str!("jest.cjs")),
    ("/dev/shaketable/jest-setup.cjs", include_str!("jest-setup.cjs")),
    ("/dev/shaketable/mocha.cjs", include_str!("mocha.cjs")),
    ("/dev/shaketable/vitest.mjs", include_str!("vitest.mjs")),
    ("/dev/shaketable/vitest-setup.mjs", include_str!("vitest-setup.mjs")),
    ("/dev/shaketable/python/shaketable_pytest.py", include_str!("shaketable_pytest.py")),
    // With `-p` instead of an entry point, pytest would fail if a script replaced `PYTHONPATH`.
    ("/dev/shaketable/python/shaketable-0.dist-info/METADATA", "Name: shaketable\nVersion: 0\n"),
    ("/dev/shaketable/python/shaketable-0.dist-info/entry_points.txt", "[pytest11]\nshaketable = shaketable_pytest\n"),
];

/// The numbers of Minitest's threads and of Rails's workers.
const SERIAL: [&str; 2] = ["MT_CPU=", "PARALLEL_WORKERS="];

/// The variables that override every other setting of retries in rspec-retry, rspec-rebound and
/// nextest. The first one counts attempts.
const ONE_ATTEMPT: [(&str, &str); 3] =
    [("RSPEC_RETRY_RETRY_COUNT=", "1"), ("RSPEC_REBOUND_RETRY_COUNT=", "0"), ("NEXTEST_RETRIES=", "0")];

/// Returns the paths and the contents of the hooks on the test machine.
pub(crate) fn files(program: &Program) -> &'static [(&'static str, &'static str)] {
    if program.suite().is_some() { &FILES } else { &[] }
}

/// Completes the variables of a suite, which have the form `NAME=VALUE`.
pub(crate) fn add_variables(program: &Program, env: &mut Vec<String>) {
    if program.suite().is_none() {
        return;
    }
    let find = |env: &[String], start: &str| env.iter().position(|variable| variable.starts_with(start));
    for start in SERIAL {
        env.extend(find(env, start).is_none().then(|| format!("{start}1")));
    }
    for (start, value) in ONE_ATTEMPT {
        env.retain(|variable| !variable.starts_with(start));
        env.push(format!("{start}{value}"));
    }
    // This also reaches a Mocha that the command does not name.
    match find(env, "MOCHA_OPTIONS=") {
        Some(index) => env[index] += &format!(" {MOCHA_HOOK}"),
        None => env.push(format!("MOCHA_OPTIONS={MOCHA_HOOK}")),
    }
    // `shaketable test` sets this for every command that may start pytest.
    match (find(env, "PYTEST_ADDOPTS="), find(env, "PYTHONPATH=")) {
        (None, _) => {}
        (_, Some(index)) if !env[index].ends_with('=') => env[index] += &format!(":{PYTHON}"),
        (_, Some(index)) => env[index] += PYTHON,
        (_, None) => env.push(format!("PYTHONPATH={PYTHON}")),
    }
}
