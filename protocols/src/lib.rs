//! Raft, Paxos and the ring: correct implementations and, kept apart from them, planted bugs.
//!
//! This crate is internal to Shaketable and has no stable API. Each module opens with an overview
//! of its algorithm. The other built-in protocols are in `protocols/crates`, and build on this one.

#![allow(missing_docs, reason = "some items are public only because another internal crate uses them")]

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
