//! Hunts: resumable searches for failures over many scenarios, within a budget.
//!
//! - A hunt consists of rounds. A round is a list of runs that depends only on the state of the
//!   hunt at its beginning. Several threads do the runs, and the results are taken in order.
//! - The state is saved every second, with each new failure and when the budget is spent, with the
//!   rest of the round. After a kill, the next start repeats the runs since the last save.
//! - So the result of a number of runs depends neither on the number of threads nor on
//!   interruptions.
//! - A failure is saved as a case and reported at once. If its run was restored, `replay` then
//!   checks it from the start.
//!
//! The modules:
//!
//! - `scheduling` divides the budget among scenarios. Each run is drawn from the seed of its index,
//!   and `lookahead` begins it before it is due.
//! - The scenarios of a back end have a `guide` instead, which begins with their `setup`.
//! - `counting` takes the results. `finds` keeps the cheapest case of each failure, `reduction`
//!   removes its unneeded faults, and `known_failures` lets later runs continue past it.
//! - `canary` plants bugs into some of the runs: a hunt that finds none of them would find nothing
//!   else either.
//! - `merge` combines the shards of a hunt.
//! - `yields` counts what each mechanism of the `auto` strategy found.
//! - `state` is the progress of the hunt, and `store` the folder in which it is saved. `build`
//!   and `recall` check that its runs and cases still hold.

mod build;
mod canary;
mod counting;
mod examples;
mod finds;
mod finished;
mod generated;
mod guide;
mod known_failures;
mod ledger;
mod limits;
mod lookahead;
mod merge;
mod origin;
mod prepared;
mod recall;
mod reduction;
mod replay;
mod restart;
mod scheduling;
mod setup;
mod short_waits;
mod state;
mod store;
mod waivers;
mod yields;

use std::borrow::Cow;
use std::collections::VecDeque;
use std::num::NonZeroUsize;
use std::ops::ControlFlow;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use shaketable_core::execution::audit::Audit;
use shaketable_core::execution::parallel::WorkItem;
use shaketable_core::execution::repetition::is_repeated;
use shaketable_core::execution::runner::{Runner, unlimited};
use shaketable_core::runtime::Cancelled;
use shaketable_core::scenario::Scenario;
use shaketable_core::sweep::case_store::Cases;
use shaketable_core::sweep::confirmation::deferred_signature;
use shaketable_sim::base::rng::Seed;
use shaketable_text::{Canary, MechanismTotals, Unreached};

use known_failures::continuable_failure;
use reduction::Removals;
use state::DueRun;
use yields::Yields;

pub(crate) use build::Build;
pub(crate) use examples::Branches;
pub use finished::Finished;
pub(crate) use guide::OpenGuides;
pub use guide::{Announce, Assignment, Counted, Guide, Guides, Lists};
pub use known_failures::has_violated;
pub(crate) use merge::{Merged, shard_folder};
pub use origin::Origin;
pub use prepared::{FullLimits, PreparedRun, Repeat, RunTraits};
pub(crate) use recall::{check_readable, lost_failure, recall};
pub(crate) use setup::open_guides;
pub use short_waits::has_recovered;
pub(crate) use state::{Evidence, Find, Nondeterminism, State, takes_canaries};
pub use state::{Lane, MOST, SavedPlans, TURN};
pub(crate) use store::{Earlier, Identity, Store};
pub(crate) use waivers::Waivers;

/// Interval between saves of the state. After a kill, at most this much work is repeated.
const SAVE_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Clone, Default)]
pub(crate) struct Options {
    pub(crate) guides: Option<&'static dyn Guides>,
    /// Whether the guides choose the runs.
    pub(crate) is_guided: bool,
    /// Whether the first unexpected failure ends the hunt.
    pub(crate) fails_fast: bool,
    /// Whether a suite gets only the runs of its lists, and none with random faults.
    pub(crate) ends_with_lists: bool,
    pub(crate) waivers: Waivers,
}

/// What a running hunt reports.
pub(crate) enum Event<'a> {
    /// A step begins that may take minutes.
    Phase(&'a str),
    /// A run has been counted, or the hunt returns to its runs. The lists are those of its only
    /// scenario.
    Progress(&'a State, Option<&'a dyn Lists>),
    /// An unexpected failure is new. Its case and the state are saved.
    Found(&'a Find),
    /// The removal of its unneeded faults begins.
    Reducing,
    /// That removal pauses. These are the finding as it was announced, and as it is now.
    Reduced(&'a Find, &'a Find),
}

/// A search through scenarios.
pub(crate) struct Hunt<'a> {
    scenarios: &'a [Scenario],
    guides: OpenGuides<'a>,
    cases: &'a Cases,
    store: &'a Store,
    options: Options,
    watch: &'a mut dyn FnMut(Event<'_>),
    state: State,
    saved_at: Instant,
    /// A run whose failure is saved, but whose further work was cancelled.
    uncounted: Option<(PreparedRun<'a>, Finished)>,
    early: lookahead::EarlyResults,
    /// The cases that this start has reported.
    announced: Vec<Evidence>,
    clocks: Vec<Clock>,
    audit: Audit,
    /// Set when a run has run away unexpectedly.
    ran_away: bool,
    yields: Yields,
    removals: Removals,
    troubles: Vec<String>,
}

/// The outcome of taking one result.
struct Step {
    is_taken: bool,
    /// Whether the runs that were prepared with it are still the right ones.
    may_continue: bool,
}

/// The result of one start of a hunt.
pub(crate) struct Summary {
    /// It also counts a failing run that the next start will repeat.
    pub(crate) state: State,
    pub(crate) clocks: Vec<Clock>,
    pub(crate) branches: Vec<Branches>,
    pub(crate) unreached: Vec<Unreached>,
    pub(crate) mechanisms: Vec<(&'static str, MechanismTotals)>,
    pub(crate) removal_time: Duration,
    /// Messages about what could not be saved.
    pub(crate) troubles: Vec<String>,
}

/// The cost of one scenario since this start.
#[derive(Clone, Copy, Default)]
pub(crate) struct Clock {
    /// Number of runs.
    pub(crate) runs: u64,
    /// Total time that threads spent on them.
    pub(crate) busy: Duration,
}

impl Clock {
    pub(crate) fn mean(self) -> Duration {
        self.busy / u32::try_from(self.runs.max(1)).unwrap_or(u32::MAX)
    }
}

impl<'a> Hunt<'a> {
    /// Resumes from the state of an earlier start.
    pub(crate) fn new(
        scenarios: &'a [Scenario],
        (cases, store): (&'a Cases, &'a Store),
        mut state: State,
        options: Options,
        watch: &'a mut dyn FnMut(Event<'_>),
    ) -> Hunt<'a> {
        // Another build may not have the same planted bugs, even if it behaves the same otherwise.
        let planted = |due: &DueRun| due.bug.is_none() || canary::planted_bug(&scenarios[due.lane], due).is_some();
        state.rest.retain(planted);
        Hunt {
            scenarios,
            guides: open_guides(scenarios, &state, store, &options),
            cases,
            store,
            options,
            watch,
            state,
            saved_at: Instant::now(),
            uncounted: None,
            early: lookahead::EarlyResults::new(),
            announced: Vec::new(),
            clocks: vec![Clock::default(); scenarios.len()],
            audit: Audit::new(scenarios.iter()).without_first_check(),
            ran_away: false,
            yields: Yields::new(),
            removals: Removals::default(),
            troubles: Vec::new(),
        }
    }

    pub(crate) fn finish(mut self) -> Summary {
        self.remove_replaced_cases();
        if let Some((one, finished)) = self.uncounted.take() {
            self.count(&one, finished);
        }
        let branches = self.branches();
        self.save_plans();
        let Hunt { scenarios, state, clocks, yields, removals, troubles, .. } = self;
        let generated = scenarios.iter().zip(&state.lanes).filter(|(scenario, _)| scenario.samples_mechanisms());
        let unreached = generated.map(|(scenario, lane)| generated::unreached(scenario, lane)).collect();
        Summary { state, clocks, branches, unreached, mechanisms: yields.0, removal_time: removals.elapsed, troubles }
    }

    /// Hunts until the budget is spent, the audit has failed or no run is left.
    fn run_rounds(&mut self, runner: Runner<'_>) -> std::io::Result<()> {
        self.state.is_unfinished = true;
        self.save_state()?;
        self.resume_removals(runner);
        let is_ready = self.run_without_faults(runner).is_ok();
        while is_ready && !runner.is_spent(self.state.runs()) && !self.must_stop() && !self.has_failed_fast() {
            if self.scenarios.iter().any(|scenario| runner.prepare(scenario) == Err(Cancelled)) {
                break;
            }
            if self.state.rest.is_empty() {
                self.state.rest = self.round(&self.state.lanes, &self.state.canaries);
            }
            if self.state.rest.is_empty() {
                break;
            }
            let known = self.state.finds.clone();
            if self.can_look_ahead() {
                self.run_ahead(runner);
            } else {
                let due = first_runs(&self.state.rest, runner.budget.runs - self.state.runs());
                self.run_all(runner, &due, &|state| drop(state.rest.pop_front()));
            }
            self.reduce_urgent(runner);
            let is_pause = self.state.rest.is_empty() || runner.is_spent(self.state.runs());
            if is_pause && !self.must_stop() && !self.has_failed_fast() {
                self.remove_faults(runner);
            }
            if known != self.state.finds || self.saved_at.elapsed() >= SAVE_INTERVAL {
                self.save_state()?;
            }
        }
        self.end_removals(runner);
        self.run_remaining_canaries(runner);
        self.state.is_unfinished = runner.is_interrupted();
        self.save_state()
    }

    /// Copies the progress of the guides into the state.
    fn save_plans(&mut self) {
        for (lane, guide) in self.state.lanes.iter_mut().zip(&self.guides) {
            guide.iter().for_each(|guide| lane.plans = guide.save());
        }
    }

    fn report_progress(&mut self) {
        (self.watch)(Event::Progress(&self.state, only_lists(&self.guides)));
    }

    fn save_state(&mut self) -> std::io::Result<()> {
        self.save_plans();
        self.store.keep(&self.state)?;
        self.saved_at = Instant::now();
        Ok(())
    }

    /// Saves the state within a round, which may take minutes.
    fn save_state_early(&mut self) {
        // The save after the round reports any error.
        let _ = self.save_state();
    }

    /// Returns whether further runs are useless: one has run away, the audit has failed, or all
    /// scenarios cannot be simulated.
    fn must_stop(&self) -> bool {
        self.ran_away || self.audit.has_failed() || self.state.lanes.iter().all(Lane::cannot_be_simulated)
    }

    fn has_failed_fast(&self) -> bool {
        self.options.fails_fast && self.options.waivers.leave_failure(&self.state)
    }

    /// Does these runs and takes their results in order, calling `advance` after each. Returns how
    /// many were taken. It may end early, and the cache then has the runs that were made ahead.
    fn run_all(&mut self, runner: Runner<'_>, due: &[DueRun], advance: &dyn Fn(&mut State)) -> usize {
        let runs: Vec<PreparedRun<'a>> = due.iter().map(|due| self.prepare(due)).collect();
        let (halt, abandoned) = (AtomicBool::new(false), AtomicBool::new(false));
        let ahead = runner.until(&abandoned);
        let work = |item: WorkItem| {
            let one = &runs[item.place as usize];
            let finished = one.attempt(ahead)?;
            halt.fetch_or(should_wait_for(one, &finished, runner.budget.threads), Ordering::Relaxed);
            Ok(finished)
        };
        let mut taken = 0;
        ahead.in_order(&[runs.len() as u64], &halt, work, |item, finished| {
            let step = self.take_due(runner, &runs[item.place as usize], finished, advance);
            taken += usize::from(step.is_taken);
            // How many later runs have already begun depends on timing, so none of them counts.
            abandoned.store(!step.is_taken || self.must_stop(), Ordering::Relaxed);
            if step.may_continue { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        });
        taken
    }

    /// Takes the result of the run that is due, and then calls `advance`.
    fn take_due(
        &mut self,
        runner: Runner<'_>,
        one: &PreparedRun<'a>,
        finished: Finished,
        advance: &dyn Fn(&mut State),
    ) -> Step {
        let known = self.known_failures(one.lane, one.place);
        let premises = |hunt: &Hunt<'_>| Some(hunt.guides[one.lane].as_ref()?.premises(&hunt.state.lanes[one.lane]));
        let plan = premises(self);
        match one.bug {
            Some(bug) => self.take_canary(one, bug, &finished.attempt),
            None if self.take(runner, one.clone(), finished).is_ok() => {}
            None => return Step { is_taken: false, may_continue: false },
        }
        if one.traits.is_listing {
            // The run is counted, so the next start would not plan the list.
            unlimited(self.plan_lists(Runner::UNLIMITED, one.clone()));
        }
        let is_replanned = plan != premises(self);
        advance(&mut self.state);
        if is_replanned {
            self.state.rest.retain(|due| due.lane != one.lane);
        }
        if self.saved_at.elapsed() >= SAVE_INTERVAL {
            self.save_state_early();
        }
        self.report_progress();
        // The remaining runs were prepared without a failure that has just become known.
        let is_outdated = is_replanned || known != self.known_failures(one.lane, one.place);
        if is_outdated {
            self.early.clear();
        }
        let must_reduce = !self.removals.urgent.is_empty();
        Step { is_taken: true, may_continue: !self.must_stop() && !is_outdated && !must_reduce }
    }

    /// Returns the runs of the next round, with its canary runs first.
    fn round(&self, lanes: &[Lane], canaries: &[Canary]) -> VecDeque<DueRun> {
        let turn = |lane: usize| {
            let fresh = || vec![Origin::Anew; TURN as usize];
            let origins = self.guides[lane].as_ref().map_or_else(fresh, |guide| guide.turn(&lanes[lane]));
            let due = |(ahead, made)| DueRun {
                lane,
                place: lanes[lane].place(self.store.part(), ahead),
                bug: None,
                made: (made != Origin::Anew).then_some(made),
            };
            origins.into_iter().enumerate().map(due).collect()
        };
        let has_runs = |lane: usize| self.guides[lane].as_ref().is_none_or(|guide| !guide.is_exhausted(&lanes[lane]));
        let turns: Vec<Vec<DueRun>> = scheduling::next(lanes, &has_runs).into_iter().map(turn).collect();
        let canaries = canary::canary_runs(&turns.concat(), self.scenarios, canaries);
        canaries.into_iter().chain(scheduling::order(lanes, turns)).collect()
    }

    /// Prepares a run.
    fn prepare(&self, due: &DueRun) -> PreparedRun<'a> {
        let &DueRun { lane, place, .. } = due;
        let bug = canary::planted_bug(&self.scenarios[lane], due);
        let position = self.store.part().position(place, TURN);
        let repeat = match bug.is_none() && is_repeated(&self.scenarios[lane], position) {
            true if position == 0 => Repeat::UnlessRestored,
            true => Repeat::Always,
            false => Repeat::Never,
        };
        let run = self.unaltered(lane, place, due.made.as_ref().unwrap_or(&Origin::Anew));
        PreparedRun { repeat, bug, ..run }.disabling(&self.known_failures(lane, place))
    }

    /// Returns the run of an origin, with all its properties enabled.
    fn unaltered(&self, lane: usize, place: u64, origin: &Origin) -> PreparedRun<'a> {
        let seed = Seed(self.store.base.saturating_add(place));
        match &self.guides[lane] {
            Some(guide) => guide.prepare(place, origin),
            None => PreparedRun::new(lane, place, Cow::Borrowed(&self.scenarios[lane]), seed),
        }
    }
}

/// Returns the lists of a hunt with one scenario.
pub(crate) fn only_lists<'g>(guides: &'g OpenGuides<'_>) -> Option<&'g dyn Lists> {
    if let [Some(only)] = &guides[..] { Some(only.as_ref()) } else { None }
}

/// Returns whether no further run should begin until this expensive result is taken. Later runs
/// would repeat its failure before they can disable it, or replace the only thread's snapshots.
fn should_wait_for(one: &PreparedRun<'_>, finished: &Finished, threads: NonZeroUsize) -> bool {
    deferred_signature(&one.scenario, &finished.attempt.run).is_some()
        && (threads == NonZeroUsize::MIN || continuable_failure(&one.scenario, &finished.attempt).is_some())
}

/// Returns the beginning of the list, up to `left` runs. Canary runs do not count.
fn first_runs(due: &VecDeque<DueRun>, left: u64) -> Vec<DueRun> {
    let mut counted = 0;
    let fits = |one: &&DueRun| {
        counted += u64::from(one.bug.is_none());
        counted <= left
    };
    due.iter().take_while(fits).cloned().collect()
}

#[cfg(test)]
mod fuzz;
#[cfg(test)]
mod tests;
