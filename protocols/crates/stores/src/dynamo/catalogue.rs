//! The store's entry in the catalogue of protocols.

use shaketable_protocols::quorum_store::layout::params::{MAX_NODES, PLACEMENT_SEED};
use shaketable_protocols::quorum_store::layout::{RACK_TARGET, REPLICAS_TARGET};
use shaketable_protocols::shared::tables::protocol;
use shaketable_sim::protocol::{ExtraFault, Guarantee};
use shaketable_sim::spec::any::Any;

use super::Dynamo;
use super::bugs::{BUGS, planted};
use super::config::{Config, PARAMS, unservable};
use super::hunt;
use super::{milestones, swarm};

protocol! {
    name: "dynamo",
    doc: "Dynamo-style store: consistent hashing with sloppy quorums, hinted handoff and siblings, always available for writes (DeCandia et al. 2007)",
    tolerates: "any number of nodes down or partitioned: a key is available while R and W nodes are reachable, \
                owners or not, unless a single link stays cut; fewer than W nodes with a lost or corrupted disk; any \
                ring changes; any message loss, delay, duplication and reordering, provided that no message is in \
                flight for the whole tombstone grace period if tombstones are collected; any clock error, except \
                with last-writer-wins. The store is not linearizable",
    notation: "`142@n4` is a version (a dot): counter 142 of n4; `142@n4.140` is a version that n4 created as a fallback node, in a period that started at its counter 140",
    milestones: milestones::ALL,
    nodes: Dynamo<Any>,
    config: |args, plan| Config::from_args(args).map(|config| config.for_plan(plan)),
    misfits: unservable(args, plan),
    kinds: [
        numbered_target("replicas(kN)", REPLICAS_TARGET),
        numbered_target("rack(N)", RACK_TARGET),
        max_nodes(MAX_NODES),
    ],
    guarantees: [
        not_linearizable(),
        guarantee_if(Guarantee::Linearizability, hunt::STRICT_QUORUMS, hunt::strict_quorums),
        extra_faults(&[ExtraFault::LostDisks]),
        modes(hunt::MODES),
        seeded_by(PLACEMENT_SEED.name),
    ],
}
