//! Executes runs.
//!
//! - `runner` performs the experiments of all commands, within a budget and through a cache.
//!   `parallel` distributes them over threads.
//! - `run_once` is a single execution, which `isolation` and `probe` guard against runaway code.
//! - `repetition` and `audit` check determinism and snapshots, and `divergence` finds where two
//!   executions differ. `host_limits` marks those that may differ.
//! - `failure` decides whether two runs fail in the same way, and `evidence` what a pass is worth.

pub mod audit;
mod divergence;
pub mod evidence;
pub mod failure;
pub(crate) mod host_limits;
pub(crate) mod isolation;
pub mod parallel;
pub mod probe;
pub mod repetition;
pub mod reproduce;
pub mod run_once;
pub mod runner;
