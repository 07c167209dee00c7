//! One run of a hunt, and its execution on a worker thread.

use std::borrow::Cow;
use std::time::Instant;

use shaketable_core::execution::run_once::Subject;
use shaketable_core::execution::runner::Runner;
use shaketable_core::runtime::Cancelled;
use shaketable_core::runtime::executions::Purpose;
use shaketable_core::scenario::Scenario;
use shaketable_core::sweep::confirmation::repeat_or_defer;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::Span;
use shaketable_sim::protocol::Bug;
use shaketable_verdicts::classes::Certainty;

use super::finished::Finished;
use super::generated;
use super::origin::Origin;

/// A run to be done.
#[derive(Clone)]
pub struct PreparedRun<'a> {
    /// The index of the scenario.
    pub lane: usize,
    /// The index of the run in the scenario's search.
    pub place: u64,
    pub origin: Origin,
    pub traits: RunTraits,
    /// Borrowed if the seed alone reproduces the run.
    pub scenario: Cow<'a, Scenario>,
    /// Whether it differs from the run of its origin: it disables known failures, or has no faults.
    pub is_altered: bool,
    /// The limits of its origin, if `scenario` has lower ones.
    pub full_limits: Option<FullLimits>,
    /// Its origin with those, if that differs.
    pub full_origin: Option<Origin>,
    /// The seed.
    pub seed: Seed,
    pub purpose: Purpose,
    pub repeat: Repeat,
    /// The bug to plant, if this is a canary run.
    pub bug: Option<&'static Bug>,
}

/// What the origin of a run means to the hunt.
#[derive(Clone, Copy)]
pub struct RunTraits {
    /// How likely it is that its failure needs all of its classes of fault.
    pub certainty: Certainty,
    /// Whether a list depends on its result.
    pub decides_trials: bool,
    /// Whether it has few faults, and so must not hold up the next runs with their removal.
    pub is_short: bool,
    /// Whether the lists are planned from it.
    pub is_listing: bool,
}

/// The limits of a run before a hunt has lowered them.
#[derive(Clone, Copy)]
pub struct FullLimits {
    /// The recovery bound.
    pub wait: Span,
    pub events: u64,
}

/// Whether a run is repeated even if it passes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Repeat {
    Never,
    /// The audit repeats a later restored run, which does not delay the first failure.
    UnlessRestored,
    Always,
}

impl<'a> PreparedRun<'a> {
    /// Returns an ordinary run that is drawn from its seed.
    pub fn new(lane: usize, place: u64, scenario: Cow<'a, Scenario>, seed: Seed) -> PreparedRun<'a> {
        PreparedRun {
            lane,
            place,
            origin: Origin::Anew,
            traits: RunTraits {
                certainty: Certainty::Unknown,
                decides_trials: false,
                is_short: false,
                is_listing: false,
            },
            scenario,
            is_altered: false,
            full_limits: None,
            full_origin: None,
            seed,
            purpose: Purpose::Run,
            repeat: Repeat::Never,
            bug: None,
        }
    }

    pub fn subject(&self) -> Subject<'_> {
        Subject::own(&self.scenario)
    }

    /// Returns the run with these properties disabled.
    pub fn disabling(mut self, properties: &[String]) -> PreparedRun<'a> {
        if !properties.is_empty() {
            self.scenario.to_mut().plan.disable_properties(properties);
            self.is_altered = true;
        }
        self
    }

    /// Returns the run with its full recovery bound and limit on events.
    pub fn with_full_limits(mut self) -> PreparedRun<'a> {
        if let Some(full) = self.full_limits.take() {
            let plan = &mut self.scenario.to_mut().plan;
            plan.set_extend_to(Some(full.wait));
            plan.limits.events = full.events;
        }
        if let Some(origin) = self.full_origin.take() {
            self.origin = origin;
        }
        self
    }

    /// Does the run.
    pub fn attempt(&self, runner: Runner<'_>) -> Result<Finished, Cancelled> {
        let began = Instant::now();
        let planted = self.bug.map(|bug| with_bug(&self.scenario, bug));
        let subject = Subject::own(planted.as_ref().unwrap_or(&self.scenario));
        let repeat = if self.scenario.twice && self.bug.is_none() { Repeat::Always } else { self.repeat };
        let finished = match self.scenario.samples_mechanisms() {
            true => generated::execute(runner, subject, self.seed, repeat != Repeat::Never)?,
            false => self.execute(runner, subject, repeat)?,
        };
        Ok(Finished { busy: began.elapsed(), ..finished })
    }

    fn execute(&self, runner: Runner<'_>, subject: Subject<'_>, repeat: Repeat) -> Result<Finished, Cancelled> {
        let run = runner.outcome(subject, self.seed, self.purpose)?;
        let diagnosis = run.diagnosis.clone();
        let repeat = repeat == Repeat::Always || (repeat == Repeat::UnlessRestored && !diagnosis.is_restored);
        // The attempt of a pass has no history, but a guide judges its trials by that.
        let history = if subject.scenario.generator.is_some() { run.history.clone() } else { Vec::new() };
        let mut attempt = repeat_or_defer(runner, subject, run, repeat)?;
        if attempt.run.history.is_empty() {
            attempt.run.history = history;
        }
        Ok(Finished::new(attempt, diagnosis))
    }
}

/// Returns the scenario with this bug planted.
pub(super) fn with_bug(scenario: &Scenario, bug: &'static Bug) -> Scenario {
    Scenario { bug: Some(bug), ..scenario.clone() }
}
