//! Lists each option of the whole program in the help of the commands that use it.
//!
//! Every command accepts these options, before or after its name, so that a script can pass the
//! same ones to all commands.

use std::ffi::OsString;

use clap::builder::Resettable;
use clap::error::ErrorKind;
use clap::{Arg, ArgMatches, Command, CommandFactory};

use super::Cli;

/// The commands that simulate many runs.
const SEARCHES: &[&str] =
    &["test", "run", "hunt", "ci", "shrink", "blame", "diff", "regress add", "regress run", "regress refresh"];

/// The other commands that show the events of runs.
const VIEWS: &[&str] = &["merge", "replay", "trace", "inspect"];

/// The headings of the options that need the feature `programs`.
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

/// Returns the command line, in which each command shows only the options that it uses.
pub(super) fn command_line() -> Command {
    let program = Cli::command();
    let mut shared = Vec::from_iter(program.get_arguments().filter(|it| it.is_global_set()).cloned());
    // The options of the display end each help.
    shared.sort_by_key(|option| option.get_help_heading() == Some("Display"));
    let program = program.mut_args(|option| option.hide(true));
    program.mut_subcommands(|command| with_used_options(command, "", &shared))
}

/// A command's own copy of a global option takes the place of the hidden one.
fn with_used_options(command: Command, parent: &str, shared: &[Arg]) -> Command {
    let name = format!("{parent}{}", command.get_name());
    let used = shared.iter().filter(|option| uses(&name, option.get_id().as_str()));
    let command = command.args(used.map(|option| option.clone().display_order(usize::MAX)));
    let command = command.mut_args(|option| {
        let needs_programs = option.get_help_heading().is_some_and(|heading| PROGRAM_HEADINGS.contains(&heading));
        if needs_programs && !cfg!(feature = "programs") { option.hide(true) } else { option }
    });
    command.mut_subcommands(|inner| with_used_options(inner, &format!("{name} "), shared))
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

#[cfg(all(test, feature = "programs"))]
mod tests {
    use clap::FromArgMatches;

    use super::*;

    fn help(name: &str) -> String {
        let words = ["shaketable"].into_iter().chain(name.split_whitespace()).chain(["--help"]);
        command_line().try_get_matches_from(words).expect_err("the help").to_string()
    }

    #[test]
    fn the_help_shows_only_the_options_that_a_command_uses() {
        let options = ["--snapshot-memory", "--no-payloads", "--progress", "--quiet", "--color"];
        for (command, first) in
            [("hunt", 0), ("regress run", 0), ("inspect", 1), ("metrics", 3), ("check", 4), ("explain", 5), ("", 5)]
        {
            let help = help(command);
            assert_eq!(Vec::from_iter(options.into_iter().filter(|it| help.contains(it))), options[first..], "{help}");
        }
        let help = help("run");
        let (_, programs) = help.split_once("\nPrograms:\n").expect("the heading");
        let section = Vec::from_iter(programs.lines().take_while(|line| line.is_empty() || line.starts_with(' ')));
        for option in ["--function-coverage", "--snapshot-memory", "--no-payloads", "--payloads"] {
            assert!(section.iter().any(|line| line.trim_start().starts_with(option)), "{option}: {help}");
        }
    }

    #[test]
    fn every_command_accepts_them_before_and_after_its_name() {
        const OPTIONS: &str = "-q --color never --progress none --no-payloads --snapshot-memory 0";
        for command in ["hunt s.toml", "regress run", "explain crash"] {
            for line in [format!("shaketable {OPTIONS} {command}"), format!("shaketable {command} {OPTIONS}")] {
                let cli = Cli::from_arg_matches(&command_line().get_matches_from(line.split(' '))).expect(&line);
                assert!(cli.look.quiet && cli.no_payloads && cli.snapshot_memory == Some(0), "{line}");
                assert!(format!("{:?}", cli.look).contains("color: Never, progress: None"), "{line}");
            }
        }
    }
}
