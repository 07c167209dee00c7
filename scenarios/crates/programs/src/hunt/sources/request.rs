//! Runs that lose the responses to writes. The [`RequestList`](crate::hunt::requests)
//! plans them.

use std::borrow::Cow;

use shaketable_commands::search::hunt::Lane;
use shaketable_core::scenario::Scenario;
use shaketable_sim::base::rng::Seed;

use super::{Counted, Source, Sources, list_seed};
use crate::generator::requests::{request_run, review_run, screening_run};
use crate::hunt::origin::{RequestRun, RunOrigin};

pub(super) struct Requests;

fn planned_run(origin: &RunOrigin) -> Option<&RequestRun> {
    if let RunOrigin::Requests(run) = origin { Some(run) } else { None }
}

impl Source for Requests {
    fn extend(&self, sources: &Sources<'_>, _: &Lane, turn: &mut Vec<RunOrigin>, count: usize) {
        for _ in 0..count {
            let planned: Vec<&RequestRun> = turn.iter().filter_map(planned_run).collect();
            let Some(next) = sources.plans.requests.next_run(sources.shard, &planned) else { return };
            turn.push(RunOrigin::Requests(next));
        }
    }

    fn make<'a>(&self, sources: &Sources<'a>, _: u64, origin: &RunOrigin) -> (Cow<'a, Scenario>, Seed) {
        let (hunted, planned) = (sources.hunted, planned_run(origin).expect("the origin selects the source"));
        let scenario = match planned {
            RequestRun::Packed(sites) if hunted.has_suite() && !sites.is_empty() => screening_run(hunted, sites),
            RequestRun::Review(site) => review_run(hunted, site),
            RequestRun::Packed(_) | RequestRun::Alone(_) => request_run(hunted, planned.sites()),
        };
        // With another seed, the requests would differ from those of the run without faults.
        (Cow::Owned(scenario), list_seed(sources.base))
    }

    fn learn(&self, sources: &mut Sources<'_>, _: &mut Lane, counted: &Counted<'_>) {
        let planned = planned_run(counted.origin).expect("the origin selects the source");
        sources.plans.requests.record(planned, counted.trial_run());
    }
}
