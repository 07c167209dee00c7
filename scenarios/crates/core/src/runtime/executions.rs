//! Counts the executions of programs and their cost by their purpose.
//!
//! The cost counts events and starts. Unlike CPU time, it is deterministic, so it can order a
//! search.

use std::sync::atomic::{AtomicU64, Ordering};

use shaketable_sim::node::groups::ends_processes;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;

/// The start of a server, or of a run, takes about as much CPU time as this many events.
const START_COST: u64 = 2_000;

/// Estimates the cost of an execution, in events. Unlike its CPU time, that is deterministic.
pub fn cost(events: u64, restarts: u64) -> u64 {
    events + (restarts + 1) * START_COST
}

pub fn cost_of(run: &Run<AnyService>) -> u64 {
    let stops = run.applied.iter().filter(|fault| ends_processes(fault.kind));
    cost(run.coverage.events, stops.map(|stop| stop.acted).sum())
}

/// Why a run is executed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Purpose {
    /// The discovery, the rehearsal, the failover measurement, or the run without faults.
    Setup,
    /// A run that a command counts or shows.
    Run,
    /// A run again, with a failure disabled that has just become known.
    Continuation,
    /// A failure with one condition changed.
    Control,
    /// The text of a case that is about to be saved.
    Confirmation,
    /// A repetition that checks determinism or a snapshot.
    Check,
    /// A failure with fewer faults or operations.
    Removal,
    /// A run with other randomness from one event on.
    Fork,
    /// A saved case with other times and seeds.
    Variation,
    /// A known run, for its provenance.
    Provenance,
    /// A known run or a saved case, for a page or a report.
    Report,
}

const NAMES: [&str; 11] = [
    "setup",
    "run",
    "continuation",
    "control",
    "confirmation",
    "check",
    "removal",
    "fork",
    "variation",
    "provenance",
    "report",
];

/// The number and the cost of the executions for each purpose.
static COUNTS: [[AtomicU64; 2]; NAMES.len()] = [const { [const { AtomicU64::new(0) }; 2] }; NAMES.len()];

impl Purpose {
    /// Counts executions whose events are unknown.
    pub fn count(self, executions: u64) {
        self.charge(executions, START_COST);
    }

    pub fn charge(self, executions: u64, cost_of_each: u64) {
        let [count, cost] = &COUNTS[self as usize];
        count.fetch_add(executions, Ordering::Relaxed);
        cost.fetch_add(executions * cost_of_each, Ordering::Relaxed);
    }
}

/// The executions of this process up to some time.
#[derive(Clone, Copy)]
pub struct ExecutionCounts([[u64; 2]; NAMES.len()]);

impl ExecutionCounts {
    pub fn now() -> ExecutionCounts {
        ExecutionCounts(COUNTS.each_ref().map(|both| both.each_ref().map(|count| count.load(Ordering::Relaxed))))
    }

    /// Returns each purpose with the number and the cost of its executions since then.
    pub fn since_then(self) -> Vec<(&'static str, u64, u64)> {
        let counts = ExecutionCounts::now().0.into_iter().zip(self.0);
        NAMES.into_iter().zip(counts).map(|(name, (now, then))| (name, now[0] - then[0], now[1] - then[1])).collect()
    }
}
