//! Counts the [steps](crate::check::work) of one search.

use super::{Budget, Reason};
use crate::check::work::STEPS_PER_STATE;

/// Number of steps for each call that are not charged, so that a pass without choices needs no
/// budget.
const FREE_STEPS: u64 = 16;

/// A search costs its states or the equivalent of its steps, whichever is more.
pub(super) struct Meter {
    /// The states of the budget at the start.
    given: u64,
    free: u64,
    limit: u64,
    steps: u64,
}

impl Meter {
    pub(super) fn new(budget: &Budget, calls: usize) -> Meter {
        let (given, free) = (budget.states, FREE_STEPS * calls as u64);
        Meter { given, free, limit: given.saturating_mul(STEPS_PER_STATE).saturating_add(free), steps: 0 }
    }

    #[inline]
    pub(super) fn add(&mut self, steps: u64) {
        self.steps += steps;
    }

    /// # Errors
    /// If the steps exceed the budget.
    #[inline]
    pub(super) fn check(&self) -> Result<(), Reason> {
        if self.steps > self.limit { Err(Reason::States) } else { Ok(()) }
    }

    /// Charges the steps, after the search has charged its states.
    pub(super) fn charge(&self, budget: &mut Budget) {
        let cost = self.steps.saturating_sub(self.free).div_ceil(STEPS_PER_STATE);
        budget.states = budget.states.min(self.given.saturating_sub(cost));
    }
}
