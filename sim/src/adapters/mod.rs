//! Nodes that are made from other code: async tasks, and crates that implement consensus.
//! They use only what any other protocol can use.

pub mod replicated_log;
pub mod tasks;
