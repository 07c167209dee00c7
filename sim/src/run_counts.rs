//! Counts runs by a name: a broken property, a skipped fault or an exempt node.
//!
//! Like the counts of [`crate::evidence`], these are milestones with a reserved prefix, so sweeps,
//! shards and hunt states add and store them.

use crate::coverage::{Coverage, NeverStruck};
use crate::sort::CompactSort;

/// A count of runs for each name.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RunsBy {
    /// The runs that exceeded an assumption, by the signature of the violation that this excuses.
    BrokenProperty,
    /// The runs that lost their quorum, by the signature of the property that this left undecided.
    UndecidedProperty,
    /// The passing runs, by each node or client that did not have to recover.
    Exemption,
    /// The runs, by each stated fault that they lack. See [`skipped_faults`].
    SkippedFault,
}

impl RunsBy {
    /// The prefixes are part of the formats of shards and hunt states.
    pub(crate) fn prefix(self) -> &'static str {
        match self {
            Self::BrokenProperty => "evidence\tbroken\t",
            Self::UndecidedProperty => "evidence\tundecided\t",
            Self::Exemption => "evidence\texempt\t",
            Self::SkippedFault => "evidence\tskipped\t",
        }
    }

    pub(crate) fn count(self, name: &str, coverage: &mut Coverage) {
        *coverage.milestones.entry(format!("{}{name}", self.prefix()).into()).or_default() += 1;
    }

    /// Returns each name with its number of runs, in alphabetical order.
    pub fn get(self, coverage: &Coverage) -> Vec<(&str, u64)> {
        let counts = coverage.milestones.iter();
        counts.filter_map(|(key, runs)| Some((key.strip_prefix(self.prefix())?, *runs))).collect()
    }
}

/// Counts a run that lacks this fault.
pub fn count_skipped_fault(fault: &NeverStruck, coverage: &mut Coverage) {
    RunsBy::SkippedFault.count(&serde_json::to_string(fault).expect("a fault is plain data"), coverage);
}

/// Returns the number of runs for each skipped fault and reason, in the order of the scenario.
pub fn skipped_faults(coverage: &Coverage) -> Vec<(NeverStruck, u64)> {
    let read = |(name, runs)| Some((serde_json::from_str::<NeverStruck>(name).ok()?, runs));
    let mut faults = Vec::from_iter(RunsBy::SkippedFault.get(coverage).into_iter().filter_map(read));
    faults.compact_sort_by_key(|(fault, _)| (fault.number, fault.reason));
    faults
}
