//! The sources of a hunt's runs. `turns` has the share of each.

mod branch;
mod fresh;
mod generated;
mod pattern;
mod race;
mod request;
mod short;
mod trial;
mod turns;

use std::borrow::Cow;

use shaketable_core::execution::run_once::Subject;
use shaketable_core::execution::runner::Runner;
use shaketable_core::runtime::Cancelled;
use shaketable_core::runtime::executions::Purpose;
use shaketable_core::runtime::fault_classes::classes_in;
use shaketable_core::scenario::Scenario;
use shaketable_core::sweep::confirmation::repeat_or_defer;
use shaketable_core::sweep::shard::Shard;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::check::Verdict;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::{Diagnosis, Run};
use shaketable_text::Unreached;

use super::Options;
use super::origin::RunOrigin;
use super::prepared::Finished;
use super::scheduling::TURN;
use super::shares::Shares;
use super::short_runs::Work;
use super::state::Lane;
use super::trial_result::TrialRun;
use branch::Branches;
use fresh::Fresh;
use generated::Generated;
use pattern::Patterns;
use race::Races;
use request::Requests;
use short::{Listing, Short};
use trial::Trials;

pub(super) use turns::list_runs;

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
        let run = runner.outcome(subject, seed, purpose)?;
        let diagnosis = run.diagnosis.clone();
        let repeat = repeat == Repeat::Always || (repeat == Repeat::UnlessRestored && !diagnosis.is_restored);
        // The attempt of a pass has no history, but the trials of programs are judged by it.
        let history = if subject.scenario.has_dense_faults() { run.history.clone() } else { Vec::new() };
        let mut attempt = repeat_or_defer(runner, subject, run, repeat)?;
        if attempt.run.history.is_empty() {
            attempt.run.history = history;
        }
        Ok(Finished::new(attempt, diagnosis))
    }

    /// Updates the progress with a run that is being counted.
    fn learn(&self, sources: &Sources<'_>, lane: &mut Lane, counted: &Counted<'_>);

    /// Names the trials of a failing run.
    fn describe(&self, _: &Sources<'_>, _: &Lane, _: &Counted<'_>) -> Option<String> {
        None
    }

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
    pub(super) repeat: Repeat,
}

/// Whether a run is repeated even if it passes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Repeat {
    Never,
    /// The audit repeats a later restored run, which does not delay the first failure.
    UnlessRestored,
    Always,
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

/// The sources of one scenario.
pub(super) struct Sources<'a> {
    hunted: &'a Scenario,
    /// In a guided hunt of programs: the scenario whose runs record their states.
    recording: Option<Scenario>,
    /// The first seed of the hunt.
    base: u64,
    shard: Shard,
    fresh: &'static dyn Source,
    ends_with_lists: bool,
}

impl<'a> Sources<'a> {
    pub(super) fn new(hunted: &'a Scenario, base: u64, shard: Shard, options: &Options) -> Sources<'a> {
        let fresh: &'static dyn Source = if hunted.samples_mechanisms() { &Generated } else { &Fresh };
        let mut recording = (options.is_guided && hunted.has_dense_faults()).then(|| hunted.clone());
        recording.iter_mut().for_each(|scenario| scenario.plan.states = !hunted.has_suite());
        Sources { hunted, recording, base, shard, fresh, ends_with_lists: options.ends_with_lists }
    }

    /// Returns the runs of the scenario's next turn, each with its index.
    pub(super) fn turn(&self, lane: &Lane) -> impl Iterator<Item = (u64, RunOrigin)> {
        let mut turn = Vec::new();
        match self.recording {
            None => self.fresh.extend(self, lane, &mut turn, TURN as usize),
            Some(_) => self.plan_guided(lane, &mut turn),
        }
        (0..).map(|ahead| self.place(lane, ahead)).zip(turn)
    }

    /// Updates the progress of a scenario with a run that is being counted.
    pub(super) fn learn(&self, lane: &mut Lane, counted: &Counted<'_>) {
        let Counted { origin, run, diagnosis, .. } = *counted;
        if self.recording.is_none() {
            return self.of(origin).learn(self, lane, counted);
        }
        let was_first_pass = self.is_first_pass(lane);
        self.of(origin).learn(self, lane, counted);
        // The failure of one request says little about other faults of the network.
        if !matches!(origin, RunOrigin::Requests(_) | RunOrigin::Race(_)) {
            lane.classes.record(classes_in(run), matches!(run.verdict, Verdict::Violation(_)));
        }
        lane.shares.add(origin, diagnosis.cost);
        if let Some(short) = lane.short.as_mut().filter(|_| !matches!(origin, RunOrigin::Short(_))) {
            short.full.add(Work { runs: (*origin != RunOrigin::Listing).into(), cost: diagnosis.cost });
        }
        if was_first_pass != self.is_first_pass(lane) {
            // A source must not make up for a phase in which it had no share.
            lane.shares = Shares::default();
        }
    }

    /// Returns whether the scenario has no further runs.
    pub(super) fn is_exhausted(&self, lane: &Lane) -> bool {
        self.hunted.has_suite() && self.turn(lane).next().is_none()
    }

    pub(super) fn of(&self, origin: &RunOrigin) -> &'static dyn Source {
        match origin {
            RunOrigin::Anew | RunOrigin::Without(_) => self.fresh,
            RunOrigin::Branch(..) => &Branches,
            RunOrigin::Sites(_) => &Trials::All,
            RunOrigin::Patterns(_) => &Patterns,
            RunOrigin::Requests(_) => &Requests,
            RunOrigin::Race(_) => &Races,
            RunOrigin::Short(_) => &Short,
            RunOrigin::Listing => &Listing,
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
