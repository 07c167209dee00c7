//! The integration tests that run nodes. Each node type compiles its own copy of the generic
//! simulator, so `scenarios/unit-tests` builds them without optimization.

extern crate shaketable_sim as shaketable; // The example that `tasks` includes uses this name.

mod own_protocol;
mod physics;
mod replicated_log;
mod tasks;
mod world;
