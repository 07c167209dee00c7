//! One run of a hunt, and its execution on a worker thread.

use std::sync::Arc;
use std::time::{Duration, Instant};

use shaketable_reports::Side;
use shaketable_sim::rng::Seed;
use shaketable_sim::run::Verdict;

use super::guide::Guided;
use crate::execution::run_once::{Attempt, Subject};
use crate::registry::{Abort, Bug, Diagnosis};
use crate::scenario::Scenario;
use crate::sweep::confirmation::confirm_or_defer;

/// A run to be done.
pub(super) struct PreparedRun {
    /// The index of the scenario.
    pub(super) lane: usize,
    /// The index of the run in the scenario's search.
    pub(super) place: u64,
    /// The seed.
    pub(super) seed: Seed,
    /// Whether it is repeated even if it passes.
    pub(super) repeat: bool,
    /// The bug to plant, if this is a canary run.
    pub(super) bug: Option<&'static Bug>,
    /// The mutated run, if the search is guided.
    pub(super) guided: Option<Arc<Guided>>,
    /// The run with its known failures disabled, if there are any, or the run without faults.
    pub(super) continued: Option<Scenario>,
}

/// The result of a [`PreparedRun`].
pub(super) struct Finished {
    pub(super) attempt: Attempt,
    /// The milestones that triggered faults, each with the fault's type.
    pub(super) pairs: Vec<(String, String)>,
    /// The states and crash sites of programs.
    pub(super) diagnosis: Diagnosis,
    pub(super) busy: Duration,
}

impl PreparedRun {
    pub(super) fn subject<'a>(&'a self, scenarios: &'a [Scenario]) -> Subject<'a> {
        let scenario = self.guided.as_ref().map_or(&scenarios[self.lane], |guided| &guided.scenario);
        Subject { scenario: self.continued.as_ref().unwrap_or(scenario), side: Side::Own }
    }

    /// Does the run.
    pub(super) fn attempt(&self, scenarios: &[Scenario]) -> Finished {
        let began = Instant::now();
        let planted = self.bug.map(|bug| super::canary::with_bug(self.subject(scenarios).scenario, bug));
        let scenario = planted.as_ref().unwrap_or(self.subject(scenarios).scenario);
        let repeat = self.repeat || (scenario.twice && self.bug.is_none());
        if !scenario.samples_mechanisms() {
            let outcome = subject(scenario).execute(self.seed);
            let diagnosis = outcome.diagnosis.clone();
            let attempt = confirm_or_defer(subject(scenario), outcome, repeat);
            return Finished { attempt, pairs: Vec::new(), diagnosis, busy: began.elapsed() };
        }
        let generated = scenario.drawn(self.seed);
        let passes = |early: Scenario| {
            Some((subject(&early).execute(self.seed), early))
                .filter(|(outcome, _)| outcome.run.verdict == Verdict::Pass)
        };
        let mut attempt = match generated.with_early_deadlines().find_map(passes) {
            Some((_, early)) if repeat => subject(&early).attempt(self.seed, true),
            Some((outcome, _)) => Attempt::unrepeated(outcome),
            None => subject(&generated).attempt(self.seed, repeat),
        };
        // The length is arbitrary, so a history that is too hard to check gives way to a prefix.
        if matches!(attempt.run.verdict, Verdict::Inconclusive(_))
            && !attempt.abort.is_some_and(Abort::exceeds_limits)
            && let Some((outcome, _)) = generated.shortened().find_map(passes)
        {
            attempt = Attempt::unrepeated(outcome);
        }
        let pairs = generated.milestone_faults(&attempt.run.coverage);
        Finished { attempt, pairs, diagnosis: Diagnosis::default(), busy: began.elapsed() }
    }
}

fn subject(scenario: &Scenario) -> Subject<'_> {
    Subject { scenario, side: Side::Own }
}
