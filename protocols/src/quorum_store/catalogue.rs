//! The store's entry in the catalogue of protocols.

use super::bugs::{BUGS, planted_in_node as planted};
use super::config::{Config, PARAMS, unservable};
use super::layout::params::{MAX_NODES, PLACEMENT_SEED};
use super::layout::{RACK_TARGET, REPLICAS_TARGET};
use super::membership::RingNode;
use super::{hunt, milestones, swarm};
use crate::shared::tables::protocol;

protocol! {
    name: "ring",
    doc: "quorum store: leaderless registers with consistent hashing and strict quorums (DeCandia et al. 2007; Attiya, Bar-Noy & Dolev 1995)",
    tolerates: "any number of nodes down or partitioned, although a key is available only while R and W of its \
        replicas are up and reachable; fewer than half of a key's replicas with a lost or corrupted disk; any \
        message loss, delay, duplication and reordering; any clock error",
    notation: "`12@c3#7` is a tag: position 12 in a key's write order, assigned to the write c3#7",
    milestones: milestones::ALL,
    nodes: RingNode,
    config: |args, plan| Config::of_scenario(args, plan),
    misfits: unservable(args, plan),
    kinds: [
        numbered_target("replicas(kN)", REPLICAS_TARGET),
        numbered_target("rack(N)", RACK_TARGET),
        max_nodes(MAX_NODES),
    ],
    guarantees: [
        modes(hunt::MODES),
        bug_switch(crate::tamper::without_bug, crate::tamper::adopt),
        fixed(&[super::config::TRANSFER_BATCH.name]),
        seeded_by(PLACEMENT_SEED.name),
    ],
}
