//! `shaketable bugs`: measures the kill matrix.
//!
//! The matrix says which checks catch which planted bugs, and how soon.

use std::io;
use std::num::NonZeroUsize;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use clap::Args;
use shaketable_reports::{Exit, Matrix, Power, Row, Side, Style, markdown, matrix_json};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::check::Verdict;
use shaketable_sim::plan::CheckPlan;

use super::refuse;
use crate::cli::number::{number, number_in};
use crate::cli::{Format, Look, Search};
use crate::execution::parallel::{run_ordered, threads};
use crate::execution::run_once::Subject;
use crate::guard::interrupt;
use crate::output::report_file::Report;
use crate::output::terminal::{print, stderr_style, tell};
use crate::scenario::files::{SCENARIOS, read_all};
use crate::scenario::tables::Tables;
use crate::scenario::{Expected, Scenario, Strategy};

/// Folder of the scenarios with planted bugs, if they have one of their own.
pub(crate) const NEGATIVE: &str = "scenarios/negative";

#[derive(Args, Debug)]
pub(crate) struct Bugs {
    /// Scenario files that expect a violation, or directories that contain them
    #[arg(default_value = NEGATIVE, value_name = "FILE|DIR")]
    pub(crate) paths: Vec<PathBuf>,

    /// Number of independent sweeps; each figure in the table is their median
    #[arg(long, default_value_t = 20, value_parser = number_in::<u64>(1..=1_000_000), value_name = "N")]
    pub(crate) sweeps: u64,

    /// Maximum number of seeds per sweep with all checks enabled
    #[arg(long, default_value_t = 10_000, value_parser = number::<u64>, value_name = "N")]
    pub(crate) within: u64,

    /// Maximum number of seeds per sweep that checks only invariants or only the history
    #[arg(long, default_value_t = 500, value_parser = number::<u64>, value_name = "N")]
    pub(crate) within_alone: u64,

    /// Fault generation strategy
    #[arg(long, value_enum, default_value_t = Search::Drawn(Strategy::File), value_name = "HOW")]
    pub(crate) strategy: Search,

    /// Number of seeds to run in parallel [default: one per core]
    ///
    /// Does not affect the results.
    #[arg(short, long, env = "SHAKETABLE_JOBS", value_parser = number::<NonZeroUsize>, value_name = "N")]
    pub(crate) jobs: Option<NonZeroUsize>,

    /// Output format: a Markdown table, or one JSON object
    #[arg(long, value_enum, default_value_t = Format::Human, env = "SHAKETABLE_FORMAT")]
    pub(crate) format: Format,

    #[command(flatten)]
    pub(crate) report: Report,
}

/// Which checks are enabled.
#[derive(Clone, Copy)]
enum Checks {
    All,
    Invariants,
    History,
}

const CHECKS: [Checks; 3] = [Checks::All, Checks::Invariants, Checks::History];

/// Measures the scenarios in `args`, and prints the matrix.
///
/// # Errors
/// If it cannot be printed.
pub(super) fn bugs(args: &Bugs, look: &Look, tables: &Tables) -> io::Result<Exit> {
    // Without a folder for planted bugs, they are among the other scenarios.
    let usual = Path::new(NEGATIVE);
    let paths = if args.paths == [usual] && !usual.exists() && tables.carried.get().is_empty() {
        vec![PathBuf::from(SCENARIOS)]
    } else {
        args.paths.clone()
    };
    let mut scenarios = match read_all(&paths, tables, stderr_style(look.color) == Style::Color) {
        Ok(scenarios) => Vec::from_iter(scenarios.into_iter().map(Scenario::without_sequence)),
        Err(trouble) => return Ok(refuse(&trouble)),
    };
    if !args.report.can_be_written() {
        return Ok(Exit::Usage);
    }
    let stop = interrupt::handle();
    // Some scenarios expect a violation of the correct protocol, to show what it does not promise.
    // Those have no planted bug.
    scenarios.iter_mut().for_each(|scenario| scenario.strategy = args.strategy.strategy());
    let planted = scenarios.iter().filter(|scenario| scenario.bug.is_some());
    let negative = planted.filter(|scenario| matches!(scenario.expect.verdict, Expected::Violation { .. }));
    let negative: Vec<&Scenario> = negative.collect();
    if negative.is_empty() {
        tell("nothing to measure: none of these scenarios expects a violation from a planted bug\n");
    }
    let mut matrix =
        Matrix { sweeps: args.sweeps, within: (args.within, args.within_alone), rows: Vec::new(), left_out: 0 };
    for scenario in &negative {
        if !look.quiet {
            tell(&format!("{}\n", scenario.path.display()));
        }
        let [all, invariants, history] = CHECKS.map(|checks| measure(scenario, checks, args, stop));
        if stop.load(Ordering::Relaxed) {
            tell("interrupted: the scenario in progress is omitted\n");
            break;
        }
        let Expected::Violation { signature, .. } = &scenario.expect.verdict else { continue };
        let subject = Subject { scenario, side: Side::Own };
        matrix.rows.push(Row {
            bug: subject.protocol(),
            scenario: scenario.path.display().to_string(),
            expected: signature.clone(),
            all,
            invariants,
            history,
        });
    }
    matrix.left_out = (negative.len() - matrix.rows.len()) as u64;
    let written = args.report.write(|| matrix.document());
    print(&match args.format {
        Format::Human => markdown(&matrix),
        Format::Json => format!("{:#}\n", matrix_json(&matrix)),
    })?;
    let exit = match (stop.load(Ordering::Relaxed), matrix.rows.iter().all(|row| row.all.missed == 0)) {
        (true, _) => Exit::Interrupted,
        _ if matrix.rows.is_empty() => Exit::NothingTested,
        (_, true) => Exit::Pass,
        (_, false) => Exit::Violation,
    };
    Ok(if written { exit } else { exit.or(Exit::Usage) })
}

/// Runs independent sweeps of one scenario with some checks, each until its first violation.
fn measure(scenario: &Scenario, checks: Checks, args: &Bugs, stop: &AtomicBool) -> Power {
    let mut checked = scenario.clone();
    let check = &scenario.plan.check;
    let within = match checks {
        Checks::All => args.within,
        _ => args.within_alone,
    };
    checked.plan.check = match checks {
        Checks::All => check.clone(),
        Checks::Invariants => CheckPlan { linearizable: false, ..check.clone() },
        Checks::History => CheckPlan { invariants: Some(Vec::new()), ..check.clone() },
    };
    let step = args.within.max(args.within_alone);
    let bases: Vec<u64> = (0..args.sweeps).map(|sweep| scenario.seeds.start + sweep * step).collect();
    let caught = sweep(&checked, &bases, within, threads(args.jobs), stop);
    let mut power =
        Power { missed: caught.iter().filter(|caught| caught.is_none()).count() as u64, ..Power::default() };
    for Caught { seeds, signature } in caught.into_iter().flatten() {
        power.seeds.push(seeds);
        *power.signatures.entry(signature).or_default() += 1;
    }
    power.seeds.compact_sort();
    power
}

/// The first violation of a sweep.
struct Caught {
    /// Number of seeds until then, with the one that failed.
    seeds: u64,
    signature: String,
}

/// Runs sweeps whose seeds are independent of each other.
fn sweep(
    scenario: &Scenario,
    bases: &[u64],
    within: u64,
    threads: NonZeroUsize,
    stop: &AtomicBool,
) -> Vec<Option<Caught>> {
    let subject = Subject { scenario, side: Side::Own };
    let mut caught: Vec<_> = bases.iter().map(|_| None).collect();
    run_ordered(
        &vec![within; bases.len()],
        threads,
        stop,
        |item| match subject.run(Seed(bases[item.lane] + item.place), None).verdict {
            Verdict::Violation(violation) => Some(violation.signature()),
            _ => None,
        },
        |item, violated| match violated {
            None => ControlFlow::Continue(()),
            Some(signature) => {
                caught[item.lane] = Some(Caught { seeds: item.place + 1, signature });
                ControlFlow::Break(())
            }
        },
    );
    caught
}
