//! The sources of a hunt's runs. `turns` has the share of each.

mod branch;
mod fresh;
mod pattern;
mod race;
mod request;
mod short;
mod trial;
mod turns;

use std::borrow::Cow;

use shaketable_commands::search::hunt::{self, Assignment, Lane, TURN};
use shaketable_core::runtime::fault_classes::classes_in;
use shaketable_core::scenario::Scenario;
use shaketable_core::sweep::shard::Shard;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::check::Verdict;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::{Diagnosis, Run};

use super::origin::RunOrigin;
use super::plans::Plans;
use super::shares::Shares;
use super::short_runs::Work;
use super::trial_result::TrialRun;
use branch::Branches;
use fresh::Fresh;
use pattern::Patterns;
use race::Races;
use request::Requests;
use short::{Listing, Short};
use trial::Trials;

pub(super) use turns::list_runs;

/// Runs of one kind come in blocks, because several defaults depend on the seed modulo 4.
const BLOCK: usize = 4;

/// A kind of run. Its progress is in the [`Plans`], so that a hunt can resume.
pub(super) trait Source {
    /// Appends at most `count` runs to a turn.
    fn extend(&self, sources: &Sources<'_>, lane: &Lane, turn: &mut Vec<RunOrigin>, count: usize);

    /// Returns the scenario and the seed of the run at this index. It borrows the hunted scenario
    /// if the seed alone reproduces the run.
    fn make<'a>(&self, sources: &Sources<'a>, place: u64, origin: &RunOrigin) -> (Cow<'a, Scenario>, Seed);

    /// Updates the progress with a run that is being counted.
    fn learn(&self, sources: &mut Sources<'_>, lane: &mut Lane, counted: &Counted<'_>);

    /// Names the trials of a failing run.
    fn describe(&self, _: &Sources<'_>, _: &Counted<'_>) -> Option<String> {
        None
    }
}

/// A run with its result.
pub(super) struct Counted<'a> {
    pub(super) place: u64,
    pub(super) origin: &'a RunOrigin,
    pub(super) scenario: &'a Scenario,
    pub(super) run: &'a Run<AnyService>,
    pub(super) diagnosis: &'a Diagnosis,
    /// The known failures in the run, which its verdict omits.
    pub(super) known_failures: &'a [String],
}

impl<'a> Counted<'a> {
    pub(super) fn new(counted: hunt::Counted<'a>, origin: &'a RunOrigin) -> Counted<'a> {
        let hunt::Counted { prepared, run, diagnosis, known_failures } = counted;
        Counted { place: prepared.place, origin, scenario: &prepared.scenario, run, diagnosis, known_failures }
    }

    fn trial_run(&self) -> TrialRun<'a> {
        let Counted { scenario, run, diagnosis, known_failures, .. } = *self;
        TrialRun { scenario, run, diagnosis, known_failures }
    }
}

/// Returns the seed of the run without faults, and of the trials that repeat it. It is one whose
/// clients read all data back right after a fault.
pub(super) fn list_seed(base: u64) -> Seed {
    Seed(base - base % BLOCK as u64)
}

/// Returns the seed of a pattern or a pack. It has another workload or template than the run
/// without faults, but the same start-up and read-backs.
fn varied_seed(base: u64, place: u64) -> Seed {
    const SEEDS_PER_STARTUP: u64 = 32;
    Seed(list_seed(base).0 ^ (place.wrapping_mul(BLOCK as u64) % SEEDS_PER_STARTUP))
}

/// Returns the source of the runs with an origin.
pub(super) fn of(origin: &RunOrigin) -> &'static dyn Source {
    match origin {
        RunOrigin::Anew | RunOrigin::Without(_) => &Fresh,
        RunOrigin::Branch(..) => &Branches,
        RunOrigin::Sites(_) => &Trials::All,
        RunOrigin::Patterns(_) => &Patterns,
        RunOrigin::Requests(_) => &Requests,
        RunOrigin::Race(_) => &Races,
        RunOrigin::Short(_) => &Short,
        RunOrigin::Listing => &Listing,
    }
}

/// The sources of one scenario.
pub(super) struct Sources<'a> {
    pub(super) hunted: &'a Scenario,
    /// Its index in the hunt.
    pub(super) lane: usize,
    /// In a guided hunt: the scenario whose runs record their states.
    recording: Option<Scenario>,
    /// The first seed of the hunt.
    pub(super) base: u64,
    pub(super) shard: Shard,
    ends_with_lists: bool,
    pub(super) separates_failures: bool,
    pub(super) plans: Plans,
}

impl<'a> Sources<'a> {
    pub(super) fn new(assignment: Assignment<'a>, mut plans: Plans) -> Sources<'a> {
        let Assignment { hunted, lane, base, shard, is_guided, ends_with_lists, separates_failures } = assignment;
        let mut recording = is_guided.then(|| hunted.clone());
        recording.iter_mut().for_each(|scenario| scenario.plan.states = !hunted.has_suite());
        plans.requests.confirms_each_test |= separates_failures;
        Sources { hunted, lane, recording, base, shard, ends_with_lists, separates_failures, plans }
    }

    pub(super) fn is_guided(&self) -> bool {
        self.recording.is_some()
    }

    /// Returns the runs of the scenario's next turn.
    pub(super) fn next_turn(&self, lane: &Lane) -> Vec<RunOrigin> {
        let mut turn = Vec::new();
        match self.recording {
            None => Fresh.extend(self, lane, &mut turn, TURN as usize),
            Some(_) => self.plan_guided(lane, &mut turn),
        }
        turn
    }

    /// Updates the progress of a scenario with a run that is being counted.
    pub(super) fn count(&mut self, lane: &mut Lane, counted: &Counted<'_>) {
        let Counted { origin, run, diagnosis, .. } = *counted;
        if self.recording.is_none() {
            return of(origin).learn(self, lane, counted);
        }
        let was_first_pass = self.is_first_pass(lane);
        of(origin).learn(self, lane, counted);
        // The failure of one request says little about other faults of the network.
        if !matches!(origin, RunOrigin::Requests(_) | RunOrigin::Race(_)) {
            lane.classes.record(classes_in(run), matches!(run.verdict, Verdict::Violation(_)));
        }
        self.plans.shares.add(origin, diagnosis.cost);
        if let Some(short) = self.plans.short.as_mut().filter(|_| !matches!(origin, RunOrigin::Short(_))) {
            short.full.add(Work { runs: (*origin != RunOrigin::Listing).into(), cost: diagnosis.cost });
        }
        if was_first_pass != self.is_first_pass(lane) {
            // A source must not make up for a phase in which it had no share.
            self.plans.shares = Shares::default();
        }
    }

    /// Returns the index of the run that is this far after the scenario's next one.
    fn place(&self, lane: &Lane, ahead: usize) -> u64 {
        lane.place(self.shard, ahead)
    }

    fn seed(&self, place: u64) -> Seed {
        Seed(self.base.saturating_add(place))
    }

    /// Returns the scenario from which branches derive.
    fn template(&self) -> &Scenario {
        self.recording.as_ref().unwrap_or(self.hunted)
    }
}
