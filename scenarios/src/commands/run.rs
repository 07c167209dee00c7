//! `shaketable run`: runs scenarios over many seeds, and compares results with expectations.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::time::Instant;

use shaketable_reports::{Exit, FEW, Pace, Style, command, counted};
use shaketable_sim::rng::Seed;

use super::{elapsed, fresh, refuse, report, shard, threads, warn};
use crate::cases::case_format;
use crate::cases::case_store::Cases;
use crate::cli::{self, Look, SeedArg};
use crate::output::atomic_file::{can_write, write_atomic};
use crate::output::interrupt;
use crate::output::progress::Progress;
use crate::output::report_file::can_save_into;
use crate::output::terminal::{print, stderr_style, tell};
use crate::scenario::files::{LoadError, read_all};
use crate::scenario::tables::Tables;
use crate::sweep::{Choice, Task, checklist, count};

/// Runs the scenarios in `args`, or one shard of the sweep, and prints the results.
///
/// # Errors
/// If the results cannot be printed.
pub(super) fn run(args: &cli::Run, look: &Look, tables: Tables) -> io::Result<Exit> {
    let shard = match shard::chosen(args) {
        Ok(shard) => shard,
        Err(wrong) => return Ok(refuse(&LoadError::Wrong(wrong))),
    };
    let mut scenarios = match read_all(&args.paths, &tables, stderr_style(look.color) == Style::Color) {
        Ok(scenarios) => scenarios,
        Err(trouble) => return Ok(refuse(&trouble)),
    };
    scenarios.iter_mut().for_each(|scenario| scenario.strategy = args.strategy);
    scenarios.iter_mut().for_each(|scenario| scenario.twice |= args.twice);
    if let Some(seed) = args.explain_seed {
        for scenario in &scenarios {
            print(&case_format::render_drawn(scenario, Seed(seed)))?;
        }
        return Ok(Exit::Pass);
    }
    let choice = choose(args, look);
    let tasks: Vec<_> = scenarios.iter().map(|scenario| Task::new(scenario, &choice)).collect();
    if !can_save_into(&args.out) {
        return Ok(Exit::Usage);
    }
    if let Some(shard) = shard {
        if args.report.report.is_some() {
            let merge = command("merge --report FILE");
            let wrong =
                format!("error: a shard cannot write a report: use `{merge}` for a report of the whole sweep\n");
            return Ok(refuse(&LoadError::Wrong(wrong)));
        }
        return shard::run(shard, tasks, args, look, tables);
    }
    if !args.report.can_be_written() {
        return Ok(Exit::Usage);
    }
    if let Some((file, Err(error))) = args.digests.as_ref().map(|file| (file, can_write(file))) {
        return Ok(refuse(&LoadError::Wrong(format!("error: cannot write {}: {error}\n", file.display()))));
    }
    let began = Instant::now();
    let mut cases = Cases::new(&args.out, case_format::render, tables);
    cases.digests = args.digests.as_ref().map(|_| BTreeMap::new());
    let mut progress = Progress::new(look.progress, look.quiet);
    progress.begin(&announced(&tasks));
    let swept = count(&tasks, threads(args.jobs), interrupt::handle(), &mut cases, |done| progress.update(done));
    let checklist = checklist(&swept.parts);
    let mut summary = swept.judge(&mut cases);
    progress.finish();
    cases.draw(summary.scenarios.iter_mut());
    warn(&cases);
    if let (Some(file), Some(digests)) = (&args.digests, &cases.digests) {
        let line =
            |((path, seed), digest): (&(PathBuf, u64), &u64)| format!("{} {seed} {digest:016x}\n", path.display());
        if let Err(error) = write_atomic(file, &digests.iter().map(line).collect::<String>()) {
            return Ok(refuse(&LoadError::Wrong(format!("error: cannot write {}: {error}\n", file.display()))));
        }
    }
    let pace = Pace { elapsed: elapsed(began), threads: threads(args.jobs).get() as u64 };
    report((&summary, &checklist), Some(pace), &args.report, (args.format, &args.details), look)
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

fn choose(args: &cli::Run, look: &Look) -> Choice {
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
