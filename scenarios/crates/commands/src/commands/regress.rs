//! `shaketable regress`: replays regression cases, adds new ones, and refreshes them.

use std::io;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand, ValueEnum};
use serde_json::json;
use shaketable_core::cases::case_format::render;
use shaketable_core::cases::regress;
use shaketable_core::cases::regress::{read_cases, replay_all};
use shaketable_core::execution::parallel::threads;
use shaketable_core::execution::run_once::Subject;
use shaketable_core::guard::interrupt;
use shaketable_core::input::overrides::Override;
use shaketable_core::input::project::REGRESSIONS;
use shaketable_core::output::shell::quoted;
use shaketable_core::output::terminal::{print, stderr_style, stdout_style, tell};
use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::checks::checklist;
use shaketable_core::scenario::files::{LoadError, find, read};
use shaketable_core::scenario::origin::{CaseSettings, load_with_origin, note_stored_copies};
use shaketable_core::scenario::tables::{Embedded, Tables};
use shaketable_core::sweep::case_store::Cases;
use shaketable_reports::junit::ci_junit;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::check::Verdict;
use shaketable_text::{Ci, Exit, Faithful, Kept, Style, command, kept_json, kept_text};
use shaketable_verdicts::fix::MAX_RUNS;

use super::refuse;
use super::shrink::OUT;
use crate::options::Which;
use crate::options::number::{number, number_in};
use crate::options::{Format, Look};
use crate::output::junit::Junit;
use crate::regressions::{self, Accept, Added, Renewed};

#[derive(Subcommand, Debug)]
pub enum Regress {
    /// Add a saved case to the regression cases, if it still fails as recorded
    Add {
        /// Add this saved case, preferably after `shrink`, or the run of this scenario that
        /// `--seed` selects
        #[arg(value_name = "CASE")]
        case: PathBuf,

        #[command(flatten)]
        which: Which,

        /// Override a key of the scenario, as in `network.delay=20ms`; repeat the option for each
        /// key
        #[arg(long = "set", value_name = "KEY=VALUE")]
        settings: Vec<Override>,

        /// Give the new file this name [default: the names of the protocol and the violation]
        ///
        /// Existing files are never overwritten.
        #[arg(long, value_name = "NAME")]
        name: Option<String>,

        /// Add the case to this directory
        #[arg(long, default_value = REGRESSIONS, value_name = "DIR")]
        dir: PathBuf,

        #[command(flatten)]
        images: Images,

        #[command(flatten)]
        measurement: Measurement,

        /// Choose the output format
        #[arg(long, value_enum, default_value_t = Format::Human, env = "SHAKETABLE_FORMAT")]
        format: Format,
    },
    /// List regression cases
    List {
        #[command(flatten)]
        paths: Selected,

        /// Choose the output format
        #[arg(long, value_enum, default_value_t = Format::Human, env = "SHAKETABLE_FORMAT")]
        format: Format,
    },
    /// Replay regression cases and check their expected results
    Run {
        #[command(flatten)]
        paths: Selected,

        /// Simulate this many runs in parallel [default: one per core]
        ///
        /// The results do not depend on this number.
        #[arg(short, long, env = "SHAKETABLE_JOBS", value_parser = number::<NonZeroUsize>, value_name = "N")]
        jobs: Option<NonZeroUsize>,

        #[command(flatten)]
        images: Images,

        #[command(flatten)]
        junit: Junit,

        /// Choose the output format
        #[arg(long, value_enum, default_value_t = Format::Human, env = "SHAKETABLE_FORMAT")]
        format: Format,
    },
    /// Record regression cases again after a change of the code
    ///
    /// Only cases that still behave as expected are updated.
    Refresh {
        #[command(flatten)]
        paths: Selected,

        /// Also update cases whose behaviour changed in this way
        #[arg(long, value_enum, value_name = "WHAT")]
        accept: Option<Accepted>,

        /// Take the settings from this scenario or Compose file from now on
        #[arg(long, value_name = "FILE")]
        scenario: Option<PathBuf>,

        /// Move a single case to the test with this name, after its test has been renamed
        #[arg(long, value_name = "NAME")]
        test: Option<String>,

        #[command(flatten)]
        images: Images,

        #[command(flatten)]
        measurement: Measurement,

        /// Choose the output format
        #[arg(long, value_enum, default_value_t = Format::Human, env = "SHAKETABLE_FORMAT")]
        format: Format,
    },
}

impl Regress {
    /// Returns the files and directories whose images `--build` asks for.
    pub(super) fn inputs_to_build(&self) -> Option<&[PathBuf]> {
        match self {
            Regress::Add { case: file, images, .. } | Regress::Refresh { scenario: Some(file), images, .. } => {
                images.build.then_some(std::slice::from_ref(file))
            }
            Regress::Run { paths, images, .. } | Regress::Refresh { paths, images, .. } => {
                images.build.then(|| paths.paths())
            }
            Regress::List { .. } => None,
        }
    }
}

#[derive(Args, Debug)]
pub struct Images {
    /// Use Docker or Podman to build the images of the services first, and to pull those that are
    /// missing
    #[arg(long)]
    pub(super) build: bool,
}

#[derive(Args, Debug)]
pub struct Selected {
    /// Use the regression cases in these files or directories
    #[arg(default_value = REGRESSIONS, value_name = "FILE|DIR")]
    paths: Vec<PathBuf>,

    /// Use the regression cases in this directory
    #[arg(long, conflicts_with = "paths", value_name = "DIR")]
    dir: Option<PathBuf>,
}

impl Selected {
    pub(super) fn paths(&self) -> &[PathBuf] {
        self.dir.as_ref().map_or(&self.paths, std::slice::from_ref)
    }
}

#[derive(Args, Debug)]
pub struct Measurement {
    /// Use at most this many runs to measure how often a case fails with other seeds and times
    ///
    /// The default is 300, or 3,000 for a shrunk case of a Rust protocol. With 0, the case is not
    /// measured, and therefore cannot confirm a fix later.
    #[arg(long, value_parser = number_in::<u64>(0..=MAX_RUNS), value_name = "N")]
    runs: Option<u64>,

    /// Simulate this many runs in parallel [default: one per core]
    #[arg(short, long, env = "SHAKETABLE_JOBS", value_parser = number::<NonZeroUsize>, value_name = "N")]
    jobs: Option<NonZeroUsize>,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum, Debug)]
pub enum Accepted {
    /// The violation no longer occurs, although the runs have reproduced the conditions that led to
    /// it
    Fixed,
    /// The violation no longer occurs, even if the replay has diverged or the result is
    /// inconclusive; find out why before you accept this
    Diverged,
    /// The violation still occurs, but its message has changed; the case keeps expecting the
    /// violation
    Cause,
}

/// Runs a subcommand on the regression cases.
///
/// # Errors
/// If the results cannot be printed.
pub(super) fn regress(what: &Regress, look: &Look, tables: &Tables) -> io::Result<Exit> {
    let color = stderr_style(look.color) == Style::Color;
    let tables = &Tables { case_settings: CaseSettings::Present, ..*tables };
    let read = |paths: &Selected| read_cases(paths.paths(), tables, color);
    if let Regress::Add { measurement, .. } | Regress::Refresh { measurement, .. } = what
        && let Some(jobs) = measurement.jobs
    {
        shaketable_core::execution::runner::Runner::limit_cores(jobs);
    }
    let done = match what {
        Regress::Add { case, which, name, dir, measurement, format, .. } => {
            let added = read_case(case, which, tables, color)
                .and_then(|case| regressions::add(&case, dir, name.as_deref(), measurement.runs, tables));
            return report_addition(added, name.as_deref(), *format);
        }
        Regress::List { paths, format } => read(paths).map(|cases| list(&cases, *format, look)),
        Regress::Run { paths, jobs, junit, format, .. } => {
            read(paths).map(|cases| replay(&cases, (threads(*jobs), tables), junit, *format, look))
        }
        Regress::Refresh { paths, accept, scenario, test, measurement, format, .. } => {
            let cases =
                scenario.as_ref().map_or_else(|| read(paths), |origin| read_with_origin(paths, origin, tables, color));
            cases
                .and_then(|cases| with_test(cases, test.as_deref()))
                .map(|cases| refresh(&cases, *accept, measurement.runs, *format, tables))
        }
    };
    done.unwrap_or_else(|trouble| Ok(refuse(&trouble)))
}

fn read_with_origin(paths: &Selected, origin: &Path, tables: &Tables, color: bool) -> Result<Vec<Scenario>, LoadError> {
    let (files, wrong) = find(paths.paths(), &Tables { carried: Embedded::None, ..*tables })?;
    if !wrong.is_empty() {
        return Err(wrong.concat().into());
    }
    files.iter().map(|file| Ok(load_with_origin(file, origin, tables, color)?)).collect()
}

fn with_test(mut cases: Vec<Scenario>, test: Option<&str>) -> Result<Vec<Scenario>, LoadError> {
    match (test, &mut cases[..]) {
        (None, _) => {}
        (Some(name), [case]) => regressions::rename_test(case, name)?,
        (Some(_), _) => return Err("error: `--test` applies to one case: name its file\n".to_owned().into()),
    }
    Ok(cases)
}

fn list(cases: &[Scenario], format: Format, look: &Look) -> io::Result<Exit> {
    let cases: Vec<Kept> = cases.iter().map(regress::kept).collect();
    print(&match format {
        Format::Human => kept_text(&cases, stdout_style(look.color)),
        Format::Json => format!("{:#}\n", kept_json(&cases)),
    })?;
    Ok(Exit::Pass)
}

fn replay(
    cases: &[Scenario],
    (threads, tables): (NonZeroUsize, &Tables),
    junit: &Junit,
    format: Format,
    look: &Look,
) -> io::Result<Exit> {
    let checklist = checklist(cases);
    let cases: Vec<&Scenario> = cases.iter().collect();
    let mut done = replay_all(&cases, threads, interrupt::handle(), |_| {});
    let mut pages = Cases::new(Path::new(OUT), render, *tables);
    pages.draw_regressions(&mut done);
    super::warn(&pages);
    print(&match format {
        Format::Human => checklist.regressions(&done, stdout_style(look.color)),
        Format::Json => format!("{:#}\n", checklist.regressions_json(&done)),
    })?;
    let as_ci = || Ci {
        version: done.version.clone(),
        own: Vec::new(),
        regressions: done.clone(),
        fresh: None,
        cut_short: None,
    };
    Ok(junit.write(done.exit(), &|| ci_junit(&checklist, &as_ci())))
}

fn read_case(path: &Path, which: &Which, tables: &Tables, color: bool) -> Result<Scenario, String> {
    let case = read(path, tables, color)?.without_sequence().by(which.strategy)?;
    if let Some(seed) = which.seed.filter(|seed| case.recorded.as_ref().is_none_or(|recorded| recorded.seed != *seed)) {
        let run = Subject::own(&case).run(Seed(seed), None);
        let Verdict::Violation(violation) = &run.verdict else {
            return Err(format!("error: seed {seed} of {} has no violation: {}\n", path.display(), run.verdict));
        };
        let saved = Cases::new(Path::new(OUT), render, *tables).save(&case, &run, &violation.signature());
        return read(&saved.map_err(|why| format!("error: {why}\n"))?, tables, color);
    }
    if case.recorded.is_none() {
        return Err(format!("error: {} is not a saved case: pass `--seed N`\n", case.path.display()));
    }
    note_stored_copies(std::slice::from_ref(&case));
    Ok(case)
}

fn report_addition(added: Result<Added, String>, name: Option<&str>, format: Format) -> io::Result<Exit> {
    let (text, path, is_new) = match added {
        Ok(Added::New(path)) => {
            let accept = command(&format!("regress refresh --accept fixed {}", quoted(&path)));
            (format!("added {}\n  next     after a fix, accept it: {accept}\n", path.display()), path, true)
        }
        Ok(Added::Known(path)) => {
            let unused = name.map_or(String::new(), |name| format!("; it was not added again as {name}"));
            (format!("an identical regression case already exists: {}{unused}\n", path.display()), path, false)
        }
        Err(why) => {
            tell(&why);
            return Ok(Exit::Usage);
        }
    };
    print(&format.select(&text, json!({ "case": path.display().to_string(), "added": is_new })))?;
    Ok(Exit::Pass)
}

/// Updates the records of cases as far as `accept` allows, and prints the result for each.
fn refresh(
    cases: &[Scenario],
    accept: Option<Accepted>,
    runs: Option<u64>,
    format: Format,
    tables: &Tables,
) -> io::Result<Exit> {
    let accept = match accept {
        None => Accept::Nothing,
        Some(Accepted::Fixed) => Accept::Fixed,
        Some(Accepted::Diverged) => Accept::Diverged,
        Some(Accepted::Cause) => Accept::Cause,
    };
    let (mut exit, mut results) = (Exit::Pass, Vec::new());
    for case in cases {
        let path = case.path.display().to_string();
        let (judged, renewed) = match regressions::refresh(case, accept, runs, tables) {
            Ok(refreshed) => refreshed,
            Err(why) => {
                tell(&why);
                exit = exit.or(Exit::Usage);
                results.push(json!({ "name": path, "update": "failed" }));
                continue;
            }
        };
        let (update, mut text) = match renewed {
            Renewed::Same => ("none", format!("up to date: {path}\n")),
            Renewed::Updated => ("updated", format!("updated: {path}\n")),
            Renewed::Closed => ("closed", format!("now expects a pass: {path}\n")),
            Renewed::Refused => ("refused", format!("not updated: {path}\n")),
        };
        if !matches!(renewed, Renewed::Same) || accept != Accept::Nothing {
            text += &format!("  result: {}\n", judged.sentence());
        }
        if matches!(renewed, Renewed::Refused) {
            let remedies = match judged.replayed.recorded.as_ref().map(|past| &past.faithful) {
                Some(Faithful::ByMeaning(matches)) if judged.advice().is_none() => {
                    [&matches.amiss[..], &matches.parted].concat()
                }
                _ => Vec::from_iter(judged.advice()),
            };
            text.extend(remedies.iter().map(|advice| format!("  {advice}\n")));
            exit = exit.or(judged.exit());
        }
        results.push(json!({ "name": path, "update": update, "result": judged.sentence() }));
        // Measuring a case can take minutes, so text is printed at once.
        if !format.is_json() {
            print(&text)?;
        }
    }
    print(&format.select("", json!({ "exit": exit.code(), "cases": results })))?;
    Ok(exit)
}
