//! The first run with each result. Reports take their examples and coverage curves from these.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use shaketable_sim::check::Verdict;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;

/// Bounds the memory if programs report new property names in every run.
const MAX_NAMES: usize = 20_000;

/// The indexes of runs, counted from the first seed of the sweep or hunt.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub struct FirstRuns {
    pub passed: Option<u64>,
    /// By the name of a counter or a satisfied property.
    pub reached: BTreeMap<String, u64>,
    /// By the type of an effective fault.
    faults: BTreeMap<String, u64>,
    /// By signature, or by the name of a reported property.
    pub violated: BTreeMap<String, u64>,
}

impl FirstRuns {
    pub fn is_empty(&self) -> bool {
        *self == FirstRuns::default()
    }

    /// Adds the next run. Returns whether it is the first with some result.
    pub fn add(&mut self, index: u64, run: &Run<AnyService>) -> bool {
        let mut is_first = match &run.verdict {
            Verdict::Pass => *self.passed.get_or_insert(index) == index,
            Verdict::Violation(violation) => insert(&mut self.violated, &violation.signature(), index),
            Verdict::Inconclusive(_) | Verdict::AssumptionExceeded(_) => false,
        };
        for (name, count) in run.coverage.named() {
            is_first |= count > 0 && insert(&mut self.reached, name, index);
        }
        for (kind, counts) in &run.coverage.kinds {
            is_first |= counts.acted > 0 && insert(&mut self.faults, kind, index);
        }
        for property in run.coverage.properties() {
            is_first |= property.satisfied > 0 && insert(&mut self.reached, property.name, index);
            is_first |= property.violated > 0 && insert(&mut self.violated, property.name, index);
        }
        is_first
    }

    /// Adds other runs.
    pub fn append(&mut self, later: FirstRuns) {
        self.passed = self.passed.into_iter().chain(later.passed).min();
        let FirstRuns { reached, faults, violated, .. } = self;
        for (own, later) in [(reached, later.reached), (faults, later.faults), (violated, later.violated)] {
            for (name, index) in later {
                insert(own, &name, index);
                own.entry(name).and_modify(|first| *first = index.min(*first));
            }
        }
    }

    /// Returns each run that increased the coverage, counted from 1, with the total until then.
    pub fn growth(&self) -> Vec<(u64, u64)> {
        let mut increases = BTreeMap::<u64, u64>::new();
        for index in self.reached.values().chain(self.faults.values()) {
            *increases.entry(index.saturating_add(1)).or_default() += 1;
        }
        let accumulate = |total: &mut u64, (run, increase)| {
            *total += increase;
            Some((run, *total))
        };
        increases.into_iter().scan(0, accumulate).collect()
    }
}

/// Returns whether the name is new. Dropping the last name gives one result for any sharding.
fn insert(runs: &mut BTreeMap<String, u64>, name: &str, index: u64) -> bool {
    if runs.contains_key(name) {
        return false;
    }
    runs.insert(name.to_owned(), index);
    runs.len() <= MAX_NAMES || runs.pop_last().is_some_and(|(last, _)| last != name)
}
