//! The origin of a run, from which a resumed hunt makes it again.

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// How a run was made.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Origin {
    /// Drawn from the seed of its index.
    Anew,
    /// As the scenario's [`Guide`](super::Guide) has described it.
    #[serde(untagged)]
    Guided(Value),
}
