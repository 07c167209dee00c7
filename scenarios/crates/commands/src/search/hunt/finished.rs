//! The result of one run of a hunt.

use std::time::Duration;

use shaketable_core::execution::repetition::Attempt;
use shaketable_sim::result::Diagnosis;

/// A run that has ended.
pub struct Finished {
    pub attempt: Attempt,
    /// The milestones that triggered faults, each with the fault's type.
    pub(super) pairs: Vec<(String, String)>,
    /// The mechanisms of a generated run.
    pub(super) mechanisms: Option<Vec<&'static str>>,
    pub diagnosis: Diagnosis,
    pub(super) busy: Duration,
}

impl Finished {
    pub(super) fn new(attempt: Attempt, diagnosis: Diagnosis) -> Finished {
        Finished { attempt, pairs: Vec::new(), mechanisms: None, diagnosis, busy: Duration::ZERO }
    }
}
