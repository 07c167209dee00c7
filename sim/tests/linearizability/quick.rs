//! The first tier of this check's tests. `mod.rs` lists the second.

#[allow(dead_code)] // The second tier uses the rest.
mod brute;
mod common;
mod explanations;
#[allow(dead_code)] // The second tier uses the rest.
mod generate;
mod known;
mod minimal;
mod online;
#[allow(dead_code)] // The second tier uses the rest.
mod verify;

use common::*;
