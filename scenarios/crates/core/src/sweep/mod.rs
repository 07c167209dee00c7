//! Sweeps: run many seeds of many scenarios on all cores. Their number does not change the results.

mod bounds;
pub mod case_store;
pub mod causes;
pub mod confirmation;
pub mod counts;
pub mod excess;
pub mod first_runs;
pub mod hex;
mod outcome;
mod samples;
pub mod shard;
pub mod single_seed;
mod tally;

use std::num::NonZeroUsize;
use std::ops::{ControlFlow, Range};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Instant;

use shaketable_sim::base::digest::digest_of;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::check::Verdict;
use shaketable_sim::plan::bound::BOUNDS;
use shaketable_sim::plan::bound::Bound;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_text::{Checklist, Configuration, ServiceFigures, Side, Summary, Tested};
use shaketable_verdicts::result::CaseReplay;

use crate::execution::audit::Audit;
use crate::execution::parallel::{WorkItem, run_in_rounds};
use crate::execution::repetition::{Attempt, is_repeated};
use crate::execution::reproduce::from_seed;
use crate::execution::run_once::Subject;
use crate::execution::runner::{Budget, Runner, unlimited};
use crate::guard::interrupt;
use crate::guard::journal;
use crate::input::selection::Selection;
use crate::runtime::Cancelled;
use crate::runtime::executions::Purpose;
use crate::scenario::checks::NEEDS_SEEDS;
use crate::scenario::{Expected, Scenario, Strategy};
use case_store::Cases;
use counts::Part;
use shard::Shard;
use tally::{Tally, Trial};

/// The version of this tool.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");

/// A scenario and the seeds to run it with.
pub struct Task<'a> {
    /// The scenario.
    pub scenario: &'a Scenario,
    /// The seeds of the whole sweep.
    pub seeds: Range<u64>,
    /// The range of indexes into `seeds` that run here.
    share: Range<u64>,
    /// Whether it runs no seed after the first failure of the sweep.
    pub fails_fast: bool,
    /// Replaces the plain run, if the task is the recorded run of a saved case.
    replay: Option<Replay>,
}

/// Replays a saved case by its own rules, which belong to a higher layer.
pub(crate) type Replay = fn(&Scenario, Runner<'_>) -> (Attempt, CaseReplay);

/// Estimate for a scenario that expects a violation: one of this many seeds runs before it is
/// found.
const SOUGHT: u64 = 8;

/// The seeds to run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Choice {
    /// The seeds that each file names.
    File,
    /// These seeds. A scenario that expects a violation runs no more of them than it allows.
    Range(Range<u64>),
}

impl<'a> Task<'a> {
    /// Creates the task for the chosen seeds of a scenario.
    pub fn new(scenario: &'a Scenario, choice: &Choice) -> Task<'a> {
        let mut seeds = match (choice, &scenario.expect.verdict) {
            (Choice::Range(range), _) => range.clone(),
            (Choice::File, Expected::Pass) => scenario.seeds.clone(),
            (Choice::File, Expected::Violation { .. }) => scenario.seeds.start..u64::MAX,
        };
        if let Expected::Violation { within_seeds, .. } = scenario.expect.verdict {
            seeds.end = seeds.end.min(seeds.start.saturating_add(within_seeds));
        }
        let share = 0..seeds.end.saturating_sub(seeds.start);
        Task { scenario, seeds, share, fails_fast: false, replay: None }
    }

    /// Applies the rules of saved cases if the task is exactly a recorded run. With other seeds or
    /// faults, a case is an ordinary scenario.
    pub fn with_replay(self, replay: Replay) -> Task<'a> {
        let has_own_seed = self.scenario.recorded.as_ref().is_some_and(|case| self.seeds.clone().eq([case.seed]));
        Task { replay: (has_own_seed && self.scenario.strategy == Strategy::File).then_some(replay), ..self }
    }

    /// Returns the part of the task that a shard runs. `place` is the index of the task in the
    /// sweep.
    ///
    /// - The seeds of a scenario that should pass are divided among the shards.
    /// - A scenario that expects a violation runs on one shard, up to the first seed that causes
    ///   it. Several shards would run more seeds and hardly find it sooner.
    pub fn shared(self, place: usize, shard: Shard) -> Task<'a> {
        let share = match self.scenario.expect.verdict {
            Expected::Pass => shard.share(place, self.share.end),
            Expected::Violation { .. } if shard.share(place, 1).is_empty() => 0..0,
            Expected::Violation { .. } => self.share,
        };
        Task { share, ..self }
    }

    /// Returns whether both tasks are rows of one comparison.
    pub fn is_compared_with(&self, other: &Task<'_>) -> bool {
        let (own, other) = (&self.scenario.path, &other.scenario.path);
        own != other && Selection::of(own).base_name() == Selection::of(other).base_name()
    }

    /// Returns the maximum number of seeds.
    pub fn len(&self) -> u64 {
        self.share.end - self.share.start
    }

    /// Estimates the work, in milliseconds of simulated time.
    fn work(&self) -> u64 {
        let seeds = match self.scenario.expect.verdict {
            Expected::Pass => self.len(),
            Expected::Violation { .. } => self.len().div_ceil(SOUGHT),
        };
        seeds.saturating_mul(self.each())
    }

    fn each(&self) -> u64 {
        self.scenario.plan.duration.as_nanos() / 1_000_000 + 1
    }

    /// Returns the name of this task in the journal.
    fn key(&self) -> String {
        let Task { scenario: Scenario { path, text, strategy, .. }, seeds, share, .. } = self;
        format!("{} {} {strategy:?} {seeds:?} {share:?}", path.display(), digest_of(text))
    }

    /// Runs the seed at this index. If the scenario expects a violation and has a planted bug, the
    /// correct protocol runs too: it must survive the same seeds. `runner` searches a saved case.
    ///
    /// An interrupt cancels the first execution of programs, which may be waiting for a recovery.
    fn trial(&self, place: u64, runner: Runner<'_>) -> Result<Trial, Cancelled> {
        let (seed, repeat) = (Seed(self.seeds.start + place), self.scenario.twice || is_repeated(self.scenario, place));
        let subject = |side| Subject { scenario: self.scenario, side };
        let compares =
            matches!(self.scenario.expect.verdict, Expected::Violation { .. }) && self.scenario.bug.is_some();
        let expects_pass = matches!(self.scenario.expect.verdict, Expected::Pass);
        let measure = |run: &Run<AnyService>| {
            let waits = expects_pass.then(|| self.scenario.waits(run)).flatten();
            let service = waits.as_ref().map(|waits| ServiceFigures::of(seed.0, &waits.sample(), waits.messages));
            (waits.and_then(|waits| waits.longest_outage()), service, self.scenario.statistics(run))
        };
        let mut figures = None;
        let ((outage, service, statistics), own, case) = if let Some(replay) = self.replay {
            let (own, case) = replay(self.scenario, runner);
            (measure(&own.run), own, Some(case))
        } else {
            let until_interrupt = Runner::new(Budget { stop: interrupt::flag(), ..Budget::UNLIMITED });
            let outcome = until_interrupt.outcome(subject(Side::Own), seed, Purpose::Run)?;
            let measured = measure(&outcome);
            figures = outcome.diagnosis.figures.clone().filter(|_| expects_pass);
            let own = confirmation::repeat_or_defer(Runner::UNLIMITED, subject(Side::Own), outcome, repeat);
            (measured, unlimited(own), None)
        };
        Ok(Trial {
            outage,
            service,
            statistics,
            figures,
            own,
            case,
            right: compares.then(|| unlimited(Runner::UNLIMITED.attempt(subject(Side::Reference), seed, repeat))),
        })
    }
}

/// The results of all tasks.
pub struct Swept {
    /// The results of each task.
    pub parts: Vec<Part>,
    /// The progress made.
    pub done: Done,
}

/// The progress of a sweep.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Done {
    /// Number of seeds counted so far.
    pub seeds: u64,
    /// Maximum number of seeds still to count.
    pub left: u64,
    /// Number of scenarios with unexpected violations.
    pub failing: usize,
    /// Describes the latest seed, if it is the first failure of its scenario.
    pub first_failure: Option<String>,
    /// Work done and work left, in milliseconds of simulated time, because seeds differ in length.
    pub work: (u64, u64),
}

/// Runs all tasks until they are done or `stop` is set, and judges them. Calls `watch` after each
/// seed.
pub fn sweep(
    tasks: &[Task<'_>],
    threads: NonZeroUsize,
    stop: &AtomicBool,
    cases: &mut Cases,
    watch: impl FnMut(Done),
) -> Summary {
    count(tasks, threads, stop, cases, watch).judge(cases)
}

impl Swept {
    pub fn judge(self, cases: &mut Cases) -> Summary {
        Summary { interrupted: self.done.left > 0, ..summary(self.parts, cases) }
    }
}

/// Judges a passing run as the sweep of only its seed. Nothing is saved in `cases`.
pub fn judge_pass(scenario: &Scenario, run: &Run<AnyService>, cases: &mut Cases) -> Tested {
    assert_eq!(run.verdict, Verdict::Pass);
    let mut tally = Tally::new(scenario, &(run.seed.0..run.seed.0.saturating_add(1)));
    let (own, figures) = (run.clone().into(), run.diagnosis.figures.clone());
    let _ = tally
        .take(&Trial { own, right: None, statistics: None, figures, outage: None, service: None, case: None }, cases);
    tally.finish().judge(cases)
}

/// Returns the properties and the statistics of these scenarios.
pub fn checklist(parts: &[Part]) -> Checklist {
    let mut checklist: Checklist =
        parts.iter().map(|part| (part.terms.name.clone(), part.terms.checks.clone())).collect();
    add_figures(parts, &mut checklist);
    let measured = parts.iter().filter_map(|part| Some((part.terms.name.clone(), part.counts.statistics.clone()?)));
    checklist.with_statistics(measured)
}

/// Adds the figures of these scenarios.
pub(crate) fn add_figures(parts: &[Part], checklist: &mut Checklist) {
    for part in parts {
        checklist.add_configuration(&part.terms.name, configuration(part));
        for (check, is_confirmed) in part.bound_checks() {
            checklist.set_skipped(&part.terms.name, check, (!is_confirmed).then_some(NEEDS_SEEDS));
        }
        part.counts.longest_outage.into_iter().for_each(|longest| checklist.add_outage(&part.terms.name, longest));
    }
}

/// The name of a scenario has its overrides, so merged shards give the same rows as one sweep.
fn configuration(part @ Part { terms, counts }: &Part) -> Configuration {
    let selection = Selection::of(terms.name.as_ref());
    let figures = counts.service.clone().unwrap_or_default();
    let worst = figures.seed_of_longer_failover().or(counts.longest_outage.map(|(seed, _)| seed));
    Configuration {
        scenario: selection.base_name().display().to_string(),
        settings: selection.options.overrides().into_iter().map(|it| (it.key, it.values.concat())).collect(),
        bounds: terms.bounds.iter().filter_map(|text| Bound::read(text).ok()).collect(),
        first_seed: terms.first,
        figures,
        shared_startups: part.shared_startups(),
        worst: worst.map(|seed| from_seed(terms.name.as_ref(), terms.strategy, Side::Own, seed)),
    }
}

/// Judges scenarios that are complete.
pub fn summary(parts: Vec<Part>, cases: &mut Cases) -> Summary {
    let scenarios = parts.into_iter().map(|part| part.judge(cases)).collect();
    Summary { version: VERSION.to_owned(), interrupted: false, scenarios }
}

/// Runs all tasks until they are done or `stop` is set, without judging them. Calls `watch` after
/// each seed.
pub fn count(
    tasks: &[Task<'_>],
    threads: NonZeroUsize,
    stop: &AtomicBool,
    cases: &mut Cases,
    mut watch: impl FnMut(Done),
) -> Swept {
    tasks.iter().for_each(|task| cases.add_scenario(task.scenario));
    // The journal has no digests.
    let mut recalls = cases.digests.is_none();
    // A failed audit disables snapshots, so the second one cannot fail.
    loop {
        match count_once(tasks, threads, stop, cases, recalls, &mut watch) {
            Some(swept) => return swept,
            None => recalls = false,
        }
    }
}

/// Describes the first failure of a scenario, while its sweep continues. A missed bound is no news
/// before all figures are known.
fn announcement(scenario: &Scenario, trial: &Trial) -> Option<String> {
    let (side, attempt) = match &trial.right {
        Some(right) if trial.own.deterministic => (Side::Reference, right),
        _ => (Side::Own, &trial.own),
    };
    let what =
        attempt.failure().filter(|_| attempt.deterministic).map_or("nondeterminism".to_owned(), |it| it.signature);
    let replay = from_seed(&scenario.path, scenario.strategy, side, attempt.run.seed.0);
    BOUNDS.iter().all(|(_, signature)| *signature != what).then(|| format!("found: {what}\n  {replay}\n"))
}

/// Returns `None` if a snapshot may have changed a result. `recalls` continues from the journal.
fn count_once(
    tasks: &[Task<'_>],
    threads: NonZeroUsize,
    stop: &AtomicBool,
    cases: &mut Cases,
    recalls: bool,
    watch: &mut dyn FnMut(Done),
) -> Option<Swept> {
    let mut audit = Audit::new(tasks.iter().map(|task| task.scenario));
    let mut tallies: Vec<Tally<'_>> = tasks.iter().map(|task| Tally::new(task.scenario, &task.seeds)).collect();
    let keys: Vec<String> = tasks.iter().map(Task::key).collect();
    let recalled: Vec<u64> =
        tallies.iter_mut().zip(&keys).map(|(tally, key)| if recalls { tally.recall(key) } else { 0 }).collect();
    let rest = |lane: usize| if tallies[lane].is_over() { 0 } else { tasks[lane].len() - recalled[lane] };
    let lengths: Vec<u64> = (0..tasks.len()).map(rest).collect();
    let sum = |numbers: &[u64]| numbers.iter().fold(0, |sum: u64, number| sum.saturating_add(*number));
    let mut work_left: Vec<u64> =
        tasks.iter().zip(&lengths).map(|(task, length)| task.work().min(length.saturating_mul(task.each()))).collect();
    let failing = tallies.iter().filter(|tally| tally.is_failing()).count();
    let mut done =
        Done { seeds: sum(&recalled), left: sum(&lengths), failing, first_failure: None, work: (0, sum(&work_left)) };
    // The first place of each lane that ran away. Its result ends the lane, but others are claimed
    // before it is taken.
    let ran_away: Vec<AtomicU64> = tasks.iter().map(|_| AtomicU64::new(u64::MAX)).collect();
    let runner = Runner::new(Budget { threads, stop, ..Budget::UNLIMITED });
    let work = |WorkItem { lane, place }| {
        let is_wanted = place < ran_away[lane].load(Ordering::Relaxed);
        let trial = is_wanted.then(|| tasks[lane].trial(tasks[lane].share.start + recalled[lane] + place, runner))?;
        if trial.as_ref().is_ok_and(|trial| trial.own.deterministic && trial.own.is_runaway()) {
            ran_away[lane].fetch_min(place, Ordering::Relaxed);
        }
        Some(trial)
    };
    let mut kept = Instant::now();
    // The rows of a comparison take turns, so that they have the same seeds whenever it ends.
    let joined = Vec::from_iter((1..tasks.len()).filter(|&lane| tasks[lane].is_compared_with(&tasks[lane - 1])));
    let mut last_seed = u64::MAX;
    run_in_rounds(&lengths, &joined, threads, stop, work, |WorkItem { lane, place }, trial| {
        // A cancelled seed and the later ones of its lane remain to be run.
        let Ok(trial) = trial.transpose() else { return ControlFlow::Break(()) };
        let was_failing = tallies[lane].is_failing();
        let seed = recalled[lane] + place;
        let flow =
            trial.filter(|_| !audit.has_failed() && seed <= last_seed).map_or(ControlFlow::Break(()), |mut trial| {
                // The replay of a case has confirmed its own result.
                if trial.case.is_none() {
                    tallies[lane].confirm(&mut trial.own, cases);
                }
                unlimited(audit.take(Runner::UNLIMITED, lane, tasks[lane].scenario, &mut trial.own));
                let flow = tallies[lane].take(&trial, cases);
                if !was_failing && tallies[lane].is_failing() {
                    done.first_failure = announcement(tasks[lane].scenario, &trial);
                }
                if tasks[lane].fails_fast && tallies[lane].is_failing() {
                    last_seed = seed;
                }
                if seed == last_seed { ControlFlow::Break(()) } else { flow }
            });
        if flow.is_break() || place + 1 == lengths[lane] || kept.elapsed() >= journal::INTERVAL {
            tallies[lane].keep(&keys[lane]);
            kept = Instant::now();
        }
        done.seeds += 1;
        done.left -= if flow.is_break() { lengths[lane] - place } else { 1 };
        done.failing += usize::from(!was_failing && tallies[lane].is_failing());
        let each = tasks[lane].each();
        let before = work_left[lane];
        work_left[lane] = if flow.is_break() { 0 } else { before.saturating_sub(each) };
        done.work = (done.work.0 + each, done.work.1.saturating_sub(before - work_left[lane]));
        watch(Done { first_failure: done.first_failure.take(), ..done });
        flow
    });
    audit.finish(Runner::UNLIMITED).then(|| Swept { parts: tallies.into_iter().map(Tally::finish).collect(), done })
}

#[cfg(test)]
mod tests;
