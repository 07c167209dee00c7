//! `shaketable list`: prints the scenarios, or the names that they can use.

use std::io;
use std::path::PathBuf;

use clap::builder::PossibleValue;
use clap::{Args, ValueEnum};
use shaketable_core::input::selection::ComposeOptions;
use shaketable_core::output::terminal::{print, stderr_style};
use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::files::{LoadError, read_all};
use shaketable_core::scenario::tables::Tables;
use shaketable_text::{Exit, Style};

use super::refuse;
use crate::describe::{self, What};
use crate::options::{Format, Look};

#[derive(Args, Debug)]
pub struct List {
    /// List this category, such as `faults`
    #[arg(value_enum)]
    pub(crate) what: Listed,

    /// For the category `scenarios`, search these files or directories
    #[arg(default_value = "scenarios", value_name = "FILE|DIR")]
    #[arg(default_value_if("compose_files", clap::builder::ArgPredicate::IsPresent, "."))]
    pub(crate) paths: Vec<PathBuf>,

    /// Choose the output format
    #[arg(long, value_enum, default_value_t = Format::Human, env = "SHAKETABLE_FORMAT")]
    pub(crate) format: Format,

    #[command(flatten)]
    pub(crate) compose: ComposeOptions,
}

impl List {
    pub(super) fn lists_scenarios(&self) -> bool {
        matches!(self.what, Listed::Scenarios)
    }
}

/// Kinds of things that can be listed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Listed {
    /// A kind of thing that scenario files can name.
    Tables(What),
    /// Scenario files.
    Scenarios,
}

impl ValueEnum for Listed {
    fn value_variants<'a>() -> &'a [Listed] {
        &[
            Listed::Scenarios,
            Listed::Tables(What::Protocols),
            Listed::Tables(What::Bugs),
            Listed::Tables(What::Faults),
            Listed::Tables(What::Checks),
            Listed::Tables(What::Levels),
            Listed::Tables(What::Workloads),
            Listed::Tables(What::Models),
        ]
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        match self {
            Listed::Tables(what) => what.to_possible_value(),
            Listed::Scenarios => Some(PossibleValue::new("scenarios").help("Scenario files")),
        }
    }
}

/// Lists scenarios, or things that they can name.
///
/// # Errors
/// If the list cannot be printed.
pub(super) fn list(args: &List, look: &Look, tables: &Tables) -> io::Result<Exit> {
    let (text, json) = match args.what {
        Listed::Tables(what) => (describe::list(what, tables), describe::list_json(what, tables)),
        Listed::Scenarios => match read_scenarios(&args.paths, look, tables) {
            Ok(scenarios) => (describe::list_scenarios(&scenarios), describe::list_scenarios_json(&scenarios)),
            Err(trouble) => return Ok(refuse(&trouble)),
        },
    };
    print(&match args.format {
        Format::Human => text,
        Format::Json => format!("{json:#}\n"),
    })?;
    Ok(Exit::Pass)
}

/// Reads scenarios without executing their services, unless a file is only valid with what their
/// discovery adds, such as test templates.
fn read_scenarios(paths: &[PathBuf], look: &Look, tables: &Tables) -> Result<Vec<Scenario>, LoadError> {
    let color = stderr_style(look.color) == Style::Color;
    read_all(paths, &Tables { needs_discovery: false, ..*tables }, color).or_else(|_| read_all(paths, tables, color))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn everything_that_can_be_described_can_be_listed() {
        let listed = Listed::value_variants();
        for what in What::value_variants() {
            assert!(listed.contains(&Listed::Tables(*what)), "{what:?} is missing");
        }
        assert_eq!(listed.len(), What::value_variants().len() + 1);
    }
}
