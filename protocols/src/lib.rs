//! The protocols of Shaketable: correct implementations and, kept apart from them, planted bugs.
//!
//! This crate is internal to Shaketable and has no stable API. A protocol is a folder here and
//! one line in [`all`]. Its module opens with an overview of its algorithm.

use shaketable_sim::protocol::ProtocolType;

pub mod commitment;
pub mod dynamo;
pub mod files;
pub mod host;
pub mod paxos;
mod pipelines;
pub mod queue;
pub mod quorum_store;
pub mod raft;
pub mod registry;
#[cfg(test)]
#[path = "../../sim/tests/scale.rs"]
mod scale;
pub mod shards;
mod shared;
pub mod synod;
pub mod tamper;
pub mod transactions;
pub mod zab;

/// Returns the descriptors of all built-in protocols.
pub fn all() -> Vec<ProtocolType> {
    const DESCRIPTORS: &[fn() -> ProtocolType] = &[
        raft::descriptor,
        paxos::descriptor,
        synod::descriptor,
        quorum_store::descriptor,
        dynamo::descriptor,
        commitment::two_phase::descriptor,
        commitment::three_phase::descriptor,
        shards::descriptor,
        transactions::descriptor,
        files::descriptor,
        registry::descriptor,
        queue::descriptor,
        zab::descriptor,
        pipelines::partitioned_log::descriptor,
        pipelines::stream_checkpoints::descriptor,
        pipelines::stream_acks::descriptor,
        pipelines::mapreduce::descriptor,
    ];
    DESCRIPTORS.iter().map(|descriptor| descriptor()).collect()
}
