//! Executes runs.
//!
//! - `runner` performs the experiments of all commands, within a budget and through a cache.
//!   `parallel` distributes them over threads.
//! - `run_once` is a single execution, which `isolation` and `probe` guard against runaway code.
//! - `repetition` and `audit` check determinism and snapshots, and `divergence` finds where two
//!   executions differ. `host_limits` marks those that may differ.
//! - `failure` decides whether two runs fail in the same way, and `evidence` what a pass is worth.

pub(crate) mod audit;
mod divergence;
pub(crate) mod evidence;
pub(crate) mod failure;
pub(crate) mod host_limits;
pub(crate) mod isolation;
pub(crate) mod parallel;
pub(crate) mod probe;
pub(crate) mod repetition;
pub(crate) mod reproduce;
pub(crate) mod run_once;
pub(crate) mod runner;
