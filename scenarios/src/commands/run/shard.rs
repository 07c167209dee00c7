//! `shaketable run --shard`: runs one part of a sweep, and writes its results into a file.

use std::env;
use std::io;
use std::num::NonZeroU32;

use clap::Args;
use serde_json::json;
use shaketable_reports::{Exit, counted};

use super::{Run, SeedArg};
use crate::cases::case_format;
use crate::cli::number::{number, number_in};
use crate::cli::{Format, Look};
use crate::commands::warn;
use crate::guard::interrupt;
use crate::output::atomic_file::write_atomic;
use crate::output::progress::Progress;
use crate::output::terminal::{print, tell};
use crate::runtime::identity::SystemIdentity;
use crate::scenario::tables::Tables;
use crate::sweep::case_store::Cases;
use crate::sweep::parallel::threads;
use crate::sweep::shards::{Shard, Sheet, probes};
use crate::sweep::{Swept, Task, count};

/// Selects one shard of a sweep. By default, the whole sweep runs.
#[derive(Args, Debug)]
#[command(next_help_heading = "Shards")]
pub(crate) struct Part {
    /// Run one shard of the sweep, such as `3/16`, and write its results to a file for
    /// `shaketable merge`
    ///
    /// The exit code is 0 if the file is complete, even if some runs failed; `merge` reports the
    /// failures.
    #[arg(long, conflicts_with_all = ["shard_index", "shard_count"], value_name = "I/N")]
    pub(crate) shard: Option<Shard>,

    /// Environment variable that holds the shard index, such as `JOB_COMPLETION_INDEX`
    ///
    /// For batch systems that number their tasks.
    #[arg(long, requires = "shard_count", value_name = "VAR")]
    pub(crate) shard_index: Option<String>,

    /// Number of shards, such as `16`
    ///
    /// Do not read this from the batch system: a scheduler may report a different count to a
    /// resubmitted task.
    #[arg(long, requires = "shard_index", value_parser = number::<NonZeroU32>, value_name = "N")]
    pub(crate) shard_count: Option<NonZeroU32>,

    /// Value of the index variable for the first shard
    #[arg(long, default_value_t = 0, value_parser = number_in::<u32>(0..=1), value_name = "0|1")]
    pub(crate) shard_base: u32,
}

/// Returns the chosen shard. `None` for the whole sweep.
///
/// # Errors
/// If its index is unknown, or if it cannot run.
pub(super) fn chosen(args: &Run) -> Result<Option<Shard>, String> {
    let part = &args.part;
    let shard = match (part.shard, &part.shard_index, part.shard_count) {
        (None, Some(variable), Some(count)) => {
            let value = env::var(variable).ok();
            let index = index(variable, value.as_deref())?;
            let shard = Shard::new(index, part.shard_base, count);
            Some(shard.map_err(|wrong| format!("error: {variable} is {index}, but {wrong}\n"))?)
        }
        (shard, ..) => shard,
    };
    match (&shard, &args.seeds) {
        (Some(_), Some(SeedArg::Random(count))) => Err(format!(
            "error: each shard would pick different random seeds: pass a fixed range, such as `--seeds 1000000..{}`\n",
            1_000_000_u64.saturating_add(*count)
        )),
        _ => Ok(shard),
    }
}

fn index(variable: &str, value: Option<&str>) -> Result<u32, String> {
    let Some(value) = value else {
        let hint = match variable.parse::<u32>() {
            Ok(_) => ": pass the variable's name, without `$`",
            Err(_) => "",
        };
        return Err(format!("error: environment variable {variable} is not set or is not valid Unicode{hint}\n"));
    };
    value.trim().parse().map_err(|_| format!("error: {variable} is `{value}`, which is not a shard index\n"))
}

/// Runs one shard of these tasks, and writes its file.
///
/// # Errors
/// If the result cannot be printed.
pub(super) fn run(shard: Shard, tasks: Vec<Task<'_>>, args: &Run, look: &Look, tables: Tables) -> io::Result<Exit> {
    tasks.iter().for_each(|task| task.scenario.runtime.track_inputs());
    let probes = probes(tasks.iter().map(|task| (task.scenario, task.seeds.start)));
    let tasks: Vec<_> = tasks.into_iter().enumerate().map(|(place, task)| task.shared(place, shard)).collect();
    let mut cases = Cases::for_later(&args.out, case_format::render, tables);
    let mut progress = Progress::new(look.progress, look.quiet);
    let Swept { parts, done } =
        count(&tasks, threads(args.jobs), interrupt::handle(), &mut cases, |done| progress.update(done));
    progress.finish();
    warn(&cases);
    if done.left > 0 {
        tell(&format!("interrupted: shard {shard} wrote no file; run it again\n"));
        return Ok(Exit::Interrupted);
    }
    let mut systems: Vec<_> = tasks.iter().map(|task| task.scenario.runtime.identity()).collect();
    if let Some(changes) =
        tasks.iter().zip(&systems).find_map(|(task, system)| task.scenario.runtime.changes_since(system))
    {
        tell(&format!("error: the tested system changed while shard {shard} ran ({changes}); run it again\n"));
        return Ok(Exit::Nondeterministic);
    }
    if systems.iter().all(SystemIdentity::is_empty) {
        systems.clear();
    }
    let sheet = Sheet { shard, probes, systems, parts };
    let path = args.out.join(sheet.file_name());
    if let Err(error) = write_atomic(&path, &sheet.render()) {
        tell(&format!("error: cannot write {}: {error}\n", path.display()));
        return Ok(Exit::Usage);
    }
    let (sweep, file) = (format!("{:016x}", sheet.sweep()), path.display().to_string());
    print(&match args.format {
        Format::Human => {
            let failing = match done.failing {
                0 => String::new(),
                some => format!(", {} failing", counted(some as u64, "scenario")),
            };
            format!("shard {shard} of sweep {sweep}: {}{failing}\n{file}\n", counted(done.seeds, "seed"))
        }
        Format::Json => {
            let (number, of) = (shard.number(), shard.count());
            let told = json!({ "v": 1, "sweep": sweep, "shard": number, "of": of, "seeds": done.seeds, "failing": done.failing, "file": file });
            format!("{told:#}\n")
        }
    })?;
    Ok(Exit::Pass)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_index_is_a_number_in_a_variable_that_is_named() {
        assert_eq!(index("TASK", Some("3")), Ok(3));
        assert_eq!(index("TASK", Some("3\n")), Ok(3));
        for value in ["", "-1", "3.0", "three", "4294967296"] {
            assert!(index("TASK", Some(value)).unwrap_err().contains("not a shard index"), "{value}");
        }
        assert!(index("TASK", None).unwrap_err().contains("variable TASK is not set"));
        assert!(index("3", None).unwrap_err().contains("without `$`"));
    }
}
