//! The Synod's entry in the catalogue of protocols.

use shaketable_protocols::shared::tables::protocol;
use shaketable_sim::protocol::ExtraFault;
use shaketable_sim::spec::any::Any;

use super::Synod;
use super::bugs::{BUGS, planted};
use super::config::{Config, PARAMS, unservable};
use super::{milestones, swarm};

protocol! {
    name: "synod",
    doc: "single-decree Paxos with separate proposer, acceptor and learner roles: each object is decided once, without a leader (Lamport 2001, §2; 1998, §2)",
    tolerates: "fewer than half of the nodes down, partitioned or with a lost or corrupted disk (except corruption \
                of the newest record, which looks like a torn write); any message loss, delay, duplication and \
                reordering; any clock error",
    notation: "`18.n3` is a ballot: round 18 of n3",
    milestones: milestones::ALL,
    nodes: Synod<Any>,
    config: |args, plan| Config::from_args(args),
    misfits: unservable(plan),
    guarantees: [
        extra_faults(&[ExtraFault::LostDisks]),
    ],
}
