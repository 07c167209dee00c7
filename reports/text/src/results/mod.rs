//! The results of commands: plain values, with their exit status and their JSON.
//!
//! - Several runs: [`summary`] (`run`), [`hunt`], [`ci`], [`regressions`]. [`checks`] adds
//!   the result of each property, and the [`statistics`] of Maelstrom nodes.
//! - One run: [`replay`], [`blame`], [`shrink`], [`diff`].
//! - A recorded history: [`check`].

pub(crate) mod blame;
pub mod check;
pub mod checks;
pub mod ci;
pub(crate) mod columns;
pub mod curves;
pub mod diff;
pub(crate) mod divergence;
pub mod evidence;
pub mod histogram;
pub mod hunt;
pub(crate) mod hunt_progress;
pub mod json;
pub(crate) mod needed_faults;
pub(crate) mod nondeterminism;
pub mod properties;
pub(crate) mod quantity;
pub mod regressions;
pub(crate) mod replay;
pub(crate) mod replay_match;
pub mod run_summary;
pub(crate) mod seed_counts;
pub mod service;
pub(crate) mod shrink;
pub(crate) mod stage;
pub(crate) mod statistics;
pub mod story;
pub mod summary;
pub mod triage;
