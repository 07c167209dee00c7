//! Trials: runs with faults at crash sites. The [`SitePass`](crate::search::hunt::sites) plans
//! them.

use std::borrow::Cow;

use shaketable_sim::rng::Seed;

use super::fresh::Fresh;
use super::{Counted, Source, Sources, list_seed, varied_seed};
use crate::scenario::Scenario;
use crate::scenario::auto::SiteTrial;
use crate::search::hunt::origin::{RunOrigin, SiteRun};
use crate::search::hunt::state::Lane;

pub(super) enum Trials {
    /// Only runs that begin with a power loss where the program has visibly not synced.
    Urgent,
    All,
}

fn site_run<'a>(lane: &Lane, origin: &'a RunOrigin) -> Option<Cow<'a, SiteRun>> {
    match origin {
        RunOrigin::Sites(run) => Some(Cow::Borrowed(run)),
        RunOrigin::Trial(index) => lane.sites.stored_run(*index).map(Cow::Owned),
        _ => None,
    }
}

impl Source for Trials {
    fn extend(&self, sources: &Sources<'_>, lane: &Lane, turn: &mut Vec<RunOrigin>, count: usize) {
        for _ in 0..count {
            let earlier = turn.iter().filter_map(|origin| site_run(lane, origin));
            let taken: Vec<SiteTrial> = earlier.flat_map(|run| run.trials()).collect();
            let next = lane.sites.next_run(sources.hunted, sources.shard, &taken, matches!(self, Trials::Urgent));
            let Some(next) = next else { return };
            turn.push(RunOrigin::Sites(next));
        }
    }

    fn make<'a>(
        &self,
        sources: &Sources<'a>,
        lane: &Lane,
        place: u64,
        origin: &RunOrigin,
    ) -> (Cow<'a, Scenario>, Seed) {
        let made = site_run(lane, origin).and_then(|run| match &*run {
            SiteRun::Alone(trial) => Some((sources.hunted.site_trial(*trial)?, list_seed(sources.base))),
            SiteRun::Packed(pack) => Some((sources.hunted.packed_run(pack)?, varied_seed(sources.base, place))),
        });
        match made {
            Some((scenario, seed)) => (Cow::Owned(scenario), seed),
            None => Fresh.make(sources, lane, place, origin),
        }
    }

    fn learn(&self, sources: &Sources<'_>, lane: &mut Lane, counted: &Counted<'_>) {
        let Counted { origin, run, diagnosis, known_failures, .. } = counted;
        if let Some(planned) = site_run(lane, origin) {
            lane.sites.record(sources.hunted, &planned, run, known_failures, &diagnosis.site_visits);
        }
    }
}
