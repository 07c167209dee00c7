//! `omnipaxos`, and all that Shaketable needs to know of it.

use shaketable::param::{Args, Param};
use shaketable::replicated_log::ReplicatedLog;
use shaketable::{Program, Protocol, Tasks};

mod node;
mod storage;

const SNAPSHOTS: Param = Param::flag("snapshots", false, "entries support snapshots, and each node takes them");

/// How `omnipaxos` is used.
#[derive(Clone, Copy)]
struct Usage {
    snapshots: bool,
    syncs: bool,
    atomic: bool,
    local_reads: bool,
}

/// Every command of Shaketable, for this crate.
pub fn program() -> Program {
    let right = Usage { snapshots: false, syncs: true, atomic: true, local_reads: false };
    let usage = move |args: &Args| Usage { snapshots: args.flag("snapshots"), ..right };
    let paxos = Protocol::<Tasks<ReplicatedLog<node::PaxosNode>>>::new("omnipaxos", "omnipaxos 0.2", usage)
        .params(&[SNAPSHOTS])
        .consensus()
        .bug("no-sync", "sends what it promises before that is durable", "invariant/quorum", |usage| {
            usage.syncs = false
        })
        .bug("not-atomic", "`write_atomically` is not atomic", "invariant/agreement", |usage| usage.atomic = false)
        .bug("local-reads", "a leader reads its decided entries", "linearizability", |usage| usage.local_reads = true);
    Program::new().protocol(paxos)
}
