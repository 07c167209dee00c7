//! Recognizes the runs that a limit on real CPU time or memory may have ended.
//!
//! Such a limit can end one execution of a seed and spare the next, so a difference between them
//! is no sign of nondeterminism.

use shaketable_sim::check::CheckKind;
use shaketable_sim::check::{Abort, Verdict};
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;

/// The property that Rust code violates if it exceeds `compute`.
pub(super) const INFINITE_LOOP: &str = "infinite-loop";

/// Returns whether such a limit may have ended an execution. The supervisor of programs reports its
/// limits like any other reason for which it cannot continue.
pub(super) fn may_have_ended(run: &Run<AnyService>) -> bool {
    match &run.verdict {
        Verdict::Violation(violation) => violation.check == CheckKind::Runaway && violation.property == INFINITE_LOOP,
        _ => {
            matches!(run.verdict.abort(), Some(Abort::CannotSimulate | Abort::OutOfMemory))
                && !run.diagnosis.missed_requirement
        }
    }
}
