//! The commands that reproduce a run, as all reports print them.

use std::path::Path;

use serde::{Deserialize, Serialize};
use shaketable_text::{Side, command};

use crate::input::selection::Selection;
use crate::scenario::Strategy;

/// How to reproduce a run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reproduction {
    /// This command reproduces it.
    Command(String),
    /// Replaying this case reproduces it: the text of a scenario file that has not been written
    /// yet.
    Case(String),
}

/// Returns the command that shrinks one seed of a scenario.
pub(crate) fn shrinking(scenario: &Path, strategy: Strategy, seed: u64) -> String {
    command(&format!("shrink {} --seed {seed}{}", Selection::of(scenario).arguments(), strategy.option()))
}

/// Returns the command that runs one seed of a scenario.
pub fn from_seed(scenario: &Path, strategy: Strategy, side: Side, seed: u64) -> String {
    // `replay` runs only the scenario's own protocol; `run` includes the correct one.
    let what = match side {
        Side::Own => "replay",
        Side::Reference => "run",
    };
    command(&format!("{what} {} --seed {seed}{}", Selection::of(scenario).arguments(), strategy.option()))
}
