//! `run --bin` and `hunt --bin`: replaces the arguments of `maelstrom test` with scenario files.

use std::path::{Path, PathBuf};

use shaketable_commands::commands::dispatch::selection::Selector;
use shaketable_commands::commands::dispatch::{Command, Session, refuse_arguments};
use shaketable_core::input::project::way_back;
use shaketable_core::output::atomic_file::write_anew;
use shaketable_core::output::terminal::{print, tell};
use shaketable_text::Exit;

use crate::commands::maelstrom_options::MaelstromTest;
use crate::commands::maelstrom_scenario::translate;

/// Writes the scenarios of a command with `--bin`, and makes them its input.
///
/// # Errors
/// The exit status, if nothing is left to do.
pub(super) fn write_scenarios(
    command: &mut Command,
    mut test: MaelstromTest,
    session: &Session<'_>,
) -> Result<(), Exit> {
    let selector = Selector::new(session);
    let (compose, selector) = match command {
        Command::Run(run) => (&mut run.compose, selector.comparing()),
        Command::Hunt(hunt) => (&mut hunt.compose, selector),
        _ => unreachable!("only these commands have `--bin`"),
    };
    let nodes = compose.nodes.take_if(|nodes| nodes.values.len() == 1);
    test.node_count = nodes.and_then(|nodes| nodes.values[0].parse().ok()).or(test.node_count);
    // The arguments belong to the node, so the options have no input.
    let checked = selector.each(Vec::new(), compose).and_then(|()| session.check_budget(command));
    checked.map_err(|error| refuse_arguments(&error))?;
    let (paths, out, has_seeds) = match command {
        Command::Run(run) => (&mut run.paths, &*run.out, run.seeds.is_some() || run.seed.is_some()),
        Command::Hunt(hunt) => (&mut hunt.paths, hunt.out.as_deref().unwrap_or(Path::new("shaketable-out")), true),
        _ => unreachable!("only these commands have `--bin`"),
    };
    let bin = test.bin.as_ref().expect("the command has `--bin`");
    let written = match test.test_count {
        Some(_) if has_seeds => Err("`--test-count` cannot be used with `--seed`, `--seeds` or `hunt`".to_owned()),
        _ => write(&test, (bin, paths), out, session.look.quiet),
    };
    match written {
        Ok(_) if test.print_scenario => Err(Exit::Pass),
        Ok(files) => {
            *paths = files;
            Ok(())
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
