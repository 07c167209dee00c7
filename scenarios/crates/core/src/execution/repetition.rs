//! Repeats runs from the start, to confirm their results.

use shaketable_sim::base::rng::Seed;
use shaketable_sim::check::CheckKind;
use shaketable_sim::check::{Abort, Verdict};
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::{Diagnosis, Run};

use super::failure::{FailureKey, has_signature};
use super::run_once::{Subject, is_panic};
use super::runner::{Experiment, Outputs, Runner, unlimited};
use crate::output::terminal::tell;
use crate::runtime::cause::Cause;
use crate::runtime::executions::Purpose;
use crate::runtime::{Cancelled, RunCost};
use crate::scenario::Scenario;

/// Maximum number of runs, and of events in all of them, with which [`Subject::varies`] looks for
/// nondeterminism.
const EXTRA_RUNS: u64 = 30;
const EXTRA_EVENTS: u64 = 200_000;

/// A run that may have been repeated. One that was not repeated has no history, checkpoints or
/// messages.
#[derive(Clone)]
pub struct Attempt {
    /// The run.
    pub run: Run<AnyService>,
    /// Whether the repetition gave the same result; `true` if there was none.
    pub deterministic: bool,
    pub restore: Restore,
}

/// Whether a run has used a snapshot.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Restore {
    None,
    Unchecked,
    /// A run from the start has confirmed it.
    Checked,
}

impl From<Run<AnyService>> for Attempt {
    fn from(run: Run<AnyService>) -> Attempt {
        let restore = if run.diagnosis.is_restored { Restore::Unchecked } else { Restore::None };
        Attempt { run, deterministic: true, restore }
    }
}

impl Attempt {
    /// Keeps a run that need not be repeated.
    pub fn unrepeated(run: Run<AnyService>) -> Attempt {
        // Only failures need the rest, which would fill the memory.
        let Diagnosis { missed_requirement, is_restored, cause, excused, dropped_commands, .. } = run.diagnosis;
        let diagnosis =
            Diagnosis { missed_requirement, is_restored, cause, excused, dropped_commands, ..Diagnosis::default() };
        Run { history: Vec::new(), checkpoints: Vec::new(), messages: Vec::new(), diagnosis, ..run }.into()
    }

    /// Returns the cause of its violation, if the signature can have several.
    pub fn cause(&self) -> Option<&Cause> {
        Cause::of(&self.run.diagnosis)
    }

    pub fn failure(&self) -> Option<FailureKey> {
        FailureKey::new(&self.run.verdict, self.cause())
    }

    pub fn shows(&self, failure: &FailureKey) -> bool {
        failure.is_shown_by(&self.run, self.cause())
    }

    /// Notes that a run from the start has had the same result.
    pub fn mark_confirmed(&mut self) {
        if self.restore == Restore::Unchecked {
            self.restore = Restore::Checked;
        }
    }

    /// Returns whether a probe did not survive the run. Such runs take seconds.
    pub fn is_runaway(&self) -> bool {
        self.run.verdict.abort() == Some(Abort::OutOfMemory)
            || matches!(&self.run.verdict, Verdict::Violation(violation) if violation.check == CheckKind::Runaway)
    }

    /// A limit on real time may end such a run, so it need not repeat.
    fn is_aborted(&self) -> bool {
        self.run.verdict.abort() == Some(Abort::CannotSimulate)
    }
}

/// A second execution of a run, without snapshots.
#[derive(Clone, Copy)]
pub(crate) enum Repetition<'a> {
    /// Of the same scenario and seed.
    Seed(&'a Run<AnyService>),
    /// Of the run's case. That lists the faults as they were injected, so its report may differ.
    Case(&'a Run<AnyService>),
}

impl Repetition<'_> {
    /// Returns whether it confirms a run. No other function decides this.
    pub(crate) fn confirms(self, run: &Run<AnyService>) -> bool {
        let (Repetition::Seed(again) | Repetition::Case(again)) = self;
        let has_same_verdict = match (self, &run.verdict) {
            (Repetition::Case(_), Verdict::Violation(violation)) => has_signature(again, &violation.signature()),
            // `add_panic_event` adds details to the verdict of one run only.
            _ => is_panic(run) || again.verdict == run.verdict,
        };
        again.digest == run.digest && has_same_verdict
    }

    /// Returns whether it shows that a run is nondeterministic.
    pub(crate) fn contradicts(self, run: &Run<AnyService>) -> bool {
        let (Repetition::Seed(again) | Repetition::Case(again)) = self;
        !self.confirms(run) && ![run, again].iter().any(|run| run.coverage.evidence.host_limit)
    }
}

/// Returns whether the run at this index is repeated even if it passes, to find nondeterminism.
pub fn is_repeated(scenario: &Scenario, place: u64) -> bool {
    const INTERVAL: u64 = 64;
    // The first seed of a group restores no snapshot, so its repetition would check none.
    let offset = if scenario.runtime.seeds_per_startup(&scenario.config) > 1 { 15 } else { 0 };
    place == 0 || place % INTERVAL == offset
}

impl Runner<'_> {
    /// Runs a seed. Runs it again if it has a violation or if `repeat` is set.
    pub fn attempt(self, subject: Subject<'_>, seed: Seed, repeat: bool) -> Result<Attempt, Cancelled> {
        self.repeat_if_due(subject, self.outcome(subject, seed, Purpose::Run)?, repeat)
    }

    /// Repeats a run if it has a violation or if `repeat` is set.
    pub fn repeat_if_due(self, subject: Subject<'_>, run: Run<AnyService>, repeat: bool) -> Result<Attempt, Cancelled> {
        let is_due = match run.verdict.abort() {
            _ if matches!(run.verdict, Verdict::Violation(_)) => true,
            // A snapshot must not be the reason for which a scenario cannot be simulated.
            Some(Abort::CannotSimulate) => run.diagnosis.is_restored,
            _ => repeat,
        };
        if is_due { self.repeat(subject, run.into(), Outputs::NONE) } else { Ok(Attempt::unrepeated(run)) }
    }

    /// Repeats a run from the start, and leaves these outputs in the cache. If the run was restored
    /// and differs, the repetition replaces it, and snapshots are disabled.
    pub(crate) fn repeat(
        self,
        subject: Subject<'_>,
        mut first: Attempt,
        outputs: Outputs,
    ) -> Result<Attempt, Cancelled> {
        let (seed, is_restored) = (first.run.seed, first.restore == Restore::Unchecked);
        if first.is_aborted() && !is_restored {
            return Ok(first);
        }
        let again = Attempt::from(if is_panic(&first.run) {
            subject.add_panic_event(&mut first.run)
        } else {
            self.run(Experiment { subject, seed, purpose: Purpose::Check, outputs })?.outcome
        });
        if Repetition::Seed(&again.run).confirms(&first.run) {
            first.mark_confirmed();
            return Ok(first);
        } else if first.is_aborted() && again.is_aborted() {
            return Ok(again);
        } else if !is_restored && Repetition::Seed(&again.run).contradicts(&first.run) {
            first.run.coverage.withdraw_properties();
            return Ok(Attempt { deterministic: false, ..first });
        } else if !is_restored {
            // A limit of the host has intervened. An observed violation stands, but not a pass.
            return Ok(if first.run.verdict == Verdict::Pass { again } else { first });
        }
        subject.scenario.runtime.disable_snapshots();
        // The cache has this execution, but its control runs may have been restored.
        let again = self.outcome(subject, seed, Purpose::Run)?;
        let replacement = self.repeat(subject, again.into(), outputs)?;
        if replacement.deterministic {
            subject.warn_of_mismatch(seed);
        }
        Ok(replacement)
    }
}

impl Subject<'_> {
    /// Runs a seed twice, unless it cannot be simulated.
    pub fn twice(self, seed: Seed, outputs: Outputs) -> Attempt {
        unlimited(Runner::UNLIMITED.repeat(self, self.execute(seed).into(), outputs))
    }

    /// Repeats a short run several times. Returns whether any repetition differs from it.
    pub fn varies(self, run: &Run<AnyService>) -> bool {
        let runs = match self.scenario.runtime.cost() {
            RunCost::Milliseconds => EXTRA_EVENTS / run.coverage.events.max(1),
            RunCost::Seconds => 0,
        };
        (0..runs.min(EXTRA_RUNS)).any(|_| {
            let again = self.run(run.seed, None);
            again.digest != run.digest && Repetition::Seed(&again).contradicts(run)
        })
    }

    fn warn_of_mismatch(self, seed: Seed) {
        let causes = self.scenario.runtime.nondeterminism_causes(&|sink| drop(self.run(seed, Some(sink))));
        tell(&format!(
            "warning: seed {seed} ran differently from a snapshot than from the start, so snapshots are now disabled\n  \
             {}\n  if the host is not the cause, this is a bug in shaketable: pass `--snapshot-memory 0`\n",
            causes.unwrap_or_default().join("\n  ")
        ));
    }
}
