//! `openraft`, and all that Shaketable needs to know of it.

use shaketable::param::{Args, Param};
use shaketable::replicated_log::ReplicatedLog;
use shaketable::{Program, Protocol, Tasks};

mod node;
mod runtime;

const INITIALIZE_ALL: Param = Param::flag("initialize-all", false, "every node calls `initialize`, not only the first");

/// How `openraft` is used.
#[derive(Clone, Copy)]
struct Usage {
    committed: Committed,
    initialize_all: bool,
}

/// What `save_committed` does, which a user of `openraft` need not implement.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Committed {
    Durable,
    Written,
    NotSaved,
}

/// Every command of Shaketable, for this crate.
pub fn program() -> Program {
    let usage = |args: &Args| Usage { committed: Committed::Durable, initialize_all: args.flag("initialize-all") };
    let raft = Protocol::<Tasks<ReplicatedLog<node::RaftNode>>>::new("openraft", "openraft 0.9", usage)
        .params(&[INITIALIZE_ALL])
        .bug("committed-not-saved", "`save_committed` does nothing", "linearizability", |usage| {
            usage.committed = Committed::NotSaved
        })
        .bug("committed-not-durable", "`save_committed` does not sync", "linearizability", |usage| {
            usage.committed = Committed::Written
        });
    Program::new().protocol(raft)
}
