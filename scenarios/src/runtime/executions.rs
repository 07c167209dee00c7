//! Counts the executions of programs by their purpose.

use std::sync::atomic::{AtomicU64, Ordering};

/// Why a run is executed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Purpose {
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

static COUNTS: [AtomicU64; NAMES.len()] = [const { AtomicU64::new(0) }; NAMES.len()];

impl Purpose {
    pub(crate) fn count(self, executions: u64) {
        COUNTS[self as usize].fetch_add(executions, Ordering::Relaxed);
    }
}

/// The executions of this process up to some time.
#[derive(Clone, Copy)]
pub(crate) struct ExecutionCounts([u64; NAMES.len()]);

impl ExecutionCounts {
    pub(crate) fn now() -> ExecutionCounts {
        ExecutionCounts(COUNTS.each_ref().map(|count| count.load(Ordering::Relaxed)))
    }

    /// Returns each purpose with its number of executions since then.
    pub(crate) fn since_then(self) -> Vec<(&'static str, u64)> {
        let added = ExecutionCounts::now().0.into_iter().zip(self.0).map(|(now, then)| now - then);
        NAMES.into_iter().zip(added).collect()
    }
}
