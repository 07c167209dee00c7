//! Runs that send two requests of a suite at once. The [`RaceList`](crate::search::hunt::races)
//! plans them.

use std::borrow::Cow;

use shaketable_core::runtime::races::RaceTrial;
use shaketable_core::scenario::Scenario;
use shaketable_sim::base::rng::Seed;

use super::{Counted, Source, Sources, list_seed};
use crate::search::hunt::origin::RunOrigin;
use crate::search::hunt::state::Lane;

pub(super) struct Races;

fn trial(origin: &RunOrigin) -> Option<&RaceTrial> {
    if let RunOrigin::Race(trial) = origin { Some(trial) } else { None }
}

impl Source for Races {
    /// A turn has one trial of a pair, because a failure makes its others unnecessary.
    fn extend(&self, sources: &Sources<'_>, lane: &Lane, turn: &mut Vec<RunOrigin>, count: usize) {
        for next in lane.races.pending(sources.shard).take(count) {
            if turn.iter().filter_map(trial).all(|planned| planned.pair != next.pair) {
                turn.push(RunOrigin::Race(next.clone()));
            }
        }
    }

    fn make<'a>(&self, sources: &Sources<'a>, _: &Lane, _: u64, origin: &RunOrigin) -> (Cow<'a, Scenario>, Seed) {
        (Cow::Owned(sources.hunted.request_run(&[]).with_race(trial(origin))), list_seed(sources.base))
    }

    fn learn(&self, _: &Sources<'_>, lane: &mut Lane, counted: &Counted<'_>) {
        lane.races.record(trial(counted.origin).expect("the origin selects the source"), counted.trial_run());
    }
}
