//! The outcomes of a sweep's seeds. Each seed has one, which is the result of its replay.

use serde_json::{Map, Value};
use shaketable_sim::plan::bound::SHARE;

use super::summary::{Notice, Side, Tested};

/// The outcome of one seed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SeedOutcome {
    Passed,
    Violated,
    AssumptionExceeded,
    NothingTested,
    Inconclusive,
    Nondeterministic,
}

impl SeedOutcome {
    /// Returns the name in JSON and JUnit.
    pub fn name(self) -> &'static str {
        match self {
            SeedOutcome::Passed => "passed",
            SeedOutcome::Violated => "violated",
            SeedOutcome::AssumptionExceeded => "assumption-exceeded",
            SeedOutcome::NothingTested => "nothing-tested",
            SeedOutcome::Inconclusive => "inconclusive",
            SeedOutcome::Nondeterministic => "nondeterministic",
        }
    }
}

impl Tested {
    /// Returns the number of seeds with each outcome. It is empty if the scenario expects a
    /// violation, because such a sweep ends at the first one, and also runs the reference.
    pub fn seed_counts(&self) -> Vec<(SeedOutcome, u64)> {
        if self.sought.is_some() {
            return Vec::new();
        }
        let seeds = |notice: &Option<Notice>| notice.as_ref().map_or(0, |notice| notice.seeds);
        let others = [
            (SeedOutcome::Violated, self.violating_seeds()),
            (SeedOutcome::AssumptionExceeded, seeds(&self.exceeded)),
            (SeedOutcome::NothingTested, self.coverage.evidence.nothing_tested),
            (SeedOutcome::Inconclusive, seeds(&self.inconclusive)),
            (SeedOutcome::Nondeterministic, self.wavering.as_ref().map_or(0, |wavering| wavering.seeds)),
        ];
        let passed = self.seeds.ran.saturating_sub(others.iter().map(|(_, seeds)| seeds).sum());
        [(SeedOutcome::Passed, passed)].into_iter().chain(others).collect()
    }

    /// Returns the number of seeds with a violation. A seed that misses a share has none itself.
    pub(crate) fn violating_seeds(&self) -> u64 {
        let own = self.violations.iter().filter(|found| found.side == Side::Own && found.signature != SHARE);
        own.map(|found| found.seeds).sum()
    }

    /// Returns whether some seed has not passed, although the scenario expects no violation.
    pub(crate) fn has_other_outcomes(&self) -> bool {
        self.seed_counts().iter().any(|&(outcome, seeds)| outcome != SeedOutcome::Passed && seeds > 0)
    }

    /// Returns the signatures that the seeds with an exceeded assumption have broken, each with its
    /// number of seeds.
    pub fn excused_violations(&self) -> Vec<(String, u64)> {
        self.coverage.evidence.results.excused()
    }

    /// Adds the counts to the JSON object of the scenario.
    pub(crate) fn add_seed_counts(&self, json: &mut Value) {
        for (outcome, seeds) in self.seed_counts() {
            json["outcomes"][outcome.name()] = seeds.into();
        }
        if self.exceeded.is_some() {
            let entry = |(signature, seeds): (String, u64)| (signature, seeds.into());
            json["assumption-exceeded"]["broke"] =
                Map::from_iter(self.excused_violations().into_iter().map(entry)).into();
        }
        if let Some(excess) = &self.excess {
            json["assumption-exceeded"]["reproduce"] = excess.reproduce.as_str().into();
        }
        if !self.undecided.is_empty() {
            json["undecided-shares"] = serde_json::json!(self.undecided);
        }
    }
}
