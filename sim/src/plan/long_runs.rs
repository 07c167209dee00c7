//! Whether a long run bounds the storage of built-in protocols and the objects of workloads.
//!
//! Like the values of [`guarantee`](super::guarantee), this one is stored in
//! [`ClientPlan::mix`](super::ClientPlan::mix).

use super::Plan;
use crate::param::{Args, Value};
use crate::time::{Instant, Span};

/// The key in `[limits]`.
pub const KEY: &str = "long-runs";
/// The name of that key in the mix. It is absent if long runs are bounded.
pub const LONG_RUNS: &str = "long-runs in [limits]";
/// The value that enables the bounds.
pub const BOUNDED: &str = "bounded";
/// The value that disables the bounds.
pub const UNBOUNDED: &str = "unbounded";

/// The time before storage is compacted, so that short runs test a protocol without snapshots.
const SHORT_RUN: Span = Span::secs(60);

/// The workloads that change their keys after many operations.
const BOUNDED_WORKLOADS: [&str; 2] = ["list", "files"];

/// Returns whether long runs with this mix are bounded.
pub fn is_bounded(mix: &Args) -> bool {
    mix.get(LONG_RUNS) != Some(&Value::Choice(UNBOUNDED))
}

impl Plan {
    /// Disables the bounds of long runs.
    #[doc(hidden)]
    pub fn set_unbounded(&mut self) {
        self.clients.mix.set(LONG_RUNS, Value::Choice(UNBOUNDED));
    }

    /// Returns whether the bounds can affect a run of this plan. `scripted` tells whether a script
    /// replaces the workload.
    #[doc(hidden)]
    pub fn may_reach_bounds(&self, scripted: bool) -> bool {
        self.duration > SHORT_RUN || (!scripted && BOUNDED_WORKLOADS.contains(&self.clients.workload))
    }

    /// Returns the time after which the built-in protocols compact their storage, if they do.
    pub(crate) fn compaction_start(&self) -> Option<Instant> {
        (self.duration > SHORT_RUN && is_bounded(&self.clients.mix)).then_some(Instant::ZERO + SHORT_RUN)
    }
}
