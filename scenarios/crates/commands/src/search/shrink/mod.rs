//! Shrinking: makes a failing run smaller, until a person can read it.
//!
//! - The case is changed and run again. If it still fails with the same signature and cause, the
//!   change is kept.
//! - A change can shift later events, for example the outcome of an election, and so hide a failure
//!   that does not depend on it. Therefore each change is also tried with some other seeds.
//! - After each change, the case is normalized: faults that were not injected and operations that
//!   were not invoked are removed, and the run ends at its failure.
//! - If clients waited too long, only faults are removed: see [`long_wait`].
//! - Runs of programs take seconds, and any change shifts their timing. They get fewer passes and
//!   seeds, and faults that were injected at a milestone wait for it again.
//! - Changes that are tried in parallel are judged in their order, so the result does not depend on
//!   the number of threads.

use std::collections::BTreeSet;

use shaketable_core::execution::failure::FailureKey;
use shaketable_core::execution::run_once::Subject;
use shaketable_core::execution::runner::Runner;
use shaketable_core::runtime::executions::Purpose;
use shaketable_core::runtime::provenance::Provenance;
use shaketable_core::runtime::{Driver, RunCost};
use shaketable_core::scenario::Scenario;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::Verdict;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_text::{Side, Size};

use effort::Effort;
use long_wait::LongWait;

mod attempts;
mod coarse_cuts;
mod edit;
mod effort;
mod explicit_messages;
mod lists;
mod long_wait;
mod normalize;
mod passes;
mod thresholds;

/// A failing run with its scenario, which has the faults that were injected.
pub(crate) struct Failing {
    /// The scenario. Only the seed brings randomness into its run.
    pub(crate) scenario: Scenario,
    /// The run.
    pub(crate) run: Run<AnyService>,
}

impl Failing {
    /// Returns a run with its faults as they were injected.
    pub(crate) fn new(scenario: &Scenario, run: Run<AnyService>) -> Failing {
        let mut scenario = scenario.drawn(run.seed).into_owned();
        scenario.plan.faults = scenario.as_struck(&run.applied);
        Failing { scenario, run }
    }

    /// Returns the size of the case.
    pub(crate) fn size(&self) -> Size {
        Size {
            faults: self.run.applied.len() as u64,
            operations: self.run.history.len() as u64,
            nodes: self.scenario.plan.nodes as u64,
            clients: match self.scenario.runtime.driver() {
                Driver::Clients => self.scenario.plan.clients.count as u64,
                Driver::Commands(_) | Driver::Programs => 0,
            },
            events: self.run.coverage.events,
            span: self.run.end.since(Instant::ZERO),
        }
    }
}

/// Returns the provenance of a run of programs, which has the events that its faults followed.
pub(super) fn aims(runner: Runner<'_>, scenario: &Scenario, run: &Run<AnyService>) -> Option<Provenance> {
    let record = scenario.recorded.as_ref().filter(|recorded| recorded.digest == run.digest);
    let recorded = record.and_then(|recorded| recorded.provenance.clone());
    // After a cancellation, no experiment follows that could use it.
    recorded.or_else(|| runner.provenance(Subject::own(scenario), run.seed).ok()?)
}

/// Makes a run with this failure smaller until no change helps or the budget is spent. The runs
/// may exceed that by one or two.
///
/// - No run lasts longer than `longest`.
/// - Calls `keep` with each smaller run and the number of runs so far.
/// - Returns the smallest run, the number of runs, and whether the budget was spent first.
pub(crate) fn shrink(
    runner: Runner<'_>,
    (failing, failure): (Failing, FailureKey),
    longest: Span,
    keep: &mut (dyn FnMut(&Failing, u64) + Sync),
) -> (Failing, u64, bool) {
    let right = ReferenceVerdict::of(&failing.scenario, failing.run.seed);
    let mut shrinker = Shrinker {
        long_wait: LongWait::of(&failure.signature, &failing.scenario.plan, &failing.run),
        failure,
        right,
        runner,
        keep,
        provenance: aims(runner, &failing.scenario, &failing.run),
        smallest: failing,
        runs: u64::from(right != ReferenceVerdict::NotChecked),
        kept: 0,
        on_trial: false,
        rejected: BTreeSet::new(),
        coarse: true,
        longest,
    };
    passes::all(&mut shrinker);
    let spent = shrinker.is_over();
    (shrinker.smallest, shrinker.runs, spent)
}

/// The verdict of the correct protocol on a run that shows a planted bug. It must stay the same for
/// every smaller run: if the correct protocol fails too, the run shows something else.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum ReferenceVerdict {
    /// Not checked, because no bug is planted or the correct protocol fails, too.
    NotChecked,
    /// No violation, but no pass either: an assumption was exceeded, or the run is inconclusive.
    NoViolation,
    /// A pass.
    Passes,
}

impl ReferenceVerdict {
    /// Runs the correct protocol on a seed of this scenario.
    fn of(scenario: &Scenario, seed: Seed) -> ReferenceVerdict {
        if scenario.bug.is_none() {
            return ReferenceVerdict::NotChecked;
        }
        match (Subject { scenario, side: Side::Reference }).run(seed, None).verdict {
            Verdict::Pass => ReferenceVerdict::Passes,
            Verdict::Violation(_) => ReferenceVerdict::NotChecked,
            Verdict::AssumptionExceeded(_) | Verdict::Inconclusive(_) => ReferenceVerdict::NoViolation,
        }
    }
}

/// Returns whether a run shows the wanted failure, and how many runs it took to find out.
fn reproduces(
    scenario: &Scenario,
    run: &Run<AnyService>,
    failure: &FailureKey,
    right: ReferenceVerdict,
) -> (bool, u64) {
    match (failure.matches(run), right) {
        (true, ReferenceVerdict::NoViolation) => {
            (ReferenceVerdict::of(scenario, run.seed) != ReferenceVerdict::NotChecked, 2)
        }
        (true, ReferenceVerdict::Passes) => (ReferenceVerdict::of(scenario, run.seed) == ReferenceVerdict::Passes, 2),
        (fails, _) => (fails, 1),
    }
}

/// Returns the seed of an attempt. If possible it has the same start-up, and so the same leader.
pub(super) fn retry_seed(Seed(seed): Seed, attempt: u64, seeds_per_startup: u64) -> Seed {
    let index = seed % seeds_per_startup;
    let offset = if attempt < seeds_per_startup { (index + attempt) % seeds_per_startup } else { attempt };
    Seed((seed - index).wrapping_add(offset) % u64::MAX)
}

struct Shrinker<'a> {
    failure: FailureKey,
    /// Set if the failure must keep its seed, its settings and its times.
    long_wait: Option<LongWait>,
    right: ReferenceVerdict,
    runner: Runner<'a>,
    keep: &'a mut (dyn FnMut(&Failing, u64) + Sync),
    smallest: Failing,
    /// Has the aims of the smallest run, if it is one of programs.
    provenance: Option<Provenance>,
    runs: u64,
    /// The digests of the attempts that did not fail.
    rejected: BTreeSet<u64>,
    /// Number of changes that were kept.
    kept: u64,
    /// Whether kept changes may still be undone. Then `keep` is not called.
    on_trial: bool,
    /// Whether changes are tried with little effort only, which lasts as long as any of them
    /// succeeds.
    coarse: bool,
    /// The duration of the original scenario.
    longest: Span,
}

impl Shrinker<'_> {
    fn is_over(&self) -> bool {
        self.runner.is_spent(self.runs)
    }

    /// Returns the smallest scenario so far.
    fn scenario(&self) -> &Scenario {
        &self.smallest.scenario
    }

    /// Returns whether runs take seconds, so that only the passes that remove large parts are used.
    fn is_costly(&self) -> bool {
        self.scenario().runtime.cost() == RunCost::Seconds
    }

    /// Returns the number of seeds for runs with this number of events.
    fn seeds(&self, effort: Effort, events: u64) -> u64 {
        match (self.smallest.scenario.runtime.cost(), self.coarse) {
            _ if self.long_wait.is_some() => 1,
            (RunCost::Seconds, coarse) => effort.seeds_of_programs(coarse),
            (RunCost::Milliseconds, true) => effort.coarse().seeds(events),
            (RunCost::Milliseconds, false) => effort.seeds(events),
        }
    }

    /// Tries one change. Returns whether it was kept.
    fn try_one(&mut self, change: Scenario, effort: Effort) -> bool {
        self.try_all(1, |_, _| change.clone(), effort).is_some()
    }

    /// Tries changes of the smallest case, each with some seeds. Keeps the first that fails in the
    /// same way, and returns its index. `change` creates them one by one, because all of them
    /// together would fill the memory.
    fn try_all(
        &mut self,
        count: usize,
        change: impl Fn(&Scenario, usize) -> Scenario + Sync,
        effort: Effort,
    ) -> Option<usize> {
        let seeds = self.seeds(effort, self.smallest.run.coverage.events);
        self.try_each(&vec![seeds; count], change)
    }

    /// Lets `pass` make the case larger for now, in the hope that it becomes smaller in the end.
    /// Undoes everything if the result is not worth it.
    fn on_trial(&mut self, pass: impl FnOnce(&mut Self), is_worth_it: impl FnOnce(&Failing) -> bool) {
        let Failing { scenario, run } = &self.smallest;
        let (before, kept) = (Failing { scenario: scenario.clone(), run: run.clone() }, self.kept);
        let provenance = self.provenance.clone();
        self.on_trial = true;
        pass(self);
        self.on_trial = false;
        if self.kept > kept && is_worth_it(&self.smallest) {
            (self.keep)(&self.smallest, self.runs);
        } else {
            (self.smallest, self.kept, self.provenance) = (before, kept, provenance);
        }
    }

    /// Keeps a change. Normalizes the case, if it still fails afterwards.
    fn keep_change(&mut self, failing: Failing) {
        let scenario = match self.long_wait {
            Some(_) => Failing::new(&failing.scenario, failing.run.clone()).scenario,
            None => normalize::normalized(&failing),
        };
        self.smallest = failing;
        if let Ok(outcome) = self.runner.outcome(Subject::own(&scenario), self.smallest.run.seed, Purpose::Removal) {
            let (fails, cost) = reproduces(&scenario, &outcome, &self.failure, self.right);
            self.runs += cost;
            if fails {
                self.smallest = Failing { scenario, run: outcome };
            }
        }
        // Finding the aims costs a run, and no change adds one.
        if self.provenance.as_ref().is_some_and(Provenance::has_immediate_aims) {
            self.provenance = aims(self.runner, &self.smallest.scenario, &self.smallest.run);
        }
        self.kept += 1;
        if !self.on_trial {
            (self.keep)(&self.smallest, self.runs);
        }
    }
}

#[cfg(test)]
mod tests;
