//! Scenarios whose workload is a test suite.

use super::Scenario;
use crate::runtime::keys::test_key;
use crate::runtime::races::RaceTrial;
use crate::runtime::requests::selects_request;

impl Scenario {
    pub fn has_suite(&self) -> bool {
        self.protocol.hosted && test_key(&self.config, "suite").is_some()
    }

    /// Returns whether it has a suite and one fault, at a request. The control runs of its verdict
    /// then show that the fault is necessary.
    pub fn is_request_trial(&self) -> bool {
        self.has_suite() && matches!(&self.plan.faults[..], [only] if selects_request(only))
    }

    pub fn race(&self) -> Option<RaceTrial> {
        self.has_suite().then(|| RaceTrial::of(&self.config)).flatten()
    }

    pub fn with_race(self, trial: Option<&RaceTrial>) -> Scenario {
        if self.has_suite() { Scenario { config: RaceTrial::set(trial, &self.config), ..self } } else { self }
    }
}
