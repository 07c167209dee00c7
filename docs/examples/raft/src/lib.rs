//! TiKV's `raft`, and all that Shaketable needs to know of it.

use raft::ReadOnlyOption;
use shaketable::replicated_log::ReplicatedLog;
use shaketable::{Program, Protocol, Tasks};

mod node;

// `raft` draws its election timeouts from the thread's random generator.
shaketable::seed_entropy!();

/// How `raft` is used.
#[derive(Clone, Copy)]
struct Usage {
    reads: ReadOnlyOption,
    syncs: bool,
}

/// Every command of Shaketable, for this crate.
pub fn program() -> Program {
    let right = Usage { reads: ReadOnlyOption::Safe, syncs: true };
    let raft = Protocol::<Tasks<ReplicatedLog<node::RaftNode>>>::new("raft", "TiKV's raft 0.7", move |_| right)
        .bug("lease-reads", "reads by `ReadOnlyOption::LeaseBased`", "linearizability", |usage| {
            usage.reads = ReadOnlyOption::LeaseBased
        })
        .bug("no-sync", "sends what it promises before that is durable", "invariant/quorum", |usage| {
            usage.syncs = false
        });
    Program::new().protocol(raft)
}
