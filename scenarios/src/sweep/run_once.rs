//! Runs one seed of a scenario, and repeats it to see whether the run is deterministic.

use serde_json::Value;
use shaketable_reports::{Side, Split};
use shaketable_sim::digest::digest_of;
use shaketable_sim::plan::{Limits, Plan};
use shaketable_sim::rng::Seed;
use shaketable_sim::run::{Checkpoint, Coverage, Run, Verdict, Violation};
use shaketable_sim::time::Instant;
use shaketable_sim::trace::{Sink, TextSink, json};
use shaketable_sim::world::Continuation;

use crate::registry::{AnyService, Bug, CANNOT_SIMULATE};
use crate::scenario::Scenario;
use crate::sweep::controls;
use crate::sweep::panics::{self, Panic};

/// The name of the check that reports panics.
const PANIC: &str = "panic";

/// Maximum number of trace lines to keep for comparison.
const LINES_MAX: usize = 500_000;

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
pub(crate) struct Attempt {
    /// The run.
    pub(crate) run: Run<AnyService>,
    /// Whether the repetition gave the same result; `true` if there was none.
    pub(crate) deterministic: bool,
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
            None => self.run_within(self.scenario.plan.limits, seed, None),
        }
    }

    /// Runs a seed once, and passes on the lines of its trace as text.
    pub(crate) fn run_traced(self, seed: Seed, trace: TextSink<'_>) -> Run<AnyService> {
        self.run_within(self.scenario.plan.limits, seed, Some(trace))
    }

    fn run_within(self, limits: Limits, seed: Seed, trace: Option<TextSink<'_>>) -> Run<AnyService> {
        let drawn = self.scenario.drawn(seed);
        let mut setting = drawn.setting(self.bug(), seed);
        let limited = (limits != drawn.plan.limits).then(|| Plan { limits, ..drawn.plan.clone() });
        setting.plan = limited.as_ref().unwrap_or(&drawn.plan);
        let run = panics::catch(|| match trace {
            #[cfg(feature = "programs")]
            Some(sink) if drawn.runs_programs() => {
                drawn.protocol.run_traced(&setting, &mut |line| shaketable_guest::unrestricted(&mut || sink(line)))
            }
            Some(sink) => drawn.protocol.run_traced(&setting, sink),
            None => drawn.protocol.run(&setting, None),
        });
        let mut run = run.unwrap_or_else(|panic| panicked_run(seed, &panic));
        if drawn.runs_programs() {
            controls::apply(drawn.protocol, setting, &mut run.verdict);
        }
        run
    }

    /// Runs a seed until this many events have happened, then calls `then` with that checkpoint and
    /// the possible continuations: a function that continues the run, with all later randomness
    /// drawn from the seed it is given.
    pub(crate) fn fork(self, seed: Seed, events: u64, mut then: impl FnMut(Checkpoint, Continuation<'_, AnyService>)) {
        let drawn = self.scenario.drawn(seed);
        drawn.protocol.fork(&drawn.setting(self.bug(), seed), events, &mut |moment, rest| {
            then(moment, &|other| {
                let run = panics::catch(|| rest(other));
                run.unwrap_or_else(|panic| panicked_run(other.unwrap_or(seed), &panic))
            });
        });
    }

    /// Runs a seed. Runs it again if it has a violation or if `repeat` is set.
    pub(crate) fn attempt(self, seed: Seed, repeat: bool) -> Attempt {
        let run = self.run(seed, None);
        let failed = matches!(run.verdict, Verdict::Violation(_));
        // A limit on real time may end such a run, so it need not repeat.
        let aborted = matches!(&run.verdict, Verdict::Inconclusive(why) if why.starts_with(CANNOT_SIMULATE));
        if failed || (repeat && !aborted) {
            self.repeat(run)
        } else {
            // Only failures need these, and they would fill the memory.
            Attempt {
                run: Run { history: Vec::new(), checkpoints: Vec::new(), messages: Vec::new(), ..run },
                deterministic: true,
            }
        }
    }

    /// Runs a seed twice.
    pub(crate) fn twice(self, seed: Seed) -> Attempt {
        self.repeat(self.run(seed, None))
    }

    fn repeat(self, mut run: Run<AnyService>) -> Attempt {
        let again = if is_panic(&run) { self.locate_panic(&mut run) } else { self.run(run.seed, None) };
        // `locate_panic` adds details to the verdict of one run only, so verdicts of panics are not
        // compared.
        let deterministic = again.digest == run.digest && (is_panic(&run) || again.verdict == run.verdict);
        Attempt { run, deterministic }
    }

    /// Repeats a run that panicked, with a trace, to find the event. Then runs it again and stops
    /// just before that event, to get everything that had happened.
    fn locate_panic(self, run: &mut Run<AnyService>) -> Run<AnyService> {
        let mut last = None;
        let again = self.run_traced(run.seed, &mut |line| line.clone_into(last.get_or_insert_default()));
        let Some(line) = last.filter(|_| is_panic(&again)).map(|line: String| json::parse(&line)) else { return again };
        let events = line.get("id").and_then(Value::as_u64).unwrap_or(1);
        let limits = Limits { events, ..self.scenario.plan.limits };
        let before = self.run_within(limits, run.seed, None);
        if let (Verdict::Violation(violation), false) = (&mut run.verdict, is_panic(&before)) {
            violation.at = before.end;
            violation.story.push(format!("Last completed event: {line}"));
            *run = Run { verdict: run.verdict.clone(), digest: run.digest, ..before };
        }
        again
    }

    /// Compares the traces of two runs with one seed. Returns where they first differ.
    pub(crate) fn split(self, seed: Seed) -> Split {
        let mut first = Vec::new();
        let mut keep = |line: &str| {
            if first.len() < LINES_MAX {
                first.push(line.to_string());
            }
        };
        self.run_traced(seed, &mut keep);
        let (mut place, mut split) = (0, None);
        let mut compare = |line: &str| {
            if split.is_none() && place < LINES_MAX {
                let second = line.to_string();
                if first.get(place) != Some(&second) {
                    split = Some(split_at(place, first.get(place).cloned(), Some(second)));
                }
            }
            place += 1;
        };
        self.run_traced(seed, &mut compare);
        if split.is_none() && place < first.len() {
            split = Some(split_at(place, first.get(place).cloned(), None));
        }
        split.unwrap_or(Split::Hidden { lines: first.len() as u64 })
    }
}

fn split_at(place: usize, first: Option<String>, second: Option<String>) -> Split {
    let number = |line: &String| line.parse::<Value>().ok()?.get("id")?.as_u64();
    let event = first.as_ref().or(second.as_ref()).and_then(number).unwrap_or(place as u64);
    Split::Event { event, first, second }
}

/// Returns whether a run has a violation with this signature.
pub(crate) fn fails_by(run: &Run<AnyService>, signature: &str) -> bool {
    matches!(&run.verdict, Verdict::Violation(violation) if violation.signature() == signature)
}

fn is_panic(run: &Run<AnyService>) -> bool {
    matches!(&run.verdict, Verdict::Violation(violation) if violation.check == PANIC)
}

/// Returns a run that ended in a panic. Nothing else is known about it.
fn panicked_run(seed: Seed, panic: &Panic) -> Run<AnyService> {
    let place = panic.place.as_deref().unwrap_or("an unknown place");
    let mut story = vec![format!("The code panicked at {place}:")];
    story.extend(panic.message.lines().map(|line| format!("  {line}")));
    let violation = Violation::new(PANIC, panic.name(), Instant::ZERO, story);
    Run {
        seed,
        verdict: Verdict::Violation(violation),
        digest: digest_of(panic),
        checkpoints: Vec::new(),
        end: Instant::ZERO,
        applied: Vec::new(),
        messages: Vec::new(),
        states: Vec::new(),
        coverage: Coverage::default(),
        history: Vec::new(),
    }
}
