//! The commands, one file each, with their dispatcher and what several of them share.

mod blame;
mod bugs;
mod check;
mod ci;
#[cfg(feature = "protocols")]
mod demo;
mod diff;
mod hunt;
#[cfg(feature = "programs")]
mod inspect;
#[cfg(feature = "programs")]
mod maelstrom;
mod merge;
mod metrics;
mod new;
mod outputs;
#[cfg(feature = "protocols")]
mod placements;
mod regress;
mod replay;
mod run;
mod shard;
mod show;
mod shrink;
mod shrink_table;
mod trace;

use std::io;
use std::num::NonZeroUsize;
use std::ops::Range;
use std::thread;
use std::time::Instant;

use rand::RngExt;
use shaketable_reports::{Checklist, Exit, Pace, Summary};
use shaketable_sim::time::Span;

use crate::cases::case_store::Cases;
use crate::cli::{Cli, Command, Details, Format, Look, Report};
use crate::guard::{Restarts, journal};
use crate::output::terminal::{print, stdout_style, tell};
use crate::scenario::files::LoadError;
use crate::scenario::tables::Tables;

/// Runs the command that the arguments name.
pub(crate) fn dispatch(cli: Cli, tables: Tables) -> Exit {
    #[cfg(feature = "programs")]
    let cli = match maelstrom::write_scenarios(cli) {
        Ok(cli) => cli,
        Err(exit) => return exit,
    };
    if let Err(why) = outputs::spare_inputs(&cli.command, &tables) {
        tell(&why);
        return Exit::Usage;
    }
    let done = match &cli.command {
        #[cfg(feature = "protocols")]
        Command::Demo(args) => demo::demo(args, &cli.look, &tables),
        Command::New(args) => new::new(args),
        Command::Run(args) => run::run(args, &cli.look, tables),
        Command::Ci(args) => ci::ci(args, &cli.look, tables),
        Command::Regress { what } => regress::regress(what, &cli.look, &tables),
        Command::Check(args) => check::check(args, &cli.look),
        Command::Hunt(args) => hunt::hunt(args, &cli.look, tables),
        Command::Bugs(args) => bugs::bugs(args, &cli.look, &tables),
        #[cfg(feature = "protocols")]
        Command::Placements(args) => placements::placements(args),
        Command::Merge(args) => merge::merge(args, &cli.look, tables),
        Command::Replay(args) => replay::replay(args, &cli.look, &tables),
        Command::Trace(args) => trace::trace(args, &cli.look, &tables),
        #[cfg(feature = "programs")]
        Command::Inspect(args) => inspect::inspect(args, &cli.look, &tables),
        Command::Metrics(args) => metrics::metrics(args, &cli.look, &tables),
        Command::Diff(args) => diff::diff(args, &cli.look, &tables),
        Command::Shrink(args) if args.table => shrink_table::table(args, &cli.look, &tables),
        Command::Shrink(args) => shrink::shrink(args, &cli.look, &tables),
        Command::Blame(args) => blame::blame(args, &cli.look, &tables),
        Command::List(args) => show::list(args, &cli.look, &tables),
        Command::Explain { name } => show::explain(name, &tables),
        Command::Schema { program } => show::schema(&tables, *program),
        Command::Completions { shell } => show::completions(*shell),
    };
    done.unwrap_or_else(|error: io::Error| {
        tell(&format!("error: cannot write: {error}\n"));
        Exit::Usage
    })
}

/// Returns how the guard treats a command that ends abnormally. `None` if it needs no guard.
pub(crate) fn restarts(command: &Command) -> Option<Restarts> {
    match command {
        Command::New(_) | Command::Explain { .. } | Command::Schema { .. } | Command::Completions { .. } => None,
        #[cfg(feature = "programs")]
        Command::Inspect(_) => None,
        Command::Replay(args) if args.break_at.is_some() => None,
        Command::List(_) => Some(Restarts::Never),
        Command::Check(_) => Some(Restarts::PerInput),
        _ => Some(Restarts::Once),
    }
}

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
    file: &Report,
    (format, details): (Format, &Details),
    look: &Look,
) -> io::Result<Exit> {
    let written = file.write(|| summary.document_with(checklist, pace));
    print(&match format {
        Format::Human if details.details => checklist.human(summary, stdout_style(look.color)),
        Format::Human => checklist.brief(summary, stdout_style(look.color)),
        Format::Json => format!("{:#}\n", checklist.json(summary)),
    })?;
    Ok(if written { summary.exit() } else { summary.exit().or(Exit::Usage) })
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

/// Returns the number of threads: `--jobs`, or one per core. Results do not depend on it, so there
/// are never more than any system can start: 256, unless there are more cores.
pub(crate) fn threads(jobs: Option<NonZeroUsize>) -> NonZeroUsize {
    const MOST: NonZeroUsize = NonZeroUsize::new(256).expect("it is not 0");
    // If the number of cores is unknown, use one thread.
    let cores = thread::available_parallelism().unwrap_or(NonZeroUsize::MIN);
    jobs.map_or(cores, |jobs| jobs.min(cores.max(MOST)))
}

/// Returns this many random seeds. They have few digits, because people copy them.
fn fresh(count: u64) -> Range<u64> {
    const KEY: &str = "first random seed";
    let first = journal::recall(KEY).and_then(|text| text.parse().ok());
    let first: u64 = first.unwrap_or_else(|| rand::rng().random_range(1_000_000..1_000_000_000_000));
    journal::keep_now(KEY, &first.to_string());
    first..first + count
}
