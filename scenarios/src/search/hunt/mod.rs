//! Hunts: resumable searches for failures over many scenarios, within a budget.
//!
//! - A hunt consists of rounds. A round is a list of runs that depends only on the state of the
//!   hunt at its beginning. Several threads do the runs, and the results are taken in order.
//! - The state is saved every second and when the budget is spent, with the rest of the
//!   round. After a kill, the next start repeats the runs since the last save.
//! - So the result of a number of runs depends neither on the number of threads nor on
//!   interruptions.
//! - A failure is saved as a case as soon as its result is taken, before anything else is done.
//!
//! The modules:
//!
//! - `scheduling` divides the budget among scenarios; `finds` keeps the cheapest case of each
//!   signature, `reduction` removes its unneeded faults, and `known_failures` lets later runs
//!   continue past it.
//! - `canary` plants bugs into some of the runs: a hunt that finds none of them would find nothing
//!   else either.
//! - `guide` keeps the runs that reached new states, and `mutate` changes them. For
//!   `programs`, an `archive` keeps moments to branch at instead, and `sites` the crash sites.
//! - `merge` combines the shards of a hunt.
//! - `unreached` lists what the runs of the `auto` strategy never exercised, and `yields` counts
//!   what each of its mechanisms found.
//! - `state` is the progress of the hunt, and `store` the folder in which it is saved.

mod archive;
mod calm_run;
mod canary;
mod examples;
mod finds;
mod guide;
mod known_failures;
mod ledger;
mod limits;
mod merge;
mod mutate;
mod prepared;
mod programs;
mod reduction;
mod restart;
mod scheduling;
mod sites;
mod state;
mod store;
mod unreached;
mod yields;

use std::num::NonZeroUsize;
use std::ops::ControlFlow;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, RwLock};
use std::time::{Duration, Instant};

use shaketable_sim::rng::Seed;
use shaketable_sim::run::Verdict;

use crate::execution::audit::Audit;
use crate::execution::run_once::{Attempt, is_repeated};
use crate::guard;
use crate::registry::{Abort, Diagnosis};
use crate::scenario::Scenario;
use crate::sweep::case_store::Cases;
use crate::sweep::parallel::run_ordered;
use guide::Corpus;
use prepared::{Finished, PreparedRun};
use reduction::Reductions;
use scheduling::TURN;
use state::DueRun;
use yields::Yields;

pub(crate) use examples::Branches;
pub(crate) use finds::recall;
pub(crate) use guide::search;
pub(crate) use merge::{Merged, shard_folder};
pub(crate) use state::{Canary, Doubt, Evidence, Find, First, Lane, Nondeterminism, Split, State, takes_canaries};
pub(crate) use store::{Earlier, Identity, Store};
pub(crate) use unreached::Unreached;

/// Interval between saves of the state. After a kill, at most this much work is repeated.
const SAVE_INTERVAL: Duration = Duration::from_secs(1);

/// The budget of a hunt.
pub(crate) struct Budget<'a> {
    /// Number of runs, including those of earlier starts but without canary runs; `None` for no
    /// limit.
    pub(crate) runs: Option<u64>,
    /// When to stop; `None` for no limit.
    pub(crate) deadline: Option<Instant>,
    /// Number of threads. The result does not depend on it.
    pub(crate) threads: NonZeroUsize,
    /// Set to stop early.
    pub(crate) stop: &'a AtomicBool,
}

/// A search through scenarios.
pub(crate) struct Hunt<'a> {
    scenarios: &'a [Scenario],
    cases: &'a Cases,
    store: &'a Store,
    state: State,
    guided: bool,
    /// The corpus of each scenario; empty if the search is not guided.
    corpora: Vec<Corpus>,
    clocks: Vec<Clock>,
    audit: Audit,
    /// Set when a run has run away unexpectedly.
    ran_away: bool,
    pub(crate) yields: Yields,
    pub(crate) reductions: Reductions,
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

impl<'a> Hunt<'a> {
    /// Resumes from the state of an earlier start. `guided` turns on coverage guidance.
    pub(crate) fn new(
        scenarios: &'a [Scenario],
        cases: &'a Cases,
        store: &'a Store,
        mut state: State,
        guided: bool,
    ) -> Hunt<'a> {
        // Another build may not have the same planted bugs, even if it behaves the same otherwise.
        let planted = |due: &DueRun| due.bug.is_none() || canary::planted_bug(&scenarios[due.lane], due).is_some();
        state.rest.retain(planted);
        let clocks = vec![Clock::default(); scenarios.len()];
        Hunt {
            scenarios,
            cases,
            store,
            state,
            guided,
            corpora: Vec::new(),
            clocks,
            audit: Audit::new(scenarios.iter()),
            ran_away: false,
            yields: Yields::new(),
            reductions: Reductions::default(),
            troubles: Vec::new(),
        }
    }

    /// Hunts until the budget is spent or the audit has failed.
    fn run_rounds(&mut self, budget: &Budget<'_>, mut watch: impl FnMut(&State)) -> std::io::Result<()> {
        self.store.keep(&self.state)?;
        let Some(corpora) = self.rebuild_corpora(budget) else { return Ok(()) };
        self.run_without_faults(budget);
        self.corpora = corpora;
        let mut kept = Instant::now();
        loop {
            let left = budget.runs.map_or(u64::MAX, |runs| runs.saturating_sub(self.state.runs()));
            if left == 0 || budget.is_spent() || self.is_hopeless() || self.audit.has_failed() {
                break;
            }
            if self.state.rest.is_empty() {
                self.state.rest = self.round();
            }
            let known = self.state.finds.clone();
            let due = first_runs(&self.state.rest, left);
            let (store, mut done) = (self.store, 0);
            let taken = self.run_all(&due, budget, &mut |state: &State| {
                done += 1;
                // A round of programs takes minutes. The save after it reports any error.
                if kept.elapsed() >= SAVE_INTERVAL && done < due.len() && store.keep(&state.after(done)).is_ok() {
                    kept = Instant::now();
                }
                watch(state);
            });
            self.state.rest.drain(..taken);
            if known != self.state.finds || kept.elapsed() >= SAVE_INTERVAL {
                self.store.keep(&self.state)?;
                kept = Instant::now();
            }
        }
        self.run_remaining_canaries(budget, &mut watch);
        self.store.keep(&self.state)
    }

    /// Returns whether a run has run away, or all scenarios are programs that cannot be simulated.
    fn is_hopeless(&self) -> bool {
        self.ran_away
            || self.state.lanes.iter().all(|lane| {
                lane.inconclusive.as_ref().is_some_and(|doubt| {
                    doubt.runs == lane.runs && Abort::from_released(&doubt.why) == Some(Abort::CannotSimulate)
                })
            })
    }

    /// Rebuilds the corpora from the state. Returns `None` if the budget is spent first.
    fn rebuild_corpora(&self, budget: &Budget<'_>) -> Option<Vec<Corpus>> {
        let lanes = self.scenarios.iter().zip(&self.state.lanes).filter(|_| self.guided);
        let over = || budget.is_spent();
        lanes.map(|(scenario, lane)| Corpus::new(scenario, self.store.base, &lane.trail, over)).collect()
    }

    /// Returns the number of runs, including those of earlier starts.
    pub(crate) fn runs(&self) -> u64 {
        self.state.runs()
    }

    /// Returns the state and the cost since this start.
    pub(crate) fn done(self) -> (State, Vec<Clock>) {
        (self.state, self.clocks)
    }

    /// Does these runs and takes their results in order, until the budget is spent. Returns how
    /// many were taken.
    fn run_all(&mut self, due: &[DueRun], budget: &Budget<'_>, watch: &mut impl FnMut(&State)) -> usize {
        let tries: Vec<PreparedRun> = due.iter().map(|due| self.prepare(due)).collect();
        let halt = AtomicBool::new(false);
        let scenarios = self.scenarios;
        // The search pauses for a reduction, which can then use its threads and snapshots.
        let (mut taken, pause) = (0, RwLock::new(()));
        run_ordered(
            &[tries.len() as u64],
            budget.threads,
            &halt,
            |item| {
                let _running = pause.read();
                tries[item.place as usize].attempt(scenarios)
            },
            |item, Finished { mut attempt, pairs, diagnosis, busy }| {
                taken += 1;
                let one = &tries[item.place as usize];
                let known = self.known_failures(one.lane, one.place);
                match one.bug {
                    Some(bug) => self.take_canary(one, bug, &attempt),
                    None => {
                        self.state.lanes[one.lane].add_pairs(pairs);
                        self.confirm(one, &mut attempt);
                        let attempt = self.audit.take(one.lane, one.subject(scenarios).scenario, attempt);
                        self.take(one, &attempt, &diagnosis, busy);
                    }
                }
                watch(&self.state);
                if self.reductions.is_due() {
                    let _paused = pause.write();
                    self.reduce_cases(budget, busy);
                }
                halt.store(budget.is_spent() || self.is_hopeless() || self.audit.has_failed(), Ordering::Relaxed);
                // The remaining runs were prepared without a failure that has just become known.
                let is_current = known == self.known_failures(one.lane, one.place);
                // How many later runs have already begun depends on timing, so none of them counts.
                if is_current && !self.is_hopeless() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
            },
        );
        taken
    }

    /// Returns the runs of the next round: canary runs first, then scenario by scenario.
    fn round(&self) -> Vec<DueRun> {
        let hunted: Vec<DueRun> =
            scheduling::next(&self.state.lanes).into_iter().flat_map(|lane| self.turn(lane)).collect();
        let mut round = canary::canary_runs(&hunted, self.scenarios, &self.state.canaries);
        round.extend(hunted);
        round
    }

    fn turn(&self, lane: usize) -> Vec<DueRun> {
        if !self.guides_programs(lane) {
            return (0..TURN).map(|ahead| self.due(lane, self.place(lane, ahead))).collect();
        }
        let due = |(ahead, made)| DueRun { lane, place: self.place(lane, ahead), bug: None, made: Some(made) };
        (0..).zip(self.program_turn(lane)).map(due).collect()
    }

    /// Returns the index of the run that is this far after a scenario's next one.
    fn place(&self, lane: usize, ahead: u64) -> u64 {
        let lane = &self.state.lanes[lane];
        self.store.part().interleaved(lane.runs + lane.skipped + ahead, TURN)
    }

    /// Returns the run at this index of a scenario's search.
    fn due(&self, lane: usize, place: u64) -> DueRun {
        let made = self.corpora.get(lane).map(|corpus| corpus.next(place, &self.state.lanes[lane].trail));
        DueRun { lane, place, bug: None, made }
    }

    /// Prepares a run.
    fn prepare(&self, due: &DueRun) -> PreparedRun {
        let &DueRun { lane, place, .. } = due;
        let make = |made| match self.guides_programs(lane) {
            true => self.make_program_run(lane, place, made),
            false => self.corpora[lane].make(place, made),
        };
        let guided = due.made.clone().map(make).map(Arc::new);
        let seed = guided.as_ref().map_or(Seed(self.store.base.saturating_add(place)), |guided| guided.seed);
        let bug = canary::planted_bug(&self.scenarios[lane], due);
        let scenario = guided.as_ref().map_or(&self.scenarios[lane], |guided| &guided.scenario);
        PreparedRun {
            continued: self.past_known_failures(scenario, lane, place),
            lane,
            place,
            seed,
            repeat: bug.is_none() && is_repeated(&self.scenarios[lane], self.store.part().position(place, TURN)),
            bug,
            guided,
        }
    }

    /// Counts a run.
    fn take(&mut self, one: &PreparedRun, attempt: &Attempt, diagnosis: &Diagnosis, busy: Duration) {
        if let Some((next, finished)) = self.save_and_continue(one, attempt) {
            return self.take(&next, &finished.attempt, &finished.diagnosis, busy + finished.busy);
        }
        let Attempt { run, deterministic, .. } = attempt;
        let counted = self.count_known_failures(one, run);
        let counted = counted.as_ref().unwrap_or(run);
        let clock = &mut self.clocks[one.lane];
        (clock.runs, clock.busy) = (clock.runs + 1, clock.busy + busy);
        let scenario = &self.scenarios[one.lane];
        if scenario.samples_mechanisms() {
            let failed = matches!(run.verdict, Verdict::Violation(_));
            self.yields.add(&scenario.selected_mechanisms(one.seed), failed, busy);
        }
        let lane = &mut self.state.lanes[one.lane];
        lane.runs += 1;
        lane.system.add(scenario.runtime.identity());
        lane.simulated = lane.simulated.saturating_add(run.end.as_nanos());
        lane.coverage.add(&counted.coverage);
        let seed = run.seed.0;
        let mut met_before = None;
        if *deterministic {
            lane.add_example(one, counted);
            match &run.verdict {
                Verdict::Pass => lane.completed += run.coverage.completed_ops,
                Verdict::Violation(violation) => met_before = Some(self.count_violation(one, run, violation)),
                Verdict::AssumptionExceeded(proof) => count_doubt(&mut lane.exceeded, seed, proof),
                Verdict::Inconclusive(budget) => count_doubt(&mut lane.inconclusive, seed, budget),
            }
        } else {
            match &mut lane.wavering {
                Some(wavering) => wavering.runs += 1,
                None => {
                    let split = one.subject(self.scenarios).split(run.seed).into();
                    lane.wavering = Some(Nondeterminism { runs: 1, first: seed, split });
                }
            }
        }
        self.note_limits(one, attempt);
        let lane = &mut self.state.lanes[one.lane];
        lane.charge += scheduling::charge(run.coverage.events, met_before);
        if self.guided && scenario.has_dense_faults() {
            // A run that does not repeat shows nothing about its states and sites.
            let nothing = Diagnosis::default();
            self.learn_from_program(one, run, if *deterministic { diagnosis } else { &nothing });
        } else if let (Some(guided), Some(corpus), true, None) =
            (&one.guided, self.corpora.get_mut(one.lane), *deterministic, met_before)
            && lane.trail.learn(one.place, guided.made.clone(), &run.states)
        {
            corpus.add(guided, run);
        }
    }
}

impl Budget<'_> {
    fn is_spent(&self) -> bool {
        self.stop.load(Ordering::Relaxed) || self.deadline.is_some_and(guard::is_past)
    }
}

/// Returns the beginning of the list, up to `left` runs. Canary runs do not count.
fn first_runs(due: &[DueRun], left: u64) -> Vec<DueRun> {
    let mut counted = 0;
    let fits = |one: &&DueRun| {
        counted += u64::from(one.bug.is_none());
        counted <= left
    };
    due.iter().take_while(fits).cloned().collect()
}

fn count_doubt(known: &mut Option<Doubt>, seed: u64, why: &str) {
    known.get_or_insert_with(|| Doubt { runs: 0, first: seed, why: why.to_owned() }).runs += 1;
}

#[cfg(test)]
mod fuzz;
#[cfg(test)]
mod tests;
