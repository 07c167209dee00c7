//! The faults that a failure of programs needs.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// The faults that remain in a case after the unneeded ones were removed by experiment.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct NeededFaults {
    /// The faults that took effect, as a scenario file would have them.
    pub remaining: Vec<String>,
    /// The number of faults that were removed.
    pub removed: u64,
    /// Whether a comparison has shown that the failure needs each of the remaining faults.
    pub is_minimal: bool,
    /// `None` if no other seed was tried.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub comparison: Option<FaultComparison>,
}

/// Runs with other seeds. Each seed has run with all remaining faults, and without each of them.
/// No run without a fault has failed, or that fault would have been removed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct FaultComparison {
    /// The number of seeds.
    pub seeds: u64,
    /// The number of failures with all faults.
    pub failures: u64,
}

impl NeededFaults {
    /// Returns them as JSON.
    pub fn json(&self) -> Value {
        let mut json = json!({ "remaining": self.remaining, "removed": self.removed, "minimal": self.is_minimal });
        if let Some(FaultComparison { seeds, failures }) = self.comparison {
            json["comparison"] = json!({ "seeds": seeds, "failures-with": failures, "failures-without": 0 });
        }
        json
    }
}
