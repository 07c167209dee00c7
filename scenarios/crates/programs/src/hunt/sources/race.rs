//! Runs that send two requests of a suite at once. The [`RaceList`](crate::hunt::races)
//! plans them.

use std::borrow::Cow;

use shaketable_commands::search::hunt::Lane;
use shaketable_core::runtime::races::RaceTrial;
use shaketable_core::scenario::Scenario;
use shaketable_sim::base::rng::Seed;

use super::{Counted, Source, Sources, list_seed};
use crate::generator::requests::request_run;
use crate::hunt::origin::RunOrigin;

pub(super) struct Races;

fn trial(origin: &RunOrigin) -> Option<&RaceTrial> {
    if let RunOrigin::Race(trial) = origin { Some(trial) } else { None }
}

impl Source for Races {
    /// A turn has one trial of a pair, because a failure makes its others unnecessary.
    fn extend(&self, sources: &Sources<'_>, _: &Lane, turn: &mut Vec<RunOrigin>, count: usize) {
        for next in sources.plans.races.pending(sources.shard).take(count) {
            if turn.iter().filter_map(trial).all(|planned| planned.pair != next.pair) {
                turn.push(RunOrigin::Race(next.clone()));
            }
        }
    }

    fn make<'a>(&self, sources: &Sources<'a>, _: u64, origin: &RunOrigin) -> (Cow<'a, Scenario>, Seed) {
        (Cow::Owned(request_run(sources.hunted, &[]).with_race(trial(origin))), list_seed(sources.base))
    }

    fn learn(&self, sources: &mut Sources<'_>, _: &mut Lane, counted: &Counted<'_>) {
        sources.plans.races.record(trial(counted.origin).expect("the origin selects the source"), counted.trial_run());
    }
}
