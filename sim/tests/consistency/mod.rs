//! Tests the consistency check against slow references.

mod brute;
mod common;
mod differential;
mod exhaustive;
mod limits;
mod memory;

use common::*;
