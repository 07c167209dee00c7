//! Coverage guidance: keeps a corpus of runs that reached new abstract states, and counts how many
//! runs reached each state.
//!
//! - Most runs are made by mutating the faults of runs in the corpus. Runs whose states were rarely
//!   reached are chosen more often (after the power schedules of Böhme et al., "Coverage-based
//!   greybox fuzzing as Markov chain", CCS 2016). The rest are drawn anew.
//! - A generation of runs depends only on what is known at its beginning, and each run has its own
//!   random stream. So the result does not depend on which thread does what.
//! - The state of a hunt stores only how the runs of the corpus were made. They are repeated when
//!   the hunt resumes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};

use serde::{Deserialize, Serialize};
use shaketable_reports::Side;
use shaketable_sim::faults::PlannedFault;
use shaketable_sim::rng::{Seed, Stream};
use shaketable_sim::run::{Run, Verdict};
use shaketable_sim::sort::CompactSort;

use super::archive::Lineage;
use super::mutate::{Parent, mutated};
use crate::execution::run_once::Subject;
use crate::registry::AnyService;
use crate::scenario::Scenario;

/// One in this many runs is drawn anew.
const FRESH_INTERVAL: u64 = 4;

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

/// How a run was made.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum RunOrigin {
    /// Drawn from the seed of its index.
    Anew,
    /// By mutating the first of these corpus entries, perhaps with faults of the second.
    From(usize, usize),
    /// As a branch of a run of programs, at the moment of this state.
    Branch(u64, Lineage),
    /// As the trial of crash sites with this index.
    Trial(usize),
}

/// The runs of a corpus, with everything that is needed to mutate them.
pub(super) struct Corpus {
    /// The scenario that is searched. Its runs record their states.
    pub(super) scenario: Scenario,
    base: u64,
    runs: Vec<Parent>,
}

/// A run to be done.
pub(super) struct Guided {
    pub(super) scenario: Scenario,
    pub(super) seed: Seed,
    pub(super) made: RunOrigin,
    /// The planned faults, before any mutation.
    pub(super) planned: Vec<PlannedFault>,
}

impl Corpus {
    /// Repeats the runs of a saved corpus. Returns `None` if `over` becomes true first.
    pub(super) fn new(scenario: &Scenario, base: u64, trail: &SavedCorpus, over: impl Fn() -> bool) -> Option<Corpus> {
        let mut scenario = scenario.clone();
        scenario.plan.states = true;
        let mut corpus = Corpus { scenario, base, runs: Vec::new() };
        // Programs have an archive instead, but an older release may have stored a corpus.
        let steps = if corpus.scenario.has_dense_faults() { &[][..] } else { &trail.steps };
        for step in steps {
            if over() {
                return None;
            }
            let guided = corpus.make(step.place, step.made.clone());
            let run = Subject { scenario: &guided.scenario, side: Side::Own }.run(guided.seed, None);
            corpus.add(&guided, &run);
        }
        Some(corpus)
    }

    /// Decides how to make the run at this index.
    pub(super) fn next(&self, place: u64, trail: &SavedCorpus) -> RunOrigin {
        let mut rng = Seed(self.base).stream(format_args!("guided {place} parents"));
        match self.runs.len() {
            0 => RunOrigin::Anew,
            _ if rng.below(FRESH_INTERVAL) == 0 => RunOrigin::Anew,
            _ => RunOrigin::From(trail.pick(&mut rng), trail.pick(&mut rng)),
        }
    }

    /// Makes the run at this index. The result does not depend on runs that were added in the
    /// meantime.
    pub(super) fn make(&self, place: u64, made: RunOrigin) -> Guided {
        let seed = Seed(self.base.saturating_add(place));
        let mut rng = Seed(self.base).stream(format_args!("guided {place}"));
        if let RunOrigin::From(parent, other) = made
            && let Some(run) = mutated(&self.runs[parent], &self.runs[other], &self.scenario, seed, &mut rng)
        {
            return Guided { scenario: run.scenario, seed: run.seed, planned: run.planned, made };
        }
        let scenario = self.scenario.drawn(seed).into_owned();
        Guided { planned: scenario.plan.faults.clone(), scenario, seed, made: RunOrigin::Anew }
    }

    /// Adds a run, with the faults that were injected, so that it can be mutated.
    pub(super) fn add(&mut self, guided: &Guided, run: &Run<AnyService>) {
        let mut scenario = guided.scenario.clone();
        scenario.plan.faults = scenario.as_struck(&run.applied);
        self.runs.push(Parent { scenario, planned: guided.planned.clone(), seed: run.seed });
    }
}

/// Searches one scenario by itself until a violation occurs or `stop` is set. Returns the number of
/// runs and the signature.
pub(crate) fn search(scenario: &Scenario, base: u64, within: u64, stop: &AtomicBool) -> Option<(u64, String)> {
    let mut trail = SavedCorpus::default();
    let over = || stop.load(Ordering::Relaxed);
    let mut corpus = Corpus::new(scenario, base, &trail, over)?;
    for place in (0..within).take_while(|_| !over()) {
        let guided = corpus.make(place, corpus.next(place, &trail));
        let run = Subject { scenario: &guided.scenario, side: Side::Own }.run(guided.seed, None);
        if let Verdict::Violation(violation) = &run.verdict {
            return Some((place + 1, violation.signature()));
        }
        if trail.learn(place, guided.made.clone(), &run.states) {
            corpus.add(&guided, &run);
        }
    }
    None
}

impl SavedCorpus {
    /// Counts the states of a run. Returns whether any of them is new.
    pub(super) fn learn(&mut self, place: u64, made: RunOrigin, states: &[u64]) -> bool {
        let first_in: Vec<u64> = states.iter().copied().filter(|state| !self.met.contains_key(state)).collect();
        for &state in states {
            *self.met.entry(state).or_default() += 1;
        }
        let is_new = !first_in.is_empty();
        if is_new {
            self.steps.push(CorpusEntry { place, made, first_in });
        }
        is_new
    }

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
            RunOrigin::Branch(..) | RunOrigin::Trial(_) => false,
        };
        let counted = self.met.values().all(|runs| (1..u64::MAX / 2).contains(runs));
        counted && self.steps.iter().enumerate().all(|(place, step)| earlier(place, step))
    }

    /// Chooses an entry. The fewer runs reached its new states, the more likely it is.
    fn pick(&self, rng: &mut Stream) -> usize {
        let met = |state: &u64| self.met.get(state).copied().unwrap_or(1);
        let rarity = |runs: Option<u64>| 1_000 / runs.unwrap_or(1).min(1_000);
        let weight = |step: &CorpusEntry| rarity(step.first_in.iter().map(met).min());
        rng.weighted(&self.steps.iter().map(|step| weight(step) as u32).collect::<Vec<_>>())
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;
    use crate::testing::fakes::scenario;

    #[test]
    fn whoever_wants_it_to_stop_does_not_wait_for_a_trail_to_be_followed() {
        let mut trail = SavedCorpus::default();
        (0..9).for_each(|place| assert!(trail.learn(place, RunOrigin::Anew, &[place])));
        let scenario = scenario("fake", "");
        let followed = |enough: usize| {
            let asked = Cell::new(0);
            let over = || asked.replace(asked.get() + 1) == enough;
            (Corpus::new(&scenario, 0, &trail, over).map(|corpus| corpus.runs.len()), asked.get())
        };
        assert_eq!(followed(usize::MAX), (Some(9), 9));
        assert_eq!(followed(3), (None, 4));
    }

    #[test]
    fn what_few_have_met_is_changed_more_often() {
        let mut trail = SavedCorpus::default();
        assert!(trail.learn(0, RunOrigin::Anew, &[1, 2]));
        assert!(trail.learn(1, RunOrigin::Anew, &[2, 3]));
        assert!(!trail.learn(2, RunOrigin::Anew, &[1, 2, 3]));
        for place in 3..12 {
            assert!(!trail.learn(place, RunOrigin::Anew, &[1, 2]));
        }
        assert_eq!(trail.growth(), [(1, 2), (2, 3)]);
        assert_eq!(trail.steps.iter().map(|step| step.first_in.clone()).collect::<Vec<_>>(), [vec![1, 2], vec![3]]);
        // Eleven runs reached the first state, and two the second.
        let mut rng = Seed(1).stream("test");
        let second = (0..1_000).filter(|_| trail.pick(&mut rng) == 1).count();
        assert!((780..910).contains(&second), "{second}");
    }
}
