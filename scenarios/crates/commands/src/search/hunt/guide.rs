//! The interface to a back end that chooses the runs of its scenarios from the results so far.
//! Without a guide, each run is drawn from the seed of its index.

use std::time::Duration;

use serde_json::Value;
use shaketable_core::execution::runner::Runner;
use shaketable_core::runtime::Cancelled;
use shaketable_core::scenario::Scenario;
use shaketable_core::sweep::shard::Shard;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::{Diagnosis, Run};
use shaketable_text::{HuntedScenario, ListProgress};

use super::finished::Finished;
use super::origin::Origin;
use super::prepared::PreparedRun;
use super::state::{Lane, SavedPlans};

/// Shows a step that may take minutes.
pub type Announce<'a> = &'a mut dyn FnMut(&str);

/// The guide of each scenario that has one.
pub(crate) type OpenGuides<'a> = Vec<Option<Box<dyn Guide<'a> + 'a>>>;

/// One scenario of a hunt.
#[derive(Clone, Copy)]
pub struct Assignment<'a> {
    pub hunted: &'a Scenario,
    /// Its index among the scenarios.
    pub lane: usize,
    /// The first seed of the hunt.
    pub base: u64,
    pub shard: Shard,
    /// Whether the strategy is `guided`. Otherwise the guide only checks the set-up.
    pub is_guided: bool,
    /// Whether the hunt has no budget, and so ends with its lists.
    pub ends_with_lists: bool,
    /// Whether no failure may stand for a similar one.
    pub separates_failures: bool,
}

/// A run with its result.
#[derive(Clone, Copy)]
pub struct Counted<'a> {
    pub prepared: &'a PreparedRun<'a>,
    pub run: &'a Run<AnyService>,
    pub diagnosis: &'a Diagnosis,
    /// The known failures in the run, which its verdict omits.
    pub known_failures: &'a [String],
}

/// Creates the guides of a back end, and knows their saved progress.
pub trait Guides: Sync {
    /// Returns the run without faults with which a hunt from this seed begins, if it has one.
    fn first_run(&self, hunted: &Scenario, base: u64, is_guided: bool) -> Option<(Scenario, Seed)>;

    /// Returns whether a guide can have saved these plans and origins.
    fn is_sound(&self, plans: &SavedPlans, origins: &[&Origin]) -> bool;

    /// Adds the progress of another shard. `runs` is the number of runs of both.
    fn merge(&self, own: &mut SavedPlans, other: &SavedPlans, runs: u64);

    /// Resumes from sound plans.
    fn open<'a>(&self, assignment: Assignment<'a>, plans: &SavedPlans) -> Box<dyn Guide<'a> + 'a>;
}

/// How far a guide has got through its lists of faults.
pub trait Lists {
    fn lists(&self) -> Vec<ListProgress>;

    /// Returns the progress through the checks of suspected stalls, if there are any.
    fn stalls(&self) -> Option<ListProgress>;

    /// Returns about how many runs a shard needs to finish them.
    fn remaining_runs(&self, shard: Shard) -> u64;

    /// Adds them to a report. `run_time` is the mean wall time of a run, if it is known.
    fn add_progress(&self, lane: &Lane, run_time: Option<Duration>, report: &mut HuntedScenario);
}

/// Chooses the runs of one scenario. Its choices depend only on the results that it has learnt.
pub trait Guide<'a>: Lists {
    /// Returns the run without faults that precedes the others, if the scenario has one.
    fn calm_run(&mut self, runner: Runner<'_>, announce: Announce<'_>) -> Result<Option<PreparedRun<'a>>, Cancelled>;

    /// Judges the set-up by that run. Returns its result if the hunt must count it.
    fn check_setup(
        &self,
        runner: Runner<'_>,
        lane: &mut Lane,
        calm: &PreparedRun<'a>,
    ) -> Result<Option<Finished>, Cancelled>;

    /// Returns that run if it has failed, and so has become the first.
    fn failed_calm_run(&self, lane: &Lane) -> Option<PreparedRun<'a>>;

    /// Plans the lists from a run without faults. `known` are the failures that have a case.
    fn plan(
        &mut self,
        runner: Runner<'_>,
        lane: &mut Lane,
        calm: PreparedRun<'a>,
        known: Vec<String>,
        announce: Announce<'_>,
    ) -> Result<(), Cancelled>;

    /// Returns the runs of the next turn.
    fn turn(&self, lane: &Lane) -> Vec<Origin>;

    /// Returns whether the scenario has no further runs.
    fn is_exhausted(&self, lane: &Lane) -> bool;

    /// Returns the facts whose change ends a turn, because its remaining runs are the wrong ones.
    fn premises(&self, lane: &Lane) -> Value;

    /// Returns the run at an index.
    fn prepare(&self, place: u64, origin: &Origin) -> PreparedRun<'a>;

    /// Takes a run that is being counted.
    fn learn(&mut self, lane: &mut Lane, counted: Counted<'_>);

    /// Takes a run that has [stalled](PreparedRun::has_stalled), and has no result.
    fn suspect_stall(&mut self, prepared: &PreparedRun<'_>, finished: &Finished, announce: Announce<'_>);

    /// Names the trials of a failing run.
    fn describe(&self, counted: Counted<'_>) -> Option<String>;

    fn save(&self) -> SavedPlans;
}
