//! Whole numbers in arguments, spelled as in scenario files: `1000` or `1_000`.

use std::fmt::Display;
use std::num::ParseIntError;
use std::ops::RangeInclusive;
use std::str::FromStr;

/// Parses any number of its type.
pub(crate) fn number<T: FromStr<Err = ParseIntError>>(text: &str) -> Result<T, ParseIntError> {
    text.trim().replace('_', "").parse()
}

/// Returns a parser of the numbers in a range.
pub(crate) fn number_in<T>(range: RangeInclusive<T>) -> impl Fn(&str) -> Result<T, String> + Clone
where
    T: FromStr<Err = ParseIntError> + PartialOrd + Display + Clone,
{
    move |text| {
        let allowed = number(text).ok().filter(|number| range.contains(number));
        allowed.ok_or_else(|| format!("expected an integer from {} to {}", range.start(), range.end()))
    }
}

#[cfg(test)]
mod tests {
    use clap::{Arg, Command, CommandFactory};

    use super::*;
    use crate::commands::dispatch::Cli;

    #[test]
    fn every_option_takes_numbers_and_times_in_every_spelling() {
        let (mut commands, mut tried) = (vec![Cli::command()], 0);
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
        assert_eq!(number_in(1..=5_u8)("6"), Err("expected an integer from 1 to 5".to_owned()));
    }
}
