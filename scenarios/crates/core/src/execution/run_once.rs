//! Executes one seed of a scenario, and turns a panic into a verdict.

use serde_json::Value;
use shaketable_sim::base::digest::digest_of;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::text::{and_more, first_chars};
use shaketable_sim::base::time::Instant;
use shaketable_sim::check::CheckKind;
use shaketable_sim::check::Verdict;
use shaketable_sim::plan::Fork;
use shaketable_sim::protocol::{AnyService, Bug};
use shaketable_sim::result::table::Finding;
use shaketable_sim::result::{Checkpoint, Coverage, Diagnosis, Run};
use shaketable_sim::trace::{LineSink, Sink, TextSink, json};
use shaketable_sim::world::Continuation;
use shaketable_text::{Length, Side, Split, describe_event, grouped};

use super::divergence::first_difference;
use super::isolation::Guard;
use super::runner::{Runner, unlimited};
use crate::debug::backtrace;
use crate::debug::logs::with_logs;
use crate::debug::panics::{self, Panic};
use crate::debug::seeded_thread::rehearse;
use crate::output::streams::Muted;
use crate::runtime::RunCost;
use crate::runtime::executions::Purpose;
use crate::scenario::Scenario;

/// Maximum number of effects, and of characters in each, that the report of a panic shows.
const EFFECTS: usize = 30;
const EFFECT_LENGTH: usize = 300;

/// The scenario and protocol to run, without the seed.
#[derive(Clone, Copy)]
pub struct Subject<'a> {
    /// The scenario.
    pub scenario: &'a Scenario,
    /// Whether its own protocol runs, or the correct one without the planted bug.
    pub side: Side,
}

impl<'a> Subject<'a> {
    /// Returns a scenario with its own protocol.
    pub fn own(scenario: &'a Scenario) -> Subject<'a> {
        Subject { scenario, side: Side::Own }
    }

    /// Returns the name of the protocol, as in a scenario file.
    pub fn protocol(self) -> String {
        let name = self.scenario.protocol.name;
        self.bug().map_or(name.to_owned(), |bug| format!("{name}/{}", bug.name))
    }

    pub(super) fn bug(self) -> Option<&'static Bug> {
        match self.side {
            Side::Own => self.scenario.bug,
            Side::Reference => None,
        }
    }

    /// Runs a seed once. A panic counts as a violation.
    pub fn run(self, seed: Seed, trace: Option<Sink<'_>>) -> Run<AnyService> {
        match trace {
            Some(sink) => self.run_traced(seed, &mut |line| sink(json::parse(line))),
            None => self.execute(seed),
        }
    }

    /// Runs a seed once without a trace. It may use snapshots.
    pub fn execute(self, seed: Seed) -> Run<AnyService> {
        unlimited(Runner::UNLIMITED.outcome(self, seed, Purpose::Run))
    }

    /// Runs a seed once, and passes on the lines of its trace as text.
    pub fn run_traced(self, seed: Seed, trace: TextSink<'_>) -> Run<AnyService> {
        let mut text = json::Writer::default();
        self.run_with_lines(seed, &mut |line| trace(line.write_json(text.clear()).as_str()))
    }

    /// Does the same without writing any JSON.
    pub(crate) fn run_with_lines(self, seed: Seed, trace: LineSink<'_>) -> Run<AnyService> {
        Runner::stream(self, seed, trace)
    }

    /// Executes a scenario in which nothing is left to draw, on the calling thread.
    pub(super) fn execute_drawn(self, seed: Seed, trace: Option<LineSink<'_>>) -> Run<AnyService> {
        let Subject { scenario, .. } = self;
        let setting = scenario.setting(self.bug(), seed);
        let guard = Guard::new(scenario, self.bug(), seed, trace.is_some());
        if let Err(verdict) = guard.prepare() {
            return bare_run(seed, verdict);
        }
        let execute = |trace| scenario.runtime.execute(scenario.protocol, &setting, guard.watch(), trace);
        if !scenario.protocol.hosted {
            rehearse(scenario.protocol.name, || drop(execute(None)));
        }
        let _muted = Muted::if_repeated();
        panics::catch(|| execute(trace)).unwrap_or_else(|panic| panicked_run(seed, &panic))
    }

    /// Forks such a scenario of Rust nodes after this many events.
    pub fn fork_drawn(self, seed: Seed, events: u64, then: &mut dyn FnMut(Checkpoint, Continuation<'_, AnyService>)) {
        let Subject { scenario, .. } = self;
        let guard = Guard::new(scenario, self.bug(), seed, false);
        if let Err(verdict) = guard.prepare() {
            let start = Checkpoint { event: 0, at: Instant::ZERO, digest: 0 };
            return then(start, &|other| bare_run(other.unwrap_or(seed), verdict.clone()));
        }
        let setting = scenario.setting(self.bug(), seed);
        let mut has_forked = false;
        let mut at_fork = |moment, rest: Continuation<'_, AnyService>| {
            has_forked = true;
            then(moment, &|other| {
                if let Err(verdict) = guard.prepare_fork(other.map(|seed| Fork { events, seed })) {
                    return bare_run(other.unwrap_or(seed), verdict);
                }
                let run = panics::catch(|| rest(other));
                run.unwrap_or_else(|panic| panicked_run(other.unwrap_or(seed), &panic))
            });
        };
        if let Err(panic) =
            panics::catch(|| scenario.protocol.fork_watched(&setting, guard.watch(), events, &mut at_fork))
        {
            assert!(!has_forked, "the caller of a fork has panicked: {panic:?}");
            // As after any violation, the run is over, and no continuation can differ from it.
            drop(guard);
            let run = self.execute_drawn(seed, None);
            then(Checkpoint { event: run.coverage.events, at: run.end, digest: run.digest }, &|_| run.clone());
        }
    }

    /// Repeats a run that panicked, with a trace, and adds its last event to the violation. Only a
    /// trace has the logs and the requested effects of the handler.
    pub(super) fn add_panic_event(self, run: &mut Run<AnyService>) -> Run<AnyService> {
        let mut last = String::new();
        let again = with_logs(|| self.run_traced(run.seed, &mut |line| line.clone_into(&mut last)));
        if last.is_empty() || !is_panic(&again) {
            return again;
        }
        let line = json::parse(&last);
        // A panic that escapes from the event loop leaves no run, unless the run stops earlier.
        if run.coverage.events == 0 {
            let mut limited = self.scenario.drawn(run.seed).into_owned();
            limited.plan.limits.events = line["id"].as_u64().unwrap_or(0);
            let before = Subject { scenario: &limited, ..self }.execute(run.seed);
            *run = Run { verdict: run.verdict.clone(), table: run.table.clone(), digest: run.digest, ..before };
        }
        if let Verdict::Violation(violation) = &mut run.verdict {
            violation.at = run.end;
            violation.story.extend(event_story(line));
        }
        again
    }

    /// Repeats a run that panicked. Returns the protocol's frames of the backtrace, as lines of a
    /// report; none for any other run.
    pub fn backtrace(self, run: &Run<AnyService>) -> Vec<String> {
        let captured = is_panic(run)
            .then(|| panics::backtrace_of(|| drop(Runner::UNLIMITED.outcome(self, run.seed, Purpose::Check))));
        captured.flatten().map_or_else(Vec::new, |captured| backtrace::trimmed(&captured.to_string()))
    }

    /// Traces a seed until two runs differ. Returns where they first do.
    pub fn split(self, seed: Seed) -> Split {
        let repetitions = match self.scenario.runtime.cost() {
            RunCost::Milliseconds => 200,
            RunCost::Seconds => 3,
        };
        let point = first_difference(repetitions, &|sink| drop(self.run_traced(seed, sink)));
        let causes = self.scenario.runtime.nondeterminism_causes(&|sink| drop(self.run(seed, Some(sink))));
        Split { point, causes: causes.unwrap_or_default() }
    }
}

/// Describes the last event of a run that panicked, with its effects, as lines of a report.
fn event_story(mut line: Value) -> Vec<String> {
    // A panic outside the events of nodes, such as one in the history check, has no line.
    let has_panicked = line.get("panic").is_some();
    if has_panicked {
        // The last effect repeats the message.
        line["effects"].as_array_mut().and_then(Vec::pop);
    }
    let (preposition, event) = (if has_panicked { "In" } else { "After" }, line["id"].as_u64().unwrap_or(0));
    let mut words = describe_event(&line, Length::FULL).into_iter().map(|text| first_chars(&text, EFFECT_LENGTH));
    let mut story = vec![format!("{preposition} event {}: {}", grouped(event), words.next().unwrap_or_default())];
    story.extend(words.by_ref().take(EFFECTS).map(|effect| format!("  {effect}")));
    story.extend(and_more("  … ", words.len(), 0));
    story
}

pub(super) fn is_panic(run: &Run<AnyService>) -> bool {
    matches!(&run.verdict, Verdict::Violation(violation) if violation.check == CheckKind::Panic)
}

/// Returns the run of a panic outside the simulation, such as one in a protocol's configuration.
fn panicked_run(seed: Seed, panic: &Panic) -> Run<AnyService> {
    Run { digest: digest_of(panic), ..bare_run(seed, Verdict::Violation(panic.violation())) }
}

/// Returns a run of which only the verdict is known.
fn bare_run(seed: Seed, verdict: Verdict) -> Run<AnyService> {
    Run {
        seed,
        digest: digest_of(&verdict.to_string()),
        table: Finding::of(verdict.clone()).into_iter().collect(),
        verdict,
        checkpoints: Vec::new(),
        end: Instant::ZERO,
        applied: Vec::new(),
        messages: Vec::new(),
        states: Vec::new(),
        coverage: Coverage::default(),
        history: Vec::new(),
        diagnosis: Diagnosis::default(),
    }
}
