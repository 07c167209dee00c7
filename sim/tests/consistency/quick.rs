//! The first tier of this check's tests. `mod.rs` lists the second.

mod common;
mod known;

use common::*;
