//! Tests the world with a small protocol. This is one program, so that the world is built for that
//! protocol once.

mod clients;
mod common;
mod connections;
mod fault_triggers;
mod faults;
mod fork;
mod learners;
mod membership;
mod own;
mod progress;
mod real_servers;
mod rules;
mod state_coverage;
mod swarm;
mod syncs;
