//! The integration tests, in one binary so that shared code is compiled and linked once.

extern crate shaketable_sim as shaketable; // The example that `tasks` includes uses this name.

mod consistency;
mod linearizability;
mod own_protocol;
mod physics;
mod replicated_log;
mod scale;
mod tasks;
mod transactions;
mod world;
