//! Arguments of `hunt`.

use std::num::NonZeroUsize;
use std::path::PathBuf;

use clap::builder::PossibleValue;
use clap::{ArgGroup, Args, ValueEnum};
use shaketable_sim::time::Span;

use super::number::{number, number_in};
use super::{Format, Report};
use crate::scenario::Strategy;

#[derive(Args, Debug)]
#[command(group = ArgGroup::new("budget").required(true).multiple(true).args(["lasting", "runs"]))]
pub(crate) struct Hunt {
    /// Scenario files, or directories that contain them
    #[arg(default_value = "scenarios", value_name = "FILE|DIR")]
    #[cfg_attr(feature = "programs", arg(default_value_if("bin", clap::builder::ArgPredicate::IsPresent, None)))]
    pub(crate) paths: Vec<PathBuf>,

    /// Stop after this time, such as `8h`
    #[arg(long = "for", value_name = "TIME")]
    pub(crate) lasting: Option<Span>,

    /// Stop after this many runs, including those completed before resuming
    #[arg(long, value_parser = number::<u64>, value_name = "N")]
    pub(crate) runs: Option<u64>,

    /// Fault generation strategy [default: auto if a scenario omits `nodes` or `duration`, guided
    /// if all scenarios run programs, otherwise mixed]
    #[arg(long, value_enum, value_name = "HOW")]
    pub(crate) strategy: Option<Search>,

    /// First seed, such as `0` [default: a random one]
    #[arg(long, value_parser = number_in::<u64>(0..=FROM_MAX), value_name = "SEED")]
    pub(crate) from: Option<u64>,

    /// Number of parallel runs [default: one per core]
    ///
    /// Does not affect what a given number of runs finds.
    #[arg(short, long, env = "SHAKETABLE_JOBS", value_parser = number::<NonZeroUsize>, value_name = "N")]
    pub(crate) jobs: Option<NonZeroUsize>,

    /// Output format
    #[arg(long, value_enum, default_value_t = Format::Human, env = "SHAKETABLE_FORMAT")]
    pub(crate) format: Format,

    /// Output directory for the cases found [default: one per hunt in `shaketable-out`]
    ///
    /// It also stores the state that is needed to resume the hunt.
    #[arg(long, value_name = "DIR")]
    pub(crate) out: Option<PathBuf>,

    #[command(flatten)]
    pub(crate) report: Report,

    #[cfg(feature = "programs")]
    #[command(flatten)]
    pub(crate) maelstrom: super::maelstrom::MaelstromTest,
}

/// Highest first seed. More seeds can follow it than anybody will ever run.
const FROM_MAX: u64 = 1 << 62;

/// Strategy of a hunt.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Search {
    /// Seeds in order, each drawn on its own by this strategy.
    Drawn(Strategy),
    /// Coverage-guided: mutates the faults of runs that reached new states.
    Guided,
}

impl Default for Search {
    /// The only strategy in the kill matrix that is never far behind the best one. That matters if
    /// nobody knows which bug to look for.
    fn default() -> Search {
        Search::Drawn(Strategy::Mixed)
    }
}

impl ValueEnum for Search {
    fn value_variants<'a>() -> &'a [Search] {
        &[
            Search::Drawn(Strategy::File),
            Search::Drawn(Strategy::Swarm),
            Search::Drawn(Strategy::Aimed),
            Search::Drawn(Strategy::Pct),
            Search::Drawn(Strategy::Mixed),
            Search::Drawn(Strategy::Auto),
            Search::Guided,
        ]
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        match self {
            Search::Drawn(strategy) => strategy.to_possible_value(),
            Search::Guided => {
                let help =
                    "Coverage-guided: like `pct`, but also mutates the faults of runs that reach new cluster states";
                Some(PossibleValue::new("guided").help(help))
            }
        }
    }
}

impl Search {
    /// Returns the name on the command line.
    pub(crate) fn name(self) -> String {
        let value = self.to_possible_value().expect("every way to search can be written");
        value.get_name().to_owned()
    }

    /// Returns how the faults of a seed are drawn.
    pub(crate) fn strategy(self) -> Strategy {
        match self {
            Search::Drawn(strategy) => strategy,
            Search::Guided => Strategy::Pct,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hunt_knows_every_strategy() {
        for strategy in Strategy::value_variants() {
            assert!(Search::value_variants().contains(&Search::Drawn(*strategy)), "{strategy:?} is missing");
        }
        assert_eq!(Search::value_variants().len(), Strategy::value_variants().len() + 1);
        assert_eq!((Search::default().name().as_str(), Search::Guided.name().as_str()), ("mixed", "guided"));
    }
}
