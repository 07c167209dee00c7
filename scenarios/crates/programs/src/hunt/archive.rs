//! The archive of a guided hunt of programs: for each rare state, the earliest moment at which a
//! run has reached it (after Ecoffet et al., "First return, then explore", Nature 2021).
//!
//! A moment names its run by a [`Lineage`], so a hunt resumes without repeating any run.
//!
//! A state is one of these:
//!
//! - the first words of a log line without numbers and ids, with the node's role;
//! - a satisfied assertion or log property;
//! - the sign and size of `left - right` in an SDK's numeric guidance, or the conditions that hold
//!   in its boolean guidance;
//! - the roles and relative epochs of the nodes, and which of them are down;
//! - the first visit of a crash site, or the first entry of a function. These cost CPU time, so
//!   only some runs record them.
//!
//! The hunt prefers states that few runs have reached, that it has rarely tried, and that needed a
//! chain of branches.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::rng::Stream;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::time::Instant;
use shaketable_sim::result::Sighting;

use crate::generator::BranchPoint;

// These limits bound the state of a hunt, even if logs have random words.
const MAX_STATES: usize = 4_096;
const MAX_MOMENTS: usize = 128;
const MAX_GROWTH_POINTS: usize = 256;

/// The most branches in a row, which bounds the length of a run and of its case.
const MAX_DEPTH: usize = 16;

/// The most moments that a run adds. Otherwise one unusual run would fill the archive.
const MOMENTS_PER_RUN: usize = 6;

/// The number of consecutive runs that branch at one moment. The first takes the snapshot.
pub(super) const SIBLINGS: u64 = 12;

/// A fresh run, and the branches that lead from it to another run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Lineage {
    /// The index of the fresh run.
    pub(super) root: u64,
    /// Each with the index of its run.
    pub(super) branches: Vec<(BranchPoint, u64)>,
}

impl Lineage {
    /// Returns the time until which the run repeats its parent.
    fn shared_until(&self) -> Instant {
        self.branches.last().map_or(Instant::ZERO, |(point, _)| point.at)
    }
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(super) struct Moment {
    pub(super) state: u64,
    pub(super) run: Lineage,
    pub(super) point: BranchPoint,
}

#[derive(Clone, Copy, PartialEq, Debug, Default, Serialize, Deserialize)]
struct Counts {
    /// The runs that have reached the state by themselves, and not by repeating a parent.
    hits: u32,
    /// The branches from its moment.
    tries: u32,
}

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Archive {
    states: BTreeMap<u64, Counts>,
    moments: Vec<Moment>,
    /// The number of runs, and of states until then.
    growth: Vec<(u64, u64)>,
}

impl Archive {
    pub(super) fn is_empty(&self) -> bool {
        self.states.is_empty()
    }

    pub(super) fn growth(&self) -> Vec<(u64, u64)> {
        self.growth.clone()
    }

    /// Chooses a moment to branch at.
    pub(super) fn pick(&self, rng: &mut Stream) -> Option<&Moment> {
        let weights: Vec<u32> = self.moments.iter().map(|moment| self.weight(moment)).collect();
        (!weights.is_empty()).then(|| &self.moments[rng.weighted(&weights)])
    }

    /// Prefers states that are rarely reached and rarely tried, and those that only a chain of
    /// branches has reached: fresh runs would need the product of all its odds.
    fn weight(&self, moment: &Moment) -> u32 {
        const SCALE: u64 = 1 << 14;
        let Counts { hits, tries } = self.counts(moment.state);
        let depth = moment.run.branches.len().min(MAX_DEPTH) as u64 + 1;
        let familiarity = u64::from(hits.max(1)) + u64::from(tries) / SIBLINGS;
        (SCALE * depth * depth / familiarity.saturating_pow(2)).max(1) as u32
    }

    fn counts(&self, state: u64) -> Counts {
        self.states.get(&state).copied().unwrap_or_default()
    }

    /// Counts a branch from the moment of a state. One that has found a new state counts as several
    /// turns, so that the search moves on to that state.
    pub(super) fn count_try(&mut self, state: u64, has_progressed: bool) {
        let tries = if has_progressed { 3 * SIBLINGS as u32 } else { 1 };
        self.states.entry(state).and_modify(|counts| counts.tries = counts.tries.saturating_add(tries));
    }

    /// Adds the states that the run with this index has reached before its heal. Returns whether
    /// any is new.
    pub(super) fn learn(&mut self, place: u64, run: &Lineage, sightings: &[Sighting]) -> bool {
        let is_fresh = run.branches.is_empty();
        let mut own: Vec<&Sighting> =
            sightings.iter().filter(|seen| is_fresh || seen.at > run.shared_until()).collect();
        let known = self.states.len();
        for seen in &own {
            let counts = self.states.entry(seen.state).or_default();
            counts.hits = counts.hits.saturating_add(1);
        }
        let new_states = self.states.len() - known;
        self.grow(place.saturating_add(1), new_states);

        // Time 0 has the events of the whole start-up.
        own.retain(|seen| seen.at > Instant::ZERO && run.branches.len() < MAX_DEPTH);
        own.compact_sort_by_key(|seen| (self.counts(seen.state).hits, seen.state));
        let mut added: Vec<Instant> = Vec::new();
        for seen in own {
            let is_stored = self.moments.iter().any(|moment| moment.state == seen.state);
            if is_stored || (added.len() < MOMENTS_PER_RUN && !added.contains(&seen.at)) {
                added.extend((!is_stored).then_some(seen.at));
                let point = BranchPoint { at: seen.at, machine: seen.machine.map(NodeId::index) };
                self.store(Moment { state: seen.state, run: run.clone(), point });
            }
        }
        self.trim();
        new_states > 0
    }

    /// Adds the archive of another shard, after which the hunt has had this many runs.
    pub(super) fn merge(&mut self, other: Archive, runs: u64) {
        let known = self.states.len();
        for (state, Counts { hits, tries }) in other.states {
            let counts = self.states.entry(state).or_default();
            *counts = Counts { hits: counts.hits.saturating_add(hits), tries: counts.tries.saturating_add(tries) };
        }
        self.grow(runs, self.states.len() - known);
        other.moments.into_iter().for_each(|moment| self.store(moment));
        self.trim();
    }

    /// Keeps the earlier moment of a state, because every branch may have to repeat its run.
    fn store(&mut self, moment: Moment) {
        match self.moments.iter_mut().find(|known| known.state == moment.state) {
            Some(known) if moment.point.at < known.point.at => *known = moment,
            Some(_) => {}
            None => self.moments.push(moment),
        }
    }

    fn grow(&mut self, runs: u64, new_states: usize) {
        let (earlier_runs, states) = self.growth.last().copied().unwrap_or_default();
        if new_states == 0 {
            return;
        }
        if self.growth.len() >= MAX_GROWTH_POINTS {
            self.growth = self.growth.iter().copied().step_by(2).collect();
        }
        self.growth.push((runs.max(earlier_runs), states.saturating_add(new_states as u64)));
    }

    fn trim(&mut self) {
        if self.moments.len() > MAX_MOMENTS {
            // Among equals, newer moments stay.
            let mut moments = std::mem::take(&mut self.moments);
            moments.compact_sort_by_key(|moment| self.weight(moment));
            self.moments = moments.split_off(moments.len() - MAX_MOMENTS);
        }
        if self.states.len() > MAX_STATES {
            // A forgotten state counts as rare when it returns, so the rarest are the least missed.
            let has_moment = |state: &u64| self.moments.iter().any(|moment| moment.state == *state);
            let ranks = self.states.iter().map(|(state, counts)| (Reverse((has_moment(state), counts.hits)), *state));
            let mut ranked: Vec<_> = ranks.collect();
            ranked.compact_sort();
            for (_, state) in &ranked[MAX_STATES / 4 * 3..] {
                self.states.remove(state);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use shaketable_sim::base::rng::Seed;

    use super::*;

    fn fresh(root: u64) -> Lineage {
        Lineage { root, branches: Vec::new() }
    }

    fn seen(state: u64, at: u64) -> Sighting {
        Sighting { state, at: Instant::nanos(at), machine: None }
    }

    fn picks(archive: &Archive, state: u64) -> usize {
        let rng = &mut Seed(0).stream("test");
        (0..100).filter(|_| archive.pick(rng).unwrap().state == state).count()
    }

    #[test]
    fn a_state_keeps_its_earliest_moment() {
        let mut archive = Archive::default();
        for (place, at) in [(0, 50), (1, 20), (2, 30)] {
            archive.learn(place, &fresh(place), &[seen(7, at)]);
        }
        let point = BranchPoint { at: Instant::nanos(20), machine: None };
        assert_eq!(archive.moments, [Moment { state: 7, run: fresh(1), point }]);
    }

    #[test]
    fn a_rare_state_is_preferred_until_it_has_been_tried() {
        let mut archive = Archive::default();
        (0..10).for_each(|place| assert_eq!(archive.learn(place, &fresh(place), &[seen(1, 5)]), place == 0));
        archive.learn(10, &fresh(10), &[seen(2, 9)]);
        // A branch repeats the states of its parent, which does not make them common.
        let branch = Lineage { root: 10, branches: vec![(BranchPoint { at: Instant::nanos(9), machine: None }, 11)] };
        (11..99).for_each(|place| assert!(!archive.learn(place, &branch, &[seen(2, 9)])));
        assert!(picks(&archive, 2) > 90);
        (0..100 * SIBLINGS).for_each(|_| archive.count_try(2, false));
        assert!(picks(&archive, 2) < 10);
    }

    #[test]
    fn random_states_do_not_grow_the_archive() {
        let mut archive = Archive::default();
        for place in 0..600 {
            let sightings: Vec<_> =
                (1..30).map(|index| seen(place * 100 + index, index)).chain([seen(0, 40)]).collect();
            archive.learn(place, &fresh(place), &sightings);
        }
        assert!(serde_json::to_string(&archive).unwrap().len() < 200_000);
        assert_eq!((archive.counts(0).hits, archive.growth.last()), (600, Some(&(600, 600 * 29 + 1))));
    }
}
