//! Remembers the runs that a report shows as examples.

use std::collections::BTreeMap;

use shaketable_sim::rng::Seed;
use shaketable_sim::run::Run;

use super::guide::RunOrigin;
use super::{Hunt, Lane, PreparedRun};
use crate::registry::AnyService;
use crate::scenario::Scenario;

/// The examples that no seed reproduces, by index. `None` if the corpus was not rebuilt.
pub(crate) type Branches = BTreeMap<u64, Option<(Scenario, Seed)>>;

impl Lane {
    pub(super) fn add_example(&mut self, prepared: &PreparedRun, run: &Run<AnyService>) {
        if self.first_runs.add(prepared.place, run) {
            let origin = prepared.guided.as_ref().map(|guided| guided.made).filter(|made| *made != RunOrigin::Anew);
            self.branches.extend(origin.map(|origin| (prepared.place, origin)));
        }
    }
}

impl Hunt<'_> {
    /// Returns the branches of each scenario.
    pub(crate) fn branches(&self) -> Vec<Branches> {
        let rebuild = |lane: usize, &(index, origin): &(u64, RunOrigin)| {
            let guided = self.corpora.get(lane).map(|corpus| corpus.make(index, origin));
            (index, guided.map(|guided| (guided.scenario, guided.seed)))
        };
        let lanes = self.state.lanes.iter().enumerate();
        lanes.map(|(index, lane)| lane.branches.iter().map(|branch| rebuild(index, branch)).collect()).collect()
    }
}
