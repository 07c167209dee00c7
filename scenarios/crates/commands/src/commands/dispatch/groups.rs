//! The top-level help, which lists the commands in groups. `clap` has only one heading for them.

use std::ffi::OsString;

use clap::{Arg, Command};
use shaketable_text::columns::{padded, wrap};
use shaketable_text::line_width;

/// Each heading with its commands. Commands that this build lacks are skipped.
const GROUPS: [(&str, &[&str]); 4] = [
    ("Start", &["demo", "new"]),
    ("Test", &["test", "run", "hunt", "ci", "regress", "merge", "check", "metrics"]),
    ("Debug", &["replay", "shrink", "trace", "diff", "blame", "inspect"]),
    ("Reference", &["list", "explain", "schema", "completions", "help"]),
];

/// Maximum line length, unless the terminal is narrower. It is also `clap`'s.
const WIDTH: usize = 100;

/// Width of the column of names, including the gap after it.
const NAMES: usize = 13;

/// Gives the command line the grouped help.
pub(super) fn grouped(command: Command) -> Command {
    let (heading, literal) = (command.get_styles().get_header(), command.get_styles().get_literal());
    let next_line = format!("\n  {}", padded("", NAMES));
    let mut template = "{about-with-newline}\n{usage-heading} {usage}\n".to_owned();
    for (group, names) in GROUPS {
        template += &format!("\n{heading}{group}:{heading:#}\n");
        for name in names {
            let Some(about) = about(&command, name) else { continue };
            let about = wrap(&about, line_width(WIDTH).saturating_sub(2 + NAMES)).join(&next_line);
            template += &format!("  {literal}{}{literal:#}{about}\n", padded(name, NAMES));
        }
    }
    template += &format!("\n{heading}Options:{heading:#}\n{{options}}{{after-help}}");
    command.help_template(template)
}

/// Hides the options of Maelstrom nodes, unless the command line has `--bin`.
pub(super) fn without_maelstrom_help(command: Command, words: &[OsString]) -> Command {
    if words.iter().any(|word| word == "--bin" || word.as_encoded_bytes().starts_with(b"--bin=")) {
        return command;
    }
    let hide = |command: Command| {
        let bin = command.get_arguments().find(|option| option.get_id() == "bin");
        let Some(heading) = bin.and_then(Arg::get_help_heading).map(str::to_owned) else { return command };
        command.mut_args(|option| {
            let is_hidden = option.get_help_heading() == Some(&heading) && option.get_id() != "bin";
            if is_hidden { option.hide(true) } else { option }
        })
    };
    command.mut_subcommands(hide)
}

fn about(command: &Command, name: &str) -> Option<String> {
    match name {
        // `clap` adds this command only when it parses.
        "help" => Some("Print this message or the help of a command".to_owned()),
        _ => Some(command.find_subcommand(name)?.get_about()?.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::super::{self as dispatch, CommandLine};
    use super::*;

    fn command_line() -> Command {
        CommandLine { extension: None, has_demo: true }.full()
    }

    #[test]
    fn every_visible_command_is_in_exactly_one_group() {
        let mut command = grouped(command_line());
        command.build();
        let help = command.render_help().to_string();
        for subcommand in command.get_subcommands() {
            let (name, expected) = (subcommand.get_name(), usize::from(!subcommand.is_hide_set()));
            let listed = GROUPS.iter().flat_map(|(_, names)| *names).filter(|listed| **listed == name);
            assert_eq!(listed.count(), expected, "{name}");
            assert_eq!(help.matches(&format!("\n  {name}  ")).count(), expected, "{name} in:\n{help}");
        }
    }

    #[test]
    fn groups_name_only_existing_commands() {
        let command = command_line();
        let mut missing = Vec::from_iter(GROUPS.iter().flat_map(|(_, names)| names.iter().copied()));
        missing.retain(|name| about(&command, name).is_none());
        assert_eq!(missing, ["test", "inspect"], "only the extension has further commands");
    }

    #[test]
    fn alternative_spellings_are_accepted() {
        let parse =
            |line: &str| format!("{:?}", dispatch::Command::of(&command_line().get_matches_from(line.split(' '))));
        assert_eq!(parse("shaketable shrink x -o y"), parse("shaketable shrink x --to y"));
    }
}
