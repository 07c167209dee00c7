//! Counts the evidence for a pass in a sum of runs.
//!
//! [`Coverage`] cannot get new fields, so each count is a milestone with a reserved prefix. Shards
//! and hunt states add and store them like any other count.

use std::borrow::Cow;

use crate::coverage::Coverage;

/// A count of passing runs, or a requirement on their sum.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum EvidenceCounter {
    /// All passing runs.
    Passed,
    /// Those in which a fault had an effect.
    FaultActed,
    /// Those with clients or test commands.
    HasWorkload,
    /// Those whose workload ran to its end, with successful operations.
    WorkloadCompleted,
    /// Those with checks after the heal.
    HasFinalChecks,
    /// Those in which these checks ran to their end.
    FinalChecksCompleted,
    /// Set if the workload and the checks must complete in some run.
    RequiresCompletion,
    /// Set if a fault must have an effect in some run.
    RequiresFault,
    /// Set if each fault of the scenario must be injected in some run.
    RequiresEveryFault,
}

impl EvidenceCounter {
    /// The keys are part of the formats of shards and hunt states.
    fn key(self) -> &'static str {
        match self {
            Self::Passed => "evidence\tpassed",
            Self::FaultActed => "evidence\tfault-acted",
            Self::HasWorkload => "evidence\thas-workload",
            Self::WorkloadCompleted => "evidence\tworkload-completed",
            Self::HasFinalChecks => "evidence\thas-final-checks",
            Self::FinalChecksCompleted => "evidence\tfinal-checks-completed",
            Self::RequiresCompletion => "evidence\trequires-completion",
            Self::RequiresFault => "evidence\trequires-fault",
            Self::RequiresEveryFault => "evidence\trequires-every-fault",
        }
    }

    /// Returns the count.
    pub fn get(self, coverage: &Coverage) -> u64 {
        coverage.milestones.get(self.key()).copied().unwrap_or(0)
    }

    /// Adds one to the count if the condition holds.
    pub fn count_if(self, condition: bool, coverage: &mut Coverage) {
        if condition {
            *coverage.milestones.entry(Cow::Borrowed(self.key())).or_default() += 1;
        }
    }
}
