//! Nodes that are made from other code: async tasks, and crates that implement consensus.
//! The [`driver`] goes the other way, and runs a node outside a simulation.

pub mod driver;
pub mod replicated_log;
pub mod tasks;
