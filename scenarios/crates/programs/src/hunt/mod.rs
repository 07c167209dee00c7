//! Chooses the runs of a hunt of programs.
//!
//! - `calm_run` runs the programs once without faults, and plans the lists from that run.
//! - `patterns`, `sites`, `requests` and `races` are those lists, and `progress` says how far they
//!   are. An `archive` keeps moments to branch at. `plans` holds all of these.
//! - `sources` makes the runs of each, and `shares` divides the work among them.
//! - Expensive programs begin with `short_runs`, whose suspected `stalls` are checked later.

mod archive;
mod calm_run;
mod late_start;
pub(crate) mod origin;
mod patterns;
mod plans;
mod progress;
mod races;
mod requests;
mod shares;
mod short_run;
mod short_runs;
mod short_waits;
pub(crate) mod sites;
mod sources;
mod stalls;
mod trial_result;

use serde_json::{Value, json};
use shaketable_commands::search::hunt::{
    Announce, Assignment, Counted, Finished, Guide, Guides, Lane, Origin, PreparedRun, SavedPlans,
};
use shaketable_core::execution::runner::Runner;
use shaketable_core::runtime::Cancelled;
use shaketable_core::scenario::Scenario;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::check::Verdict;

use crate::generator::consensus::untested_values;
use origin::RunOrigin;
use plans::Plans;
use short_runs::ShortRuns;
use sources::Sources;

pub(crate) struct ProgramGuides;

impl Guides for ProgramGuides {
    fn first_run(&self, hunted: &Scenario, base: u64, is_guided: bool) -> Option<(Scenario, Seed)> {
        calm_run::first_run(hunted, base, is_guided)
    }

    fn is_sound(&self, plans: &SavedPlans, origins: &[&Origin]) -> bool {
        Plans::read(plans).is_some() && origins.iter().all(|origin| RunOrigin::read(origin).is_some())
    }

    fn merge(&self, own: &mut SavedPlans, other: &SavedPlans, runs: u64) {
        let mut plans = Plans::of(own);
        plans.merge(Plans::of(other), runs);
        *own = plans.saved();
    }

    fn open<'a>(&self, assignment: Assignment<'a>, plans: &SavedPlans) -> Box<dyn Guide<'a> + 'a> {
        Box::new(Sources::new(assignment, Plans::of(plans)))
    }
}

impl<'a> Guide<'a> for Sources<'a> {
    fn calm_run(&mut self, runner: Runner<'_>, announce: Announce<'_>) -> Result<Option<PreparedRun<'a>>, Cancelled> {
        self.choose_calm_run(runner, announce)
    }

    fn check_setup(
        &self,
        runner: Runner<'_>,
        lane: &mut Lane,
        calm: &PreparedRun<'a>,
    ) -> Result<Option<Finished>, Cancelled> {
        if calm_run::expects_pass(self.hunted) { calm_run::check_setup(runner, lane, calm) } else { Ok(None) }
    }

    fn failed_calm_run(&self, lane: &Lane) -> Option<PreparedRun<'a>> {
        calm_run::has_setup_failure(&lane.coverage).then(|| self.prepare_calm_run(self.plans.short.is_some()))?
    }

    fn plan(
        &mut self,
        runner: Runner<'_>,
        lane: &mut Lane,
        calm: PreparedRun<'a>,
        known: Vec<String>,
        announce: Announce<'_>,
    ) -> Result<(), Cancelled> {
        self.plan_lists(runner, lane, calm, known, announce)
    }

    fn turn(&self, lane: &Lane) -> Vec<Origin> {
        self.next_turn(lane).iter().map(RunOrigin::saved).collect()
    }

    fn is_exhausted(&self, lane: &Lane) -> bool {
        self.hunted.has_suite() && self.next_turn(lane).is_empty()
    }

    fn premises(&self, lane: &Lane) -> Value {
        let stall = self.plans.short.as_ref().and_then(ShortRuns::due_stall);
        json!([lane.classes.failing(), self.plans.patterns.has_suspects(), stall])
    }

    fn prepare(&self, place: u64, origin: &Origin) -> PreparedRun<'a> {
        let origin = RunOrigin::of(origin);
        let (scenario, seed) = sources::of(&origin).make(self, place, &origin);
        let run = origin.assign(PreparedRun::new(self.lane, place, scenario, seed));
        origin.short_wait().into_iter().fold(run, short_waits::waiting)
    }

    fn learn(&mut self, lane: &mut Lane, counted: Counted<'_>) {
        if counted.run.verdict == Verdict::Pass
            && let Some(gap) = untested_values(self.hunted)
        {
            gap.add_to(&mut lane.coverage);
        }
        let origin = RunOrigin::of(&counted.prepared.origin);
        self.count(lane, &sources::Counted::new(counted, &origin));
    }

    fn suspect_stall(&mut self, prepared: &PreparedRun<'_>, finished: &Finished, announce: Announce<'_>) {
        self.keep_stall(prepared, finished, announce);
    }

    fn describe(&self, counted: Counted<'_>) -> Option<String> {
        let origin = RunOrigin::of(&counted.prepared.origin);
        sources::of(&origin).describe(self, &sources::Counted::new(counted, &origin))
    }

    fn save(&self) -> SavedPlans {
        self.plans.saved()
    }
}
