//! The list of failures in a report, which serves as a baseline.

pub(crate) const CRASH: &str = "invariant/no-unplanned-exit";

/// Returns whether a failure may have any cause. Earlier releases recorded one only for crashes.
pub(crate) fn lacks_cause(signature: &str, cause: &str) -> bool {
    cause.is_empty() && signature != CRASH
}
