//! The one definition of "the same failure".

use shaketable_sim::run::{Run, Verdict};

use crate::registry::{AnyService, Outcome};
use crate::scenario::case_record::CaseRecord;

/// What another run must have in common with a failing one to show the same failure. All crashes
/// of programs have one signature, and so do all failures of a test command.
#[derive(Clone, Debug)]
pub(crate) struct FailureKey {
    pub(crate) signature: String,
    cause: Option<String>,
    /// Whether the cause is unknown, so that any counts.
    accepts_any_cause: bool,
}

impl FailureKey {
    /// Returns `None` for a verdict that is no violation.
    pub(crate) fn new(verdict: &Verdict, cause: Option<&str>) -> Option<FailureKey> {
        let Verdict::Violation(violation) = verdict else { return None };
        Some(FailureKey { signature: violation.signature(), cause: cause.map(str::to_owned), accepts_any_cause: false })
    }

    /// Returns the failure of a saved case.
    pub(crate) fn recorded(record: &CaseRecord) -> FailureKey {
        /// The execution model of the first release whose cases record their causes.
        const MODEL_WITH_CAUSES: u64 = 3;
        let CaseRecord { signature, cause, provenance, .. } = record;
        let is_older = provenance.as_ref().is_none_or(|provenance| provenance.model < MODEL_WITH_CAUSES);
        FailureKey {
            signature: signature.clone(),
            cause: cause.clone(),
            accepts_any_cause: cause.is_none() && is_older,
        }
    }

    pub(crate) fn matches(&self, outcome: &Outcome<AnyService>) -> bool {
        self.is_shown_by(&outcome.run, outcome.diagnosis.cause.as_deref())
    }

    pub(crate) fn is_shown_by(&self, run: &Run<AnyService>, cause: Option<&str>) -> bool {
        has_signature(run, &self.signature) && (self.accepts_any_cause || self.cause.as_deref() == cause)
    }
}

/// Returns whether a run has a violation with this signature, whatever its cause.
pub(crate) fn has_signature(run: &Run<AnyService>, signature: &str) -> bool {
    matches!(&run.verdict, Verdict::Violation(violation) if violation.signature() == signature)
}
