//! The first tier of integration tests, in one binary so that shared code is compiled and linked
//! once. Slow tests belong in `acceptance.rs`.

extern crate shaketable_sim as shaketable; // The example that `tasks` includes uses this name.

#[path = "consistency/quick.rs"]
mod consistency;
#[path = "linearizability/quick.rs"]
mod linearizability;
mod own_protocol;
mod scale;
mod tasks;
#[path = "transactions/quick.rs"]
mod transactions;
mod world;
