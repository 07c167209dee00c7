//! Liveness checks.
//!
//! - `progress` requires a connected quorum to serve while faults are active.
//! - `healing` ends the faults and requires the cluster to recover.
//! - `service` requires it to serve every client from then on.
//! - `reachability` exempts the nodes and clients that are cut off from a working leader.

mod healing;
mod progress;
mod reachability;
mod service;

pub(super) use healing::{Healed, names};
pub(super) use progress::Progress;
