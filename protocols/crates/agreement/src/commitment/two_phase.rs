//! Two-phase commit's entry in the catalogue of protocols.

use shaketable_protocols::shared::tables::protocol;

use super::AtomicCommit;
use super::bugs::two_phase::{BUGS, planted};
use super::config::{Config, TWO_PHASE as PARAMS, unservable};
use super::hunt;
use super::milestones;
use super::swarm::two_phase as swarm;

protocol! {
    name: "two-phase",
    doc: "two-phase commit: a transaction commits on all nodes or on none, and participants block on the coordinator (Gray & Lamport 2006, §3)",
    tolerates: "any number of nodes temporarily down or partitioned, with disks intact; any message loss, delay, duplication and reordering; any clock error",
    notation: "`c1#7.2` is a transaction: attempt 2 of operation 7 of client c1",
    milestones: milestones::TWO_PHASE,
    nodes: AtomicCommit,
    config: |args, plan| Config::from_args(args),
    misfits: unservable(args, plan),
    guarantees: [
        fixed(&["survivors"]), syncs_at_boot(), connected_clients(),
        modes(hunt::TWO_PHASE),
    ],
}
