//! Runs one seed of a scenario, and repeats it to see whether the run is deterministic.

use std::cell::Cell;

use serde_json::Value;
use shaketable_reports::{Length, Side, Split, describe_event, grouped};
use shaketable_sim::digest::digest_of;
use shaketable_sim::plan::{Fork, Limits, Plan};
use shaketable_sim::rng::Seed;
use shaketable_sim::run::{Checkpoint, Coverage, Run, Verdict, Violation};
use shaketable_sim::time::Instant;
use shaketable_sim::trace::{Sink, TextSink, json};
use shaketable_sim::world::{Continuation, RUNAWAY};

use crate::debug::backtrace;
use crate::debug::logs::with_logs;
use crate::debug::panics::{self, Panic};
use crate::execution::divergence::first_difference;
use crate::execution::evidence;
use crate::execution::isolation::Guard;
use crate::output::streams::Muted;
use crate::registry::{Abort, AnyService, Bug, Diagnosis, Outcome, RunCost, Setting};
use crate::runtime::provenance::Provenance;
use crate::runtime::workers;
use crate::scenario::Scenario;

/// The name of the check that reports panics.
const PANIC: &str = "panic";

/// Maximum number of effects, and of characters in each, that the report of a panic shows.
const EFFECTS: usize = 30;
const EFFECT_LENGTH: usize = 300;

/// Maximum number of runs, and of events in all of them, with which [`Subject::varies`] looks for
/// nondeterminism.
const EXTRA_RUNS: u64 = 30;
const EXTRA_EVENTS: u64 = 200_000;

/// The scenario and protocol to run, without the seed.
#[derive(Clone, Copy)]
pub(crate) struct Subject<'a> {
    /// The scenario.
    pub(crate) scenario: &'a Scenario,
    /// Whether its own protocol runs, or the correct one without the planted bug.
    pub(crate) side: Side,
}

/// A run that may have been repeated. One that was not repeated has no history, checkpoints or
/// messages.
#[derive(Clone)]
pub(crate) struct Attempt {
    /// The run.
    pub(crate) run: Run<AnyService>,
    /// Whether the repetition gave the same result; `true` if there was none.
    pub(crate) deterministic: bool,
    /// Why the run was aborted, if it was.
    pub(crate) abort: Option<Abort>,
    /// Whether the run was restored, and no run from the start has confirmed it.
    pub(crate) relies_on_snapshot: bool,
}

impl From<Outcome<AnyService>> for Attempt {
    fn from(Outcome { run, diagnosis }: Outcome<AnyService>) -> Attempt {
        Attempt { run, deterministic: true, abort: diagnosis.abort, relies_on_snapshot: diagnosis.is_restored }
    }
}

impl Attempt {
    /// Keeps a run that need not be repeated.
    pub(crate) fn unrepeated(Outcome { run, diagnosis }: Outcome<AnyService>) -> Attempt {
        // Only failures need these, and they would fill the memory.
        let run = Run { history: Vec::new(), checkpoints: Vec::new(), messages: Vec::new(), ..run };
        Outcome { run, diagnosis }.into()
    }

    /// Returns whether a probe did not survive the run. Such runs take seconds.
    pub(crate) fn is_runaway(&self) -> bool {
        self.abort == Some(Abort::OutOfMemory)
            || matches!(&self.run.verdict, Verdict::Violation(violation) if violation.check == RUNAWAY)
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
            (Repetition::Case(_), Verdict::Violation(violation)) => fails_by(again, &violation.signature()),
            // `locate_panic` adds details to the verdict of one run only.
            _ => is_panic(run) || again.verdict == run.verdict,
        };
        again.digest == run.digest && has_same_verdict
    }
}

impl Subject<'_> {
    /// Returns the name of the protocol, as in a scenario file.
    pub(crate) fn protocol(self) -> String {
        let name = self.scenario.protocol.name;
        self.bug().map_or(name.to_owned(), |bug| format!("{name}/{}", bug.name))
    }

    fn bug(self) -> Option<&'static Bug> {
        match self.side {
            Side::Own => self.scenario.bug,
            Side::Reference => None,
        }
    }

    /// Runs a seed once. A panic counts as a violation with no further details.
    pub(crate) fn run(self, seed: Seed, trace: Option<Sink<'_>>) -> Run<AnyService> {
        match trace {
            Some(sink) => self.run_traced(seed, &mut |line| sink(json::parse(line))),
            None => self.execute(seed).run,
        }
    }

    /// Runs a seed once without a trace, and also returns the diagnosis. It may use snapshots.
    pub(crate) fn execute(self, seed: Seed) -> Outcome<AnyService> {
        if self.scenario.runtime.has_snapshots() {
            return self.on_worker(move |subject| subject.run_within(subject.scenario.plan.limits, seed, None));
        }
        self.execute_from_start(seed)
    }

    fn on_worker<T: Send + 'static>(self, job: impl FnOnce(Subject<'_>) -> T + Send + 'static) -> T {
        let (scenario, side) = (self.scenario.clone(), self.side);
        workers::run(move || job(Subject { scenario: &scenario, side }))
    }

    /// Runs a seed on the calling thread, and therefore without snapshots.
    pub(crate) fn execute_from_start(self, seed: Seed) -> Outcome<AnyService> {
        self.run_within(self.scenario.plan.limits, seed, None)
    }

    /// Runs a seed once, and passes on the lines of its trace as text.
    pub(crate) fn run_traced(self, seed: Seed, trace: TextSink<'_>) -> Run<AnyService> {
        let mut last = String::new();
        let mut pass_on = |line: &str| {
            line.clone_into(&mut last);
            trace(line);
        };
        let mut run = self.run_within(self.scenario.plan.limits, seed, Some(&mut pass_on)).run;
        if is_panic(&run) && !last.is_empty() {
            let number = |key| json::parse(&last)[key].as_u64().unwrap_or(0);
            (run.end, run.coverage.events) = (Instant::nanos(number("t")), number("id"));
        }
        run
    }

    fn run_within(self, limits: Limits, seed: Seed, trace: Option<TextSink<'_>>) -> Outcome<AnyService> {
        let drawn = self.scenario.drawn(seed);
        let mut setting = drawn.setting(self.bug(), seed);
        let limited = (limits != drawn.plan.limits).then(|| Plan { limits, ..drawn.plan.clone() });
        setting.plan = limited.as_ref().unwrap_or(&drawn.plan);
        let guard = Guard::new(&drawn, self.bug(), seed, trace.is_some());
        if let Err(verdict) = guard.prepare() {
            let abort = matches!(verdict, Verdict::Inconclusive(_)).then_some(Abort::OutOfMemory);
            return Outcome { run: bare_run(seed, verdict), diagnosis: Diagnosis { abort, ..Diagnosis::default() } };
        }
        let _muted = Muted::if_repeated();
        let mut outcome = panics::catch(|| drawn.runtime.execute(drawn.protocol, &setting, guard.watch(), trace))
            .unwrap_or_else(|panic| panicked_run(seed, &panic).into());
        evidence::record(&drawn, &mut outcome.run);
        outcome
    }

    /// Runs a seed until this many events have happened, then calls `then` with that checkpoint and
    /// the possible continuations: a function that continues the run, with all later randomness
    /// drawn from the seed it is given.
    pub(crate) fn fork(self, seed: Seed, events: u64, mut then: impl FnMut(Checkpoint, Continuation<'_, AnyService>)) {
        let drawn = self.scenario.drawn(seed);
        // A thread that holds machines cannot read the clock, as `then` does for its deadline.
        if drawn.protocol.hosted {
            return Subject { scenario: &drawn, ..self }.fork_on_workers(seed, events, &mut then);
        }
        let guard = Guard::new(&drawn, self.bug(), seed, false);
        if let Err(verdict) = guard.prepare() {
            let start = Checkpoint { event: 0, at: Instant::ZERO, digest: 0 };
            return then(start, &|other| bare_run(other.unwrap_or(seed), verdict.clone()));
        }
        drawn.protocol.fork_watched(&drawn.setting(self.bug(), seed), guard.watch(), events, &mut |moment, rest| {
            then(moment, &|other| {
                if let Err(verdict) = guard.prepare_fork(other.map(|seed| Fork { events, seed })) {
                    return bare_run(other.unwrap_or(seed), verdict);
                }
                let run = panics::catch(|| rest(other));
                run.unwrap_or_else(|panic| panicked_run(other.unwrap_or(seed), &panic))
            });
        });
    }

    /// Forks a drawn scenario. Each continuation is a whole run, whose prefix the cache may supply.
    fn fork_on_workers(self, seed: Seed, events: u64, then: &mut dyn FnMut(Checkpoint, Continuation<'_, AnyService>)) {
        let moment = self.on_worker(move |subject| {
            let (setting, mut reached) = (subject.scenario.setting(subject.bug(), seed), None);
            subject.scenario.protocol.fork(&setting, events, &mut |moment, _| reached = Some(moment));
            reached.expect("a fork reports its checkpoint")
        });
        then(moment, &|other| {
            self.on_worker(move |subject| {
                let plan = Plan { fork: other.map(|seed| Fork { events, seed }), ..subject.scenario.plan.clone() };
                let setting = Setting { plan: &plan, ..subject.scenario.setting(subject.bug(), seed) };
                panics::catch(|| subject.scenario.protocol.run(&setting, None))
                    .unwrap_or_else(|panic| panicked_run(other.unwrap_or(seed), &panic))
            })
        });
    }

    /// Repeats a run that panicked, with a trace, to find the event. Then runs it again and stops
    /// just before that event, to get everything that had happened.
    pub(super) fn locate_panic(self, run: &mut Run<AnyService>) -> Run<AnyService> {
        let mut last = String::new();
        let again = with_logs(|| self.run_traced(run.seed, &mut |line| line.clone_into(&mut last)));
        if last.is_empty() || !is_panic(&again) {
            return again;
        }
        let (mut line, event) = (json::parse(&last), again.coverage.events);
        // A panic outside the events of nodes, such as one in the history check, has no line.
        let failing = line.get("panic").is_some();
        let events = event - u64::from(failing);
        let before = self.run_within(Limits { events, ..self.scenario.plan.limits }, run.seed, None).run;
        if !is_panic(&before) {
            *run = Run { verdict: run.verdict.clone(), digest: run.digest, ..before };
        }
        if failing {
            (run.end, run.coverage.events) = (again.end, event);
            // The last effect repeats the message.
            line["effects"].as_array_mut().and_then(Vec::pop);
        }
        if let Verdict::Violation(violation) = &mut run.verdict {
            violation.at = run.end;
            violation.story.extend(event_story(if failing { "In" } else { "After" }, event, &line));
        }
        again
    }

    /// Repeats a run that panicked. Returns the protocol's frames of the backtrace, as lines of a
    /// report; none for any other run.
    pub(crate) fn backtrace(self, run: &Run<AnyService>) -> Vec<String> {
        let captured = is_panic(run).then(|| panics::backtrace_of(|| drop(self.execute_from_start(run.seed))));
        captured.flatten().map_or_else(Vec::new, |captured| backtrace::trimmed(&captured.to_string()))
    }

    /// Repeats a short run several times. Returns whether any repetition differs from it.
    pub(crate) fn varies(self, run: &Run<AnyService>) -> bool {
        let runs = match self.scenario.protocol.policy.cost {
            RunCost::Milliseconds => EXTRA_EVENTS / run.coverage.events.max(1),
            RunCost::Seconds => 0,
        };
        (0..runs.min(EXTRA_RUNS)).any(|_| self.run(run.seed, None).digest != run.digest)
    }

    /// Traces a seed until two runs differ. Returns where they first do.
    pub(crate) fn split(self, seed: Seed) -> Split {
        let repetitions = match self.scenario.protocol.policy.cost {
            RunCost::Milliseconds => 200,
            RunCost::Seconds => 3,
        };
        let split = first_difference(repetitions, &|sink| drop(self.run_traced(seed, sink)));
        match self.scenario.runtime.nondeterminism_causes(&|sink| drop(self.run(seed, Some(sink)))) {
            Some(causes) => split.with_causes(&causes),
            None => split,
        }
    }
}

/// Returns whether the run at this index is repeated even if it passes, to find nondeterminism.
pub(crate) fn is_repeated(scenario: &Scenario, place: u64) -> bool {
    const INTERVAL: u64 = 64;
    // The first seed of a group restores no snapshot, so its repetition would check none.
    let offset = if scenario.runtime.seeds_per_startup(&scenario.config) > 1 { 15 } else { 0 };
    place == 0 || place % INTERVAL == offset
}

/// Repeats a run to find its dependencies on the host, if its runtime has any.
pub(crate) fn provenance(scenario: &Scenario, run: &Run<AnyService>) -> Option<Provenance> {
    observe(scenario, run).0
}

/// Finds the provenance for later use. Returns whether that took a run from the start with the same
/// result, which saves a separate determinism check.
pub(crate) fn is_confirmed_by_provenance(scenario: &Scenario, run: &Run<AnyService>) -> bool {
    observe(scenario, run).1
}

fn observe(scenario: &Scenario, run: &Run<AnyService>) -> (Option<Provenance>, bool) {
    let is_same = Cell::new(false);
    let provenance = scenario.runtime.provenance(run.digest, &|sink| {
        let mut scenario = scenario.drawn(run.seed).into_owned();
        scenario.plan.faults = scenario.as_struck(&run.applied);
        let again = Subject { scenario: &scenario, side: Side::Own }.run(run.seed, Some(sink));
        is_same.set(Repetition::Case(&again).confirms(run));
    });
    (provenance, is_same.get())
}

/// Describes an event with its effects, as lines of a report.
fn event_story(preposition: &str, event: u64, line: &Value) -> Vec<String> {
    let shorten = |text: String| match text.char_indices().nth(EFFECT_LENGTH) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text,
    };
    let mut words = describe_event(line, Length::FULL).into_iter().map(shorten);
    let mut story = vec![format!("{preposition} event {}: {}", grouped(event), words.next().unwrap_or_default())];
    story.extend(words.by_ref().take(EFFECTS).map(|effect| format!("  {effect}")));
    story.extend((words.len() > 0).then(|| format!("  … and {} more", words.len())));
    story
}

/// Returns whether a run has a violation with this signature.
pub(crate) fn fails_by(run: &Run<AnyService>, signature: &str) -> bool {
    matches!(&run.verdict, Verdict::Violation(violation) if violation.signature() == signature)
}

/// What a changed run must keep to show the same failure.
pub(crate) struct FailureKey {
    pub(crate) signature: String,
    cause: Option<String>,
}

impl FailureKey {
    /// Returns `None` for a run without a violation.
    pub(crate) fn of(scenario: &Scenario, run: &Run<AnyService>) -> Option<FailureKey> {
        let Verdict::Violation(violation) = &run.verdict else { return None };
        Some(FailureKey { signature: violation.signature(), cause: scenario.cause(run) })
    }

    pub(crate) fn matches(&self, scenario: &Scenario, run: &Run<AnyService>) -> bool {
        fails_by(run, &self.signature) && scenario.cause(run) == self.cause
    }
}

pub(super) fn is_panic(run: &Run<AnyService>) -> bool {
    matches!(&run.verdict, Verdict::Violation(violation) if violation.check == PANIC)
}

/// Returns a run that ended in a panic. Nothing else is known about it.
fn panicked_run(seed: Seed, panic: &Panic) -> Run<AnyService> {
    let place = panic.place.as_deref().unwrap_or("an unknown place");
    let mut story = vec![format!("The code panicked at {place}:")];
    story.extend(panic.message.lines().map(|line| format!("  {line}")));
    let violation = Violation::new(PANIC, panic.name(), Instant::ZERO, story);
    Run { digest: digest_of(panic), ..bare_run(seed, Verdict::Violation(violation)) }
}

/// Returns a run of which only the verdict is known.
fn bare_run(seed: Seed, verdict: Verdict) -> Run<AnyService> {
    Run {
        seed,
        digest: digest_of(&verdict.to_string()),
        verdict,
        checkpoints: Vec::new(),
        end: Instant::ZERO,
        applied: Vec::new(),
        messages: Vec::new(),
        states: Vec::new(),
        coverage: Coverage::default(),
        history: Vec::new(),
    }
}
