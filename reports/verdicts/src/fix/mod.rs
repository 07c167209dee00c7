//! Decides whether the bug of a saved case is still there.
//!
//! Any change of the code shifts the timing of a run, so one pass says little. While the bug is
//! present, a [`Measurement`] finds out how often variations of the case fail. After a change, a
//! [`Search`] runs them until one fails, or until it would have found the bug.

mod measurement;
mod rate;
mod search;
#[cfg(test)]
mod tests;

use std::ops::Range;

pub use measurement::Measurement;
pub use rate::{FailureRate, MAX_RUNS, Variation, can_confirm_fix};
pub use search::{Conclusion, Confirmation, Doubt, Replay, Search, Tally};

use crate::Pass;

/// What the decisions need to know about a case.
#[derive(Clone, Debug)]
pub struct Case {
    /// The variations that apply to it.
    pub variations: Vec<Variation>,
    /// Those that wait for a crash site, which a fix may remove.
    pub fragile: Vec<Variation>,
    /// Scales the minimum number of runs of each variation.
    pub search_seeds: u64,
    /// The rounds in which [`Variation::Sites`] visits each site once, if that number is known.
    pub sites: u64,
    /// Multiplies the numbers of runs that no statistic determines. Cheap runs afford more.
    pub effort: u64,
    /// Whether the user has accepted a fix, so that the case expects a pass.
    pub is_accepted: bool,
    /// Whether the build serves requests at all. One that refuses them violates no safety property.
    pub is_served: bool,
    /// The number of runs of [`Variation::Patterns`].
    pub patterns: u64,
    /// Set if the present build lacks the recorded test or request.
    pub missing: Option<Doubt>,
    /// The doubts despite which the user has accepted the fix.
    pub waived: Vec<Doubt>,
}

impl Case {
    /// Returns whether a variation only checks the whole suite for a test that fails alone. The
    /// data of earlier tests may lead a fix onto a path that still has the bug.
    fn is_suite_check(&self, variation: Variation) -> bool {
        variation == Variation::Sites && self.variations.contains(&Variation::Alone)
    }
}

/// The next runs. They can execute in parallel, but their results must be recorded in order, and
/// only as long as the decision asks for them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Batch {
    /// How to vary the case.
    pub variation: Variation,
    /// The numbers of the runs within that variation.
    pub rounds: Range<u64>,
}

/// The result of one run of a variation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Observation {
    /// It has the recorded failure.
    Reproduced,
    /// It has another failure.
    OtherFailure,
    /// The build cannot be simulated.
    Aborted,
    /// The recorded test has failed in a way that needs a review.
    Unclear,
    /// It has passed, and could have shown the bug.
    Passed(Pass),
    /// It has no verdict, or could not have shown the bug.
    Ineffective,
}

/// A decision that is made by running variations.
pub trait Sampler {
    /// Returns `None` once the decision is made.
    fn next(&self) -> Option<Batch>;

    /// Takes the result of the first run of the [next](Sampler::next) batch.
    ///
    /// # Panics
    /// If there is no such batch.
    fn record(&mut self, observation: Observation);
}
