//! The entry point of a binary: parses the arguments, and runs the command under the guard.

use std::env;
use std::ffi::OsString;
use std::panic::{self, AssertUnwindSafe};
use std::process::ExitCode;

use clap::FromArgMatches;
use shaketable_core::execution::probe::serve_if_probe;
use shaketable_core::guard::{self, interrupt};
use shaketable_core::output::streams::Diverted;
use shaketable_core::output::terminal;
use shaketable_core::registry::{Registry, by_cargo_or_path};
use shaketable_core::scenario::tables::Tables;
use shaketable_histories::models;
use shaketable_reports::page::page;
use shaketable_text::{Exit, limit_width, set_command_prefix};

use crate::commands::dispatch::{Command, CommandLine, Extension, Session, parse, restarts};
use crate::options::{Look, hints};
use crate::output::progress::Show;
use crate::output::unoptimized;

/// Returns the tables of a binary that has the commands, and therefore writes pages.
pub fn tables(registry: Registry) -> Tables {
    Tables { page: Some(|run| page(run, None)), ..registry.tables() }
}

/// Returns whether a word is the name of a command.
pub fn is_command(word: &str, extension: Option<&dyn Extension>) -> bool {
    CommandLine { extension, has_demo: true }.declared().find_subcommand(word).is_some()
}

/// Runs the command that the arguments of the process name.
pub fn main(registry: Registry, extension: Option<&dyn Extension>) -> ExitCode {
    execute(registry, extension, &Vec::from_iter(env::args_os()))
}

/// Runs the command that these arguments name. The first is the name of the binary.
pub fn execute(mut registry: Registry, extension: Option<&dyn Extension>, words: &[OsString]) -> ExitCode {
    let name: &'static str = registry.called.take().unwrap_or_else(by_cargo_or_path).leak();
    let is_unoptimized = registry.is_unoptimized;
    let tables = tables(registry);
    models::register_own(tables.workloads, &tables.protocols[..tables.shipped]);
    set_command_prefix(name.to_owned());
    terminal::width().into_iter().for_each(limit_width);
    let command_line = CommandLine { extension, has_demo: tables.protocol("raft").is_some() && tables.shipped > 0 };
    let command = || command_line.for_arguments(words).name(name).bin_name(name);
    let matches = parse(&command, words).unwrap_or_else(|error| hints::improve(error, words, tables.full_build).exit());
    let look = Look::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    let own = Command::of(&matches);
    let restarts = match &own {
        Some(command) => restarts(command),
        None => extension.and_then(|extension| extension.restarts(&matches)),
    };
    if let Some(code) = serve_if_probe(tables).or_else(|| guard::supervise(restarts?, look.quiet)) {
        return code;
    }
    let _diverted = Diverted::new();
    if is_unoptimized && !look.quiet && look.progress != Show::None {
        unoptimized::note_if_long();
    }
    let session = Session { look, tables, command_line, guides: extension.map(Extension::guides) };
    let dispatch = || match (extension, own) {
        (Some(extension), own) => extension.dispatch(&session, &matches, own),
        (None, own) => session.dispatch(own.expect("only an extension has other commands")),
    };
    // Catches only panics of the program itself: those of runs are caught much earlier. The panic
    // has been printed with its location.
    let exit = panic::catch_unwind(AssertUnwindSafe(dispatch)).unwrap_or_else(|_| {
        terminal::tell("error: internal error: this is a bug in shaketable\n");
        Exit::Internal
    });
    interrupt::pass_on();
    ExitCode::from(exit.code())
}
