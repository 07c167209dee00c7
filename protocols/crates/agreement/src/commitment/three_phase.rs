//! Three-phase commit's entry in the catalogue of protocols.

use shaketable_protocols::shared::tables::protocol;
use shaketable_sim::protocol::Guarantee;

use super::AtomicCommit;
use super::bugs::three_phase::{BUGS, planted};
use super::config::{Config, THREE_PHASE as PARAMS, unservable, untimely};
use super::hunt;
use super::milestones;
use super::swarm::three_phase as swarm;

protocol! {
    name: "three-phase",
    doc: "three-phase commit: participants can decide without the coordinator, provided that failure detection is accurate (Skeen 1981)",
    tolerates: "crashes of up to all but one node at a time, with disks intact; no message loss and no late messages",
    notation: "`c1#7.2` is a transaction: attempt 2 of operation 7 of client c1",
    milestones: milestones::ALL,
    nodes: AtomicCommit,
    config: |args, plan| Config::from_args(args),
    misfits: unservable(args, plan).into_iter().chain(untimely(args, plan)),
    guarantees: [
        fixed(&["survivors"]), syncs_at_boot(), connected_clients(),
        guarantee_if(Guarantee::Recovery, hunt::LOST_COORDINATOR, hunt::lost_coordinator),
        modes(hunt::THREE_PHASE),
    ],
}
