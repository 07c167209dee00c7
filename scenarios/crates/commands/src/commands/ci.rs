//! `shaketable ci`: runs the CI checks, and reports in the format of the CI engine.

use std::env;
use std::io::{self, Write};
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use clap::{Args, ValueEnum};
use shaketable_core::cases::case_format;
use shaketable_core::ci::{FreshSeeds, Options, ci as examine};
use shaketable_core::execution::parallel::threads;
use shaketable_core::guard::{self, interrupt};
use shaketable_core::input::selection::ComposeOptions;
use shaketable_core::output::atomic_file::{can_write, write_atomic};
use shaketable_core::output::destination;
use shaketable_core::output::terminal::{print, stderr_style, stdout_style, tell, unless_closed};
use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::files::read_own;
use shaketable_core::scenario::tables::Tables;
use shaketable_core::sweep::case_store::Cases;
use shaketable_reports::documents::Document;
use shaketable_reports::documents::Pace;
use shaketable_reports::junit::ci_junit;
use shaketable_sim::base::time::Span;
use shaketable_text::{Checklist, Ci, Exit, Style};

use super::{elapsed, refuse};
use crate::options::number::{number, number_in};
use crate::options::{Details, Look};
use crate::output::progress::Progress;
use crate::output::report_file::{Report, can_save_into};

#[derive(Args, Debug)]
pub struct CiArgs {
    /// Run the scenarios and regression cases in these files or directories
    #[arg(default_value = "scenarios", value_name = "FILE|DIR")]
    #[arg(default_value_if("compose_files", clap::builder::ArgPredicate::IsPresent, "."))]
    pub(crate) paths: Vec<PathBuf>,

    /// Stop after this time, such as `10min`
    ///
    /// The regression cases run first, then the seeds that each scenario states, and then fresh
    /// seeds. The result is inconclusive if the time runs out before all stated seeds have run.
    #[arg(long = "for", value_name = "TIME")]
    pub(crate) lasting: Option<Span>,

    /// Also run fresh seeds, which are derived from this text, such as a commit hash
    ///
    /// Only scenarios that are expected to pass get fresh seeds.
    #[arg(long, env = "SHAKETABLE_FRESH_FROM", value_parser = name_of_a_change, value_name = "TEXT")]
    pub(crate) fresh_from: Option<String>,

    /// Run at most this many fresh seeds of each scenario
    ///
    /// With `--for`, the default is as many as the time allows. Otherwise, it is as many seeds as
    /// the scenario states.
    #[arg(long, requires = "fresh_from", value_parser = number_in::<u64>(1..=1_000_000_000), value_name = "N")]
    pub(crate) fresh: Option<u64>,

    /// Simulate this many runs in parallel [default: one per core]
    ///
    /// The results do not depend on this number.
    #[arg(short, long, env = "SHAKETABLE_JOBS", value_parser = number::<NonZeroUsize>, value_name = "N")]
    pub(crate) jobs: Option<NonZeroUsize>,

    /// Choose the output format; with `SHAKETABLE_FORMAT=json`, the default is `json`
    #[arg(long, value_enum, default_value_t = default_format(), env = "SHAKETABLE_CI_FORMAT")]
    pub(crate) format: CiFormat,

    /// Write a JUnit XML report to this file, with a test case for each property of each scenario
    #[arg(long, value_name = "FILE")]
    pub(crate) junit: Option<PathBuf>,

    /// Write the results to this file, as one JSON object
    #[arg(long, value_name = "FILE")]
    pub(crate) json: Option<PathBuf>,

    /// Write a Markdown summary to this file [default with `--format github`: the job's step
    /// summary]
    #[arg(long, value_name = "FILE")]
    pub(crate) summary: Option<PathBuf>,

    /// Save the cases of failing runs in this directory
    #[arg(long, default_value = "shaketable-out", env = "SHAKETABLE_OUT", value_name = "DIR")]
    pub(crate) out: PathBuf,

    #[command(flatten)]
    pub(crate) details: Details,

    #[command(flatten)]
    pub(crate) report: Report,

    #[command(flatten)]
    pub(crate) compose: ComposeOptions,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum, Debug)]
pub(crate) enum CiFormat {
    /// Print text for people
    Human,
    /// Print JUnit XML
    Junit,
    /// Print one JSON object
    Json,
    /// Print text for people, and GitHub annotations for the lines of the scenario files
    Github,
}

/// Runs the CI checks on the files in `args`, and writes the results in all requested formats.
///
/// # Errors
/// If the results cannot be printed.
pub(super) fn ci(args: &CiArgs, look: &Look, tables: Tables) -> io::Result<Exit> {
    let scenarios = match read_own(&args.paths, &tables, stderr_style(look.color) == Style::Color) {
        Ok(scenarios) => Vec::from_iter(scenarios.into_iter().map(Scenario::with_faults_if_open)),
        Err(trouble) => return Ok(refuse(&trouble)),
    };
    let began = Instant::now();
    let threads = threads(args.jobs);
    let pace = move || Pace { elapsed: elapsed(began), threads: threads.get() as u64 };
    let files = output_files(args);
    // Find out now, and not after hours of work, whether the files can be written.
    if !try_each(&files, OutputFile::check) || !args.report.can_be_written() || !can_save_into(&args.out) {
        return Ok(Exit::Usage);
    }
    let deadline = args.lasting.and_then(|lasting| guard::deadline(Duration::from_nanos(lasting.as_nanos())));
    let fresh = args.fresh_from.as_deref().map(|from| FreshSeeds { from, most: args.fresh });
    let options = Options { threads, deadline, fresh, interrupt: interrupt::handle() };
    let mut cases = Cases::new(&args.out, case_format::render, tables);
    let mut progress = Progress::new(look.progress, look.quiet);
    let (mut done, checklist) = examine(&scenarios, &options, &mut cases, |done| progress.update(done));
    progress.finish();
    cases.draw(done.own.iter_mut().map(|examined| &mut examined.tested));
    if let Some(fresh) = &mut done.fresh {
        cases.draw(fresh.scenarios.iter_mut().map(|examined| &mut examined.tested));
    }
    cases.draw_regressions(&mut done.regressions);
    let pace = pace();
    for trouble in &cases.troubles {
        tell(&format!("warning: {trouble}\n"));
    }
    // Write files first: they are complete even if printing fails.
    let written = try_each(&files, |file| file.write(&(file.text)(&done, &checklist, pace)))
        & args.report.write(|| Document::of_ci(&done, &checklist, Some(pace)));
    let exit = if written { done.exit() } else { done.exit().or(Exit::Usage) };
    print(&printed(args, &done, &checklist, look, exit))?;
    Ok(exit)
}

/// `ci` has a variable of its own, because the other commands would reject `github`.
fn default_format() -> CiFormat {
    if env::var_os("SHAKETABLE_FORMAT").is_some_and(|format| format == "json") {
        CiFormat::Json
    } else {
        CiFormat::Human
    }
}

fn printed(args: &CiArgs, done: &Ci, checklist: &Checklist, look: &Look, exit: Exit) -> String {
    let (details, style) = (args.details.details, stdout_style(look.color));
    match args.format {
        CiFormat::Human => checklist.ci_human(done, details, style),
        CiFormat::Junit => ci_junit(checklist, done),
        CiFormat::Json => super::json_text(checklist.ci_json(done), exit),
        // GitHub takes the annotations out of the log. People read the rest.
        CiFormat::Github => checklist.ci_github_log(done, details, style),
    }
}

/// A requested file.
struct OutputFile {
    path: PathBuf,
    /// Renders its contents.
    text: fn(&Ci, &Checklist, Pace) -> String,
    /// Whether others write to the file, too. Its previous contents stay then.
    shared: bool,
}

impl OutputFile {
    /// Checks that the file can be written, before there is anything to write.
    fn check(&self) -> io::Result<()> {
        can_write(&self.path)
    }

    fn write(&self, text: &str) -> io::Result<()> {
        if self.shared {
            unless_closed(destination::append(&self.path)?.write_all(text.as_bytes()))
        } else {
            write_atomic(&self.path, text)
        }
    }
}

/// Returns the requested files.
fn output_files(args: &CiArgs) -> Vec<OutputFile> {
    let own = |path: &Option<PathBuf>, text| path.clone().map(|path| OutputFile { path, text, shared: false });
    let summary =
        |done: &Ci, checklist: &Checklist, pace: Pace| Document::of_ci(done, checklist, Some(pace)).markdown();
    let page = step_summary(args.format).filter(|_| args.summary.is_none());
    [
        own(&args.junit, |done, checklist, _| ci_junit(checklist, done)),
        own(&args.json, |done, checklist, _| format!("{:#}\n", checklist.ci_json(done))),
        own(&args.summary, summary),
        // The file has the summaries of other steps, too.
        page.map(|path| OutputFile { path, text: summary, shared: true }),
    ]
    .into_iter()
    .flatten()
    .collect()
}

/// Calls `with` for each of these files, and prints errors. Returns whether there was none.
fn try_each(files: &[OutputFile], with: impl Fn(&OutputFile) -> io::Result<()>) -> bool {
    let mut well = true;
    for file in files {
        if let Err(error) = with(file) {
            tell(&format!("error: cannot write {}: {error}\n", file.path.display()));
            well = false;
        }
    }
    well
}

/// Returns the file for the summary of the job step, if GitHub provides one.
fn step_summary(format: CiFormat) -> Option<PathBuf> {
    let path = env::var_os("GITHUB_STEP_SUMMARY").filter(|path| !path.is_empty())?;
    (format == CiFormat::Github).then(|| path.into())
}

/// Parses a text that identifies a change. An empty one, from a variable that is not set, would
/// give all changes the same seeds.
fn name_of_a_change(text: &str) -> Result<String, String> {
    match text.trim() {
        "" => Err("must not be empty: every change would get the same seeds".to_owned()),
        text if text.chars().any(char::is_control) => Err("must not contain control characters".to_owned()),
        text => Ok(text.to_owned()),
    }
}
