//! Lists each option of the whole program in the help of the commands that use it.
//!
//! Every command accepts these options, before or after its name, so that a script can pass the
//! same ones to all commands.

use std::ffi::OsString;

use clap::builder::Resettable;
use clap::error::ErrorKind;
use clap::{Arg, ArgMatches, Command, CommandFactory, Subcommand};

use super::groups::{grouped, without_maelstrom_help};
use super::{Extension, Root};

/// The commands that simulate many runs.
const SEARCHES: &[&str] =
    &["test", "run", "hunt", "ci", "shrink", "blame", "diff", "regress add", "regress run", "regress refresh"];

/// The other commands that show the events of runs.
const VIEWS: &[&str] = &["merge", "replay", "trace", "inspect"];

/// The headings of the options that only a back end gives a meaning.
const PROGRAM_HEADINGS: [&str; 2] = ["Programs", "Compose files"];

/// Returns whether a command, such as `regress add`, uses the option with this id.
fn uses(command: &str, option: &str) -> bool {
    let is_among = |names: &[&str]| names.contains(&command);
    match option {
        "snapshot_memory" => is_among(SEARCHES),
        "payloads" | "no_payloads" => is_among(SEARCHES) || is_among(VIEWS),
        "progress" => is_among(SEARCHES) || is_among(&["demo", "inspect"]),
        "quiet" => is_among(SEARCHES) || is_among(VIEWS) || is_among(&["demo", "metrics", "list"]),
        "color" => !is_among(&["new", "regress", "explain", "schema", "completions"]),
        _ => unreachable!("no command uses `{option}`"),
    }
}

/// The commands and options of a binary.
#[derive(Clone, Copy)]
pub struct CommandLine<'a> {
    pub extension: Option<&'a dyn Extension>,
    /// Whether it has the protocol that `demo` uses.
    pub has_demo: bool,
}

impl CommandLine<'_> {
    pub(crate) fn declared(self) -> Command {
        let commands = super::Command::augment_subcommands(Command::new(""));
        let commands = commands.get_subcommands().filter(|command| self.has_demo || command.get_name() != "demo");
        let program = Root::command().subcommands(commands.cloned());
        match self.extension {
            Some(extension) => extension.extend(program),
            None => program,
        }
    }

    /// Returns the command line with the help that these arguments should get.
    pub fn for_arguments(self, words: &[OsString]) -> Command {
        without_maelstrom_help(grouped(self.full()), words)
    }

    /// Returns the command line, in which each command shows only the options that it uses.
    pub fn full(self) -> Command {
        let program = self.declared();
        let mut shared = Vec::from_iter(program.get_arguments().filter(|it| it.is_global_set()).cloned());
        // The options of the display end each help.
        shared.sort_by_key(|option| option.get_help_heading() == Some("Display"));
        let program = program.mut_args(|option| option.hide(true));
        program.mut_subcommands(|command| self.with_used_options(command, "", &shared))
    }

    /// A command's own copy of a global option takes the place of the hidden one.
    fn with_used_options(self, command: Command, parent: &str, shared: &[Arg]) -> Command {
        let name = format!("{parent}{}", command.get_name());
        let used = shared.iter().filter(|option| uses(&name, option.get_id().as_str()));
        let command = command.args(used.map(|option| option.clone().display_order(usize::MAX)));
        let command = command.mut_args(|option| {
            let needs_programs = option.get_help_heading().is_some_and(|heading| PROGRAM_HEADINGS.contains(&heading));
            if needs_programs && self.extension.is_none() { option.hide(true) } else { option }
        });
        command.mut_subcommands(|inner| self.with_used_options(inner, &format!("{name} "), shared))
    }
}

/// Parses the arguments. An empty variable counts as unset. `SHAKETABLE_FORMAT` is only a default,
/// so it gives way to an option that has no JSON output.
///
/// # Errors
/// If the arguments are invalid, or ask for the help or the version.
pub(crate) fn parse(command: &dyn Fn() -> Command, words: &[OsString]) -> Result<ArgMatches, clap::Error> {
    let is_empty = |option: &Arg| option.get_env().and_then(std::env::var_os).is_some_and(|value| value.is_empty());
    let command = || without_variables(command(), &is_empty);
    command().try_get_matches_from(words).or_else(|error| match error.kind() {
        ErrorKind::ArgumentConflict => {
            without_variables(command(), &|option| option.get_id() == "format").try_get_matches_from(words)
        }
        _ => Err(error),
    })
}

fn without_variables(command: Command, is_ignored: &dyn Fn(&Arg) -> bool) -> Command {
    let command = command.mut_args(|option| if is_ignored(&option) { option.env(Resettable::Reset) } else { option });
    command.mut_subcommands(|inner| without_variables(inner, is_ignored))
}
