//! The results of commands: plain values, with their exit status and their JSON.
//!
//! - Several runs: [`summary`] (`run`), [`hunt`], [`ci`], [`regressions`]. [`checks`] adds
//!   the result of each property, and the [`statistics`] of Maelstrom nodes.
//! - One run: [`replay`], [`blame`], [`shrink`], [`diff`].
//! - A recorded history: [`check`].

pub(crate) mod blame;
pub(crate) mod check;
pub(crate) mod checks;
pub(crate) mod ci;
pub(crate) mod columns;
pub(crate) mod curves;
pub(crate) mod diff;
pub(crate) mod divergence;
pub(crate) mod evidence;
pub(crate) mod histogram;
pub(crate) mod hunt;
pub(crate) mod hunt_progress;
pub mod json;
pub(crate) mod needed_faults;
pub(crate) mod nondeterminism;
pub(crate) mod properties;
pub(crate) mod quantity;
pub(crate) mod regressions;
pub(crate) mod replay;
pub(crate) mod replay_match;
pub(crate) mod run_summary;
pub(crate) mod seed_counts;
pub(crate) mod service;
pub(crate) mod shrink;
pub(crate) mod stage;
pub(crate) mod statistics;
pub mod story;
pub(crate) mod summary;
pub mod triage;
