//! The values of `--strategy` for commands that search.

use clap::ValueEnum;
use clap::builder::PossibleValue;
use shaketable_core::scenario::Strategy;

/// Strategy of a hunt.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Search {
    /// Seeds in order, each drawn on its own by this strategy.
    Drawn(Strategy),
    /// For programs, also trials of crash sites and branches of earlier runs.
    Guided,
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
                let help = "For programs, generate faults like `auto`, also try every fault pattern, crash site, lost \
                     response and pair of concurrent requests, and branch off new runs at rare events; for Rust \
                     protocols, do the same as `pct`";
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
        assert_eq!(Search::Guided.name(), "guided");
    }
}
