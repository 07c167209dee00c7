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
    /// Whether the failure was absent from each run that lacked one of the remaining faults.
    pub is_minimal: bool,
}

impl NeededFaults {
    /// Returns them as JSON.
    pub fn json(&self) -> Value {
        json!({ "remaining": self.remaining, "removed": self.removed, "minimal": self.is_minimal })
    }
}
