//! Trials: runs with faults at crash sites. The [`SitePass`](crate::hunt::sites) plans
//! them.

use std::borrow::Cow;

use shaketable_commands::search::hunt::Lane;
use shaketable_core::scenario::Scenario;
use shaketable_sim::base::rng::Seed;

use super::fresh::Fresh;
use super::{Counted, Source, Sources, list_seed, varied_seed};
use crate::generator::SiteTrial;
use crate::generator::packs::packed_run;
use crate::generator::trials::site_trial;
use crate::hunt::origin::{RunOrigin, SiteRun};
use crate::hunt::sites::Preference;

/// After this many runs with a single trial comes a pack, which costs about as much as they do.
const LONGEST_SERIES: usize = 3;

pub(super) enum Trials {
    /// Only runs that begin with a power loss where the program has visibly not synced.
    Urgent,
    All,
}

fn site_run(origin: &RunOrigin) -> Option<&SiteRun> {
    if let RunOrigin::Sites(run) = origin { Some(run) } else { None }
}

impl Source for Trials {
    fn extend(&self, sources: &Sources<'_>, lane: &Lane, turn: &mut Vec<RunOrigin>, count: usize) {
        for _ in 0..count {
            let earlier: Vec<_> = turn.iter().filter_map(site_run).collect();
            let taken: Vec<SiteTrial> = earlier.iter().flat_map(|run| run.trials()).collect();
            let series = earlier.iter().rev().take_while(|run| matches!(run, SiteRun::Alone(_))).count();
            let preference = match self {
                Trials::Urgent => Preference::Urgent,
                Trials::All if series >= LONGEST_SERIES => Preference::Packable,
                Trials::All => Preference::First,
            };
            let next = sources.plans.sites.next_run(
                sources.hunted,
                sources.shard,
                &taken,
                preference,
                &lane.classes.failing(),
            );
            let Some(next) = next else { return };
            turn.push(RunOrigin::Sites(next));
        }
    }

    fn make<'a>(&self, sources: &Sources<'a>, place: u64, origin: &RunOrigin) -> (Cow<'a, Scenario>, Seed) {
        let made = site_run(origin).and_then(|run| match run {
            SiteRun::Alone(trial) => Some((site_trial(sources.hunted, *trial)?, list_seed(sources.base))),
            SiteRun::Packed(pack) => Some((packed_run(sources.hunted, pack)?, varied_seed(sources.base, place))),
        });
        match made {
            Some((scenario, seed)) => (Cow::Owned(scenario), seed),
            None => Fresh.make(sources, place, origin),
        }
    }

    fn describe(&self, sources: &Sources<'_>, counted: &Counted<'_>) -> Option<String> {
        sources.plans.sites.describe(sources.hunted, site_run(counted.origin)?, counted.trial_run())
    }

    fn learn(&self, sources: &mut Sources<'_>, _: &mut Lane, counted: &Counted<'_>) {
        if let Some(planned) = site_run(counted.origin) {
            sources.plans.sites.record(sources.hunted, planned, counted.trial_run());
        }
    }
}
