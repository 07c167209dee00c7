//! `shaketable shrink --table`: measures how small failures from random search can become.

use std::io;
use std::num::NonZeroUsize;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use shaketable_reports::{Exit, ShrinkRow, ShrinkTable, Side, Sought, Style, shrink_table_json, shrink_table_markdown};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::Span;
use shaketable_sim::check::Verdict;

use super::{Shrink, Wanted, budget, shrink_one};
use crate::cli::{Format, Look};
use crate::commands::refuse;
use crate::execution::failure::has_signature;
use crate::execution::parallel::{run_ordered, threads};
use crate::execution::run_once::Subject;
use crate::execution::runner::Outputs;
use crate::guard::interrupt;
use crate::input::selection::Selection;
use crate::output::destination::require_regular;
use crate::output::progress::Show;
use crate::output::terminal::{print, stderr_style, tell};
use crate::scenario::files::{read, read_all};
use crate::scenario::tables::Tables;
use crate::scenario::{Expected, Scenario};

/// Default folder for the smaller cases.
const OUT: &str = "shaketable-out/shrunk";

/// Measures the scenarios in `args`, and prints the table.
///
/// # Errors
/// If it cannot be printed.
pub(super) fn table(args: &Shrink, look: &Look, tables: &Tables) -> io::Result<Exit> {
    let scenarios = match read_all(&args.paths, tables, stderr_style(look.color) == Style::Color) {
        Ok(scenarios) => Vec::from_iter(scenarios.into_iter().map(Scenario::without_sequence)),
        Err(trouble) => return Ok(refuse(&trouble)),
    };
    let stop = interrupt::handle();
    let folder = args.to.clone().unwrap_or_else(|| PathBuf::from(OUT));
    let mut table = ShrinkTable { budget: args.lasting, rows: Vec::new(), not_found: Vec::new() };
    let mut exit = Exit::Pass;
    for scenario in scenarios {
        let scenario = match scenario.by(args.which.strategy) {
            Ok(scenario) => scenario,
            Err(why) => {
                tell(&why);
                return Ok(Exit::Usage);
            }
        };
        let Expected::Violation { signature, within_seeds } = scenario.expect.verdict.clone() else { continue };
        if !look.quiet && look.progress != Show::None {
            tell(&format!("{}\n", scenario.path.display()));
        }
        let threads = threads(args.jobs);
        let found = first_failing(&scenario, &signature, within_seeds, threads, stop);
        match found {
            _ if stop.load(Ordering::Relaxed) => break,
            None => table.not_found.push(scenario.path.display().to_string()),
            Some(seed) => match row(scenario, seed, &folder, args, look, tables, stop) {
                Ok(row) => table.rows.push(row),
                Err(why) => {
                    tell(&why);
                    exit = Exit::Internal;
                }
            },
        }
    }
    print(&match args.format {
        Format::Human => shrink_table_markdown(&table),
        Format::Json => format!("{:#}\n", shrink_table_json(&table)),
    })?;
    Ok(if stop.load(Ordering::Relaxed) { Exit::Interrupted } else { exit })
}

/// Returns the first seed that fails as the scenario expects.
fn first_failing(
    scenario: &Scenario,
    expected: &str,
    within: u64,
    threads: NonZeroUsize,
    stop: &AtomicBool,
) -> Option<u64> {
    let first = scenario.seeds.start;
    let mut found = None;
    let over = AtomicBool::new(false);
    run_ordered(
        &[within],
        threads,
        &over,
        |item| {
            let run = Subject { scenario, side: Side::Own }.run(Seed(first + item.place), None);
            let Verdict::Violation(violation) = &run.verdict else { return None };
            let sought = Sought { signature: expected.to_owned(), within, caught: None };
            sought.matches(&violation.signature()).then_some(run.seed.0)
        },
        |_, seed| {
            found = found.or(seed);
            if found.is_some() || stop.load(Ordering::Relaxed) {
                over.store(true, Ordering::Relaxed);
            }
            ControlFlow::Continue(())
        },
    );
    found
}

/// Shrinks one failing run, and replays the smaller case from its file.
fn row(
    scenario: Scenario,
    seed: u64,
    folder: &Path,
    args: &Shrink,
    look: &Look,
    tables: &Tables,
    stop: &AtomicBool,
) -> Result<ShrinkRow, String> {
    let protocol = Subject { scenario: &scenario, side: Side::Own }.protocol();
    let to = folder.join(Selection::of(&scenario.path).file.file_name().unwrap_or_default());
    require_regular(&to)?;
    let began = Instant::now();
    let wanted = Wanted { seed: Some(seed), to: Some(to.clone()), budget: budget(args, stop) };
    let look = Look { quiet: true, ..*look };
    let shrunk = shrink_one(scenario, wanted, &look, tables)?;
    let took = Span::nanos(u64::try_from(began.elapsed().as_nanos()).unwrap_or(u64::MAX));
    let left = read(&to, tables, false)?;
    let again = Subject { scenario: &left, side: Side::Own }.twice(Seed(shrunk.seed), Outputs::NONE);
    let recorded = left.recorded.as_ref().map(|recorded| recorded.digest);
    let exact =
        again.deterministic && recorded == Some(again.run.digest) && has_signature(&again.run, &shrunk.signature);
    Ok(ShrinkRow { protocol, seed, shrunk, took, exact })
}
