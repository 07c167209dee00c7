//! The modes of the ring, for generated runs.

use shaketable_sim::protocol::Mode;

/// The placements under which members change.
pub const PLACEMENTS: &[&str] = &["ring", "ring", "rendezvous", "jump", "bounded", "modulo"];

pub(super) const MODES: &[Mode] = &[
    Mode::new("retries")
        .clients(&[("reads", &["20", "50"]), ("keys", &["1", "2"])])
        .messages(&["Claim", "Claimed", "Store", "Stored", "Told"]),
    Mode::new("membership")
        .params(&[("members", &["3", "4"]), ("placement", PLACEMENTS)])
        .spare_nodes(2)
        .clients(&[("reads", &["20", "50"]), ("keys", &["2", "8", "30"])])
        .messages(&["Ring", "Accept", "Voted", "Fetch", "Ranges", "Transferred", "Store"])
        .milestones(&["range-transfers-begun", "range-transfers-completed"])
        .faults(&["reconfigure", "isolate", "hold", "crash"]),
];
