use clap::{Arg, Command, FromArgMatches};
use shaketable_commands::commands::dispatch::CommandLine;
use shaketable_commands::options::Look;

use super::Options;
use crate::Programs;

fn command_line() -> Command {
    CommandLine { extension: Some(&Programs), has_demo: true }.full()
}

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
            let matches = command_line().get_matches_from(line.split(' '));
            let look = Look::from_arg_matches(&matches).expect(&line);
            let options = Options::from_arg_matches(&matches).expect(&line);
            assert!(look.quiet && options.no_payloads && options.snapshot_memory == Some(0), "{line}");
            assert!(format!("{look:?}").contains("color: Never, progress: None"), "{line}");
        }
    }
}

#[test]
fn the_help_of_the_binary_lists_each_of_these_commands_once() {
    let help = CommandLine { extension: Some(&Programs), has_demo: true }.for_arguments(&[]).render_help().to_string();
    for name in ["test", "inspect"] {
        assert_eq!(help.matches(&format!("\n  {name}  ")).count(), 1, "{name} in:\n{help}");
    }
}

#[test]
fn every_option_takes_numbers_and_times_in_every_spelling() {
    let (mut commands, mut tried) = (vec![command_line()], 0);
    while let Some(command) = commands.pop() {
        commands.extend(command.get_subcommands().cloned());
        for arg in command.get_arguments() {
            let alone = Command::new("x").arg(Arg::new("value").value_parser(arg.get_value_parser().clone()));
            let takes = |text: &str| alone.clone().try_get_matches_from(["x", text]).is_ok();
            for (plain, other) in [("1000", " 1_000 "), ("1000us", "1_000 \u{3bc}s "), ("1/10", " 1/1_0 ")] {
                // A value of a history is spelled as there.
                if takes(plain) && !takes("anything") {
                    assert!(takes(other), "{} --{} {other:?}", command.get_name(), arg.get_id());
                    tried += 1;
                }
            }
        }
    }
    assert!(tried > 30, "{tried}");
}
