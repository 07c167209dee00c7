//! Selects the algorithm for one object, and reuses its buffers for the next.

use super::calls::Call;
use super::erased::ErasedHistory;
use super::footprints::ByFootprint;
use super::model::BySpec;
use super::search::{Decision, search};
use super::stacks::Stacks;
use super::stages::search_in_stages;
use super::strategy::Strategy;
use super::structures::{self, Outcome};
use super::zones::Judgement;
use super::{Budget, Reason, monitors, sparse};

/// The memory of searches, reused from one to the next.
pub(super) struct Memory {
    by_footprint: Stacks,
    by_spec: Stacks,
    /// A few calls that contradict each other by themselves, if the last violation was found that
    /// way.
    pub(super) conflict: Vec<u32>,
    /// The source of the last linearization.
    last: LinearizationSource,
}

/// The source of a linearization.
enum LinearizationSource {
    /// The zones, a monitor, or the path for sparse calls. This is the linearization.
    Judged(Vec<u32>),
    ByFootprint,
    BySpec,
}

impl Memory {
    pub(super) fn new() -> Memory {
        Memory {
            by_footprint: Stacks::new(),
            by_spec: Stacks::new(),
            conflict: Vec::new(),
            last: LinearizationSource::BySpec,
        }
    }

    /// Does the same as [`decide`](Self::decide), sooner if calls are linearizable and seldom
    /// overlap.
    pub(super) fn verdict(&mut self, history: &mut dyn ErasedHistory, calls: &[Call], budget: &mut Budget) -> Decision {
        let Some(order) = sparse::linearization(history, calls) else { return self.decide(history, calls, budget) };
        self.last = LinearizationSource::Judged(order);
        Decision::Linearizable
    }

    /// Decides whether calls on one object, in the order of their invocations, are linearizable.
    pub(super) fn decide(&mut self, history: &mut dyn ErasedHistory, calls: &[Call], budget: &mut Budget) -> Decision {
        self.conflict.clear();
        let by_footprint = ByFootprint::new(history, calls);
        let judgement = match &by_footprint {
            Some(model) => model.judge(),
            None => match monitors::judge(history, calls)
                .map_or_else(|| structures::decide(history, calls, &mut self.by_footprint, budget), Outcome::Judged)
            {
                Outcome::Judged(judgement) => judgement,
                Outcome::Searched(decision) => {
                    self.last = LinearizationSource::ByFootprint;
                    return decision;
                }
            },
        };
        match (judgement, by_footprint) {
            (Judgement::Order(order), _) => {
                self.last = LinearizationSource::Judged(order);
                Decision::Linearizable
            }
            (Judgement::Conflict(conflict), _) => {
                self.conflict = conflict;
                Decision::Violation { explained: 0 }
            }
            (Judgement::Unclear, Some(mut model)) => {
                self.last = LinearizationSource::ByFootprint;
                model.prepare();
                search(&mut model, calls, &mut self.by_footprint, budget, Strategy::Exhaustive)
            }
            (Judgement::Unclear, None) => {
                self.last = LinearizationSource::BySpec;
                search_in_stages(&mut BySpec::new(history, calls), calls, &mut self.by_spec, budget)
            }
        }
    }

    /// Returns the linearization that was found last, of calls on one object.
    pub(super) fn order(&mut self) -> Vec<u32> {
        match &mut self.last {
            LinearizationSource::Judged(order) => std::mem::take(order),
            LinearizationSource::ByFootprint => self.by_footprint.linearized(),
            LinearizationSource::BySpec => self.by_spec.linearized(),
        }
    }

    /// Decides whether calls can have found the object in some state. If too little is known of its
    /// states, the answer is yes.
    pub(super) fn decide_from_anywhere(
        &mut self,
        history: &mut dyn ErasedHistory,
        calls: &[Call],
        budget: &mut Budget,
    ) -> Decision {
        self.conflict.clear();
        let Some(model) = ByFootprint::new(history, calls) else {
            return structures::decide_from_anywhere(history, calls, &mut self.by_footprint, budget);
        };
        for origin in model.origins() {
            // Even a search that fails at once has looked at each call.
            let Some(left) = budget.states.checked_sub(calls.len() as u64 / 16) else {
                return Decision::Inconclusive { reason: Reason::States, explained: 0 };
            };
            budget.states = left;
            let mut model = model.clone();
            model.begin_in(origin);
            let decision = search(&mut model, calls, &mut self.by_footprint, budget, Strategy::Exhaustive);
            if !matches!(decision, Decision::Violation { .. }) {
                return decision;
            }
        }
        Decision::Violation { explained: 0 }
    }
}
