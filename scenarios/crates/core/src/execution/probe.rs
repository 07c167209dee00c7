//! The probe process: executes runs one at a time, and reports how far each gets.
//!
//! It reads one [`Request`] per line of stdin. It writes [`Report`]s to stderr, where the Rust
//! runtime also says why it aborts.

use std::cell::Cell;
use std::io::{self, Write};
use std::path::Path;
use std::process::ExitCode;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;

use serde::{Deserialize, Serialize};
use shaketable_sim::base::digest::digest_of;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::Instant;
use shaketable_sim::check::CheckKind;
use shaketable_sim::check::{Verdict, Violation};
use shaketable_sim::plan::Fork;
use shaketable_sim::world::{Step, Watch};
use signal_hook::low_level::exit;

use crate::debug::panics;
use crate::guard::os;
use crate::guard::state::{self, Cause, Role, STACK};
use crate::guard::watchdog::{self, Activity, Policy};
use crate::output::streams;
use crate::scenario::load::load_unchecked;
use crate::scenario::tables::Tables;

/// Precedes a report, to tell it from the output of the code under test.
pub(super) const MARK: &str = "\u{1e}shaketable-probe ";

/// Number of steps between two reports of progress.
const STRIDE: u64 = 1_024;

/// A run to execute.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Request {
    /// A scenario file that leaves nothing to draw.
    pub(super) text: String,
    /// Whether the plan has a heal. The loader would add one to a text without it.
    pub(super) heals: bool,
    /// For each fault, whether it is generated. The text states them all.
    pub(super) generated: Vec<bool>,
    pub(super) seed: u64,
    /// The number of events after which the run continues with another seed, and that seed.
    pub(super) fork: Option<(u64, u64)>,
    /// The steps that are known to run away.
    pub(super) stops: Vec<Stop>,
    /// Every step from this one on is reported.
    pub(super) detail_from: u64,
}

/// A step of a run, in a form that can leave the process.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Position {
    pub(super) event: u64,
    /// The digest of the [`Step`].
    id: u64,
    pub(super) description: String,
}

impl Position {
    fn of(step: &Step) -> Position {
        Position { event: step.event, id: digest_of(step), description: step.to_string() }
    }

    pub(super) fn is(&self, step: &Step) -> bool {
        self.event == step.event && self.id == digest_of(step)
    }
}

/// A step that must not be taken, with the violation that replaces it.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Stop {
    pub(super) position: Position,
    pub(super) property: String,
    pub(super) story: Vec<String>,
}

impl Stop {
    pub(super) fn verdict(&self) -> Verdict {
        Verdict::Violation(Violation::new(CheckKind::Runaway, &self.property, Instant::ZERO, self.story.clone()))
    }
}

/// Returns the verdict for a step that is among the stops.
pub(super) fn verdict_before(step: &Step, stops: &[Stop]) -> Option<Verdict> {
    stops.iter().find(|stop| stop.position.is(step)).map(Stop::verdict)
}

#[derive(Serialize, Deserialize)]
pub(super) enum Report {
    /// The scenario is loaded. The run may use this many bytes.
    Started(u64),
    /// The run is about to take a step. `roomy` says that it has used little of its memory.
    Before { steps: u64, position: Position, roomy: bool },
    /// The run is checking its history.
    Checking,
    /// The watchdog ends the process during this step.
    Stalled(Option<Position>),
    /// The watchdog ends the process.
    OutOfMemory,
    /// The run has ended, or its scenario cannot be loaded.
    Done,
}

fn report(report: &Report) {
    let line = format!("{MARK}{}\n", serde_json::to_string(report).expect("a report is plain data"));
    // The worker reads these bytes, and notices if they end.
    let _ = streams::stderr().write_all(line.as_bytes());
}

/// The step that is being taken.
static STEP: Mutex<Option<Step>> = Mutex::new(None);

/// If this process is a probe, serves requests until stdin ends, and returns the exit code.
pub fn serve_if_probe(tables: Tables) -> Option<ExitCode> {
    fn alarm(cause: Cause) -> ! {
        let step = *STEP.lock().unwrap_or_else(PoisonError::into_inner);
        report(&if cause == Cause::Stall {
            Report::Stalled(step.as_ref().map(Position::of))
        } else {
            Report::OutOfMemory
        });
        exit(1)
    }
    let Role::Probe = state::role()? else { return None };
    // The worker handles Ctrl-C.
    let _ = signal_hook::flag::register(signal_hook::consts::SIGINT, Arc::default());
    watchdog::start(Policy { percent: 100, limits_memory: !cfg!(target_os = "linux") }, alarm);
    let ulimit = os::memory_ulimit().unwrap_or(u64::MAX);
    let serve = move || {
        for line in io::stdin().lines().map_while(Result::ok) {
            serde_json::from_str(&line).iter().for_each(|request| execute(request, &tables, ulimit));
            report(&Report::Done);
        }
    };
    // What fits on this stack must fit on the worker's, below the frames of its command.
    let served = thread::Builder::new().stack_size(STACK / 8 * 7).spawn(serve).map(thread::JoinHandle::join);
    Some(if matches!(served, Ok(Ok(()))) { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

fn execute(request: &Request, tables: &Tables, ulimit: u64) {
    let Some(mut scenario) = load_unchecked(Path::new("probe"), &request.text, tables) else { return };
    scenario.plan.heal = scenario.plan.heal.filter(|_| request.heals);
    for (fault, &is_generated) in scenario.plan.faults.iter_mut().zip(&request.generated) {
        fault.is_generated = is_generated;
    }
    scenario.plan.fork = request.fork.map(|(events, seed)| Fork { events, seed: Seed(seed) });
    let memory = scenario.host_limits.memory().min(ulimit);
    os::limit_memory(memory);
    *STEP.lock().unwrap_or_else(PoisonError::into_inner) = None;
    report(&Report::Started(memory));
    let activity = Activity::begin(&scenario.path, request.seed, scenario.guard_limits(), false);
    let reporter = Reporter { request, activity, memory, steps: Cell::new(0), checking: Cell::new(false) };
    let setting = scenario.setting(scenario.bug, Seed(request.seed));
    // The worker reports a panic from its own run.
    let _ = panics::catch(|| scenario.protocol.execute(&setting, Some(&reporter), None));
}

struct Reporter<'a> {
    request: &'a Request,
    activity: Activity,
    /// The memory limit in bytes.
    memory: u64,
    /// Number of steps so far, including those of earlier repetitions for an excuse.
    steps: Cell<u64>,
    /// Whether the last report was [`Report::Checking`].
    checking: Cell<bool>,
}

impl Watch for Reporter<'_> {
    fn running(&self) {
        self.activity.beat();
    }

    fn checking(&self) {
        self.activity.pause();
        if !self.checking.replace(true) {
            report(&Report::Checking);
        }
    }

    fn wants_steps(&self) -> bool {
        true
    }

    fn before(&self, step: &Step) -> Option<Verdict> {
        *STEP.lock().unwrap_or_else(PoisonError::into_inner) = Some(*step);
        let steps = self.steps.replace(self.steps.get() + 1);
        if steps.is_multiple_of(STRIDE) || steps >= self.request.detail_from {
            // The worker repeats the run up to the last roomy step, and needs room for a trace.
            let roomy = os::memory().is_none_or(|used| used < self.memory / 4);
            self.checking.set(false);
            report(&Report::Before { steps, position: Position::of(step), roomy });
        }
        verdict_before(step, &self.request.stops)
    }
}
