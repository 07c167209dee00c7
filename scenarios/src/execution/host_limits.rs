//! Marks the runs that a limit on real CPU time or memory may have ended.
//!
//! Such a limit can end one execution of a seed and spare the next, so a difference between them
//! is no sign of nondeterminism. The mark is a counter, so that sums and shards keep it.

use shaketable_sim::run::{Coverage, Verdict};
use shaketable_sim::world::RUNAWAY;

use crate::registry::{Abort, AnyService, Outcome};

/// The property that Rust code violates if it exceeds `compute`.
pub(super) const INFINITE_LOOP: &str = "infinite-loop";

const MARK: &str = "evidence\thost-limit";

/// Returns whether such a limit may have ended an execution. The supervisor of programs reports its
/// limits like any other reason for which it cannot continue.
pub(super) fn may_have_ended(Outcome { run, diagnosis }: &Outcome<AnyService>) -> bool {
    match &run.verdict {
        Verdict::Violation(violation) => violation.check == RUNAWAY && violation.property == INFINITE_LOOP,
        _ => {
            matches!(diagnosis.abort, Some(Abort::CannotSimulate | Abort::OutOfMemory)) && !diagnosis.missed_requirement
        }
    }
}

pub(super) fn mark(coverage: &mut Coverage) {
    coverage.milestones.insert(MARK.into(), 1);
}

/// Returns whether any of these runs, or of their control runs, has the mark.
pub(crate) fn were_reached(coverage: &Coverage) -> bool {
    coverage.milestones.contains_key(MARK)
}
