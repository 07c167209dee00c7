//! Runs with one of the known patterns of faults, in the order of the scenario's list.

use std::borrow::Cow;

use shaketable_sim::rng::Seed;

use super::fresh::Fresh;
use super::{Counted, Source, Sources, varied_seed};
use crate::scenario::Scenario;
use crate::search::hunt::origin::RunOrigin;
use crate::search::hunt::state::Lane;

pub(super) struct Patterns;

impl Source for Patterns {
    fn extend(&self, sources: &Sources<'_>, lane: &Lane, turn: &mut Vec<RunOrigin>, count: usize) {
        let planned = turn.iter().filter(|origin| matches!(origin, RunOrigin::Pattern(_))).count();
        let next = lane.patterns.pending(sources.shard).skip(planned).take(count);
        turn.extend(next.cloned().map(RunOrigin::Pattern));
    }

    fn make<'a>(
        &self,
        sources: &Sources<'a>,
        lane: &Lane,
        place: u64,
        origin: &RunOrigin,
    ) -> (Cow<'a, Scenario>, Seed) {
        let RunOrigin::Pattern(trial) = origin else { unreachable!("the origin selects the source") };
        let seed = varied_seed(sources.base, place);
        match sources.hunted.pattern_run(trial, seed) {
            Some(scenario) => (Cow::Owned(scenario), seed),
            None => Fresh.make(sources, lane, place, origin),
        }
    }

    fn learn(&self, _: &Sources<'_>, lane: &mut Lane, counted: &Counted<'_>) {
        let RunOrigin::Pattern(trial) = counted.origin else { unreachable!("the origin selects the source") };
        lane.patterns.record(trial, counted.trial_run());
    }
}
