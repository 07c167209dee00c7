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

/// The longest outage that a run may have.
pub const MAX_OUTAGE: Key = Key { section: "expect", name: "max-outage", stored: "max-outage in [expect]" };
/// The highest latency that each percentile may have.
pub const MAX_LATENCY: Key = Key { section: "expect", name: "max-latency", stored: "max-latency in [expect]" };
/// Bounds on any figures, for every run or for a share of the seeds.
pub const FIGURE_BOUNDS: Key = Key { section: "expect", name: "bounds", stored: "bounds in [expect]" };

/// The signature of a bound in [`FIGURE_BOUNDS`] that a run has missed.
pub const BOUND: &str = "liveness/bound";
/// The signature of one that too many seeds have missed. No single run has it.
pub const SHARE: &str = "liveness/share";

/// The keys with bounds, each with the signature of its violation.
pub const BOUNDS: [(Key, &str); 3] =
    [(MAX_OUTAGE, "liveness/outage"), (MAX_LATENCY, "liveness/latency"), (FIGURE_BOUNDS, BOUND)];

/// The figures that the table of a sweep shows.
pub const COLUMNS: Key = Key { section: "", name: "columns", stored: "columns of the table" };

/// All other keys of this module.
pub const KEYS: [Key; 3] = [ASSIGNMENT, EXTEND_TO, STORM];

/// A value of [`ASSIGNMENT`].
pub const ROUND_ROBIN: &str = "round-robin";
/// A value of [`ASSIGNMENT`].
pub const RANDOM: &str = "random";

/// Returns whether this name in the mix belongs to a key of this module, or to the sequence.
pub fn is_stored(name: &str) -> bool {
    let mut keys = KEYS.iter().chain(BOUNDS.iter().map(|(key, _)| key)).chain([&COLUMNS]);
    keys.any(|key| key.stored == name) || name == super::sequence::STORED
}

impl ClientPlan {
    /// Returns whether clients and nodes get requests in turn.
    pub(crate) fn is_round_robin(&self) -> bool {
        self.mix.get(ASSIGNMENT.stored).map_or(self.open, |value| *value == Value::Choice(ROUND_ROBIN))
    }
}

impl Plan {
    /// Returns whether it has one of the [`BOUNDS`].
    #[doc(hidden)]
    pub fn has_bounds(&self) -> bool {
        BOUNDS.iter().any(|(key, _)| self.clients.mix.get(key.stored).is_some())
    }

    /// Removes them, because they hold only for the faults that they were written for.
    #[doc(hidden)]
    pub fn remove_bounds(&mut self) {
        BOUNDS.iter().for_each(|(key, _)| self.clients.mix.remove(key.stored));
    }

    /// Returns the [`COLUMNS`] that the user has selected.
    #[doc(hidden)]
    pub fn columns(&self) -> &[String] {
        if let Some(Value::Names(names)) = self.clients.mix.get(COLUMNS.stored) { names } else { &[] }
    }

    pub(crate) fn measures_figures(&self) -> bool {
        self.has_bounds() || !self.columns().is_empty()
    }

    /// Returns the time after the heal until which a run that has not recovered continues.
    #[doc(hidden)]
    pub fn extend_to(&self) -> Option<Span> {
        let Value::Span(limit) = self.clients.mix.get(EXTEND_TO.stored)? else { return None };
        Some(self.heal?.within.max(*limit))
    }

    /// Returns the longest wait after the heal. A Rust protocol's default can be shorter than the
    /// rest of the run, which `within` then holds.
    #[doc(hidden)]
    pub fn recovery_bound(&self, is_hosted: bool) -> Option<Span> {
        match self.clients.mix.get(EXTEND_TO.stored) {
            Some(Value::Span(limit)) if !is_hosted => self.heal.map(|_| *limit),
            _ => self.extend_to().or(self.heal.map(|heal| heal.within)),
        }
    }

    /// Returns the limit on repeated messages.
    pub(crate) fn storm_limit(&self) -> Option<u64> {
        let Value::Count(limit) = self.clients.mix.get(STORM.stored)? else { return None };
        Some(*limit)
    }
}
