//! `shaketable run`: runs scenarios over many seeds, and compares results with expectations.

use std::collections::BTreeMap;
use std::io;
use std::num::NonZeroUsize;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::Instant;

use clap::Args;
use serde_json::{Value, json};
use shaketable_core::cases::case_format;
use shaketable_core::cases::regress::replay_in_sweep;
use shaketable_core::ci::properties::as_ci;
use shaketable_core::execution::parallel::threads;
use shaketable_core::input::selection::ComposeOptions;
use shaketable_core::output::atomic_file::{can_write, write_atomic};
use shaketable_core::output::terminal::{print, stderr_style, tell};
use shaketable_core::scenario::files::{LoadError, read_rows};
use shaketable_core::scenario::load::{parse_seeds, select_columns};
use shaketable_core::scenario::render::render_drawn;
use shaketable_core::scenario::strategy::note_ignored_choices;
use shaketable_core::scenario::tables::Tables;
use shaketable_core::scenario::{Scenario, Strategy};
use shaketable_core::sweep::case_store::Cases;
use shaketable_core::sweep::counts::Terms;
use shaketable_core::sweep::{Choice, Task, checklist};
use shaketable_reports::documents::Pace;
use shaketable_reports::junit::ci_junit;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::Span;
use shaketable_sim::result::remark::{Remark, RemarkClass};
use shaketable_text::{Exit, FEW, Style, command, counted};

use super::function_coverage::FunctionCoverage;
use super::{elapsed, fresh, refuse, report, warn};
use crate::options::number::{number, number_in};
use crate::options::shard::Part;
use crate::options::{Details, Format, Look};
use crate::output::junit::Junit;
use crate::output::progress::Progress;
use crate::output::report_file::{Report, can_save_into};
use crate::triage::{Baseline, Collector};

mod limits;
mod shard;

#[derive(Args, Debug)]
pub struct Run {
    /// Run the scenarios in these files or directories
    #[arg(default_value = "scenarios", value_name = "FILE|DIR")]
    #[arg(default_value_ifs([("compose_files", clap::builder::ArgPredicate::IsPresent, ".")]))]
    pub paths: Vec<PathBuf>,

    /// Run these seeds instead of those in the files: `0..1000` is the seeds 0 to 999, and
    /// `random:1000` is 1,000 random ones
    ///
    /// The goals in a file's `reach` are required only if at least half as many seeds run as the
    /// file states.
    #[arg(long, value_parser = parse_choice, value_name = "SEEDS")]
    pub seeds: Option<SeedArg>,

    /// Run only this seed, such as `7`
    #[arg(long, conflicts_with = "seeds", value_parser = number_in::<u64>(0..=u64::MAX - 1), value_name = "N")]
    pub seed: Option<u64>,

    /// Start no further seed after this much time, such as `10min`
    ///
    /// If the time runs out before all seeds have run and none has failed, the result is
    /// inconclusive. With `--seeds random:N`, the seeds that have run decide the result instead.
    #[arg(long = "for", conflicts_with_all = ["shard", "shard_index"], value_name = "TIME")]
    pub(crate) lasting: Option<Span>,

    /// Stop at the first unexpected violation
    #[arg(long, conflicts_with_all = ["shard", "shard_index"])]
    pub(crate) fail_fast: bool,

    /// Generate faults with this strategy
    #[arg(long, value_enum, default_value_t, value_name = "HOW")]
    pub(crate) strategy: Strategy,

    /// Run every seed twice to detect nondeterminism [default: only the failing seeds, and one in
    /// 64 of the others]
    #[arg(long)]
    pub(crate) twice: bool,

    /// Show these figures in the table, such as `failover,max failover,p50:clients`
    ///
    /// `explain columns` lists the figures. This option replaces the key `columns` of the files.
    #[arg(long, value_delimiter = ',', value_name = "FIGURES")]
    pub(crate) columns: Vec<String>,

    /// Print the settings and faults that this seed generates as a scenario file, and do not run it
    #[arg(long, conflicts_with_all = ["seeds", "seed", "function_coverage"], value_parser = number_in::<u64>(0..=u64::MAX - 1), value_name = "N")]
    pub(crate) explain_seed: Option<u64>,

    /// Simulate this many runs in parallel [default: one per core]
    ///
    /// The results do not depend on this number.
    #[arg(short, long, env = "SHAKETABLE_JOBS", value_parser = number::<NonZeroUsize>, value_name = "N")]
    pub(crate) jobs: Option<NonZeroUsize>,

    /// Choose the output format
    #[arg(long, value_enum, default_value_t = Format::Human, env = "SHAKETABLE_FORMAT")]
    pub(crate) format: Format,

    #[command(flatten)]
    pub(crate) details: Details,

    /// Save the cases and HTML pages of failing runs in this directory
    ///
    /// A page is written for each of the first twenty reported violations. With `--shard`, the
    /// shard file is written here.
    #[arg(long, default_value = "shaketable-out", env = "SHAKETABLE_OUT", value_name = "DIR")]
    pub out: PathBuf,

    /// Write each run's digest to this file, for comparison with another sweep
    #[arg(long, value_name = "FILE", conflicts_with_all = ["shard", "shard_index"])]
    pub(crate) digests: Option<PathBuf>,

    #[command(flatten)]
    pub(crate) report: Report,

    #[command(flatten)]
    pub(crate) junit: Junit,

    #[command(flatten)]
    pub(crate) baseline: Baseline,

    #[command(flatten)]
    pub(crate) functions: FunctionCoverage,

    #[command(flatten)]
    pub(crate) part: Part,

    #[command(flatten)]
    pub compose: ComposeOptions,
}

/// Value of `--seeds`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum SeedArg {
    /// A range of seeds.
    Range(Range<u64>),
    /// This many fresh seeds, which are drawn at random.
    Random(u64),
}

fn parse_choice(text: &str) -> Result<SeedArg, String> {
    match text.trim().strip_prefix("random:") {
        Some(count) => match number(count) {
            Ok(count @ 1..=1_000_000_000_000) => Ok(SeedArg::Random(count)),
            _ => Err("expected a number of random seeds, such as `random:1000`".to_owned()),
        },
        None => parse_seeds(text).map(SeedArg::Range),
    }
}

/// Returns what a seed generates from each scenario.
fn explain_seed(scenarios: &[Scenario], seed: Seed, format: Format) -> String {
    let texts = scenarios.iter().map(|scenario| (scenario, render_drawn(scenario, seed)));
    if format == Format::Human {
        return texts.map(|(_, text)| text).collect();
    }
    let entry = |(scenario, text): (&Scenario, String)| {
        let configuration = toml::from_str::<Value>(&text).unwrap_or_default();
        json!({ "scenario": scenario.path.display().to_string(), "configuration": configuration, "text": text })
    };
    format!("{:#}\n", json!({ "v": 1, "seed": seed.0, "scenarios": texts.map(entry).collect::<Vec<_>>() }))
}

/// Runs the scenarios in `args`, or one shard of the sweep, and prints the results.
///
/// # Errors
/// If the results cannot be printed.
pub(super) fn run(args: &Run, look: &Look, tables: Tables) -> io::Result<Exit> {
    let shard = match shard::chosen(args) {
        Ok(shard) => shard,
        Err(wrong) => return Ok(refuse(&LoadError::Wrong(wrong))),
    };
    let (mut scenarios, invalid_rows) = match read_rows(&args.paths, &tables, stderr_style(look.color) == Style::Color)
    {
        // A merge would not notice the missing rows.
        Ok((_, invalid)) if !invalid.is_empty() && (shard.is_some() || args.explain_seed.is_some()) => {
            return Ok(refuse(&LoadError::Wrong(invalid.join("\n"))));
        }
        Ok(read) => read,
        Err(trouble) => return Ok(refuse(&trouble)),
    };
    invalid_rows.iter().for_each(|error| tell(&format!("{error}\n")));
    if let Err(wrong) = select_columns(&mut scenarios, &args.columns) {
        return Ok(refuse(&LoadError::Wrong(wrong)));
    }
    scenarios.iter_mut().for_each(|scenario| scenario.strategy = args.strategy);
    scenarios.iter_mut().for_each(|scenario| scenario.twice |= args.twice);
    if let Some(seed) = args.explain_seed {
        return print(&explain_seed(&scenarios, Seed(seed), args.format)).map(|()| Exit::Pass);
    }
    note_ignored_choices(&scenarios);
    let choice = choose(args, look);
    let mut tasks: Vec<_> =
        scenarios.iter().map(|scenario| Task::new(scenario, &choice).with_replay(replay_in_sweep)).collect();
    tasks.iter_mut().for_each(|task| task.fails_fast = args.fail_fast);
    if !can_save_into(&args.out) || !args.functions.start(&scenarios, &tables) {
        return Ok(Exit::Usage);
    }
    if let Some(shard) = shard {
        if args.report.report.is_some() || args.junit.junit.is_some() {
            let merge = command(if args.junit.junit.is_some() { "merge --junit FILE" } else { "merge --report FILE" });
            let wrong =
                format!("error: a shard cannot write a report: use `{merge}` for a report of the whole sweep\n");
            return Ok(refuse(&LoadError::Wrong(wrong)));
        }
        let exit = shard::run(shard, tasks, args, look, tables)?;
        return Ok(if args.functions.write(&tables) { exit } else { exit.or(Exit::Usage) });
    }
    if !args.report.can_be_written() {
        return Ok(Exit::Usage);
    }
    if let Some((file, Err(error))) = args.digests.as_ref().map(|file| (file, can_write(file))) {
        return Ok(refuse(&LoadError::Wrong(format!("error: cannot write {}: {error}\n", file.display()))));
    }
    let collector = match Collector::new((&args.report, &args.baseline), &args.out, tables, look.quiet) {
        Ok(collector) => collector,
        Err(error) => return Ok(refuse(&error)),
    };
    if args.report.report.is_some() {
        scenarios.iter().for_each(|scenario| scenario.runtime.track_inputs());
    }
    let began = Instant::now();
    let mut cases = Cases::new(&args.out, case_format::render, tables);
    cases.digests = args.digests.as_ref().map(|_| BTreeMap::new());
    let mut progress = Progress::new(look.progress, look.quiet);
    progress.begin(&announced(&tasks));
    let mut swept = limits::count_within(args, &tasks, &mut cases, &mut progress);
    for part in swept.parts.iter_mut().filter(|_| !invalid_rows.is_empty()) {
        let (reason, remedy) = ("the invalid rows of the comparison", "correct the values of `--set`");
        Remark::new(RemarkClass::Gap, "invalid-rows", reason, remedy).add_to(&mut part.counts.coverage);
    }
    let (checklist, parts) = (checklist(&swept.parts), swept.parts.clone());
    let mut summary = swept.judge(&mut cases);
    progress.finish();
    // The other outputs name the page of every violation.
    let is_brief = args.format == Format::Human && !args.details.details && args.report.report.is_none();
    let shown = checklist.shows_violations(&summary.scenarios);
    cases.draw_some(summary.scenarios.iter_mut().zip(shown.into_iter().map(|is_shown| is_shown || !is_brief)));
    warn(&cases);
    if let (Some(file), Some(digests)) = (&args.digests, &cases.digests) {
        let line =
            |((path, seed), digest): (&(PathBuf, u64), &u64)| format!("{} {seed} {digest:016x}\n", path.display());
        if let Err(error) = write_atomic(file, &digests.iter().map(line).collect::<String>()) {
            return Ok(refuse(&LoadError::Wrong(format!("error: cannot write {}: {error}\n", file.display()))));
        }
    }
    let collector = collector.with_scenarios(&scenarios);
    let pace = Pace { elapsed: elapsed(began), threads: threads(args.jobs).get() as u64 };
    let text = |terms: &Terms| {
        let own = scenarios.iter().find(|scenario| scenario.path == Path::new(&terms.name));
        own.map(|scenario| scenario.text.clone()).unwrap_or_default()
    };
    let exit = args.junit.write(summary.exit(), &|| ci_junit(&checklist, &as_ci(&parts, &summary, &text)));
    let exit = if args.functions.write(&tables) && invalid_rows.is_empty() { exit } else { exit.or(Exit::Usage) };
    let exit = report(
        (&summary, &checklist),
        Some(pace),
        (&args.report, collector, &parts),
        (args.format, &args.details),
        look,
        exit,
    )?;
    if !invalid_rows.is_empty() {
        tell("error: some rows of the comparison are invalid, and did not run; see above\n");
    }
    Ok(exit)
}

/// Announces a sweep of many scenarios. Empty for a few.
fn announced(tasks: &[Task<'_>]) -> String {
    let seeds = tasks.iter().fold(0, |sum: u64, task| sum.saturating_add(task.len()));
    match tasks.len() {
        0..=FEW => String::new(),
        many => format!(
            "{many} scenarios with up to {}; completed results are kept if you interrupt\n",
            counted(seeds, "seed")
        ),
    }
}

fn choose(args: &Run, look: &Look) -> Choice {
    match (&args.seeds, args.seed) {
        (_, Some(seed)) => Choice::Range(seed..seed.saturating_add(1)),
        (Some(SeedArg::Range(range)), None) => Choice::Range(range.clone()),
        (Some(SeedArg::Random(count)), None) => {
            let range = fresh(*count);
            if !look.quiet {
                tell(&format!("seeds {}..{}\n", range.start, range.end));
            }
            Choice::Range(range)
        }
        (None, None) => Choice::File,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeds_are_a_range_or_a_number_of_fresh_ones() {
        assert_eq!(parse_choice("3..9"), Ok(SeedArg::Range(3..9)));
        assert_eq!(parse_choice("random:1_000"), Ok(SeedArg::Random(1_000)));
        for text in ["random:0", "random:", "random:x", "random", "9..3", "random:2000000000000"] {
            assert!(parse_choice(text).is_err(), "{text} was read as seeds");
        }
    }
}
