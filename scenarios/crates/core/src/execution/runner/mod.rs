//! The runner of all experiments. It owns their budget, their cancellation and their cache.
//!
//! A run consists of an execution and its conclusion, which may need control runs. The cache holds
//! only executions, so any run can share one with another's controls.

mod budget;
mod cache;
mod fork;

use std::cell::RefCell;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use shaketable_sim::base::rng::Seed;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_sim::trace::{Line, LineSink, Sink, json};

use super::evidence;
use super::host_limits;
use super::run_once::Subject;
use crate::runtime::executions::{Purpose, cost_of};
use crate::runtime::provenance::Provenance;
use crate::runtime::{Cancelled, ControlRun, RunControl, RunCost, workers};
use crate::scenario::Scenario;
use cache::{Cache, Entry, MAX_TRACE_BYTES, Query};

pub use budget::Budget;

/// The outputs of a run besides its outcome. Only runs of programs have them: a trace of Rust nodes
/// is cheaper to make again than to keep.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Outputs {
    pub(crate) trace: bool,
    pub(crate) provenance: bool,
}

impl Outputs {
    pub const NONE: Outputs = Outputs { trace: false, provenance: false };
    pub const TRACE: Outputs = Outputs { trace: true, provenance: false };
    pub const PROVENANCE: Outputs = Outputs { trace: false, provenance: true };
    pub const ALL: Outputs = Outputs { trace: true, provenance: true };
}

/// A request for a run.
#[derive(Clone, Copy)]
pub struct Experiment<'a> {
    pub subject: Subject<'a>,
    pub seed: Seed,
    pub purpose: Purpose,
    pub outputs: Outputs,
}

/// The result of an [`Experiment`].
#[derive(Clone)]
pub struct Executed {
    pub outcome: Run<AnyService>,
    /// The events, one per line, if they were wanted and are not too many.
    pub trace: Option<Arc<String>>,
    pub(crate) provenance: Option<Provenance>,
}

/// The earlier work that an execution may use.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reuse {
    /// The cache and snapshots.
    All,
    /// Only cached executions from the start.
    Unrestored,
    Nothing,
}

impl Reuse {
    fn of(purpose: Purpose) -> Reuse {
        use Purpose::*;
        match purpose {
            Setup | Run | Continuation | Control | Removal | Fork | Variation | Provenance => Reuse::All,
            // A saved case or a page must not depend on a snapshot.
            Confirmation | Report => Reuse::Unrestored,
            Check => Reuse::Nothing,
        }
    }
}

/// Returns the cache. Like the snapshots, it is shared by all searches of the process.
fn cache() -> MutexGuard<'static, Cache> {
    static CACHE: Mutex<Cache> = Mutex::new(Cache::new());
    CACHE.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Performs experiments within a budget. When that is over, executions of programs are cancelled.
#[derive(Clone, Copy)]
pub struct Runner<'a> {
    pub budget: Budget<'a>,
    abandoned: &'a AtomicBool,
}

impl Runner<'_> {
    /// Returns the result of an experiment. It is executed unless the cache has it.
    pub fn run(self, experiment: Experiment<'_>) -> Result<Executed, Cancelled> {
        let Experiment { subject, seed, purpose, .. } = experiment;
        let drawn = subject.scenario.drawn(seed);
        let subject = Subject { scenario: &drawn, ..subject };
        let reuse = Reuse::of(purpose);
        let mut executed = self.execute(Experiment { subject, ..experiment }, reuse)?;
        // A replay checks one execution, and shares the controls of the run that it repeats.
        let of_controls = if drawn.twice && reuse != Reuse::All { Reuse::Unrestored } else { Reuse::All };
        self.conclude(subject, seed, &mut executed.outcome, of_controls)?;
        Ok(executed)
    }

    /// Performs an experiment without further outputs.
    pub fn outcome(self, subject: Subject<'_>, seed: Seed, purpose: Purpose) -> Result<Run<AnyService>, Cancelled> {
        Ok(self.run(Experiment { subject, seed, purpose, outputs: Outputs::NONE })?.outcome)
    }

    /// Returns the provenance of a run, if it depends on the host.
    pub fn provenance(self, subject: Subject<'_>, seed: Seed) -> Result<Option<Provenance>, Cancelled> {
        if subject.scenario.runtime.cost() == RunCost::Milliseconds {
            return Ok(None);
        }
        Ok(self
            .run(Experiment { subject, seed, purpose: Purpose::Provenance, outputs: Outputs::PROVENANCE })?
            .provenance)
    }

    /// Returns a run with its trace, if its runtime keeps traces.
    pub fn trace(self, subject: Subject<'_>, seed: Seed) -> Result<Option<Executed>, Cancelled> {
        let experiment = Experiment { subject, seed, purpose: Purpose::Report, outputs: Outputs::TRACE };
        (subject.scenario.runtime.cost() == RunCost::Seconds).then(|| self.run(experiment)).transpose()
    }

    /// Makes the measurement that generated runs need. Left to the first, it cannot be cancelled.
    pub fn prepare(self, scenario: &Scenario) -> Result<(), Cancelled> {
        let generator = scenario.generator_for(scenario.strategy);
        let Some(generator) = generator.filter(|it| it.needs_measurement(scenario)) else { return Ok(()) };
        let runtime = scenario.runtime;
        let is_booted = runtime.has_snapshots() && runtime.booted_seed(&scenario.config, Seed(0)).is_some();
        // The copy shares the result of the measurement.
        let scenario = scenario.clone();
        self.monitor(|flag| {
            let job = move || generator.measure_until(&scenario, &flag);
            if is_booted { workers::run(job) } else { job() }
        })
    }

    /// Lets a run share the outputs of its case.
    pub(crate) fn share_outputs(subject: Subject<'_>, seed: Seed, case: &Executed, outputs: Outputs) {
        let drawn = subject.scenario.drawn(seed);
        if let Some(key) = drawn.runtime.cache_key(&drawn.setting(subject.bug(), seed)) {
            let disabled_properties = drawn.plan.disabled_properties();
            let query = Query { key: &key, disabled_properties, outputs: Outputs::NONE, accepts_restored: true };
            cache().complete(query, case, outputs);
        }
    }

    /// Executes a run from the start on the calling thread, and passes on its trace as it grows.
    pub(super) fn stream(subject: Subject<'_>, seed: Seed, trace: LineSink<'_>) -> Run<AnyService> {
        let drawn = subject.scenario.drawn(seed);
        let subject = Subject { scenario: &drawn, ..subject };
        let mut outcome = subject.execute_drawn(seed, Some(trace));
        if drawn.runtime.cost() == RunCost::Seconds {
            count(Purpose::Report, &outcome);
        }
        unlimited(Runner::UNLIMITED.conclude(subject, seed, &mut outcome, Reuse::All));
        outcome
    }

    /// Executes a drawn scenario, or finds that execution in the cache.
    fn execute(self, experiment: Experiment<'_>, reuse: Reuse) -> Result<Executed, Cancelled> {
        let Experiment { subject, seed, purpose, outputs } = experiment;
        let Scenario { runtime, plan, .. } = subject.scenario;
        let Some(key) = runtime.cache_key(&subject.scenario.setting(subject.bug(), seed)) else {
            return Ok(Executed { outcome: subject.execute_drawn(seed, None), trace: None, provenance: None });
        };
        // Snapshots are disabled when one has changed a run, and their results are void then.
        let accepts_restored = reuse == Reuse::All && runtime.has_snapshots();
        let query = Query { key: &key, disabled_properties: plan.disabled_properties(), outputs, accepts_restored };
        let cached = if reuse == Reuse::Nothing { None } else { cache().get(query) };
        if let Some(entry) = cached.filter(|entry| !entry.runtime.has_changed_inputs()) {
            return Ok(entry.executed);
        }

        let executed = self.supervise(subject, accepts_restored, move |subject| observe(subject, seed, outputs))?;
        count(purpose, &executed.outcome);
        cache().insert(Entry::new(query, *runtime, executed.clone()));
        Ok(executed)
    }

    /// Does a job that executes programs, until it is cancelled. Only the workers have snapshots.
    fn supervise<T: Send + 'static>(
        self,
        subject: Subject<'_>,
        uses_snapshots: bool,
        job: impl Fn(Subject<'_>) -> T + Send + 'static,
    ) -> Result<T, Cancelled> {
        let (scenario, side) = (subject.scenario.clone(), subject.side);
        self.monitor(|flag| {
            let job = move || {
                let mut result = None;
                scenario.runtime.cancellable(flag, &mut || result = Some(job(Subject { scenario: &scenario, side })));
                result.expect("the runtime calls the job")
            };
            if uses_snapshots { workers::run(job) } else { job() }
        })
    }

    /// Completes the execution of a drawn scenario. `reuse` applies to its control runs.
    fn conclude(
        self,
        subject: Subject<'_>,
        seed: Seed,
        run: &mut Run<AnyService>,
        reuse: Reuse,
    ) -> Result<(), Cancelled> {
        let scenario = subject.scenario;
        let is_restored = run.diagnosis.is_restored;
        let mut is_limited = host_limits::may_have_ended(run);
        let mut cost = if scenario.runtime.cost() == RunCost::Seconds { cost_of(run) } else { 0 };
        let execute = &mut |ControlRun { plan, args, seed }| {
            let scenario = Scenario { plan, config: args, ..scenario.clone() };
            let subject = Subject { scenario: &scenario, ..subject };
            let experiment = Experiment { subject, seed, purpose: Purpose::Control, outputs: Outputs::NONE };
            let control = self.execute(experiment, reuse)?.outcome;
            is_limited |= host_limits::may_have_ended(&control);
            cost += cost_of(&control);
            Ok(control)
        };
        let recorded_cause = scenario.recorded.as_ref().and_then(|recorded| recorded.cause.as_ref());
        let run_control = RunControl { execute, is_saved_case: scenario.recorded.is_some(), recorded_cause };
        scenario.runtime.conclude(&scenario.setting(subject.bug(), seed), run, run_control)?;
        (run.diagnosis.is_restored, run.diagnosis.cost) = (is_restored, cost);
        if is_limited {
            run.coverage.evidence.host_limit = true;
        }
        evidence::record(scenario, run);
        Ok(())
    }
}

/// Unwraps a result of [`Runner::UNLIMITED`].
pub fn unlimited<T>(result: Result<T, Cancelled>) -> T {
    result.expect("a runner without limits cancels nothing")
}

fn count(purpose: Purpose, run: &Run<AnyService>) {
    purpose.charge(1, cost_of(run));
    Purpose::Control.charge(run.diagnosis.repetitions, cost_of(run));
}

/// Executes a drawn scenario on the calling thread, and collects its outputs.
fn observe(subject: Subject<'_>, seed: Seed, outputs: Outputs) -> Executed {
    if outputs == Outputs::NONE {
        return Executed { outcome: subject.execute_drawn(seed, None), trace: None, provenance: None };
    }
    let result = RefCell::new(None);
    let execute = |mut observer: Option<Sink<'_>>| {
        let mut trace = outputs.trace.then(String::new);
        let mut pass_on = |line: &Line| {
            let line = &line.to_json();
            // Half of the limit leaves room for other failures.
            let fits = |text: &String| text.len() + line.len() < MAX_TRACE_BYTES / 2;
            trace = trace.take().filter(fits).map(|text| text + line + "\n");
            observer.iter_mut().for_each(|observer| observer(json::parse(line)));
        };
        let outcome = subject.execute_drawn(seed, Some(&mut pass_on));
        result.replace(Some((outcome, trace.map(Arc::new))));
    };
    let provenance = if outputs.provenance {
        subject.scenario.runtime.provenance(&|observer| execute(Some(observer)))
    } else {
        execute(None);
        None
    };
    let (outcome, trace) = result.into_inner().expect("the runtime observes a run");
    Executed { outcome, trace, provenance }
}

#[cfg(test)]
mod tests;
