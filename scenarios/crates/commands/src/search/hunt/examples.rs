//! Remembers the runs that a report shows as examples.

use std::collections::BTreeMap;

use shaketable_core::scenario::Scenario;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::check::Verdict;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;

use super::origin::Origin;
use super::prepared::PreparedRun;
use super::state::DueRun;
use super::{Hunt, Lane};

/// The examples that no seed reproduces, by index.
pub(crate) type Branches = BTreeMap<u64, (Scenario, Seed)>;

impl Lane {
    pub(super) fn add_example(&mut self, prepared: &PreparedRun<'_>, run: &Run<AnyService>) {
        if self.first_runs.add(prepared.place, run) {
            // The seed alone would end at a known failure.
            let has_continued = prepared.is_altered && run.verdict != Verdict::Pass;
            if prepared.origin != Origin::Anew {
                self.branches.push((prepared.place, prepared.origin.clone()));
            } else if has_continued {
                self.branches.push((prepared.place, Origin::Anew));
            }
        }
    }
}

impl Hunt<'_> {
    /// Returns the branches of each scenario.
    pub(super) fn branches(&self) -> Vec<Branches> {
        let rebuild = |lane: usize, &(index, ref origin): &(u64, Origin)| {
            let due = DueRun { lane, place: index, bug: None, made: Some(origin.clone()) };
            let run = (self.guides[lane].as_ref())
                .and_then(|guide| guide.failed_calm_run(&self.state.lanes[lane]))
                .filter(|calm| index == 0 && calm.origin == *origin)
                .unwrap_or_else(|| self.prepare(&due));
            (index, (run.scenario.into_owned(), run.seed))
        };
        let lanes = self.state.lanes.iter().enumerate();
        lanes.map(|(index, lane)| lane.branches.iter().map(|branch| rebuild(index, branch)).collect()).collect()
    }
}
