//! One run of a hunt, and its execution on a worker thread.

use std::borrow::Cow;
use std::time::{Duration, Instant};

use shaketable_core::execution::repetition::Attempt;
use shaketable_core::execution::run_once::Subject;
use shaketable_core::execution::runner::Runner;
use shaketable_core::runtime::Cancelled;
use shaketable_core::runtime::executions::Purpose;
use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::auto::FullLimits;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::Span;
use shaketable_sim::protocol::Bug;
use shaketable_sim::result::Diagnosis;

use super::origin::RunOrigin;
use super::sources::{Repeat, Request, Source};

/// A run to be done.
#[derive(Clone)]
pub(super) struct PreparedRun<'a> {
    /// The index of the scenario.
    pub(super) lane: usize,
    /// The index of the run in the scenario's search.
    pub(super) place: u64,
    pub(super) origin: RunOrigin,
    pub(super) source: &'static dyn Source,
    /// Borrowed if the seed alone reproduces the run.
    pub(super) scenario: Cow<'a, Scenario>,
    /// Whether it differs from the run of its origin: it disables known failures, or has no faults.
    pub(super) is_altered: bool,
    /// The limits of its origin, if `scenario` has lower ones.
    pub(super) full_limits: Option<FullLimits>,
    /// The seed.
    pub(super) seed: Seed,
    pub(super) purpose: Purpose,
    pub(super) repeat: Repeat,
    /// The bug to plant, if this is a canary run.
    pub(super) bug: Option<&'static Bug>,
}

/// The result of a [`PreparedRun`].
pub(super) struct Finished {
    pub(super) attempt: Attempt,
    /// The milestones that triggered faults, each with the fault's type.
    pub(super) pairs: Vec<(String, String)>,
    /// The mechanisms of a generated run.
    pub(super) mechanisms: Option<Vec<&'static str>>,
    /// The states and crash sites of programs.
    pub(super) diagnosis: Diagnosis,
    pub(super) busy: Duration,
}

impl Finished {
    pub(super) fn new(attempt: Attempt, diagnosis: Diagnosis) -> Finished {
        Finished { attempt, pairs: Vec::new(), mechanisms: None, diagnosis, busy: Duration::ZERO }
    }
}

impl<'a> PreparedRun<'a> {
    pub(super) fn subject(&self) -> Subject<'_> {
        Subject::own(&self.scenario)
    }

    /// Returns the run with these properties disabled.
    pub(super) fn disabling(mut self, properties: &[String]) -> PreparedRun<'a> {
        if !properties.is_empty() {
            self.scenario.to_mut().plan.disable_properties(properties);
            self.is_altered = true;
        }
        self
    }

    /// Returns the run with at most this wait for a recovery, if its scenario allows that.
    pub(super) fn waiting(mut self, wait: Span) -> PreparedRun<'a> {
        let load = if let RunOrigin::Short(run) = &self.origin { Some(run.load) } else { None };
        self.full_limits = self.scenario.to_mut().lower_limits(wait, load);
        self
    }

    /// Returns the run with its full recovery bound and limit on events.
    pub(super) fn with_full_limits(mut self) -> PreparedRun<'a> {
        if let Some(full) = self.full_limits.take() {
            self.scenario.to_mut().restore_limits(full);
        }
        if let RunOrigin::Short(run) = &mut self.origin {
            run.wait = None;
        }
        self
    }

    /// Does the run.
    pub(super) fn attempt(&self, runner: Runner<'_>) -> Result<Finished, Cancelled> {
        let began = Instant::now();
        let planted = self.bug.map(|bug| with_bug(&self.scenario, bug));
        let subject = Subject::own(planted.as_ref().unwrap_or(&self.scenario));
        let repeat = if self.scenario.twice && self.bug.is_none() { Repeat::Always } else { self.repeat };
        let finished =
            self.source.execute(runner, Request { subject, seed: self.seed, purpose: self.purpose, repeat })?;
        Ok(Finished { busy: began.elapsed(), ..finished })
    }
}

/// Returns the scenario with this bug planted.
pub(super) fn with_bug(scenario: &Scenario, bug: &'static Bug) -> Scenario {
    Scenario { bug: Some(bug), ..scenario.clone() }
}
