//! Confirms a failure of programs with a single further run.
//!
//! That run executes the text of the case from the start, with a trace. It thus checks determinism,
//! verifies the case, finds the provenance and supplies the page.

use std::cell::RefCell;

use shaketable_reports::Side;
use shaketable_sim::param::{Args, Value};
use shaketable_sim::run::{Run, Verdict};
use shaketable_sim::trace::{Sink, json};

use super::VERSION;
use crate::execution::run_once::{Attempt, Repetition, Subject, fails_by};
use crate::registry::{AnyService, Outcome, RunCost};
use crate::scenario::load::load;
use crate::scenario::render::{body, table};
use crate::scenario::tables::Tables;
use crate::scenario::{Scenario, Strategy};

/// The limit on all stored traces. The page of a run whose trace does not fit needs another run.
const MAX_TRACE_BYTES: usize = 256 << 20;

/// Returns the signature of a failure that is confirmed only if it is reported. Whether it is
/// depends on earlier runs, so that is decided when results are taken in order.
pub(crate) fn deferred_signature(scenario: &Scenario, run: &Run<AnyService>) -> Option<String> {
    let Verdict::Violation(violation) = &run.verdict else { return None };
    // A panic has no events until a repetition has located it.
    (scenario.protocol.policy.cost == RunCost::Seconds && run.coverage.events > 0).then(|| violation.signature())
}

/// Like [`Subject::confirm`], but does not repeat a failure with a [`deferred_signature`].
pub(crate) fn confirm_or_defer(subject: Subject<'_>, outcome: Outcome<AnyService>, repeat: bool) -> Attempt {
    if !subject.scenario.twice && deferred_signature(subject.scenario, &outcome.run).is_some() {
        return outcome.into();
    }
    subject.confirm(outcome, repeat)
}

/// The latest confirmed failure of each scenario and signature.
#[derive(Default)]
pub(super) struct Confirmations {
    /// The digest of the run that was confirmed last.
    pub(super) last: Option<u64>,
    traces: Vec<Confirmed>,
}

pub(super) struct Confirmed {
    origin: String,
    strategy: Strategy,
    pub(super) run: Run<AnyService>,
    /// The events of the trace, one per line.
    pub(super) events: String,
}

impl Confirmations {
    /// Repeats a failing run, and updates the attempt if the repetition differs.
    pub(super) fn confirm(&mut self, scenario: &Scenario, attempt: &mut Attempt, signature: &str, tables: &Tables) {
        let (origin, run) = (scenario.origin(), attempt.run.clone());
        self.traces.retain(|known| known.origin != origin || !fails_by(&known.run, signature));
        let room = MAX_TRACE_BYTES - self.traces.iter().map(|known| known.events.len()).sum::<usize>();
        let case = load(&scenario.path, &draft(scenario, &run, signature), tables).ok();
        match case.and_then(|case| observe(&case, &run, room)) {
            Some((again, events)) if Repetition::Case(&again).confirms(&run) => {
                attempt.relies_on_snapshot = false;
                self.last = Some(run.digest);
                self.traces.extend(events.map(|events| Confirmed { origin, strategy: scenario.strategy, run, events }));
            }
            // The run is not deterministic, a snapshot has changed it, or its case is wrong.
            _ => *attempt = Subject { scenario, side: Side::Own }.repeat(attempt.clone()),
        }
    }

    /// Returns the failure that this seed of a scenario or a saved case would repeat.
    pub(super) fn find(&self, scenario: &Scenario, seed: u64, signature: &str) -> Option<&Confirmed> {
        let origin = scenario.origin();
        let is_same = |known: &&Confirmed| match &scenario.recorded {
            Some(recorded) => recorded.digest == known.run.digest,
            None => known.origin == origin && known.strategy == scenario.strategy,
        };
        self.traces.iter().filter(is_same).find(|known| known.run.seed.0 == seed && fails_by(&known.run, signature))
    }
}

/// Returns the part of a case that determines its run.
fn draft(scenario: &Scenario, run: &Run<AnyService>, signature: &str) -> String {
    let mut text = String::new();
    body(&mut text, &scenario.drawn(run.seed), run.seed, &run.applied);
    let record = vec![
        ("seed", Value::Count(run.seed.0)),
        ("digest", Value::Text(format!("{:016x}", run.digest))),
        ("version", Value::Text(VERSION.to_owned())),
        ("signature", Value::Text(signature.to_owned())),
    ];
    table(&mut text, "recorded", &Args::new(record));
    text
}

/// Runs the case of a run. Also returns its events, if they fit into `room` bytes. The runtime
/// remembers the provenance, so that writing the case needs no further run.
fn observe(case: &Scenario, run: &Run<AnyService>, room: usize) -> Option<(Run<AnyService>, Option<String>)> {
    let result = RefCell::new(None);
    let rerun = |sink: Sink<'_>| {
        let mut events = Some(String::new());
        let again = Subject { scenario: case, side: Side::Own }.run_traced(run.seed, &mut |line| {
            events = events.take().filter(|text| text.len() + line.len() < room).map(|text| text + line + "\n");
            sink(json::parse(line));
        });
        result.replace(Some((again, events)));
    };
    case.runtime.provenance(run.digest, &rerun);
    result.into_inner()
}
