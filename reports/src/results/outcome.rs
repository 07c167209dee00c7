//! The released form of the results that [`shaketable_verdicts::result`] decides.
//!
//! The conversions do not implement `From`, which would make the internal types part of the API.

use shaketable_sim::run::Verdict;
use shaketable_verdicts::result::{self, Facts, RunVerdict};

use super::exit::Exit;

/// Whether the result of a scenario is as expected. If several apply, the most serious one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// All seeds passed, as expected.
    Passed,
    /// The expected violation occurred.
    Caught,
    /// A seed has a violation, and the scenario expects none.
    Violated,
    /// The expected violation did not occur within the allowed number of seeds.
    GotAway,
    /// The protocol without its planted bug has a violation with the same seeds.
    RightViolated,
    /// A budget ran out, or too few seeds ran for a result.
    Inconclusive,
    /// No operation completed, or a coverage goal was missed, so a pass would mean nothing.
    NothingTested,
    /// A stated fault outside the fault model broke a property, or no seed stayed within the model.
    AssumptionExceeded,
    /// The same seed gave two different runs.
    Nondeterministic,
    /// Interrupted before anything went wrong.
    Unfinished,
}

impl Outcome {
    /// Name in results: `got-away`.
    pub const fn name(self) -> &'static str {
        match self {
            Outcome::Passed => "passed",
            Outcome::Caught => "caught",
            Outcome::Violated => "violated",
            Outcome::GotAway => "got-away",
            Outcome::RightViolated => "right-protocol-violated",
            Outcome::Inconclusive => "inconclusive",
            Outcome::NothingTested => "nothing-tested",
            Outcome::AssumptionExceeded => "assumption-exceeded",
            Outcome::Nondeterministic => "nondeterministic",
            Outcome::Unfinished => "unfinished",
        }
    }

    /// Exit status of the program if this is the only outcome.
    pub const fn exit(self) -> Exit {
        match self {
            Outcome::Passed | Outcome::Caught => Exit::Pass,
            Outcome::Violated | Outcome::GotAway | Outcome::RightViolated => Exit::Violation,
            Outcome::Inconclusive => Exit::Inconclusive,
            Outcome::NothingTested | Outcome::AssumptionExceeded => Exit::NothingTested,
            Outcome::Nondeterministic => Exit::Nondeterministic,
            Outcome::Unfinished => Exit::Interrupted,
        }
    }

    /// Whether the outcome is as expected.
    pub fn is_good(self) -> bool {
        self.exit() == Exit::Pass
    }

    /// Returns the result of [`result::judge`].
    #[doc(hidden)]
    pub fn of(facts: Facts) -> Outcome {
        Outcome::released(result::judge(facts))
    }

    /// Returns the result of a run that needs no evidence.
    #[doc(hidden)]
    pub fn of_verdict(verdict: &Verdict) -> Outcome {
        Outcome::of(run_verdict(verdict).into())
    }

    fn released(outcome: result::Outcome) -> Outcome {
        match outcome {
            result::Outcome::Passed => Outcome::Passed,
            result::Outcome::Caught => Outcome::Caught,
            result::Outcome::NothingTested => Outcome::NothingTested,
            result::Outcome::AssumptionExceeded => Outcome::AssumptionExceeded,
            result::Outcome::Inconclusive => Outcome::Inconclusive,
            result::Outcome::Violated => Outcome::Violated,
            result::Outcome::Nondeterministic => Outcome::Nondeterministic,
            result::Outcome::Unfinished => Outcome::Unfinished,
            result::Outcome::Missed => Outcome::GotAway,
            result::Outcome::ReferenceViolated => Outcome::RightViolated,
        }
    }

    fn internal(self) -> result::Outcome {
        match self {
            Outcome::Passed => result::Outcome::Passed,
            Outcome::Caught => result::Outcome::Caught,
            Outcome::NothingTested => result::Outcome::NothingTested,
            Outcome::AssumptionExceeded => result::Outcome::AssumptionExceeded,
            Outcome::Inconclusive => result::Outcome::Inconclusive,
            Outcome::Violated => result::Outcome::Violated,
            Outcome::Nondeterministic => result::Outcome::Nondeterministic,
            Outcome::Unfinished => result::Outcome::Unfinished,
            Outcome::GotAway => result::Outcome::Missed,
            Outcome::RightViolated => result::Outcome::ReferenceViolated,
        }
    }
}

/// Returns the exit status of a command with these results.
pub(super) fn exit_of(outcomes: impl Iterator<Item = Outcome>, is_interrupted: bool) -> Exit {
    Outcome::released(result::combine(outcomes.map(Outcome::internal), is_interrupted)).exit()
}

pub(super) fn run_verdict(verdict: &Verdict) -> RunVerdict {
    match verdict {
        Verdict::Pass => RunVerdict::Pass,
        Verdict::Violation(_) => RunVerdict::Violation,
        Verdict::Inconclusive(_) => RunVerdict::Inconclusive,
        Verdict::AssumptionExceeded(_) => RunVerdict::AssumptionExceeded,
    }
}
