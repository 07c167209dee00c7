//! `Program`: every command, for the protocols that are registered with it.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::panic::{self, AssertUnwindSafe};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::atomic::AtomicBool;
use std::sync::mpsc;
use std::{env, thread};

use clap::{CommandFactory, FromArgMatches};
use libtest_mimic::{Arguments, FormatSetting, Trial};
use shaketable_histories::models;
use shaketable_reports::{Exit, Style, call_program, limit_width};
use shaketable_sim::faults::protocols::PROTOCOL_FAULTS;
use shaketable_sim::faults::{FAULTS, FaultType, SCHEDULE};
use shaketable_sim::param::refuse_common;
use shaketable_sim::protocol::ProtocolType;

use crate::cases::case_format;
use crate::ci::{Options, ci};
use crate::commands::dispatch::{Cli, dispatch, grouped_command, parse, restarts, without_maelstrom_help};
use crate::debug::logs;
use crate::execution::parallel::threads;
use crate::execution::probe::serve_if_probe;
use crate::guard::{self, Restarts, interrupt};
use crate::output::progress::Show;
use crate::output::streams::{Diverted, with_stdout_path};
use crate::output::terminal;
use crate::scenario::checks::checklist;
use crate::scenario::files::{self, LoadError, SCENARIOS};
use crate::scenario::origin::{CaseSettings, note_stored_copies};
use crate::scenario::tables::{Embedded, Tables, is_a_table};
use crate::sweep::case_store::Cases;

/// All commands of Shaketable, for the protocols that are registered.
///
/// ```no_run
/// # use shaketable::{Node, Program, Protocol, Service};
/// # fn mine<N: Node<Service: Service>>(my_protocol: Protocol<N>) -> std::process::ExitCode {
/// Program::new().protocol(my_protocol).main()
/// # }
/// ```
#[derive(Default)]
pub struct Program {
    protocols: Vec<ProtocolType>,
    /// Number of protocols, from the first, that are shipped.
    pub(crate) shipped: usize,
    faults: Vec<FaultType>,
    pub(crate) carried: Embedded,
    called: Option<String>,
}

impl Program {
    /// Creates a program without protocols.
    pub fn new() -> Program {
        Program::default()
    }

    /// Adds a protocol. It replaces shipped ones with its name or with the name of one of its
    /// workloads, so that a release with more protocols breaks no program.
    ///
    /// # Panics
    /// If one with this name was added, if the name has another meaning in scenario files, or if
    /// another protocol has a workload with the same name for another service.
    #[must_use]
    pub fn protocol(mut self, protocol: impl Into<ProtocolType>) -> Program {
        let protocol = protocol.into();
        // A shipped protocol gives way, so that a new one never breaks a program.
        let clashes =
            |known: &ProtocolType| known.name == protocol.name || protocol.conflicting_workload(known).is_some();
        while let Some(place) = self.protocols[..self.shipped].iter().position(clashes) {
            self.protocols.remove(place);
            self.shipped -= 1;
        }
        assert!(
            self.protocols.iter().all(|known| known.name != protocol.name),
            "protocol `{}` is registered twice",
            protocol.name
        );
        assert!(!is_a_table(protocol.name), "`{}` is a reserved name in scenario files", protocol.name);
        let conflicting = self.protocols.iter().find_map(|known| protocol.conflicting_workload(known));
        assert!(conflicting.is_none(), "two services define a workload named `{}`", conflicting.unwrap_or_default());
        self.protocols.push(protocol);
        self
    }

    /// Adds a kind of fault to the shipped ones.
    ///
    /// # Panics
    /// If there is one with this name, or if a parameter has the name of a key that every fault
    /// has.
    #[must_use]
    pub fn fault(mut self, kind: FaultType) -> Program {
        let mut known = FAULTS.iter().chain(&self.faults);
        assert!(known.all(|known| known.name != kind.name), "fault type `{}` is registered twice", kind.name);
        refuse_common(kind.params, SCHEDULE, &format!("every fault, and of the fault type `{}`", kind.name));
        self.faults.push(kind);
        self
    }

    /// Includes scenarios in the program itself, each with its path and its text. They are used if
    /// there is no such file or folder.
    #[must_use]
    pub fn carrying(mut self, scenarios: &'static [(&'static str, &'static str)]) -> Program {
        self.carried = Embedded::Listed(scenarios);
        self
    }

    /// Sets the command that starts this program, such as `shaketable`. The commands that it prints
    /// begin with it. By default, it follows from where the program is.
    #[must_use]
    pub fn called(mut self, command: &str) -> Program {
        self.called = Some(command.to_owned());
        self
    }

    /// Sets the logger for the records of the `log` crate, up to `level`. Traced runs put their
    /// records into the trace instead. A logger that is installed with `log::set_logger` also
    /// works, but traces then have no `log` records, because a process has only one logger.
    ///
    /// # Panics
    /// If the process already has a logger.
    #[must_use]
    pub fn logger(self, logger: impl log::Log + 'static, level: log::LevelFilter) -> Program {
        assert!(logs::set_fallback(Box::new(logger), level), "the process already has a logger");
        self
    }

    /// Runs the command line. Returns the exit code for `main` to return.
    pub fn main(self) -> ExitCode {
        let called = self.called.clone().unwrap_or_else(by_cargo_or_path);
        self.dispatch(called, env::args_os().collect())
    }

    /// Runs every scenario below the folder `scenarios` as a test. Returns the exit code for `main`
    /// of a test target with `harness = false`. Cargo and nextest can list, filter and run these
    /// tests.
    ///
    /// Commands work, too: `cargo test --test NAME -- replay FILE`. Arguments that could be meant
    /// for tests are for tests: a single word, and words of which the first is no command. With
    /// `shaketable` before it, everything is a command.
    ///
    /// Outside the main thread, as in a `#[test]`, the arguments belong to another harness. All
    /// scenarios then run in the present process, where nothing ends a handler that never returns.
    ///
    /// # Panics
    /// Outside the main thread, if a scenario fails or if there is none.
    #[track_caller]
    pub fn test(self) -> ExitCode {
        if thread::current().name() != Some("main") {
            return self.test_within_harness();
        }
        let words: Vec<OsString> = env::args_os().collect();
        let called = self.called.clone().unwrap_or_else(by_test_target);
        let first = words.get(1).and_then(|word| word.to_str()).unwrap_or_default();
        let is_command = Cli::command().find_subcommand(first).is_some();
        let (mut asked, names) = match parse_test_args(&words) {
            _ if first == "shaketable" => {
                let command = words.iter().take(1).chain(words.iter().skip(2));
                return self.dispatch(called, command.cloned().collect());
            }
            Ok((_, names)) if is_command && names.len() > 1 => return self.dispatch(called, words),
            Err(_) if is_command => return self.dispatch(called, words),
            Ok(asked) => asked,
            Err(error) => error.exit(),
        };
        call_program(called);
        let tables = self.tables();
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
    fn test_within_harness(self) -> ExitCode {
        call_program(self.called.clone().unwrap_or_else(by_cargo_or_path));
        let tables = self.tables();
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

    fn dispatch(self, called: String, words: Vec<OsString>) -> ExitCode {
        let tables = self.tables();
        models::register_own(tables.workloads, &tables.protocols[..tables.shipped]);
        let name: &'static str = called.leak();
        call_program(name.to_owned());
        terminal::width().into_iter().for_each(limit_width);
        let command = || without_maelstrom_help(grouped_command(), &words).name(name).bin_name(name);
        let matches = parse(&command, &words);
        let matches = matches.unwrap_or_else(|error| crate::cli::hints::improve(error, &words).exit());
        let cli = Cli::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
        let supervised = || guard::supervise(restarts(&cli.command)?, cli.look.quiet);
        if let Some(code) = serve_if_probe(tables).or_else(supervised) {
            return code;
        }
        let _diverted = Diverted::new();
        if cfg!(unoptimized) && tables.shipped > 0 && !cli.look.quiet && cli.look.progress != Show::None {
            guard::unoptimized::note_if_long();
        }
        // Catches only panics of the program itself: those of runs are caught much earlier. The
        // panic has been printed with its location.
        let exit = panic::catch_unwind(AssertUnwindSafe(|| dispatch(cli, tables))).unwrap_or_else(|_| {
            terminal::tell("error: internal error: this is a bug in shaketable\n");
            Exit::Internal
        });
        interrupt::pass_on();
        ExitCode::from(exit.code())
    }

    pub(crate) fn tables(self) -> Tables {
        let shipped = FAULTS.iter().map(|kind| FaultType { ..*kind });
        // A custom fault hides a later addition of the same name.
        let is_free = |kind: &&FaultType| self.faults.iter().all(|custom| custom.name != kind.name);
        let added = Vec::from_iter(PROTOCOL_FAULTS.iter().filter(is_free).map(|kind| FaultType { ..*kind }));
        let faults = shipped.chain(added).chain(self.faults).collect();
        let trial: crate::scenario::Trial =
            |scenario, seed| crate::execution::run_once::Subject::own(scenario).execute(seed);
        Tables {
            carried: self.carried,
            shipped: self.shipped,
            trial: Some(trial),
            ..Tables::new(self.protocols, faults)
        }
    }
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

/// Returns the command that started this program: Cargo's, if it was Cargo, or else its path.
fn by_cargo_or_path() -> String {
    let program = env::args().next().unwrap_or_else(|| "shaketable".to_owned());
    let released = Path::new(&program).parent().is_some_and(|folder| folder.ends_with("release"));
    match env::var_os("CARGO") {
        Some(_) if released => "cargo run --release --".to_owned(),
        Some(_) => "cargo run --".to_owned(),
        None => program,
    }
}

/// Returns the command that starts this test target.
fn by_test_target() -> String {
    let path = env::current_exe().unwrap_or_default();
    let stem = path.file_stem().unwrap_or_default().to_string_lossy();
    // Cargo adds a hash to the name.
    format!("cargo test --test {} --", stem.rsplit_once('-').map_or(&*stem, |(name, _)| name))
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
