//! The first tier of this check's tests. `mod.rs` lists the second.
#![allow(dead_code)] // The second tier uses the rest of the references.

mod brute;
mod common;
mod evidence;
mod judge;
mod known;
mod singles;
mod versions;

use common::*;
