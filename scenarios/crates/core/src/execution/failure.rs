//! The one definition of "the same failure".

use shaketable_sim::check::Verdict;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;

use crate::runtime::cause::Cause;
use crate::scenario::case_record::CaseRecord;
use crate::stored::causes;

/// What another run must have in common with a failing one to show the same failure. All crashes
/// of programs have one signature, and so do all failures of a test command.
#[derive(Clone, Debug)]
pub struct FailureKey {
    pub signature: String,
    cause: Cause,
    /// For a saved case: the execution model, which says how to read its cause.
    model: Option<u64>,
}

impl FailureKey {
    /// Returns `None` for a verdict that is no violation.
    pub fn new(verdict: &Verdict, cause: Option<&Cause>) -> Option<FailureKey> {
        let Verdict::Violation(violation) = verdict else { return None };
        Some(FailureKey { signature: violation.signature(), cause: cause.cloned().unwrap_or_default(), model: None })
    }

    /// Returns the failure of a saved case.
    pub fn recorded(record: &CaseRecord) -> FailureKey {
        let model = Some(record.provenance.as_ref().map_or(1, |provenance| provenance.model));
        FailureKey { signature: record.signature.clone(), cause: record.cause.clone().unwrap_or_default(), model }
    }

    pub fn matches(&self, run: &Run<AnyService>) -> bool {
        self.is_shown_by(run, Cause::of(&run.diagnosis))
    }

    pub(crate) fn is_shown_by(&self, run: &Run<AnyService>, cause: Option<&Cause>) -> bool {
        let none = Cause::default();
        let found = cause.unwrap_or(&none);
        let is_former_form = |model| causes::is_former_form(model, &self.cause, found);
        has_signature(run, &self.signature) && (self.cause.covers(found) || self.model.is_some_and(is_former_form))
    }
}

/// Returns whether a run has a violation with this signature, whatever its cause.
pub fn has_signature(run: &Run<AnyService>, signature: &str) -> bool {
    matches!(&run.verdict, Verdict::Violation(violation) if violation.signature() == signature)
}
