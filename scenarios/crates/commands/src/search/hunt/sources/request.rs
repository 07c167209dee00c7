//! Runs that lose the responses to writes. The [`RequestList`](crate::search::hunt::requests)
//! plans them.

use std::borrow::Cow;

use shaketable_core::scenario::Scenario;
use shaketable_sim::base::rng::Seed;

use super::{Counted, Source, Sources, list_seed};
use crate::search::hunt::origin::{RequestRun, RunOrigin};
use crate::search::hunt::state::Lane;

pub(super) struct Requests;

fn request_run(origin: &RunOrigin) -> Option<&RequestRun> {
    if let RunOrigin::Requests(run) = origin { Some(run) } else { None }
}

impl Source for Requests {
    fn extend(&self, sources: &Sources<'_>, lane: &Lane, turn: &mut Vec<RunOrigin>, count: usize) {
        for _ in 0..count {
            let planned: Vec<&RequestRun> = turn.iter().filter_map(request_run).collect();
            let Some(next) = lane.requests.next_run(sources.shard, &planned) else { return };
            turn.push(RunOrigin::Requests(next));
        }
    }

    fn make<'a>(&self, sources: &Sources<'a>, _: &Lane, _: u64, origin: &RunOrigin) -> (Cow<'a, Scenario>, Seed) {
        let (hunted, planned) = (sources.hunted, request_run(origin).expect("the origin selects the source"));
        let scenario = match planned {
            RequestRun::Packed(sites) if hunted.has_suite() && !sites.is_empty() => hunted.screening_run(sites),
            RequestRun::Review(site) => hunted.review_run(site),
            RequestRun::Packed(_) | RequestRun::Alone(_) => hunted.request_run(planned.sites()),
        };
        // With another seed, the requests would differ from those of the run without faults.
        (Cow::Owned(scenario), list_seed(sources.base))
    }

    fn learn(&self, _: &Sources<'_>, lane: &mut Lane, counted: &Counted<'_>) {
        let planned = request_run(counted.origin).expect("the origin selects the source");
        lane.requests.record(planned, counted.trial_run());
    }
}
