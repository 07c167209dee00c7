//! Fresh runs: each is drawn from the seed of its index.

use std::borrow::Cow;

use shaketable_commands::search::hunt::Lane;
use shaketable_core::runtime::fault_classes::class_of;
use shaketable_core::scenario::Scenario;
use shaketable_sim::base::rng::Seed;
use shaketable_verdicts::classes::Classes;

use super::{Counted, Source, Sources, branch};
use crate::hunt::archive::Lineage;
use crate::hunt::origin::RunOrigin;
use crate::hunt::trial_result::is_postponed;

/// One in this many runs keeps the classes of fault that are known to fail, which may have further
/// bugs. It is odd, because several defaults depend on the seed modulo 4.
pub(super) const WHOLE_INTERVAL: u64 = 5;

pub(super) struct Fresh;

impl Source for Fresh {
    fn extend(&self, sources: &Sources<'_>, lane: &Lane, turn: &mut Vec<RunOrigin>, count: usize) {
        let failing = Vec::from_iter(lane.classes.failing().into_iter().map(Classes::rarest));
        for _ in 0..count {
            let is_whole = failing.is_empty() || sources.place(lane, turn.len()).is_multiple_of(WHOLE_INTERVAL);
            turn.push(if is_whole { RunOrigin::Anew } else { RunOrigin::Without(failing.clone()) });
        }
    }

    fn make<'a>(&self, sources: &Sources<'a>, place: u64, origin: &RunOrigin) -> (Cow<'a, Scenario>, Seed) {
        let seed = sources.seed(place);
        let Some(recording) = &sources.recording else { return (Cow::Borrowed(sources.hunted), seed) };
        let mut run = recording.drawn(seed).into_owned();
        if let RunOrigin::Without(failing) = origin {
            run.plan.faults.retain(|fault| !is_postponed(class_of(fault.kind.name), failing));
            run.plan.states = false;
        }
        (Cow::Owned(run), seed)
    }

    fn learn(&self, sources: &mut Sources<'_>, _: &mut Lane, counted: &Counted<'_>) {
        branch::archive_states(sources, counted, &Lineage { root: counted.place, branches: Vec::new() });
    }
}
