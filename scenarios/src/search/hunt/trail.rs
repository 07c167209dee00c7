//! The corpus that released versions have stored for guided hunts of Rust protocols.
//!
//! No run is made from it. It is kept so that such a state opens whole, with its coverage curve.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use shaketable_sim::sort::CompactSort;

use super::origin::RunOrigin;

/// The saved form of a scenario's corpus.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct SavedCorpus {
    /// The runs that reached new states, in their order.
    steps: Vec<CorpusEntry>,
    /// Number of runs that reached each state.
    met: BTreeMap<u64, u64>,
}

/// A run that reached new states.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
struct CorpusEntry {
    /// The index of the run in the search.
    place: u64,
    /// How the run was made.
    made: RunOrigin,
    /// The states that it was the first to reach.
    first_in: Vec<u64>,
}

impl SavedCorpus {
    /// Adds the corpus of another shard. Returns the function that converts its origins.
    pub(super) fn merge(&mut self, other: SavedCorpus) -> impl Fn(RunOrigin) -> RunOrigin + use<> {
        let offset = self.steps.len();
        let convert = move |made| match made {
            RunOrigin::From(one, other) => RunOrigin::From(one + offset, other + offset),
            made => made,
        };
        self.steps.extend(other.steps.into_iter().map(|step| CorpusEntry { made: convert(step.made), ..step }));
        for (state, runs) in other.met {
            *self.met.entry(state).or_default() += runs;
        }
        convert
    }

    /// Returns the growth of coverage, with an entry for each run that reached a new state: the
    /// number of runs so far, and of states.
    pub(crate) fn growth(&self) -> Vec<(u64, u64)> {
        // Several shards may each have been the first to reach a state.
        let mut steps: Vec<&CorpusEntry> = self.steps.iter().collect();
        steps.compact_sort_by_key(|step| step.place);
        let mut states = BTreeSet::<u64>::new();
        let step = |step: &CorpusEntry| {
            states.extend(&step.first_in);
            (step.place + 1, states.len() as u64)
        };
        steps.into_iter().map(step).collect()
    }

    pub(super) fn len(&self) -> usize {
        self.steps.len()
    }

    /// Returns whether each entry is made from earlier ones, and the counts are plausible.
    pub(super) fn is_sound(&self) -> bool {
        let earlier = |place: usize, step: &CorpusEntry| match step.made {
            RunOrigin::Anew => true,
            RunOrigin::From(one, other) => one.max(other) < place,
            _ => false,
        };
        let counted = self.met.values().all(|runs| (1..u64::MAX / 2).contains(runs));
        counted && self.steps.iter().enumerate().all(|(place, step)| earlier(place, step))
    }
}
