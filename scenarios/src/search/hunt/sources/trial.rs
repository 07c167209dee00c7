//! Trials: runs with one fault at a crash site. The [`SitePass`](crate::search::hunt::sites) plans
//! them.

use std::borrow::Cow;

use shaketable_sim::rng::Seed;

use super::fresh::Fresh;
use super::{BLOCK, Counted, Source, Sources};
use crate::scenario::Scenario;
use crate::search::hunt::origin::RunOrigin;
use crate::search::hunt::state::Lane;

/// Returns the seed of the run that lists the crash sites, and of their trials. It is one whose
/// clients read all data back right after a fault.
pub(in crate::search::hunt) fn site_seed(base: u64) -> Seed {
    Seed(base - base % BLOCK as u64)
}

pub(super) enum Trials {
    /// Only power losses where the program has visibly not synced.
    Urgent,
    All,
}

impl Source for Trials {
    fn extend(&self, sources: &Sources<'_>, lane: &Lane, turn: &mut Vec<RunOrigin>, count: usize) {
        let planned = turn.iter().filter(|origin| matches!(origin, RunOrigin::Trial(_))).count();
        let is_included = |index: &usize| matches!(self, Trials::All) || lane.sites.is_urgent(*index);
        let pending = lane.sites.pending(sources.shard).into_iter().skip(planned);
        turn.extend(pending.take_while(is_included).take(count).map(RunOrigin::Trial));
    }

    fn make<'a>(
        &self,
        sources: &Sources<'a>,
        lane: &Lane,
        place: u64,
        origin: &RunOrigin,
    ) -> (Cow<'a, Scenario>, Seed) {
        let RunOrigin::Trial(index) = origin else { unreachable!("the origin selects the source") };
        match lane.sites.run(sources.template(), *index) {
            Some(scenario) => (Cow::Owned(scenario), site_seed(sources.base)),
            None => Fresh.make(sources, lane, place, origin),
        }
    }

    fn learn(&self, sources: &Sources<'_>, lane: &mut Lane, counted: &Counted<'_>) {
        let Counted { origin, run, diagnosis, known_failures, .. } = counted;
        let RunOrigin::Trial(index) = origin else { unreachable!("the origin selects the source") };
        lane.sites.record(sources.hunted, *index, run, known_failures, &diagnosis.site_visits);
    }
}
