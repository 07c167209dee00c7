//! Liveness checks.
//!
//! - `progress` requires a connected quorum to serve while faults are active.
//! - `healing` ends the faults.
//! - `rule` bounds every wait from then on, and `recovery` applies it to the cluster.
//! - `overtime` continues the run until its waits have ended, with the requests of `repetition`.
//! - `stability` requires the cluster to keep its leader, and `snapshot_loop` its followers to keep
//!   up.
//! - `convergence` compares the replicas at the end of the run.
//! - `final_checks` selects the nodes that a test command can expect to have recovered.
//! - `deadlock` detects a cluster that has stopped, in runs without a heal.
//! - `health` grades nodes and links, and `reachability` exempts the nodes and clients that are cut
//!   off from a working leader.
//! - `release` completes the work that faults were delaying at the heal.

mod convergence;
mod deadlock;
mod final_checks;
mod healing;
mod health;
mod overtime;
mod progress;
mod reachability;
mod recovery;
mod release;
mod repetition;
mod rule;
mod snapshot_loop;
mod stability;

pub(super) use deadlock::Silence;
pub(super) use healing::Healed;
pub(super) use overtime::Recovery;
pub(super) use progress::Progress;
pub(super) use snapshot_loop::{MIN_JUMP, OutdatedSnapshots};
