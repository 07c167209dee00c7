//! Tests the linearizability check against a slow reference and its
//! budgets.

mod brute;
mod buffers;
mod common;
mod differential;
mod effort;
mod exhaustive;
mod general;
mod generate;
mod limits;
mod minimal;
mod objects;
mod shares;
mod stories;
mod structures;
mod values;
mod verify;
mod work;

use common::*;
