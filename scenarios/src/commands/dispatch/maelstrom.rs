//! `run --bin` and `hunt --bin`: replaces the arguments of `maelstrom test` with scenario files.

use std::path::{Path, PathBuf};

use shaketable_reports::Exit;

use super::maelstrom_scenario::translate;
use super::{Cli, Command};
use crate::cli::maelstrom::MaelstromTest;
use crate::input::project::way_back;
use crate::output::atomic_file::write_anew;
use crate::output::terminal::{print, tell};

/// If the command has `--bin`, writes its scenarios and makes them the command's input.
///
/// # Errors
/// The exit status, if nothing is left to do.
pub(super) fn write_scenarios(mut cli: Cli) -> Result<Cli, Exit> {
    let (test, paths, out, has_seeds) = match &mut cli.command {
        Command::Run(run) => (&run.maelstrom, &mut run.paths, &*run.out, run.seeds.is_some() || run.seed.is_some()),
        Command::Hunt(hunt) => {
            (&hunt.maelstrom, &mut hunt.paths, hunt.out.as_deref().unwrap_or(Path::new("shaketable-out")), true)
        }
        _ => return Ok(cli),
    };
    let Some(bin) = &test.bin else { return Ok(cli) };
    let written = match test.test_count {
        Some(_) if has_seeds => Err("`--test-count` cannot be used with `--seed`, `--seeds` or `hunt`".to_owned()),
        _ => write(test, (bin, paths), out, cli.look.quiet),
    };
    match written {
        Ok(_) if test.print_scenario => Err(Exit::Pass),
        Ok(files) => {
            *paths = files;
            Ok(cli)
        }
        Err(why) => {
            tell(&format!("error: {why}\n"));
            Err(Exit::Usage)
        }
    }
}

/// Prints the scenario, or writes the scenarios into `out` and returns their files.
fn write(
    test: &MaelstromTest,
    (bin, words): (&Path, &[PathBuf]),
    out: &Path,
    quiet: bool,
) -> Result<Vec<PathBuf>, String> {
    let words: Option<Vec<String>> = words.iter().map(|word| word.to_str().map(str::to_owned)).collect();
    let words = words.ok_or("an argument for the binary is not valid UTF-8")?;
    let directory = if test.print_scenario { None } else { Some(way_back(out)?) };
    let translation = translate(test, (bin, words), directory.as_deref())?;
    translation.notes.iter().filter(|_| !quiet).for_each(|note| tell(&format!("note: {note}\n")));
    match &translation.scenarios[..] {
        [(_, text)] if test.print_scenario => {
            print(text).map(|()| Vec::new()).map_err(|error| format!("cannot write: {error}"))
        }
        _ if test.print_scenario => Err("`--print-scenario` needs a single consistency model".to_owned()),
        scenarios => {
            let files = scenarios.iter().map(|(name, text)| write_anew(out, name, text).map(|(file, _)| file));
            files.collect::<Result<_, _>>().map_err(|error| format!("cannot write to {}: {error}", out.display()))
        }
    }
}
