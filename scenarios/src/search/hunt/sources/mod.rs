//! The sources of a hunt's runs, and the share of each in a scenario's turn.

mod branch;
mod fresh;
mod generated;
mod pattern;
mod request;
mod trial;

use std::borrow::Cow;

use shaketable_reports::Unreached;
use shaketable_sim::rng::Seed;
use shaketable_sim::run::Run;

use super::archive::SIBLINGS;
use super::origin::RunOrigin;
use super::prepared::Finished;
use super::scheduling::TURN;
use super::state::Lane;
use super::trial_result::TrialRun;
use crate::execution::run_once::Subject;
use crate::execution::runner::Runner;
use crate::registry::{AnyService, Diagnosis};
use crate::runtime::executions::Purpose;
use crate::runtime::{Cancelled, Driver};
use crate::scenario::Scenario;
use crate::sweep::confirmation::repeat_or_defer;
use crate::sweep::shards::Shard;
use branch::Branches;
use fresh::Fresh;
use generated::Generated;
use pattern::Patterns;
use request::Requests;
use trial::Trials;

/// Runs of one kind come in blocks, because several defaults depend on the seed modulo 4.
const BLOCK: usize = 4;

/// A kind of run. Its progress is in the [`Lane`], so that a hunt can resume.
pub(super) trait Source: Sync {
    /// Appends at most `count` runs to a turn.
    fn extend(&self, sources: &Sources<'_>, lane: &Lane, turn: &mut Vec<RunOrigin>, count: usize);

    /// Returns the scenario and the seed of the run at this index. It borrows the hunted scenario
    /// if the seed alone reproduces the run.
    fn make<'a>(&self, sources: &Sources<'a>, lane: &Lane, place: u64, origin: &RunOrigin)
    -> (Cow<'a, Scenario>, Seed);

    fn execute(&self, runner: Runner<'_>, request: Request<'_>) -> Result<Finished, Cancelled> {
        let Request { subject, seed, purpose, repeat } = request;
        let outcome = runner.outcome(subject, seed, purpose)?;
        let diagnosis = outcome.diagnosis.clone();
        Ok(Finished::new(repeat_or_defer(runner, subject, outcome, repeat)?, diagnosis))
    }

    /// Updates the progress with a run that is being counted.
    fn learn(&self, sources: &Sources<'_>, lane: &mut Lane, counted: &Counted<'_>);

    /// Lists what these runs could have exercised, and have not.
    fn unreached(&self, _: &Scenario, _: &Lane) -> Option<Unreached> {
        None
    }
}

/// A run to execute.
#[derive(Clone, Copy)]
pub(super) struct Request<'a> {
    pub(super) subject: Subject<'a>,
    pub(super) seed: Seed,
    pub(super) purpose: Purpose,
    /// Whether it is repeated even if it passes.
    pub(super) repeat: bool,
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
    fn trial_run(&self) -> TrialRun<'a> {
        let Counted { scenario, run, diagnosis, known_failures, .. } = *self;
        TrialRun { scenario, run, diagnosis, known_failures }
    }
}

/// The sources of a turn in their order, each with its most runs.
type Turn = Vec<(&'static dyn Source, usize)>;

/// Returns the seed of the run without faults, and of the trials that repeat it. It is one whose
/// clients read all data back right after a fault.
pub(crate) fn list_seed(base: u64) -> Seed {
    Seed(base - base % BLOCK as u64)
}

/// Returns the seed of a pattern or a pack. It has another workload or template than the run
/// without faults, but the same start-up and read-backs.
fn varied_seed(base: u64, place: u64) -> Seed {
    const SEEDS_PER_STARTUP: u64 = 32;
    Seed(list_seed(base).0 ^ (place.wrapping_mul(BLOCK as u64) % SEEDS_PER_STARTUP))
}

/// The runs of the list between two blocks of fresh runs.
const LIST_RUNS: usize = 2 * BLOCK;

/// The most runs with urgent trials at the start of a turn.
const URGENT_RUNS: usize = 3;

/// The number of such sequences in a turn, and the branches at its end.
const SEQUENCES: usize = 3;
const EARLY_BRANCHES: usize = BLOCK;

/// Returns the length of the turns that have this many runs of the list.
pub(super) fn list_runs(list: u64) -> u64 {
    let turn = SEQUENCES * (LIST_RUNS + BLOCK) + EARLY_BRANCHES;
    list.saturating_mul(turn as u64).div_ceil((SEQUENCES * LIST_RUNS) as u64)
}

/// Returns the turn of a guided hunt of programs, until it has finished its list.
fn list_turn(scenario: &Scenario, lane: &Lane, shard: Shard) -> Turn {
    let patterns = match (lane.patterns.pending(shard).next(), lane.sites.has_pending(shard)) {
        (None, _) => 0,
        (Some(_), false) => LIST_RUNS,
        // Most of their sites are in a database, instead of in the application.
        (Some(_), true) if scenario.has_services() => LIST_RUNS - 2,
        (Some(_), true) => LIST_RUNS / 2,
    };
    let trials = LIST_RUNS - patterns;
    let mut turn: Turn = vec![(&Trials::Urgent, if scenario.has_services() { 0 } else { URGENT_RUNS })];
    turn.push((&Requests, lane.requests.unconfirmed()));
    for _ in 0..SEQUENCES {
        for _ in 0..2 {
            turn.push((&Patterns, patterns / 2));
            turn.push((&Trials::All, trials / 2));
        }
        turn.push((&Requests, 1));
        turn.push((&Fresh, BLOCK));
    }
    turn.push((&Branches, EARLY_BRANCHES));
    // A hunt must soon find what a sweep of the file finds.
    if scenario.states_faults() {
        turn.insert(0, (&Fresh, BLOCK));
    }
    turn
}

/// Returns the turn after the list. Branches get a larger share where they are cheap.
fn random_turn(scenario: &Scenario) -> Turn {
    let blocks = match scenario.runtime.driver() {
        _ if scenario.has_services() => 8,
        // Every run must wait for the end of the commands, however early its last fault is.
        Driver::Commands(_) => 6,
        Driver::Clients | Driver::Programs => 3,
    };
    vec![(&Fresh, blocks * BLOCK), (&Branches, SIBLINGS as usize)]
}

/// Returns the turn of a suite. Its runs cannot branch, and it has no crash sites. If it tests no
/// application, its hunt ends with its requests.
fn suite_turn(scenario: &Scenario, lane: &Lane, shard: Shard) -> Turn {
    if lane.requests.has_pending(shard) {
        // The requests end the turn, so that their suspects are confirmed before any pattern runs.
        let may_wait = lane.requests.has_begun() && lane.requests.unconfirmed() == 0;
        return vec![(&Patterns, if may_wait { BLOCK } else { 0 }), (&Requests, BLOCK)];
    }
    let has_patterns = lane.patterns.pending(shard).next().is_some();
    let is_endless = !lane.patterns.is_empty() || scenario.states_faults();
    let fresh = if is_endless { BLOCK } else { 0 };
    vec![(&Patterns, LIST_RUNS), (&Fresh, if has_patterns { fresh } else { 4 * fresh })]
}

/// The sources of one scenario.
pub(super) struct Sources<'a> {
    hunted: &'a Scenario,
    /// In a guided hunt of programs: the scenario whose runs record their states.
    recording: Option<Scenario>,
    /// The first seed of the hunt.
    base: u64,
    shard: Shard,
    fresh: &'static dyn Source,
}

impl<'a> Sources<'a> {
    pub(super) fn new(hunted: &'a Scenario, base: u64, shard: Shard, is_guided: bool) -> Sources<'a> {
        let fresh: &'static dyn Source = if hunted.samples_mechanisms() { &Generated } else { &Fresh };
        let mut recording = (is_guided && hunted.has_dense_faults()).then(|| hunted.clone());
        recording.iter_mut().for_each(|scenario| scenario.plan.states = !hunted.has_suite());
        Sources { hunted, recording, base, shard, fresh }
    }

    /// Returns the runs of the scenario's next turn, each with its index.
    pub(super) fn turn(&self, lane: &Lane) -> impl Iterator<Item = (u64, RunOrigin)> {
        let has_list = lane.patterns.pending(self.shard).next().is_some()
            || lane.sites.has_pending(self.shard)
            || lane.requests.has_pending(self.shard);
        let shares = match self.recording {
            None => vec![(self.fresh, TURN as usize)],
            Some(_) if self.hunted.has_suite() => suite_turn(self.hunted, lane, self.shard),
            Some(_) if has_list => list_turn(self.hunted, lane, self.shard),
            Some(_) => random_turn(self.hunted),
        };
        let mut turn = Vec::new();
        for (source, count) in shares {
            source.extend(self, lane, &mut turn, count);
        }
        (0..).map(|ahead| self.place(lane, ahead)).zip(turn)
    }

    /// Returns whether the scenario has no further runs.
    pub(super) fn is_exhausted(&self, lane: &Lane) -> bool {
        self.hunted.has_suite() && self.turn(lane).next().is_none()
    }

    pub(super) fn of(&self, origin: &RunOrigin) -> &'static dyn Source {
        match origin {
            RunOrigin::Anew | RunOrigin::From(..) => self.fresh,
            RunOrigin::Branch(..) => &Branches,
            RunOrigin::Trial(_) | RunOrigin::Sites(_) => &Trials::All,
            RunOrigin::Pattern(_) => &Patterns,
            RunOrigin::Requests(_) => &Requests,
        }
    }

    pub(super) fn unreached(&self, lane: &Lane) -> Option<Unreached> {
        self.fresh.unreached(self.hunted, lane)
    }

    /// Returns the index of the run that is this far after the scenario's next one.
    fn place(&self, lane: &Lane, ahead: usize) -> u64 {
        self.shard.interleaved(lane.runs + lane.skipped + ahead as u64, TURN)
    }

    fn seed(&self, place: u64) -> Seed {
        Seed(self.base.saturating_add(place))
    }

    /// Returns the scenario from which branches derive.
    fn template(&self) -> &Scenario {
        self.recording.as_ref().unwrap_or(self.hunted)
    }
}
