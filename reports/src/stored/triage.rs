//! The list of failures in a report, which serves as a baseline.

use crate::results::triage::FailureId;

pub(crate) const CRASH: &str = "invariant/no-unplanned-exit";

/// Returns whether a failure may have any cause. Earlier releases recorded one only for crashes.
pub(crate) fn lacks_cause(known: &FailureId) -> bool {
    known.cause.is_empty() && known.signature != CRASH
}
