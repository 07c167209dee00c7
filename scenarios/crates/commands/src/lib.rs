//! The command line of Shaketable: the commands, their searches, and the files that they write.
//!
//! A binary passes its [`Registry`](shaketable_core::registry::Registry) to [`main`], and may add
//! commands and options with an [`Extension`].
//!
//! This crate is internal to Shaketable and has no stable API.

// This crate uses the file system, the environment and the wall clock.
#![allow(clippy::disallowed_types, clippy::disallowed_methods)]
// The crate is internal, and `make doc` includes its private items.
#![allow(rustdoc::private_intra_doc_links)]
#![allow(missing_docs, reason = "some items are public only because another internal crate uses them")]

pub mod commands;
pub mod describe;
mod entry;
mod input;
pub mod options;
pub mod output;
mod regressions;
pub mod search;
mod shards;
mod stored;
pub mod triage;

#[cfg(test)]
mod fuzz;
#[cfg(test)]
#[path = "../../../../sim/tests/scale.rs"]
mod scale;
#[cfg(test)]
#[allow(dead_code, reason = "three crates share these helpers")]
#[path = "../../core/src/testing/mod.rs"]
mod testing;

pub use commands::dispatch::Extension;
pub use entry::{execute, is_command, main, tables};
