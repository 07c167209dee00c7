//! Failures in which clients waited too long.
//!
//! Their signatures name a symptom that any system can be made to show: with another election, a
//! shorter run, fewer nodes or a longer fault. A fix of that other failure would then pass for a
//! fix of the original. Shrinking therefore only removes faults, with the same seed and times.

use std::collections::BTreeMap;

use shaketable_sim::base::time::Instant;
use shaketable_sim::check::Verdict;
use shaketable_sim::plan::Plan;
use shaketable_sim::plan::bound::{BOUND, BOUNDS};
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_sim::spec::history::Outcome;

/// What a smaller run must have in common with one in which clients waited too long.
#[derive(Clone, Copy)]
pub(super) struct LongWait {
    /// A period from the last fault on in which the system has served a new request. It ends with
    /// the heal, unless the system needed that.
    served: Option<(Instant, Instant)>,
    /// The time of the last fault before the violation. An earlier violation is another wait.
    violated_after: Option<Instant>,
}

impl LongWait {
    /// Returns `None` for any other failure.
    pub(super) fn of(signature: &str, plan: &Plan, run: &Run<AnyService>) -> Option<LongWait> {
        let is_bound = signature != BOUND && BOUNDS.iter().any(|(_, bound)| signature == *bound);
        let is_wait = signature == "liveness/service" || is_bound;
        let last_fault = run.applied.iter().map(|fault| fault.at).max();
        let violated_after = run.applied.iter().map(|fault| fault.at).filter(|at| Some(*at) < violated_at(run)).max();
        let ends = plan.heal.map(|heal| heal.at).into_iter().chain([Instant::MAX]);
        let served = ends.filter_map(|end| Some((last_fault?, end))).find(|period| serves_in(run, *period));
        is_wait.then_some(LongWait { served, violated_after })
    }

    /// Returns whether a run with fewer faults has that wait, and recovers if the original did. A
    /// removed fault may have been a remedy, such as the replacement of a node.
    pub(super) fn is_kept_by(self, run: &Run<AnyService>) -> bool {
        violated_at(run) >= self.violated_after && self.served.is_none_or(|period| serves_in(run, period))
    }
}

fn violated_at(run: &Run<AnyService>) -> Option<Instant> {
    let Verdict::Violation(violation) = &run.verdict else { return None };
    // Percentiles are checked at the end of the run, wherever the slow requests were.
    if violation.property == "latency" { end_of_longest_wait(run) } else { Some(violation.at) }
}

fn end_of_longest_wait(run: &Run<AnyService>) -> Option<Instant> {
    let first_fault = run.applied.iter().map(|fault| fault.at).min().unwrap_or_default();
    let mut next_success = BTreeMap::new();
    let waits = run.history.iter().rev().map(|operation| {
        let end = next_success.entry(operation.id.client).or_insert(run.end);
        if let Outcome::Ok { returned, .. } = operation.outcome {
            *end = returned.at;
        }
        (end.since(operation.invoked.at.max(first_fault)), *end)
    });
    waits.max().map(|(_, end)| end)
}

fn serves_in(run: &Run<AnyService>, (start, end): (Instant, Instant)) -> bool {
    let mut sent = run.history.iter().filter(|operation| operation.invoked.at >= start);
    sent.any(|operation| matches!(operation.outcome, Outcome::Ok { returned, .. } if returned.at < end))
}
