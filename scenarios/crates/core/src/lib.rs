//! Loads scenarios, runs their seeds, and saves and checks cases. It is all that a user's tests
//! need: the commands and the back ends are in crates above this one.
//!
//! This crate is internal to Shaketable and has no stable API.

// This crate uses the file system, the environment and the wall clock.
#![allow(clippy::disallowed_types, clippy::disallowed_methods)]
// The crate is internal, and `make doc` includes its private items.
#![allow(rustdoc::private_intra_doc_links)]
// These lints are for public APIs. Here, items are public only for other internal crates.
#![allow(missing_docs, clippy::new_without_default, clippy::len_without_is_empty)]

pub mod cases;
pub mod ci;
pub mod current;
pub mod debug;
pub mod execution;
pub mod guard;
pub mod harness;
pub mod input;
pub mod output;
pub mod program;
pub mod registry;
pub mod runtime;
pub mod scenario;
pub mod stored;
pub mod sweep;
pub mod trace;

// Only its features matter, as the manifest explains.
use once_cell as _;

// The helpers of tests name this crate, because the crates above it include them too.
#[cfg(test)]
extern crate self as shaketable_core;

#[cfg(test)]
#[path = "../../../../sim/tests/scale.rs"]
mod scale;
#[cfg(test)]
#[allow(dead_code, reason = "three crates share these helpers")]
mod testing;
