//! The rules of saved cases. A case needs no evidence besides the comparison with its recording.

use serde::{Deserialize, Serialize};

use super::{Expected, Facts, RunVerdict};

/// The replay of a saved case, after any [search](crate::fix) of its variations. Shards store it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct CaseReplay {
    /// The verdict of the run or the search.
    pub verdict: RunVerdict,
    /// No fix has been accepted yet.
    pub expects_violation: bool,
    /// The violation has the recorded signature and cause.
    pub is_same_failure: bool,
    /// The replay has reproduced what led to the recorded violation.
    pub is_faithful: bool,
    /// A repetition has given another run.
    pub is_nondeterministic: bool,
}

/// How a replay compares with its recording.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Comparison {
    /// It has the recorded violation, as expected.
    StillFails,
    /// It passes, as expected.
    Holds,
    /// It passes, but the fix has not been accepted.
    Fixed,
    /// A fixed violation is back.
    FailsAgain,
    /// It has another violation.
    FailsDifferently,
    /// It says nothing about the recorded run.
    Diverged,
    /// It neither passes nor fails.
    Undecided,
    /// It differs from its own repetition.
    Nondeterministic,
}

impl CaseReplay {
    /// Compares the replay with the recording.
    pub fn comparison(self) -> Comparison {
        match self.verdict {
            _ if self.is_nondeterministic => Comparison::Nondeterministic,
            RunVerdict::AssumptionExceeded | RunVerdict::Inconclusive => Comparison::Undecided,
            RunVerdict::Violation if !self.is_same_failure => Comparison::FailsDifferently,
            // The bug is back even if the run has diverged.
            RunVerdict::Violation if !self.expects_violation => Comparison::FailsAgain,
            _ if !self.is_faithful => Comparison::Diverged,
            RunVerdict::Violation => Comparison::StillFails,
            RunVerdict::Pass if self.expects_violation => Comparison::Fixed,
            RunVerdict::Pass => Comparison::Holds,
        }
    }
}

impl From<CaseReplay> for Facts {
    fn from(replay: CaseReplay) -> Facts {
        let comparison = replay.comparison();
        let expected = match comparison {
            Comparison::StillFails => Some(Expected::Caught),
            Comparison::Fixed | Comparison::FailsDifferently if replay.expects_violation => Some(Expected::Missed),
            _ => None,
        };
        let is_nondeterministic = matches!(comparison, Comparison::Diverged | Comparison::Nondeterministic);
        Facts { expected, is_nondeterministic, ..replay.verdict.into() }
    }
}
