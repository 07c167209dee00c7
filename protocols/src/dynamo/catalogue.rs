//! The store's entry in the catalogue of protocols.

use shaketable_sim::spec::any::Any;

use super::Dynamo;
use super::bugs::{BUGS, planted};
use super::config::{Config, PARAMS, unservable};
use super::invariants::PROPERTIES;
use super::{milestones, swarm};
use crate::shared::tables::protocol;

protocol! {
    /// The store, as scenarios see it.
    DYNAMO = "dynamo",
    doc: "consistent-hash nodes: a store that can always be written, with sloppy quorums, hints and siblings (DeCandia et al. 2007)",
    tolerates: "any nodes down or cut off: a key is served while R and W nodes can be reached, whether they own it or not, unless a single link stays cut; fewer than W nodes with a disk that was \
                lost or has rotted; any changes of the ring; any loss, delay, duplication and reordering of messages, but that none is in flight for as long as the grace of tombstones, if \
                they are collected; any clocks, but where the last writer is to win. It is not linearizable",
    notation: "`142@n4` is a version, which n4 has given the number 142; `142@n4.140` one that n4 has made standing in for an owner, since its number 140",
    milestones: milestones::ALL,
    nodes: Dynamo<Any>,
    config: |args, plan| Config::from_args(args),
    misfits: unservable(args, plan),
}
