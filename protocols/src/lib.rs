//! Raft, Paxos and the ring: correct implementations and, kept apart from them, planted bugs.
//!
//! This crate is internal to Shaketable and has no stable API. Each module opens with an overview
//! of its algorithm. The other built-in protocols are in `protocols/crates`, and build on this one.

// These lints are for public APIs. Here, items are public only for other internal crates.
#![allow(missing_docs, clippy::new_without_default, clippy::len_without_is_empty)]

use shaketable_sim::protocol::ProtocolType;

pub mod paxos;
pub mod quorum_store;
pub mod raft;
#[cfg(test)]
#[path = "../../sim/tests/scale.rs"]
mod scale;
pub mod shared;
pub mod tamper;

/// Returns the descriptors of Raft, Paxos and the ring.
pub fn descriptors() -> Vec<ProtocolType> {
    vec![raft::descriptor(), paxos::descriptor(), quorum_store::descriptor()]
}
