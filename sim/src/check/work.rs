//! Accounting for the work of a check.
//!
//! The time that a state takes depends on the history: a search may scan all pending operations, or
//! copy a large object. Such work is counted in *steps* of about a nanosecond each, and a
//! [`Budget`] allows [`STEPS_PER_STATE`] of them for each of its states. The allowance is shared by
//! all states, so a check that mostly scans little never reaches it.
//!
//! Each consistency level has the whole budget, and so does an explanation. An explanation of
//! non-linearizability instead gets a million states, plus four times the cost of the verdict and
//! 32 states per operation. A search on transactions also gets 64 states and 1 KiB for each
//! dependency edge.

use super::linearizable::{Budget, Reason};

/// Number of steps that each state of a budget allows.
pub(super) const STEPS_PER_STATE: u64 = 256;

/// Number of bytes that a step can copy and hash.
pub(super) const BYTES_PER_STEP: u64 = 8;

/// The rest of a budget.
#[derive(Clone, Copy, Debug)]
pub(super) struct Work {
    states: u64,
    steps: u64,
    /// The limit on memory.
    pub(super) bytes: u64,
}

impl Work {
    pub(super) fn new(budget: Budget) -> Work {
        Work { states: budget.states, steps: budget.states.saturating_mul(STEPS_PER_STATE), bytes: budget.bytes }
    }

    /// Counts some states.
    ///
    /// # Errors
    /// If not so many are left. The budget is exhausted then.
    pub(super) fn spend(&mut self, states: u64) -> Result<(), Reason> {
        self.states = self.states.checked_sub(states).ok_or_else(|| self.exhaust())?;
        Ok(())
    }

    /// Counts some steps.
    ///
    /// # Errors
    /// If not so many are left. The budget is exhausted then.
    pub(super) fn scan(&mut self, steps: u64) -> Result<(), Reason> {
        self.steps = self.steps.checked_sub(steps).ok_or_else(|| self.exhaust())?;
        Ok(())
    }

    /// Returns the number of steps that are left.
    pub(super) fn steps(&self) -> u64 {
        self.steps
    }

    fn exhaust(&mut self) -> Reason {
        (self.states, self.steps) = (0, 0);
        Reason::States
    }
}
