//! Lets the guides check the set-up of their scenarios, and plan their lists.

use shaketable_core::execution::runner::Runner;
use shaketable_core::runtime::Cancelled;
use shaketable_core::scenario::Scenario;

use super::guide::{Assignment, OpenGuides};
use super::prepared::PreparedRun;
use super::state::State;
use super::store::Store;
use super::{Event, Hunt, Options};

impl<'a> Hunt<'a> {
    /// Checks the scenarios that have no runs yet. A run that fails takes the place of the first.
    pub(super) fn run_without_faults(&mut self, runner: Runner<'_>) -> Result<(), Cancelled> {
        for lane in 0..self.scenarios.len() {
            let is_new = self.state.lanes[lane].runs == 0 && self.state.rest.is_empty();
            let is_due = is_new && !runner.is_spent(self.state.runs()) && !self.has_failed_fast();
            let Some(guide) = self.guides[lane].as_mut().filter(|_| is_due) else { continue };
            let Some(calm) = guide.calm_run(runner, &mut |text| (self.watch)(Event::Phase(text)))? else { continue };
            if let Some(finished) = guide.check_setup(runner, &mut self.state.lanes[lane], &calm)? {
                self.take(runner, calm.clone(), finished)?;
            }
            if self.options.is_guided {
                // After a counted run, the next start would not plan the list.
                self.plan_lists(if self.state.lanes[lane].runs > 0 { Runner::UNLIMITED } else { runner }, calm)?;
            }
        }
        Ok(())
    }

    pub(super) fn plan_lists(&mut self, runner: Runner<'_>, calm: PreparedRun<'a>) -> Result<(), Cancelled> {
        let (lane, known) = (calm.lane, self.known_failures(calm.lane, calm.place));
        let Some(guide) = &mut self.guides[lane] else { return Ok(()) };
        guide.plan(runner, &mut self.state.lanes[lane], calm, known, &mut |text| (self.watch)(Event::Phase(text)))
    }
}

/// Resumes the guides of the scenarios that a back end has loaded.
pub(crate) fn open_guides<'a>(
    scenarios: &'a [Scenario],
    state: &State,
    store: &Store,
    options: &Options,
) -> OpenGuides<'a> {
    let Options { is_guided, ends_with_lists, .. } = *options;
    let (base, shard, separates_failures) = (store.base, store.part(), state.separates_failures);
    let open = |(lane, hunted): (usize, &'a Scenario)| {
        let assignment = Assignment { hunted, lane, base, shard, is_guided, ends_with_lists, separates_failures };
        Some(options.guides.filter(|_| hunted.generator.is_some())?.open(assignment, &state.lanes[lane].plans))
    };
    scenarios.iter().enumerate().map(open).collect()
}
