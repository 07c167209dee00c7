//! Tests the isolation check against slow references and databases
//! with known levels.

mod brute;
mod common;
mod differential;
mod engine;
mod evidence;
mod exhaustive;
mod inferred;
mod judge;
mod limits;
mod registers;
mod singles;
mod versions;
mod visibility;

use common::*;
