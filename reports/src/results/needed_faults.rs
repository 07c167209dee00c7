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

/// What a hunt knows about a finding, besides the fields of its released type.
#[derive(Clone, Default)]
pub struct FindingDetails {
    /// The text that distinguishes it from other findings with its signature, if any.
    pub cause: String,
    /// The first line of the violation, if programs have failed.
    pub summary: Option<String>,
    /// `None` unless programs have failed.
    pub faults: Option<NeededFaults>,
    /// The command that removes the unneeded faults.
    pub blame: String,
}

impl NeededFaults {
    /// Returns them as JSON.
    pub fn json(&self) -> Value {
        json!({ "remaining": self.remaining, "removed": self.removed, "minimal": self.is_minimal })
    }
}
