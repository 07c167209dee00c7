//! Finds the passing run that is nearest to a failing one. The point where they diverge shows what
//! made the difference.
//!
//! The nearest run is the one that has most in common with the failing run:
//!
//! 1. The same run up to some event, continued with other randomness. The later the event, the
//!    nearer.
//! 2. If the failure does not depend on randomness, the same run without one of its faults.

use shaketable_core::execution::failure::FailureKey;
use shaketable_core::execution::run_once::Subject;
use shaketable_core::execution::runner::Runner;
use shaketable_core::runtime::executions::Purpose;
use shaketable_core::scenario::Scenario;
use shaketable_core::trace::active_faults::told;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::CheckKind;
use shaketable_sim::check::{Verdict, Violation};
use shaketable_sim::plan::{Fork, Heal};
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::{Checkpoint, Run};
use shaketable_verdicts::delta;

/// Number of continuations to try from an event before concluding that none passes.
const FUTURES: u64 = 24;

/// Extra time for a continuation to fail, after the time of the original failure: one part in this
/// many of that time, and at least this long.
const EXTRA_TIME: (u64, Span) = (10, Span::millis(200));

/// A run with its violation.
pub(crate) struct FailedRun {
    pub(crate) run: Run<AnyService>,
    pub(crate) violation: Violation,
    pub(crate) failure: FailureKey,
}

/// A run that passes.
pub(crate) struct Nearest {
    /// The scenario that gives this run, with the seed of the failing one.
    pub(crate) scenario: Scenario,
    /// How it differs from the failing run, for people.
    pub(crate) how: String,
    /// Set if the run would fail later: it is only known not to have failed by then.
    pub(crate) until: Option<Instant>,
}

/// The result of a search.
pub(crate) struct Searched {
    /// The nearest passing run found.
    pub(crate) nearest: Option<Nearest>,
    /// Number of runs tried.
    pub(crate) tried: u64,
    /// Whether the search was stopped early.
    pub(crate) cut_short: bool,
}

/// A search for the passing run nearest to a failing one.
struct Search<'a> {
    failing: &'a Scenario,
    /// The same scenario, which ends a little after the failure.
    near: Scenario,
    run: &'a Run<AnyService>,
    failure: &'a FailureKey,
    runner: Runner<'a>,
    told: &'a mut dyn FnMut(u64),
    tried: u64,
}

/// Searches for the nearest passing run until the budget is over. Calls `told` with the number of
/// runs tried.
pub(crate) fn nearest(
    runner: Runner<'_>,
    failing: &Scenario,
    failed: &FailedRun,
    told: &mut dyn FnMut(u64),
) -> Searched {
    let FailedRun { run, violation, failure } = failed;
    let near = near(runner, failing, failed);
    let mut search = Search { failing, near, run, failure, runner, told, tried: 0 };
    let nearest = search.by_randomness().or_else(|| search.without_a_fault(violation));
    Searched { nearest, tried: search.tried, cut_short: runner.is_over() }
}

/// Returns the scenario, shortened to end a little after the failure. Otherwise a run that goes on
/// long enough under similar faults fails in any case, while the question is why it failed at that
/// time. Failures after the heal need the whole duration.
pub(crate) fn near(runner: Runner<'_>, scenario: &Scenario, failed: &FailedRun) -> Scenario {
    let FailedRun { run, violation, failure } = failed;
    let seen_at = violation.at.since(Instant::ZERO);
    let extra = Span::nanos(seen_at.as_nanos() / EXTRA_TIME.0).max(EXTRA_TIME.1);
    let mut near = scenario.clone();
    let ends_before = |heal: Heal| heal.at > violation.at + extra;
    if !near.plan.heal.is_none_or(ends_before) || violation.check == CheckKind::Liveness {
        return near;
    }
    near.plan.duration = near.plan.duration.min(seen_at + extra);
    near.plan.heal = None;
    // The heal and the duration can affect earlier events: no test command starts without a heal.
    let shortened = runner.outcome(Subject::own(&near), run.seed, Purpose::Control);
    if shortened.is_ok_and(|outcome| failure.matches(&outcome)) { near } else { scenario.clone() }
}

impl Search<'_> {
    /// Finds the latest event from which a continuation passes, by bisection. This assumes that the
    /// chance to pass falls towards the failure, although not at every event.
    fn by_randomness(&mut self) -> Option<Nearest> {
        let mut best = self.passing(0)?;
        let mut fails = self.run.coverage.events;
        while best.0.event + 1 < fails && !self.runner.is_over() {
            let middle = best.0.event + (fails - best.0.event) / 2;
            match self.passing(middle) {
                Some(later) => best = later,
                None => fails = middle,
            }
        }
        let (moment, fork) = best;
        let forked = |scenario: &Scenario| changed(scenario, |scenario| scenario.plan.fork = Some(fork));
        Some(self.checked(&forked, format!("the same run up to {}, then with different randomness", moment.at)))
    }

    /// Finds a continuation that passes when it leaves the run after this many events.
    fn passing(&mut self, events: u64) -> Option<(Checkpoint, Fork)> {
        let (mut found, mut tried) = (None, 0);
        let seed = self.run.seed;
        // A cancellation shows as the end of the budget.
        let _ = self.runner.fork(Subject::own(&self.near), seed, events, &mut |moment, rest| {
            let futures = (0..FUTURES).map(|place| seed.stream(format_args!("future {place} of event {events}")));
            found = futures
                .map(|mut chance| Seed(chance.next()))
                .map_while(|seed| Some((seed, rest(seed).ok()?)))
                .inspect(|_| tried += 1)
                .find(|(_, outcome)| outcome.verdict == Verdict::Pass)
                .map(|(seed, _)| (moment, Fork { events: moment.event, seed }));
        });
        self.tried += tried;
        (self.told)(self.tried);
        found
    }

    /// Repeats the run with the injected faults except one. Returns the run without the latest
    /// fault whose removal makes it pass.
    fn without_a_fault(&mut self, violation: &Violation) -> Option<Nearest> {
        let recorded = |scenario: &Scenario| {
            changed(scenario, |scenario| scenario.plan.faults = scenario.as_struck(&self.run.applied))
        };
        let (runner, seed, near) = (self.runner, self.run.seed, recorded(&self.near));
        let execute = |scenario: &Scenario| runner.outcome(Subject::own(scenario), seed, Purpose::Removal);
        if !self.failure.matches(&execute(&near).ok()?) {
            return None;
        }
        let earlier = self.run.applied.partition_point(|fault| fault.at <= violation.at);
        let chunks = delta::chunks(0..earlier, 1, delta::Start::Back);
        let (tried, found) = runner.first(chunks.len(), |index| {
            let without = changed(&near, |scenario| drop(scenario.plan.faults.drain(chunks[index].clone())));
            Ok((execute(&without)?.verdict == Verdict::Pass).then_some(chunks[index].start))
        });
        self.tried += tried as u64;
        let found = found?;
        let without =
            |scenario: &Scenario| changed(&recorded(scenario), |scenario| drop(scenario.plan.faults.remove(found)));
        let fault = self.near.protocol.node_names.apply(&told(&self.run.applied[found]));
        Some(self.checked(&without, format!("the same run without {fault}")))
    }

    /// Returns the changed run in full if it passes to its end, or else up to the time to which it
    /// was checked.
    fn checked(&self, change: &dyn Fn(&Scenario) -> Scenario, how: String) -> Nearest {
        let full = change(self.failing);
        if Subject::own(&full).run(self.run.seed, None).verdict == Verdict::Pass {
            return Nearest { scenario: full, how, until: None };
        }
        let until = Some(Instant::ZERO + self.near.plan.duration);
        Nearest { scenario: change(&self.near), how, until }
    }
}

/// Returns a changed copy of the scenario.
fn changed(scenario: &Scenario, change: impl FnOnce(&mut Scenario)) -> Scenario {
    let mut changed = scenario.clone();
    change(&mut changed);
    changed
}
