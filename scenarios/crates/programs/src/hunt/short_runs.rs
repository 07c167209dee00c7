//! The progress of a hunt through its short runs.
//!
//! If the runs of a scenario are expensive, its hunt begins with short ones, which have a list of
//! patterns of their own. They decide no trial of the full runs.
//!
//! The hunt climbs a ladder: the sizes of the short runs, and then the full runs, beginning with
//! the one that plans their lists. The cost of a run can grow much faster than its load, so a step
//! waits until the runs below it have become a small part of the work. The sizes that it has
//! reached share their work equally, and the full runs get a growing share of all.

use serde::{Deserialize, Serialize};
use shaketable_core::sweep::shard::Shard;

use super::patterns::PatternList;
use super::short_run::{ShortFaults, ShortRun};
use super::stalls::Stalls;
use crate::generator::short_runs::SHORT_SIZES;

const SIZES: usize = SHORT_SIZES;

/// The most runs between two steps of the ladder, unless their cost demands more.
const STEP: u64 = 12;

/// A step needs as much work as this many runs of the size below it.
const PROOF: u64 = 12;

/// The runs of an untried size are assumed to cost this many times as much as those below it.
const GROWTH: u64 = 3;

/// The full runs first get half of the work, two thirds after this many short runs, and so on.
const FADING: u64 = 256;

/// The number and the cost of some runs.
#[derive(Clone, Copy, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(super) struct Work {
    pub(super) runs: u64,
    pub(super) cost: u64,
}

impl Work {
    pub(super) fn add(&mut self, Work { runs, cost }: Work) {
        (self.runs, self.cost) = (self.runs.saturating_add(runs), self.cost.saturating_add(cost));
    }

    fn mean(self) -> Option<u64> {
        self.cost.checked_div(self.runs)
    }
}

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(super) struct ShortRuns {
    pub(super) patterns: PatternList,
    pub(super) stalls: Stalls,
    /// The runs of each size, except those that have checked a stall.
    sizes: [Work; SIZES],
    /// The number of those with random faults.
    pub(super) random_runs: u64,
    /// The events per second of the short run without faults.
    pub(super) calm_rate: u64,
    /// The fewest runs between two steps.
    step: u64,
    /// The full runs. Only their cost includes the one without faults.
    pub(super) full: Work,
    /// Whether the lists of the full runs are planned.
    pub(super) is_listed: bool,
}

impl ShortRuns {
    /// One full run has as many requests as `saving` short ones.
    pub(super) fn new(saving: u64) -> ShortRuns {
        ShortRuns { step: saving.min(STEP), ..ShortRuns::default() }
    }

    /// Returns the work of all sizes.
    pub(super) fn total(&self) -> Work {
        let mut total = Work::default();
        self.sizes.iter().for_each(|work| total.add(*work));
        total
    }

    /// Returns whether the hunt has reached a size. The full runs follow the largest.
    fn has_reached(&self, size: usize) -> bool {
        let (Some(below), total) = (size.checked_sub(1), self.total()) else { return true };
        let is_paid = self.sizes[below].mean().is_some_and(|mean| mean <= total.cost / PROOF);
        is_paid && total.runs >= self.step.saturating_mul(size as u64)
    }

    /// Returns the size of the next turn's short runs, and their number up to `most`. Runs of one
    /// size follow each other, because they share a snapshot.
    pub(super) fn next_turn(&self, most: u64) -> (usize, usize) {
        let count = |size: usize| self.sizes[size].runs.clamp(if size == 0 { self.step.max(2) } else { 2 }, most);
        let finish = |&size: &usize| {
            let guess = || self.sizes[size.saturating_sub(1)].mean().unwrap_or(0).saturating_mul(GROWTH);
            let mean = self.sizes[size].mean().unwrap_or_else(guess);
            self.sizes[size].cost.saturating_add(mean.saturating_mul(count(size)))
        };
        let size = (0..SIZES).filter(|size| self.has_reached(*size)).min_by_key(finish).unwrap_or(0);
        (size, count(size) as usize)
    }

    /// Returns whether the next turn has short runs.
    pub(super) fn are_due(&self) -> bool {
        let Work { runs, cost } = self.total();
        let share = cost.saturating_add((cost / FADING).saturating_mul(runs));
        !(self.is_listed || self.has_reached(SIZES)) || self.full.cost > share || self.due_stall().is_some()
    }

    /// Returns the run that checks a suspected stall, if the hunt can afford one.
    pub(super) fn due_stall(&self) -> Option<&ShortRun> {
        self.stalls.due(self.total().cost.saturating_add(self.full.cost))
    }

    /// Returns the runs that a shard still needs. Until the full list is planned, it is assumed to
    /// be as long as the short one.
    pub(super) fn remaining_runs(&self, shard: Shard) -> u64 {
        let unlisted = if self.is_listed { 0 } else { 1 + self.patterns.len() };
        let ladder = if self.is_listed { 0 } else { (self.step * SIZES as u64).saturating_sub(self.total().runs) };
        ladder.max(self.patterns.pending(shard).count() as u64) + unlisted as u64 + self.stalls.remaining_runs()
    }

    /// Counts a short run that has checked no stall.
    pub(super) fn count(&mut self, run: &ShortRun, cost: u64) {
        self.sizes[run.load.size.min(SIZES - 1)].add(Work { runs: 1, cost });
        self.random_runs = self.random_runs.saturating_add(matches!(run.faults, ShortFaults::Random(_)).into());
    }

    /// Adds the results of another shard.
    pub(super) fn merge(&mut self, other: ShortRuns) {
        self.patterns.merge(other.patterns);
        self.stalls.merge(other.stalls);
        self.sizes.iter_mut().zip(other.sizes).for_each(|(own, more)| own.add(more));
        self.random_runs = self.random_runs.saturating_add(other.random_runs);
        (self.step, self.calm_rate) = (self.step.max(other.step), self.calm_rate.max(other.calm_rate));
        self.full.add(other.full);
        self.is_listed |= other.is_listed;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Hunts until this many short runs are done, if the sizes and the full runs have these costs.
    fn hunt(costs: [u64; SIZES + 1], runs: u64) -> ShortRuns {
        let mut short = ShortRuns::new(100);
        while short.total().runs < runs {
            if short.are_due() {
                let (size, count) = short.next_turn(32);
                short.sizes[size].add(Work { runs: count as u64, cost: count as u64 * costs[size] });
            } else {
                short.full.add(Work { runs: 1, cost: costs[SIZES] });
            }
        }
        short
    }

    #[test]
    fn the_runs_grow_and_the_full_ones_get_a_growing_share() {
        let costs = [1_000, 2_000, 4_000, 8_000, 30_000];
        assert_eq!(hunt(costs, 12).sizes.map(|work| work.runs), [12, 0, 0, 0]);
        assert_eq!(hunt(costs, 40).full.runs, 0);
        let share = |short: ShortRuns| 100 * short.full.cost / (short.total().cost + short.full.cost);
        let shares = [128, 1_024].map(|runs| share(hunt(costs, runs)));
        assert!((45..65).contains(&shares[0]) && (78..85).contains(&shares[1]), "{shares:?}");
        let work = hunt(costs, 2_000).sizes.map(|work| work.cost);
        assert!(work.iter().all(|cost| cost.abs_diff(work[0]) < work[0] / 3), "{work:?}");
    }

    #[test]
    fn the_estimate_includes_the_runs_that_precede_the_first_full_one() {
        let costs = [1_000, 2_000, 4_000, 8_000, 30_000];
        let remaining = |runs| hunt(costs, runs).remaining_runs(Shard::WHOLE);
        assert_eq!([remaining(0), remaining(12), remaining(60)], [49, 37, 1]);
    }

    #[test]
    fn a_size_that_proves_expensive_postpones_the_larger_ones() {
        let costs = [1_000, 2_000, 100_000, 1_000_000, 10_000_000];
        let early = hunt(costs, 300);
        assert_eq!((early.sizes[3].runs, early.full.runs), (0, 0));
        assert!(hunt(costs, 10_000).full.runs > 0);
    }
}
