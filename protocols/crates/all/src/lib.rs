//! The list of all built-in protocols. A protocol is a module in one of their crates, and a line in
//! [`all`].
//!
//! This crate is internal to Shaketable and has no stable API.

use shaketable_pipelines as pipelines;
use shaketable_protocols::{paxos, quorum_store, raft};
use shaketable_sim::protocol::ProtocolType;

pub use shaketable_agreement::{commitment, synod, zab};
pub use shaketable_stores::{dynamo, files, host, queue, registry, shards, transactions};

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
