//! `shaketable run --shard`: runs one part of a sweep, and writes its results into a file.

use std::io;

use serde_json::json;
use shaketable_core::cases::case_format;
use shaketable_core::execution::parallel::threads;
use shaketable_core::guard::interrupt;
use shaketable_core::output::atomic_file::write_atomic;
use shaketable_core::output::terminal::{print, tell};
use shaketable_core::runtime::identity::SystemIdentity;
use shaketable_core::scenario::tables::Tables;
use shaketable_core::sweep::case_store::Cases;
use shaketable_core::sweep::counts::Part;
use shaketable_core::sweep::shard::Shard;
use shaketable_core::sweep::{Swept, Task, count};
use shaketable_text::{Exit, counted};

use super::{Run, SeedArg};
use crate::commands::{refuse, warn};
use crate::options::{Format, Look};
use crate::output::progress::Progress;
use crate::shards::{Executable, Sheet, probes};

/// Returns the chosen shard. `None` for the whole sweep.
///
/// # Errors
/// If its index is unknown, or if it cannot run.
pub(super) fn chosen(args: &Run) -> Result<Option<Shard>, String> {
    let shard = args.part.chosen()?;
    match (&shard, &args.seeds) {
        (Some(_), Some(SeedArg::Random(count))) => Err(format!(
            "error: each shard would pick different random seeds: pass a fixed range, such as `--seeds 1000000..{}`\n",
            1_000_000_u64.saturating_add(*count)
        )),
        _ => Ok(shard),
    }
}

/// Runs one shard of these tasks, and writes its file.
///
/// # Errors
/// If the result cannot be printed.
pub(super) fn run(shard: Shard, tasks: Vec<Task<'_>>, args: &Run, look: &Look, tables: Tables) -> io::Result<Exit> {
    let executable = match Executable::current() {
        Ok(executable) => executable,
        Err(error) => return Ok(refuse(&error.into())),
    };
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
    let sheet = Sheet { shard, executable, probes, systems, parts };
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
    Ok(exit(&sheet.parts, done.failing))
}

/// Returns what the runs of one shard show by themselves. Whether the evidence suffices depends on
/// the other shards too, so `merge` judges that.
fn exit(parts: &[Part], failing: usize) -> Exit {
    if parts.iter().any(|part| part.counts.wavering.is_some()) {
        Exit::Nondeterministic
    } else if failing > 0 {
        Exit::Violation
    } else if parts.iter().any(|part| part.counts.inconclusive.is_some()) {
        Exit::Inconclusive
    } else if parts.iter().any(|part| part.counts.excess.is_some()) {
        Exit::NothingTested
    } else {
        Exit::Pass
    }
}
