//! TiKV's `raft`, and all that Shaketable needs to know of it.

use raft::{LightReady, ReadOnlyOption};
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
    /// Returns the commit index to store after `advance`.
    new_commit: fn(&LightReady) -> Option<u64>,
}

/// Every command of Shaketable, for this crate.
pub fn program() -> Program {
    let right = Usage { reads: ReadOnlyOption::Safe, syncs: true, new_commit: LightReady::commit_index };
    let raft = Protocol::<Tasks<ReplicatedLog<node::RaftNode>>>::new("raft", "TiKV's raft 0.7", move |_| right)
        .bug("lease-reads", "reads by `ReadOnlyOption::LeaseBased`", "linearizability", |usage| {
            usage.reads = ReadOnlyOption::LeaseBased
        })
        .bug("no-sync", "sends what it promises before that is durable", "invariant/quorum", |usage| {
            usage.syncs = false
        })
        .bug("forgets-commit", "ignores `LightReady::commit_index`", "invariant/election-safety", |usage| {
            usage.new_commit = |_| None
        });
    Program::new().protocol(raft)
}
