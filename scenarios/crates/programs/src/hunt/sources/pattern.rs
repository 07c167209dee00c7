//! Runs with the known patterns of faults. The [`PatternList`](crate::hunt::patterns)
//! plans them.

use std::borrow::Cow;

use shaketable_commands::search::hunt::Lane;
use shaketable_core::scenario::Scenario;
use shaketable_sim::base::rng::Seed;

use super::fresh::Fresh;
use super::{Counted, Source, Sources, varied_seed};
use crate::generator::patterns::{pattern_pack, pattern_run};
use crate::hunt::origin::RunOrigin;
use crate::hunt::patterns::label;

pub(super) struct Patterns;

impl Source for Patterns {
    fn extend(&self, sources: &Sources<'_>, lane: &Lane, turn: &mut Vec<RunOrigin>, count: usize) {
        for _ in 0..count {
            let planned = Vec::from_iter(turn.iter().flat_map(RunOrigin::patterns));
            let candidates = sources.plans.patterns.candidates(sources.shard, &planned, &lane.classes.failing());
            let seed = varied_seed(sources.base, sources.place(lane, turn.len()));
            let pack = pattern_pack(sources.hunted, &candidates, sources.plans.patterns.end_of_load(), seed);
            turn.extend((!pack.is_empty()).then_some(RunOrigin::Patterns(pack)));
        }
    }

    fn make<'a>(&self, sources: &Sources<'a>, place: u64, origin: &RunOrigin) -> (Cow<'a, Scenario>, Seed) {
        let seed = varied_seed(sources.base, place);
        match pattern_run(sources.hunted, origin.patterns(), seed) {
            Some(run) => (Cow::Owned(run.scenario), seed),
            None => Fresh.make(sources, place, origin),
        }
    }

    fn learn(&self, sources: &mut Sources<'_>, _: &mut Lane, counted: &Counted<'_>) {
        let trials = counted.origin.patterns();
        let run = pattern_run(sources.hunted, trials, varied_seed(sources.base, counted.place));
        sources.plans.patterns.record(trials, &run.map_or_else(Vec::new, |run| run.periods), counted.trial_run());
    }

    fn describe(&self, sources: &Sources<'_>, counted: &Counted<'_>) -> Option<String> {
        let trials = counted.origin.patterns();
        let periods = pattern_run(sources.hunted, trials, varied_seed(sources.base, counted.place))?.periods;
        let begun = periods.iter().filter(|period| period.start <= counted.trial_run().end()).count();
        let labels = Vec::from_iter(trials[..begun].iter().map(|trial| format!("`{}`", label(sources.hunted, trial))));
        (begun > 0).then(|| format!("the pattern{} {}", if begun > 1 { "s" } else { "" }, labels.join(", ")))
    }
}
