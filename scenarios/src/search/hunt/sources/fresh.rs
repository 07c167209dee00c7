//! Fresh runs: each is drawn from the seed of its index, whatever the other runs have shown.

use std::borrow::Cow;

use shaketable_sim::rng::Seed;

use super::{Counted, Source, Sources, branch};
use crate::scenario::Scenario;
use crate::search::hunt::archive::Lineage;
use crate::search::hunt::origin::RunOrigin;
use crate::search::hunt::state::Lane;

pub(super) struct Fresh;

impl Source for Fresh {
    fn extend(&self, _: &Sources<'_>, _: &Lane, turn: &mut Vec<RunOrigin>, count: usize) {
        turn.resize(turn.len() + count, RunOrigin::Anew);
    }

    fn make<'a>(&self, sources: &Sources<'a>, _: &Lane, place: u64, _: &RunOrigin) -> (Cow<'a, Scenario>, Seed) {
        let seed = sources.seed(place);
        match &sources.recording {
            Some(recording) => (Cow::Owned(recording.drawn(seed).into_owned()), seed),
            None => (Cow::Borrowed(sources.hunted), seed),
        }
    }

    fn learn(&self, sources: &Sources<'_>, lane: &mut Lane, counted: &Counted<'_>) {
        branch::archive_states(sources, lane, counted, &Lineage { root: counted.place, branches: Vec::new() });
    }
}
