//! The commands, each in one file with its arguments, and their shared helpers.

mod blame;
pub mod check;
mod ci;
mod completions;
mod demo;
mod diff;
pub mod dispatch;
mod explain;
mod function_coverage;
pub mod hunt;
mod list;
mod merge;
mod metrics;
mod new;
mod next_step;
pub mod overwrite;
mod regress;
mod replay;
mod run;
mod schema;
mod shrink;
mod trace;

use std::io;
use std::ops::Range;
use std::time::Instant;

use rand::RngExt;
use shaketable_core::guard::journal;
use shaketable_core::output::terminal::{print, stdout_style, tell};
use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::files::LoadError;
use shaketable_core::sweep::case_store::Cases;
use shaketable_core::sweep::counts::Part;
use shaketable_reports::documents::Document;
use shaketable_reports::documents::Pace;
use shaketable_sim::base::time::Span;
use shaketable_sim::check::Verdict;
use shaketable_text::{BEYOND_ASSUMPTIONS, Checklist, Exit, Summary};

use crate::options::{Details, Format, Look};
use crate::output::report_file::Report;
use crate::triage::Collector;

/// Prints why there is nothing to do, and returns the exit status.
fn refuse(trouble: &LoadError) -> Exit {
    match trouble {
        LoadError::Wrong(text) => {
            tell(text);
            Exit::Usage
        }
        LoadError::Nothing(text) => {
            tell(text);
            Exit::NothingTested
        }
    }
}

/// Writes the report of a sweep if one is wanted, prints the results, and returns the exit status.
///
/// # Errors
/// If the results cannot be printed.
fn report(
    (summary, checklist): (&Summary, &Checklist),
    pace: Option<Pace>,
    (file, collector, parts): (&Report, Collector, &[Part]),
    (format, details): (Format, &Details),
    look: &Look,
    exit: Exit,
) -> io::Result<Exit> {
    let written = file.write(|| Document::of_sweep(summary, checklist, pace, Some(&collector.sweep(summary, parts))));
    let exit = if written { exit } else { exit.or(Exit::Usage) };
    print(&match format {
        Format::Human => checklist.sweep_text(summary, details.details, stdout_style(look.color)),
        Format::Json => json_text(checklist.json(summary), exit),
    })?;
    Ok(exit)
}

/// Returns a result as JSON with the process's exit code, which an unwritten file can change.
fn json_text(mut result: serde_json::Value, exit: Exit) -> String {
    result["exit"] = exit.code().into();
    format!("{result:#}\n")
}

/// Returns the elapsed time.
fn elapsed(since: Instant) -> Span {
    Span::nanos(u64::try_from(since.elapsed().as_nanos()).unwrap_or(u64::MAX))
}

/// Prints a warning for each case that could not be saved.
fn warn(cases: &Cases) {
    for trouble in &cases.troubles {
        tell(&format!("warning: {trouble}\n"));
    }
}

/// Returns this many random seeds. They have few digits, because people copy them.
fn fresh(count: u64) -> Range<u64> {
    const KEY: &str = "first random seed";
    let first = journal::recall(KEY).and_then(|text| text.parse().ok());
    let first: u64 = first.unwrap_or_else(|| rand::rng().random_range(1_000_000..1_000_000_000_000));
    journal::keep_now(KEY, &first.to_string());
    first..first + count
}

/// Returns the error of a command that needs a failing run.
fn does_not_fail(scenario: &Scenario, seed: u64, verdict: &Verdict) -> String {
    let help = matches!(verdict, Verdict::AssumptionExceeded(_)).then(|| format!("  help: {BEYOND_ASSUMPTIONS}\n"));
    let ignored = || "  note: this command ignores `sequence` in [expect]\n".to_owned();
    let help = help.or_else(|| scenario.freedom.states("expect.sequence").then(ignored));
    format!("error: seed {seed} of {} does not fail: {verdict}\n{}", scenario.path.display(), help.unwrap_or_default())
}
