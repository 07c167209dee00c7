//! Removes faults and operations.

use std::ops::Range;

use shaketable_core::scenario::Scenario;
use shaketable_verdicts::delta::{self, Reducible, Start};

use super::Shrinker;
use super::edit::{changed, without_faults, without_operations};
use super::effort::{FEW, MANY};

/// Number of faults or operations that a person can follow.
const SMALL: usize = 5;

/// Number of parts into which long lists are divided while other changes still make the case
/// smaller.
const PARTS: usize = 64;

/// Number of random subsets of each size to try.
const SUBSETS: usize = 20;

/// Removes faults, starting with those that had no effect.
pub(super) fn faults(shrinker: &mut Shrinker<'_>) {
    let idle: Vec<bool> = shrinker.smallest.run.applied.iter().map(|fault| fault.acted == 0).collect();
    if idle.contains(&true) && idle.len() == shrinker.scenario().plan.faults.len() {
        let without = changed(shrinker.scenario(), |scenario| {
            let mut idle = idle.iter();
            scenario.plan.faults.retain(|_| idle.next() != Some(&true));
        });
        shrinker.try_one(without, FEW);
    }
    remove_ranges(shrinker, |scenario| scenario.plan.faults.len(), without_faults);
}

pub(super) fn operations(shrinker: &mut Shrinker<'_>) {
    remove_ranges(shrinker, |scenario| scenario.script.as_ref().map_or(0, Vec::len), without_operations);
}

/// Returns whether a person can follow the faults and operations.
pub(super) fn is_readable(scenario: &Scenario) -> bool {
    let operations = scenario.script.as_ref().map_or(0, Vec::len);
    scenario.plan.faults.len() <= SMALL && operations <= SMALL + 1
}

/// A list in the smallest case.
struct List<'a, 'b> {
    shrinker: &'a mut Shrinker<'b>,
    length: &'a dyn Fn(&Scenario) -> usize,
    without: &'a (dyn Fn(&Scenario, Range<usize>) -> Scenario + Sync),
}

impl Reducible for List<'_, '_> {
    fn len(&self) -> usize {
        (self.length)(self.shrinker.scenario())
    }

    fn remove_first(&mut self, chunks: &[Range<usize>]) -> Option<usize> {
        let (effort, without) = (if self.len() <= 16 { MANY } else { FEW }, self.without);
        self.shrinker.try_all(chunks.len(), |scenario, index| without(scenario, chunks[index].clone()), effort)
    }
}

/// Removes a whole list, or else as much of it as possible.
pub(super) fn remove_ranges(
    shrinker: &mut Shrinker<'_>,
    length: impl Fn(&Scenario) -> usize,
    without: impl Fn(&Scenario, Range<usize>) -> Scenario + Sync,
) {
    if length(shrinker.scenario()) > 0 {
        shrinker.try_one(without(shrinker.scenario(), 0..length(shrinker.scenario())), MANY);
    }
    let parts = if shrinker.coarse { PARTS } else { usize::MAX };
    delta::minimize(&mut List { shrinker, length: &length, without: &without }, Start::Front, parts);
}

/// Tries small random subsets when removing parts has got stuck. They contain mostly late items,
/// which are nearest to the failure.
pub(super) fn random_subsets(shrinker: &mut Shrinker<'_>) {
    random_subsets_of(shrinker, |scenario| scenario.plan.faults.len(), without_faults);
    random_subsets_of(shrinker, |scenario| scenario.script.as_ref().map_or(0, Vec::len), without_operations);
}

fn random_subsets_of(
    shrinker: &mut Shrinker<'_>,
    length: impl Fn(&Scenario) -> usize,
    without: impl Fn(&Scenario, Range<usize>) -> Scenario + Sync,
) {
    for size in 1..=SMALL {
        let length = length(shrinker.scenario());
        if length <= SMALL || shrinker.is_over() {
            return;
        }
        let seed = shrinker.smallest.run.seed;
        let subset = |scenario: &Scenario, place: usize| {
            let mut rng = seed.stream(format_args!("leap {place} to {size} of {length}"));
            let late = if rng.below(2) == 0 { length.saturating_sub(2 * SMALL) } else { 0 };
            let mut stays: Vec<usize> = (late..length).collect();
            rng.shuffle(&mut stays);
            stays.truncate(size);
            let gone = (0..length).rev().filter(|place| !stays.contains(place));
            gone.fold(scenario.clone(), |scenario, place| without(&scenario, place..place + 1))
        };
        shrinker.try_all(SUBSETS, subset, FEW);
    }
}
