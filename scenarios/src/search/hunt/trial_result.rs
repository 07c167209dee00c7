//! The result of an experiment on a hunt's list: a pattern, or a fault at a crash site.

use serde::{Deserialize, Serialize};
use shaketable_sim::protocol::internal::EvidenceCounter;
use shaketable_sim::run::{Run, Verdict};

use crate::registry::AnyService;

/// A site's result is the greatest of those of its trials.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum TrialResult {
    /// The fault had nothing to affect, such as a disk error without a write.
    Inapplicable,
    /// The run has passed, but has checked nothing that the fault could have damaged.
    Unchecked,
    Tolerated,
    Pending,
    /// The run had no verdict, missed the site, or lacked its fault or its final checks.
    Undecided,
    Failed,
}

impl TrialResult {
    /// Judges a run whose faults have acted. `repeated` are the known failures that its verdict
    /// omits, and `ignored` those that need no fault.
    pub(super) fn of_run(run: &Run<AnyService>, repeated: &[String], ignored: &[String]) -> TrialResult {
        let count = |counter: EvidenceCounter| counter.get(&run.coverage);
        let is_checked = count(EvidenceCounter::FinalChecksCompleted) >= count(EvidenceCounter::HasFinalChecks);
        match run.verdict {
            Verdict::Violation(_) => TrialResult::Failed,
            _ if repeated.iter().any(|property| !ignored.contains(property)) => TrialResult::Failed,
            Verdict::Pass if is_checked => TrialResult::Tolerated,
            _ => TrialResult::Undecided,
        }
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            TrialResult::Inapplicable => "inapplicable",
            TrialResult::Unchecked => "unchecked",
            TrialResult::Tolerated => "tolerated",
            TrialResult::Pending => "pending",
            TrialResult::Undecided => "undecided",
            TrialResult::Failed => "failed",
        }
    }
}
