//! Runs each scenario of a crate as a test that Cargo and nextest can list and filter.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::atomic::AtomicBool;
use std::sync::mpsc;
use std::thread;

use clap::{CommandFactory, FromArgMatches};
use libtest_mimic::{Arguments, FormatSetting, Trial};
use shaketable_text::{Exit, Style, set_command_prefix};

use crate::cases::case_format;
use crate::ci::{Options, ci};
use crate::execution::parallel::threads;
use crate::execution::probe::serve_if_probe;
use crate::guard::{self, Restarts};
use crate::output::streams::with_stdout_path;
use crate::output::terminal;
use crate::scenario::checks::checklist;
use crate::scenario::files::{self, LoadError, SCENARIOS};
use crate::scenario::origin::{CaseSettings, note_stored_copies};
use crate::scenario::tables::Tables;
use crate::sweep::case_store::Cases;

/// Returns whether the arguments of the process belong to another harness, as in a `#[test]`.
pub fn is_nested() -> bool {
    thread::current().name() != Some("main")
}

/// Returns the names of the tests that these arguments select, or `None` if a harness rejects them.
pub fn filters(words: &[OsString]) -> Option<Vec<String>> {
    parse_test_args(words).ok().map(|(_, names)| names)
}

/// Runs the tests that the arguments select. Printed commands begin with `called`.
///
/// # Panics
/// Within another harness, if a scenario fails or if there is none.
#[track_caller]
pub fn test(tables: Tables, called: String, words: &[OsString]) -> ExitCode {
    set_command_prefix(called);
    if is_nested() {
        return test_nested(tables);
    }
    let (mut asked, names) = parse_test_args(words).unwrap_or_else(|error| error.exit());
    if let Some(code) = serve_if_probe(tables).or_else(|| guard::supervise(Restarts::Once, false)) {
        return code;
    }
    let (sender, omissions) = mpsc::channel();
    let test = |file: PathBuf| {
        let sender = sender.clone();
        Trial::test(name(&file), move || Ok(sender.send(check_scenario(&file, tables)?)?))
    };
    let tests: Vec<Trial> = match find_scenarios(&tables) {
        Ok(files) => files.into_iter().map(test).collect(),
        Err(text) => vec![Trial::test(SCENARIOS, move || Err(text.into()))],
    };
    if names.len() > 1 {
        select_tests(&mut asked, &names, &tests);
    }
    let code = if asked.format == Some(FormatSetting::Json) && asked.logfile.is_none() {
        with_stdout_path(|logfile| libtest_mimic::run(&Arguments { logfile, ..asked }, tests).exit_code())
    } else {
        libtest_mimic::run(&asked, tests).exit_code()
    };
    // The harness captures no output, so a test that printed would garble its lines.
    BTreeSet::from_iter(omissions.try_iter()).iter().for_each(|text| terminal::tell(text));
    code
}

/// Checks all scenarios. A failure is a panic, because a test may ignore the exit code.
#[track_caller]
fn test_nested(tables: Tables) -> ExitCode {
    let results = match find_scenarios(&tables) {
        Ok(files) => files.iter().map(|file| check_scenario(file, tables)).collect(),
        Err(text) => vec![Err(text)],
    };
    let mut failures = String::new();
    for result in results {
        match result {
            Ok(omissions) => terminal::tell(&omissions),
            Err(report) => failures += &report,
        }
    }
    assert!(failures.is_empty(), "the scenarios have failed:\n{failures}");
    ExitCode::SUCCESS
}

/// Parses the arguments that Cargo passes to a test target, with all names: `libtest-mimic` accepts
/// only one.
fn parse_test_args(words: &[OsString]) -> Result<(Arguments, Vec<String>), clap::Error> {
    let several = Arguments::command().mut_arg("filter", |filter| filter.num_args(0..));
    let mut matches = several.try_get_matches_from(words)?;
    let names: Vec<String> = matches.get_many("filter").into_iter().flatten().cloned().collect();
    Ok((Arguments::from_arg_matches_mut(&mut matches)?, names))
}

/// Skips every test that has none of these names, as Cargo's own tests do, and those that `--skip`
/// names.
fn select_tests(asked: &mut Arguments, names: &[String], tests: &[Trial]) {
    let whole = asked.exact;
    let has_one = |test: &str, names: &[String]| {
        names.iter().any(|name| if whole { test == name.as_str() } else { test.contains(name.as_str()) })
    };
    let unwanted = |test: &&str| !has_one(test, names) || has_one(test, &asked.skip);
    let unwanted = tests.iter().map(Trial::name).filter(unwanted).map(str::to_owned).collect();
    (asked.filter, asked.skip, asked.exact) = (None, unwanted, true);
}

/// Returns the files below the folder `scenarios`.
///
/// # Errors
/// If there is none, or if a part of the folder cannot be read.
fn find_scenarios(tables: &Tables) -> Result<Vec<PathBuf>, String> {
    match files::find(&[SCENARIOS.into()], tables) {
        Ok((files, wrong)) if wrong.is_empty() => Ok(files),
        Ok((_, wrong)) => Err(wrong.join("\n")),
        Err(LoadError::Wrong(text) | LoadError::Nothing(text)) => Err(text),
    }
}

/// Returns the name of a scenario as a test: its path below the folder, without the extension.
fn name(file: &Path) -> String {
    file.strip_prefix(SCENARIOS).unwrap_or(file).with_extension("").display().to_string()
}

/// Checks a scenario or a saved case as `ci` does. Returns notes on what it has not tested.
///
/// # Errors
/// If the result is not what the file expects. Returns the full report.
fn check_scenario(file: &Path, tables: Tables) -> Result<String, String> {
    static NEVER: AtomicBool = AtomicBool::new(false);
    let scenarios =
        [files::read(file, &Tables { case_settings: CaseSettings::Present, ..tables }, false)?.with_faults_if_open()];
    note_stored_copies(&scenarios);
    let mut cases = Cases::new(Path::new("shaketable-out"), case_format::render, tables);
    let options = Options { threads: threads(None), deadline: None, fresh: None, interrupt: &NEVER };
    let (mut done, _) = ci(&scenarios, &options, &mut cases, |_| {});
    cases.draw(done.own.iter_mut().map(|examined| &mut examined.tested));
    cases.draw_regressions(&mut done.regressions);
    let checklist = checklist(&scenarios);
    if done.exit() != Exit::Pass {
        return Err(checklist.ci_human(&done, false, Style::Plain));
    }
    let omissions = done.own.iter().flat_map(|examined| checklist.omissions(&examined.tested));
    Ok(omissions.map(|line| format!("note: {}: {line}\n", name(file))).collect())
}
