//! The settings that keep a run from passing untested, failing early or stalling.
//!
//! Like the values of [`guarantee`](super::guarantee), they are stored in [`ClientPlan::mix`].
//! Saved cases that are older than a setting lack its key, and run without it.

use super::{ClientPlan, Plan};
use crate::param::Value;
use crate::time::Span;

/// A key of a scenario file.
#[derive(Clone, Copy)]
pub struct Key {
    /// The table that it is in.
    pub section: &'static str,
    /// Its name there.
    pub name: &'static str,
    /// Its name in the mix.
    pub stored: &'static str,
}

/// How requests are distributed over clients and nodes.
pub const ASSIGNMENT: Key = Key { section: "clients", name: "node-assignment", stored: "node-assignment in [clients]" };
/// How long after the heal a run waits for recovery.
pub const EXTEND_TO: Key = Key { section: "heal", name: "extend-to", stored: "extend-to in [heal]" };
/// The number of repeated messages that is a storm.
pub const STORM: Key = Key { section: "limits", name: "storm", stored: "storm in [limits]" };

/// All keys of this module.
pub const KEYS: [Key; 3] = [ASSIGNMENT, EXTEND_TO, STORM];

/// A value of [`ASSIGNMENT`].
pub const ROUND_ROBIN: &str = "round-robin";
/// A value of [`ASSIGNMENT`].
pub const RANDOM: &str = "random";

/// Returns whether this name in the mix belongs to one of the [`KEYS`].
pub fn is_stored(name: &str) -> bool {
    KEYS.iter().any(|key| key.stored == name)
}

impl ClientPlan {
    /// Returns whether clients and nodes get requests in turn.
    pub(crate) fn is_round_robin(&self) -> bool {
        self.mix.get(ASSIGNMENT.stored).map_or(self.open, |value| *value == Value::Choice(ROUND_ROBIN))
    }
}

impl Plan {
    /// Returns the time after the heal until which a run that has not recovered continues.
    #[doc(hidden)]
    pub fn extend_to(&self) -> Option<Span> {
        let Value::Span(limit) = self.clients.mix.get(EXTEND_TO.stored)? else { return None };
        Some(self.heal?.within.max(*limit))
    }

    /// Returns the limit on repeated messages.
    pub(crate) fn storm_limit(&self) -> Option<u64> {
        let Value::Count(limit) = self.clients.mix.get(STORM.stored)? else { return None };
        Some(*limit)
    }
}
