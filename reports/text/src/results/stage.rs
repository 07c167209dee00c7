//! The times at which the checks of a run take place.

use serde::{Deserialize, Serialize};

/// When a check runs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Stage {
    /// After each event.
    Event,
    /// At the deadline of the heal.
    Heal,
    /// At the end, on the history.
    History,
}
