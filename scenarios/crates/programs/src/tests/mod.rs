//! Tests of the lower crates that need a scenario of programs.

mod cache;
mod packs;
mod sites;

use shaketable_core::scenario::tables::Tables;

use crate::Programs;

fn tables() -> Tables {
    Tables { backend: Some(&Programs), ..crate::testing::shipped() }
}
