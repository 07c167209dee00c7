//! Guards one run of a worker. After a restart, a probe executes the run first.
#![allow(clippy::result_large_err)] // One result per run, and a verdict is what callers need.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStderr, Stdio};
use std::sync::atomic::Ordering;
use std::sync::{Mutex, MutexGuard, PoisonError};

use shaketable_sim::base::digest::digest_of;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::Instant;
use shaketable_sim::check::CheckKind;
use shaketable_sim::check::{Abort, Verdict, Violation};
use shaketable_sim::plan::Fork;
use shaketable_sim::protocol::Bug;
use shaketable_sim::world::{Step, Watch};

use crate::execution::host_limits::INFINITE_LOOP;
use crate::execution::probe::{MARK, Position, Report, Request, Stop, verdict_before};
use crate::guard::os;
use crate::guard::state::{self, FOUND_EXHAUSTION, FOUND_RUNAWAY, Role};
use crate::guard::watchdog::{self, Activity};
use crate::scenario::Scenario;
use crate::scenario::render::render_planned;

/// Maximum number of stops in one run. Nondeterministic code runs away at another step each time.
const MAX_STOPS: u32 = 4;

/// What the probes of this process have found.
struct Known {
    idle: Vec<Probe>,
    /// The steps that run away, by [`Guard::nodes_key`]. They also apply to the saved case of a
    /// run, and to other plans that lead to the same step.
    stops: BTreeMap<u64, Vec<Stop>>,
    /// The runs that cannot be repeated up to their end, by the digest of their request.
    cutoffs: BTreeMap<u64, Cutoff>,
}

fn known() -> MutexGuard<'static, Known> {
    static KNOWN: Mutex<Known> =
        Mutex::new(Known { idle: Vec::new(), stops: BTreeMap::new(), cutoffs: BTreeMap::new() });
    KNOWN.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The verdict on a run that exhausts its memory, or that runs away outside its events.
#[derive(Clone)]
struct Cutoff {
    verdict: Verdict,
    /// The step up to which the run can be repeated, if any.
    before: Option<Position>,
}

/// The guard of one run, or of a fork and its continuations.
pub(crate) struct Guard<'a> {
    /// The scenario, with everything drawn.
    scenario: &'a Scenario,
    bug: Option<&'static Bug>,
    seed: Seed,
    activity: Activity,
    isolates: bool,
    stops: RefCell<Vec<Stop>>,
    cutoff: RefCell<Option<Cutoff>>,
}

impl<'a> Guard<'a> {
    /// Registers a run as in progress.
    pub(crate) fn new(drawn: &'a Scenario, bug: Option<&'static Bug>, seed: Seed, traced: bool) -> Guard<'a> {
        let (activity, isolates) = (
            Activity::begin(&drawn.path, seed.0, drawn.guard_limits(), traced),
            state::is_isolating() && drawn.runtime.is_guarded(),
        );
        Guard { scenario: drawn, bug, seed, activity, isolates, stops: RefCell::default(), cutoff: RefCell::default() }
    }

    /// Returns the watch that the run must have.
    pub(crate) fn watch(&self) -> Option<&dyn Watch> {
        self.scenario.runtime.is_guarded().then_some(self)
    }

    /// Makes it safe to execute the run with [`watch`](Guard::watch).
    ///
    /// # Errors
    /// If no part of it can be executed: its verdict.
    pub(crate) fn prepare(&self) -> Result<(), Verdict> {
        match self.find_stops(self.scenario.plan.fork) {
            Some(Cutoff { verdict, before: None }) => Err(verdict),
            cutoff => {
                self.cutoff.replace(cutoff);
                Ok(())
            }
        }
    }

    /// Does the same for a continuation.
    ///
    /// # Errors
    /// If it cannot be executed to its end: its verdict.
    pub(crate) fn prepare_fork(&self, fork: Option<Fork>) -> Result<(), Verdict> {
        self.find_stops(fork).map_or(Ok(()), |cutoff| Err(cutoff.verdict))
    }

    /// Probes the run until it ends at a stop or by itself. It may have several stops, because
    /// testing an excuse repeats it with other faults.
    fn find_stops(&self, fork: Option<Fork>) -> Option<Cutoff> {
        if !self.isolates {
            return None;
        }
        self.activity.pause();
        let (text, nodes) = (render_planned(self.scenario, self.bug, self.seed), self.nodes_key());
        let fork = fork.map(|fork| (fork.events, fork.seed.0));
        let run = digest_of(&(&text, fork));
        let heals = self.scenario.plan.heal.is_some();
        let generated = self.scenario.plan.faults.iter().map(|fault| fault.is_generated).collect();
        let mut request =
            Request { text, heals, generated, seed: self.seed.0, fork, stops: Vec::new(), detail_from: u64::MAX };
        for round in 1.. {
            request.stops = known().stops.get(&nodes).cloned().unwrap_or_default();
            self.stops.replace(request.stops.clone());
            if let Some(cutoff) = known().cutoffs.get(&run) {
                return Some(cutoff.clone());
            }
            match self.judge(locate(&request)?) {
                Ok(stop) if round < MAX_STOPS => known().stops.entry(nodes).or_default().push(stop),
                Ok(stop) => drop(known().cutoffs.insert(run, Cutoff { verdict: stop.verdict(), before: None })),
                Err(cutoff) => drop(known().cutoffs.insert(run, cutoff)),
            }
        }
        None
    }

    /// Returns a digest of all that nodes and invariants depend on, besides their events.
    fn nodes_key(&self) -> u64 {
        let Scenario { protocol, config, plan, host_limits, .. } = self.scenario;
        let settings = format!("{config:?} {:?} {:?} {}", plan.clock, plan.check, host_limits.compute);
        digest_of(&(protocol.name, self.bug.map(|bug| bug.name), plan.nodes, self.seed, settings))
    }

    fn judge(&self, death: Death) -> Result<Stop, Cutoff> {
        let place = match (&death.position, death.exact) {
            (Some(position), true) => format!("in {}", position.description),
            (Some(position), false) => format!("soon after event {}", position.event),
            (None, _) if death.checking => "while the history was checked".to_owned(),
            (None, _) => "outside the events of the run".to_owned(),
        };
        let limits = self.scenario.host_limits;
        let (property, what, help) = match death.kind {
            Kind::Memory => {
                FOUND_EXHAUSTION.store(true, Ordering::Relaxed);
                let source = if death.memory < limits.memory() { "`ulimit`" } else { "`memory-mib` in [limits]" };
                let mut why = format!("{} {place}; {source} allows {} MiB", Abort::OutOfMemory, death.memory >> 20);
                if let Some(roomy) = death.roomy.as_ref().filter(|roomy| !place.ends_with(&roomy.description)) {
                    why += &format!("; counts and traces end at event {}", roomy.event);
                }
                return Err(Cutoff { verdict: Verdict::aborted(Abort::OutOfMemory, why), before: death.roomy });
            }
            Kind::Stall => (
                INFINITE_LOOP,
                format!("the code did not return within {}", limits.compute),
                "if it is only slow, raise `compute` in [limits]".to_owned(),
            ),
            Kind::Stack => (
                "stack-overflow",
                "the stack overflowed".to_owned(),
                "replay it under gdb, or with SHAKETABLE_GUARD=off under lldb, for a backtrace".to_owned(),
            ),
            Kind::Other(how) => ("abort", "the process ended".to_owned(), how),
        };
        FOUND_RUNAWAY.store(true, Ordering::Relaxed);
        let story = vec![format!("{what} {place}"), help];
        match death.position.filter(|_| death.exact) {
            Some(position) => Ok(Stop { position, property: property.to_owned(), story }),
            None => {
                let verdict = Verdict::Violation(Violation::new(CheckKind::Runaway, property, Instant::ZERO, story));
                Err(Cutoff { verdict, before: None })
            }
        }
    }
}

impl Watch for Guard<'_> {
    fn running(&self) {
        self.activity.beat();
    }

    fn checking(&self) {
        self.activity.pause();
        // A run may allocate gigabytes between two samples. The online check calls this too often.
        if !self.scenario.plan.check.at_once {
            watchdog::check_memory();
        }
    }

    fn wants_steps(&self) -> bool {
        self.isolates
    }

    fn before(&self, step: &Step) -> Option<Verdict> {
        match &*self.cutoff.borrow() {
            Some(Cutoff { verdict, before: Some(position) }) if position.is(step) => Some(verdict.clone()),
            _ => verdict_before(step, &self.stops.borrow()),
        }
    }
}

enum Kind {
    Stall,
    Stack,
    Memory,
    /// The exit status.
    Other(String),
}

/// The end of a probe during a run.
struct Death {
    kind: Kind,
    /// The last reported step, and whether the probe ended in it.
    position: Option<Position>,
    exact: bool,
    /// Number of steps before that one.
    steps: u64,
    checking: bool,
    /// The last reported step at which little memory was used.
    roomy: Option<Position>,
    /// The memory limit in bytes.
    memory: u64,
}

/// Returns where a run ends its probe. `None` if it does not, or if no probe can be started.
fn locate(request: &Request) -> Option<Death> {
    let idle = known().idle.pop();
    let death = idle.or_else(Probe::start)?.execute(request)?;
    if death.exact {
        return Some(death);
    }
    // A new process has none of the memory that earlier runs leaked.
    Probe::start()?.execute(&Request { detail_from: death.steps, ..request.clone() })
}

struct Probe {
    child: Child,
    reports: BufReader<ChildStderr>,
}

impl Probe {
    fn start() -> Option<Probe> {
        let mut command = state::command_for(&Role::Probe)?;
        os::detach(
            command.env("RUST_BACKTRACE", "0").stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped()),
        );
        let mut child = command.spawn().ok()?;
        Some(Probe { reports: BufReader::new(child.stderr.take()?), child })
    }

    /// Executes a run. A probe that survives it becomes idle.
    fn execute(mut self, request: &Request) -> Option<Death> {
        let line = serde_json::to_string(request).expect("a request is plain data") + "\n";
        // If the probe has ended, its stderr ends too.
        let _ = self.child.stdin.as_mut()?.write_all(line.as_bytes());
        let (mut kind, mut position, mut roomy, mut memory) = (None, None, None, None);
        let (mut steps, mut exact, mut checking, mut line) = (0, false, false, Vec::new());
        while self.reports.read_until(b'\n', &mut line).is_ok_and(|read| read > 0) {
            let text = String::from_utf8_lossy(&line);
            match text.split_once(MARK).and_then(|(_, report)| serde_json::from_str(report).ok()) {
                Some(Report::Done) => {
                    known().idle.push(self);
                    return None;
                }
                Some(Report::Started(bytes)) => (memory, kind) = (Some(bytes), None),
                Some(Report::Before { steps: before, position: next, roomy: is_roomy }) => {
                    roomy = is_roomy.then(|| next.clone()).or(roomy);
                    (steps, exact, checking, position) = (before, before >= request.detail_from, false, Some(next));
                }
                Some(Report::Checking) => (exact, checking, position) = (false, true, None),
                Some(Report::Stalled(step)) => {
                    (kind, exact, position) = (Some(Kind::Stall), true, step);
                    break;
                }
                Some(Report::OutOfMemory) => kind = Some(Kind::Memory),
                None if text.contains("has overflowed its stack") => kind = Some(Kind::Stack),
                None if text.contains("memory allocation of") => kind = Some(Kind::Memory),
                None => {}
            }
            line.clear();
        }
        drop(self.reports);
        // `ulimit -t` says nothing about the run, because a probe executes many.
        let (status, false) = os::wait(&mut self.child).ok()? else { return None };
        let killed = os::fatal_signal(status) == Some(os::SIGKILL);
        let kind = kind.unwrap_or_else(|| if killed { Kind::Memory } else { Kind::Other(status.to_string()) });
        Some(Death { kind, position, exact, steps, checking, roomy, memory: memory? })
    }
}
