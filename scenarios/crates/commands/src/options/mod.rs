//! The options and value parsers that several commands share.

use clap::builder::FalseyValueParser;
use clap::{ArgAction, Args, ValueEnum};
use serde_json::{Map, Value};
use shaketable_core::output::terminal::When;
use shaketable_core::scenario::Strategy;

use crate::output::progress::Show;

pub(crate) mod hints;
pub mod number;
mod search;
pub(crate) mod shard;

use number::number_in;
pub(crate) use search::Search;

/// Display options, which every command accepts.
#[derive(Args, Debug)]
#[command(next_help_heading = "Display")]
pub struct Look {
    /// Choose when to colour the output
    #[arg(long, global = true, value_enum, default_value_t = When::Auto, env = "SHAKETABLE_COLOR", value_name = "WHEN")]
    pub color: When,

    /// Choose how to show the progress on stderr
    #[arg(long, global = true, value_enum, default_value_t = Show::Auto, env = "SHAKETABLE_PROGRESS", value_name = "HOW")]
    pub progress: Show,

    /// Print only errors on stderr, without progress or status messages
    #[arg(short, long, global = true, action = ArgAction::SetTrue, value_parser = FalseyValueParser::new(), env = "SHAKETABLE_QUIET")]
    pub quiet: bool,
}

/// Level of detail in text for people.
#[derive(Args, Debug)]
pub(crate) struct Details {
    /// Print all figures, counters and remarks, and a line for each scenario even if there are many
    #[arg(long)]
    pub(crate) details: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum, Debug, Default)]
pub enum Format {
    /// Print text for people
    #[default]
    Human,
    /// Print one JSON object
    Json,
}

impl Format {
    pub fn is_json(self) -> bool {
        self == Format::Json
    }

    /// Returns the text, or the object with the version of its format.
    pub fn select(self, text: &str, json: Value) -> String {
        match (self, json) {
            (Format::Json, Value::Object(fields)) => {
                let versioned: Value =
                    [("v".to_owned(), 1.into())].into_iter().chain(fields).collect::<Map<_, _>>().into();
                format!("{versioned:#}\n")
            }
            _ => text.to_owned(),
        }
    }
}

/// Selects one run of a file.
#[derive(Args, Clone, Copy, Debug)]
pub struct Which {
    /// Run this seed, such as `7` [default: the seed of the saved case]
    #[arg(long, value_parser = number_in::<u64>(0..=u64::MAX - 1), value_name = "N")]
    pub seed: Option<u64>,

    /// Generate the seed's faults with this strategy, as the command that found the failure did
    ///
    /// A saved case does not need this option, because it lists its faults.
    #[arg(long, value_enum, default_value_t, value_name = "HOW")]
    pub strategy: Strategy,
}

impl Which {
    /// Returns the seed and the strategy.
    pub(crate) fn run(self) -> (Option<u64>, Strategy) {
        (self.seed, self.strategy)
    }
}
