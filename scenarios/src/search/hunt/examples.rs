//! Remembers the runs that a report shows as examples.

use std::collections::BTreeMap;

use shaketable_sim::rng::Seed;
use shaketable_sim::run::{Run, Verdict};

use super::guide::RunOrigin;
use super::state::DueRun;
use super::{Hunt, Lane, PreparedRun};
use crate::registry::AnyService;
use crate::scenario::Scenario;

/// The examples that no seed reproduces, by index. `None` if the corpus was not rebuilt.
pub(crate) type Branches = BTreeMap<u64, Option<(Scenario, Seed)>>;

impl Lane {
    pub(super) fn add_example(&mut self, prepared: &PreparedRun, run: &Run<AnyService>) {
        if self.first_runs.add(prepared.place, run) {
            let origin = prepared.guided.as_ref().map_or(RunOrigin::Anew, |guided| guided.made.clone());
            // The seed alone would end at a known failure.
            let has_continued = prepared.continued.is_some() && run.verdict != Verdict::Pass;
            if origin != RunOrigin::Anew || has_continued {
                self.branches.push((prepared.place, origin));
            }
        }
    }
}

impl Hunt<'_> {
    /// Returns the branches of each scenario.
    pub(crate) fn branches(&self) -> Vec<Branches> {
        let rebuild = |lane: usize, &(index, ref origin): &(u64, RunOrigin)| {
            let made = self.corpora.get(lane).map(|_| origin.clone());
            let run =
                (made.is_some() || !self.guided).then(|| self.prepare(&DueRun { lane, place: index, bug: None, made }));
            let run = self.failed_calm_run(lane).filter(|_| index == 0).or(run);
            (index, run.map(|run| (run.subject(self.scenarios).scenario.clone(), run.seed)))
        };
        let lanes = self.state.lanes.iter().enumerate();
        lanes.map(|(index, lane)| lane.branches.iter().map(|branch| rebuild(index, branch)).collect()).collect()
    }
}
