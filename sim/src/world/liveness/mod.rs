//! Liveness checks.
//!
//! - `progress` requires a connected quorum to serve while faults are active.
//! - `healing` ends the faults and requires the cluster to recover.
//! - `service` requires it to serve every client from then on.
//! - `stability` requires it to keep its leader, and `snapshot_loop` its followers to keep up.
//! - `extension` gives programs more time to recover, and `starvation` a protocol that still serves
//!   some clients.
//! - `convergence` compares the replicas at the end of the run.
//! - `deadlock` detects a cluster that has stopped, in runs without a heal.
//! - `health` grades nodes and links, and `reachability` exempts the nodes and clients that are cut
//!   off from a working leader.
//! - `release` completes the work that faults were delaying at the heal.

mod convergence;
mod deadlock;
mod extension;
mod healing;
mod health;
mod progress;
mod reachability;
mod release;
mod service;
mod snapshot_loop;
mod stability;
mod starvation;

pub(super) use deadlock::Silence;
pub(super) use extension::Recovery;
pub(super) use healing::Healed;
pub(super) use progress::Progress;
pub(super) use service::MIN_FAILURES;
pub(super) use snapshot_loop::{MIN_JUMP, OutdatedSnapshots};
