//! Synod, Zab, and two-phase and three-phase commit, with their planted bugs.
//!
//! This crate is internal to Shaketable and has no stable API. Each module opens with an overview
//! of its algorithm.

pub mod commitment;
pub mod synod;
pub mod zab;
